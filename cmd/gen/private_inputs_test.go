package main

import (
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
)

// privateInputs has a row for each way in which a private text enters a spec. Each @NAME becomes a made-up secret. git
// ignores all these files, except public.yaml, whose secrets gen recognises by their field, mode or name.
var privateInputs = map[string]string{
	"private.yaml": `spec:
  registries: {images.example.com: {username: @login, password: @password}}
  check: {accept: [spec.system.proxy]}
  system: {proxy: {http: "http://me:@proxy@10.0.0.3:3128", https: "http://proxy.example.com:3128"}}
  kubernetes:
    kubelet: {config: {providerID: @kubelet}}
    apiServer: {extraArgs: {oidc-client-id: @flag, oidc-issuer-url: "https://id.example.com"}}
  worker: {labels: {zone: @label}}
  users: [{name: @user, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ @key]}]
  files: [{path: /etc/inline, contents: "first\n@inline\n"}, {path: /etc/@path, contents: a}, {path: /etc/link, link: /opt/@link}]
  units: [{name: agent.service, contents: "[Service]\nExecStart=/usr/bin/agent @unit\n"}]
  commands: {after: [enrol @command]}
  backup: {command: "upload @backup {}"}
  manifests: [{url: "https://files.example.com/@url/a.yaml", sha256: DIGEST}]
  charts: [{name: inline, chart: "https://files.example.com/@chart/i.tgz", sha256: DIGEST, values: {licence: @value}}]
`,
	"public.yaml": `spec:
  files:
    - {path: /etc/agent.conf, source: ./agent.conf}
    - {path: /etc/closed, mode: "0600", contents: "@closed\n"}
    - {path: /etc/named, contents: "PASSWORD=@named\n"}
  manifests: [./objects.yaml]
  charts: [{name: app, chart: "https://files.example.com/app.tgz?key=@query", sha256: DIGEST, valuesFiles: [./values.yaml]}]
  cni: {cilium: {chart: "https://files.example.com/cilium.tgz", sha256: DIGEST, valuesFiles: [./values.yaml]}}
  controlPlane: {cloudConfig: [./site.cfg]}
  worker: {butane: [./site.bu]}
`,
	"agent.conf":   "licence @source\n",
	"values.yaml":  "licence: @values\ntunnelProtocol: geneve\n",
	"objects.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: @manifest}}\n",
	"site.cfg":     "runcmd: [enrol @runcmd]\nwrite_files: [{path: /etc/site, content: @written}]\n",
	"site.bu":      "variant: flatcar\nversion: 1.0.0\nstorage: {files: [{path: /etc/site, contents: {local: local.txt}}]}\n",
	"local.txt":    "@local\n",
}

const committedSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
  platform: metal
  pxe: {baseURL: "http://10.0.0.5:8080"}
  kubernetes: {version: v1.37.3}
  system: {firewall: ports}
  backup: {keep: 5}
  files: [{path: /etc/motd, contents: "welcome 5\n"}]
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.10}
    - {name: w1, role: worker, address: 10.0.0.20, mac: "52:54:00:00:00:20", disk: /dev/sda, profile: flatcar-containerd}
