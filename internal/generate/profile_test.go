package generate

import (
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/profiles"
)

// TestProfilesKeepTheRulesOfSpecs: a value that a machine would never accept is refused at its place in the profile.
// The built-in profiles have none.
func TestProfilesKeepTheRulesOfSpecs(t *testing.T) {
	const key = "fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436"
	for name, c := range map[string]struct{ old, new, want string }{
		"as gpg prints it": {key, "fingerprint: DE15 B144 86CD 377B 9E87  6E1A 2346 54DA 9A29 6436",
			"packages.repositories[0].gpgKeys[0].fingerprint: a fingerprint is written in upper case without spaces; use " +
				"DE15B14486CD377B9E876E1A234654DA9A296436"},
		"lower case": {key, strings.ToLower(key),
			"packages.repositories[0].gpgKeys[0].fingerprint: a fingerprint is written in upper case without spaces; use " +
				"DE15B14486CD377B9E876E1A234654DA9A296436"},
		"module's file": {"modules: [overlay, br_netfilter]", "modules: [overlay, br_netfilter.ko]",
			"modules[1]: \"br_netfilter.ko\" is not a module; use the name that lsmod shows, such as nvme_tcp; put parameters " +
				"in a file in /etc/modprobe.d"},
		"comment in a setting": {"net.ipv4.ip_forward: \"1\"", "net.ipv4.ip_forward: \"1 # yes\"",
			"sysctl[\"net.ipv4.ip_forward\"]: the value of net.ipv4.ip_forward has a comment, which the kernel would get " +
				"too; use only the value, such as \"262144\""},
		"URL": {"baseURL: https://pkgs", "baseURL: pkgs", "packages.repositories[0].baseURL: this is not an http or https URL; " +
			"use a URL such as https://mirror.example.com/path"},
		"mode": {"files:\n", "files:\n  - {path: /etc/a, mode: rw, contents: \"\"}\n",
			"files[0].mode: \"rw\" is not a mode; use four octal digits in quotes, such as \"0644\""},
		"unit": {"files:\n", "units: [{name: kubelet, enabled: true, contents: \"\"}]\nfiles:\n",
			"units[0].name: \"kubelet\" is not a unit; include its suffix, as in node-exporter.service"},
		"service without its suffix": {"runtime: containerd", "runtime: containerd\nruntimeService: containerd",
			"runtimeService: \"containerd\" is not a unit; include its suffix, as in node-exporter.service"},
		"service without its suffix, in the block": {"runtime: containerd", "runtime: {name: containerd, service: containerd}",
			"runtime.service: \"containerd\" is not a unit; include its suffix, as in node-exporter.service"},
		"service said twice": {"runtime: containerd", "runtime: {name: containerd, service: a.service}\nruntimeService: b.service",
			"runtimeService: runtime.service says already which unit the runtime is; keep one of the two"},
		"socket": {"runtime: containerd", "runtime: {name: containerd, socket: containerd.sock}",
			"runtime.socket: \"containerd.sock\" is not a socket; use a value such as unix:///run/containerd/containerd.sock"},
		"configuration file": {"runtime: containerd", "runtime: {name: containerd, config: config.toml}",
			"runtime.config: \"config.toml\" is not an absolute path; use the full path, which starts with /"},
		"another runtime's service": {"runtime: containerd", "runtime: crio\nruntimeService: containerd.service",
			"runtimeService: containerd.service is containerd; use the service of crio, such as crio.service"},
		"unknown runtime": {"runtime: containerd", "runtime: podman",
			"runtime: \"podman\" is not known here; use one of containerd, docker, crio"},
		"unknown runtime in the block": {"runtime: containerd", "runtime: {name: dockerd}",
			"runtime.name: \"dockerd\" is not known here; did you mean docker? It may be containerd, docker, crio"},
		"unknown package manager": {"manager: apt", "manager: zypper",
			"packages.manager: \"zypper\" is not known here; use one of apt, yum"},
		"a key of the image": {"url: \"https://pkgs.k8s.io/core:/stable:/v1.37/deb/Release.key\"",
			"url: \"file:///etc/apt/keyrings/a.asc\"", ""},
	} {
		data, err := profiles.Builtin.ReadFile("debian12-containerd.yaml")
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Replace(string(data), c.old, c.new, 1)
		if text == string(data) {
			t.Fatalf("%s: the profile does not hold %q", name, c.old)
		}
		var problems problem.List
		p, _ := readProfile(decode.ReadFile, []byte(text), "mine.yaml", &problems, (*profiles.Profile).CheckAll)
		var got []string
		for _, found := range problems.Sorted() {
			got = append(got, found.Text())
			if found.File != "mine.yaml" || !found.Known() {
				t.Errorf("%s: no line of the profile is named: %s", name, found)
			}
		}
		if strings.Join(got, "\n") != c.want || (p == nil) != (c.want != "") {
			t.Errorf("%s: problems are\n%s\nwant\n%s", name, strings.Join(got, "\n"), c.want)
		}
	}
	for _, name := range profiles.Names(profiles.Builtin) {
		data, err := profiles.Builtin.ReadFile(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		var problems problem.List
		readProfile(decode.ReadFile, data, name, &problems, (*profiles.Profile).CheckAll)
		if len(problems.Sorted()) > 0 {
			t.Errorf("%s: problems are %v", name, problems.Sorted())
		}
	}
}

// TestWhatAProfileBrings: the rules find the names of packages, units, files and programs.
func TestWhatAProfileBrings(t *testing.T) {
	const text = `{name: a, description: a, format: cloud-init, runtime: docker, runtimeService: docker.service,
  kubernetes: {min: "1.24", max: "1.35", default: v1.35.12},
  paths: {scripts: /a, kubeletEnvironment: /b, ipvsModules: /c, cniBin: /d}, time: {service: e.service}, modules: [], sysctl: {},
  packages: {manager: apt, base: [base], runtime: [docker.io], kubernetes: [kubeadm]}, files: [{path: /etc/file, contents: ""}],
  units: [{name: unit.service, enabled: true}],
  programs: [{path: /opt/other, sources: {}}], binaries: {v1.35.12: [{path: /opt/program, sources: {}}]}}`
	var problems problem.List
	p, _ := readProfile(decode.ReadFile, []byte(text), "mine.yaml", &problems, (*profiles.Profile).Check)
	if p == nil {
		t.Fatalf("problems are %v", problems.Sorted())
	}
	got := p.Brings()
	if want := "base docker.io kubeadm unit.service /etc/file /opt/other /opt/program"; strings.Join(got, " ") != want {
		t.Errorf("it brings %v, want %s", got, want)
	}
}

// TestUsrLocal: on Fedora CoreOS /usr/local leads to a folder that can be written, and on Flatcar it is read-only.
func TestUsrLocal(t *testing.T) {
	for profile, refused := range map[string]bool{"fcos-containerd": false, "flatcar-containerd": true} {
		const files = "  files: [{path: /usr/local/bin/tool, contents: x}]\n"
		_, problems := run(t, strings.Replace(head, "flatcar-containerd", profile, 1)+files)
		says := func(p problem.Problem) bool { return strings.Contains(p.String(), "/usr is read-only") }
		if slices.ContainsFunc(problems, says) != refused {
			t.Errorf("%s: problems are %v", profile, problems)
		}
	}
}