`

var (
	secretSlot = regexp.MustCompile(`@([a-z]+)`)
	leakedLine = regexp.MustCompile(`(?i).{0,80}madeup.{0,30}`)
)

// privateRepository is a git repository with privateInputs, in the current directory.
type privateRepository struct{ *testing.T }

func newPrivateRepository(t *testing.T) privateRepository {
	t.Chdir(t.TempDir())
	t.Setenv(specEnvVar, "public.yaml:private.yaml:cluster.yaml")
	if out, err := exec.Command("git", "init", "-q").CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	r := privateRepository{t}
	r.write(".gitignore", strings.Join(slices.Collect(maps.Keys(privateInputs)), "\n")+"\n!public.yaml\n")
	r.write("cluster.yaml", committedSpec)
	r.writeSecrets("1")
	return r
}

func (r privateRepository) write(name, text string) {
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
}

func (r privateRepository) writeSecrets(version string) {
	for name, text := range privateInputs {
		text = secretSlot.ReplaceAllString(text, "madeup-${1}-"+version)
		r.write(name, strings.ReplaceAll(text, "DIGEST", strings.Repeat("ab", 32)))
	}
}

// gen returns all that a command prints.
func (r privateRepository) gen(wantCode int, command string) string {
	r.Helper()
	var out strings.Builder
	o := released("")
	o.stdout, o.stderr = &out, &out
	if code := o.run(r.Context(), strings.Fields(command)); code != wantCode {
		r.Fatalf("gen %s: exit code %d, want %d:\n%s", command, code, wantCode, &out)
	}
	return out.String()
}

// hides checks that a command prints the wanted texts, and no secret.
func (r privateRepository) hides(wantCode int, command string, wanted ...string) string {
	r.Helper()
	out := r.gen(wantCode, command)
	if leaks := leakedLine.FindAllString(out, 10); leaks != nil {
		r.Errorf("gen %s prints:\n%s", command, strings.Join(leaks, "\n"))
	}
	for _, text := range wanted {
		if !strings.Contains(out, text) {
			r.Errorf("gen %s does not print %q:\n%.3000s", command, text, out)
		}
	}
	return out
}

func (r privateRepository) diffHides(wanted ...string) {
	r.Helper()
	r.hides(1, "diff")
	r.hides(1, "diff -json", `"effect"`)
	r.hides(1, "diff -full", wanted...)
}

func TestPrivateInputsAreNotPrinted(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	r := newPrivateRepository(t)
	r.hides(4, "golden -check -json", "welcome 5", "defaults for firewall ports")
	for _, command := range []string{
		"render", "render -json", "check", "check -json", "image", "list images", "show cp1", "show -json w1",
		"show out/nodes/cp1/seed.iso", "show out/pxe/nodes/w1/config.ign", "explain nodes/cp1/user-data",
	} {
		r.hides(0, command)
	}
	for _, file := range []string{"agent.conf:1", "inline:2", "closed", "named:1", "systemd/system/agent.service:2", "muster/node.conf",
		"muster/kubeadm-init.yaml", "muster/rendezvous/backup.json"} {
		r.hides(0, "explain -json nodes/cp1/files/etc/"+file)
	}
	r.hides(0, "explain nodes/cp1/files/etc/motd:1", "    welcome 5", "= welcome 5")

	// The machine has the port of Geneve, and the redacted render has that of VXLAN.
	if strings.Contains(r.hides(0, "show out/nodes/cp1/user-data", "welcome 5", "dport"), "8472") {
		t.Error("gen show prints a port that the file does not have")
	}

	revealed := r.gen(0, "show -reveal cp1") + r.gen(0, "show -reveal w1")
	for _, text := range privateInputs {
		for _, slot := range secretSlot.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(revealed, "madeup-"+slot[1]+"-1") {
				t.Errorf("%s reaches no machine, so it tests nothing", slot[0])
			}
		}
	}
}

func TestPrivateInputsAreNotInDiffs(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	r := newPrivateRepository(t)
	r.diffHides()
	r.gen(0, "render")

	// A public change has secrets in its context lines.
	r.write("cluster.yaml", strings.ReplaceAll(committedSpec, " 5", " 7"))
	r.diffHides("-welcome 5\n+welcome 7\n", `"keep": 7`, "Add -reveal")

	r.writeSecrets("2")
	r.diffHides("agent.conf: private content differs", "+PASSWORD=REDACTED", "+ snippet ")
	if out := r.gen(1, "diff -reveal cp1"); !strings.Contains(out, "-licence madeup-source-1\n+licence madeup-source-2\n") {
		t.Errorf("-reveal prints:\n%s", out)
	}

	// Only out/ still has the secrets of inputs that were removed.
	r.writeSecrets("1")
	r.write("public.yaml", "{}")
	r.diffHides("removed nodes/cp1/files/etc/agent.conf")
	r.write("private.yaml", "{}")
	r.diffHides()
	t.Setenv(specEnvVar, "cluster.yaml")
	r.diffHides("+welcome 7")
}

func TestPrivateInputsAreNotInReviews(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	r := newPrivateRepository(t)
	r.gen(0, "secrets")
	commitGolden := func() {
		r.gen(0, "golden")
		for _, args := range []string{"add golden", "-c user.name=t -c user.email=t@example.com commit -qm golden"} {
			if out, err := exec.Command("git", strings.Fields(args)...).CombinedOutput(); err != nil {
				t.Fatal(err, string(out))
			}
		}
	}
	reviewHides := func() {
		t.Helper()
		for _, format := range []string{"", " -markdown", " -json"} {
			r.hides(4, "golden -check -against HEAD"+format, "changed on cp1: ", "gen apply on cp1: ")
		}
	}
	commitGolden()
	r.write("private.yaml", "{}")
	reviewHides()
	commitGolden()
	r.writeSecrets("2")
	reviewHides()
}

func TestPrivateInputsAreNotInErrors(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	r := newPrivateRepository(t)
	for _, c := range []struct{ file, text string }{
		{"private.yaml", "spec: {registries: {a.example.com: {username: a, password: first,madeup}}}"},
		{"private.yaml", "spec: {backup: {keep: madeup}}"},
		{"private.yaml", "spec: {files: [{path: madeup-1, contents: a}], users: [{name: Madeup 1}], worker: {labels: {a: madeup!}}}"},
		{"private.yaml", "spec: {manifests: ['https://files.example.com/madeup-1/a.yaml']}"},
		{"private.yaml", "spec: {commands: {after: [*madeup-1]}}"},
		{"private.yaml", "spec: {kubernetes: {kubelet: {config: {maxPods: madeup-1}}}}"},
		{"values.yaml", "licence: *madeup-1"},
		{"site.cfg", "runcmd: [*madeup-1]"},
		{"site.bu", "variant: flatcar\nversion: 1.0.0\nstorage: {files: [{path: /etc/a, mode: madeup-1}]}"},
	} {
		r.writeSecrets("1")
		r.write(c.file, c.text)
		r.hides(1, "check -strict", c.file+":")
		r.hides(1, "check -strict -json")
	}
	r.writeSecrets("1")
	r.write("private.yaml", "spec: {users: [{name: madeup-1}, "+
		"{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]}")
	r.hides(0, "check", `"spec.users[].name"`)
	r.write("private.yaml", "spec: {files: [{path: madeup-1, contents: a}]}")
	r.hides(1, "render", "check -reveal")
	if out := r.gen(1, "check -reveal"); !strings.Contains(out, "madeup-1") {
		t.Errorf("-reveal prints:\n%s", out)
	}
}

func TestPrivateInputsAreNotQuotedOrPlanned(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	r := newPrivateRepository(t)
	r.gen(0, "secrets")
	r.write("cluster.yaml", committedSpec) // without the fingerprint
	p := servicesFor(clusterSelection{bases: []string{"private.yaml"}, spec: "cluster.yaml"}, io.Discard).files.project()
	p.Progress = nil
	result, err := p.RenderForRunningCluster(t.Context(), &problem.List{})
	if err != nil {
		t.Fatal(err)
	}
	if sources := p.QuotableSources(result); sources["private.yaml"] != nil || string(sources["cluster.yaml"]) != committedSpec {
		t.Errorf("a terminal would show lines of %q", slices.Sorted(maps.Keys(sources)))
	}
	if !result.Input.HideValues {
		t.Error("gen apply would print values")
	}
}
