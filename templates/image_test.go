//go:build consumers

package templates

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These machines have no running systemd, so they are baked as a chroot is.

const bakeScript = "/standin/bake.sh"

// bakes gives a machine the script that bakes it, with these steps between the first and the last one. lends are the
// commands of its function files. The machine's node.conf is taken away until clone is called.
func (m *machine) bakes(steps []string, conf, lends string) {
	m.t.Helper()
	text, err := ImageScript(slices.DeleteFunc(slices.Clone(ImageSteps), func(s Step) bool {
		return s.Name != "files" && s.Name != "clean" && !slices.Contains(steps, s.Name)
	}))
	must(m.t, err)
	m.outside("bake.sh", fmt.Sprintf("settings() {\n%sDATA_ROOT=/var/lib/$RUNTIME\n%s}\nproxy_settings() { :; }\nfiles() {\n%s\n}\n%s",
		strings.Replace(baseConf, "HTTP_PROXY= HTTPS_PROXY= NO_PROXY=", "", 1), conf, lends+"\n:", text))
	if m.exists("etc/muster/node.conf") {
		must(m.t, os.Rename(m.path("etc/muster/node.conf"), filepath.Join(m.base, "node.conf")))
	}
}

// tryBake runs the script. The machine has started its enabled runtime, as a chroot would not.
func (m *machine) tryBake(env ...string) (string, error) {
	return m.run(env, "/bin/bash", "-c", "systemctl stop containerd.service; /bin/bash "+bakeScript)
}

// bake runs the script, which has to succeed.
func (m *machine) bake(env ...string) string {
	m.t.Helper()
	out, err := m.tryBake(env...)
	if err != nil || strings.Contains(out, "FAILED") || !strings.Contains(out, "the image is ready") {
		m.t.Fatalf("baking: %v\n%s", err, out)
	}
	return out
}

// clone writes what user-data brings to a machine of the image.
func (m *machine) clone(conf string) {
	m.write("etc/muster/node.conf", m.readAt("node.conf")+conf, 0o600)
}

// An image is baked behind a login, twice. Its machines need no package source, unless the spec has changed since.
func TestImageOfPackages(t *testing.T) {
	t.Parallel()
	const source, key = "etc/apt/sources.list.d/kubernetes.list", "etc/apt/keyrings/muster-kubernetes-0.asc"
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	line := m.read(source)
	must(t, os.Remove(m.path(source)))
	kept := map[string]string{"etc/hosts": "127.0.0.1 localhost\n", "etc/apt/sources.list": m.read("etc/apt/sources.list"),
		"usr/sbin/policy-rc.d": "#!/bin/sh\n", "var/lib/cloud/scripts/per-boot/own": "kept"}
	gone := []string{"etc/ssh/ssh_host_rsa_key", "etc/cloud/cloud-init.disabled", "var/lib/cloud/instances/builder/sem/config_ssh",
		"var/lib/cloud/seed/nocloud/user-data", "etc/netplan/50-cloud-init.yaml", "var/lib/dbus/machine-id", "var/lib/muster/done",
		"var/lib/muster/containerd.service.config", "var/lib/muster/commands/before-1", "var/lib/systemd/random-seed"}
	for name, text := range kept {
		m.write(name, text, 0o755)
	}
	for _, name := range append(gone, "etc/machine-id") {
		m.write(name, "of the builder", 0o644)
	}
	m.bakes([]string{"image-sources", "packages-apt"}, conf+"HOSTS=('127.0.0.1 mirror.test') SOURCES_OFF=(/etc/apt/sources.list)\n"+
		"KEY_URLS=(http://$(in_url LOGIN)mirror.test/keys/key.asc)\n",
		`lend /`+source+` 600 "deb [signed-by=/`+key+`] http://mirror.test/kubernetes /"
		lend /etc/apt/sources.list.d/base.list 644 'deb [trusted=yes] http://mirror.test/base ./'`)
	const login = "tester:only for/tests@:%"
	m.outside("www/keys/.login", login)
	m.outside("www/keys/key.asc", m.readOutside("www/key.asc"))
	m.outside("www/kubernetes/.login", "tester:for-tests")
	m.outside("own/etc/apt/auth.conf", "machine http://mirror.test login tester password for-tests\n")
	m.bake("LOGIN="+login, "MUSTER_FILES=standin/own")
	must(t, os.Rename(filepath.Join(m.base, "standin/www"), filepath.Join(m.base, "www")))
	if out := m.bake(); !strings.Contains(out, "packages-apt: nothing to do") {
		t.Errorf("the second run installs again:\n%s", out)
	}
	kept["etc/machine-id"] = ""
	for name, text := range kept {
		if got := m.read(name); got != text {
			t.Errorf("the image's %s has %q, not %q", name, got, text)
		}
	}
	for _, name := range append(gone, source, "var/lib/muster/lent", "var/lib/muster/image-sources.off") {
		if m.exists(name) {
			t.Errorf("the image has %s", name)
		}
	}
	for name, text := range m.tree() {
		if strings.Contains(text, "%74%65%73%74") || strings.Contains(text, "password for-tests") || strings.Contains(text, "standin/own") {
			t.Errorf("the image has the login in %s", name)
		}
	}

	m.write(source, line, 0o644)
	m.clone("")
	if out := m.mustRun("prepare"); !strings.Contains(out, "packages-apt: nothing to do") {
		t.Errorf("a clone installs again:\n%s", out)
	}
	must(t, os.Rename(filepath.Join(m.base, "www"), filepath.Join(m.base, "standin/www")))
	must(t, os.Remove(filepath.Join(m.base, "standin/www/kubernetes/.login")))
	right := m.read(key)
	m.write(key, "the key of an earlier spec", 0o644)
	record := "var/lib/muster/keys/" + filepath.Base(key)
	m.write(record, strings.Repeat("0", len(m.read(record))-1)+"\n", 0o644)
	m.clone("PACKAGES_KUBERNETES=('kubeadm=1.34.9-*' 'kubelet=1.34.9-*')\n")
	m.mustRun("prepare")
	if status := m.read("var/lib/dpkg/status"); strings.Count(status, "Version: 1.34.9-1.1\n") != 2 || m.read(key) != right {
		t.Error("a clone of an outdated image does not have the spec's version and key")
	}
}

// The modules are for the image's kernel, not for the one that runs. A newer kernel needs no restart.
func TestImageOfAnOldKernel(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, nil, "")
	setup(m)
	m.write("usr/lib/modules/6.11.0-9.el10.noarch/vmlinuz", "", 0o644)
	m.write("usr/local/sbin/yum", "#!/bin/bash\n/usr/bin/dnf \"$@\" || exit\n[[ ! -e /opt/packages/kernel ]] || "+
		"install -D /dev/null /usr/lib/modules/6.12.1-1.el10.noarch/vmlinuz\n", 0o755) // as a real kernel's package does
	m.bakes([]string{"kernel-modules"}, conf+"KERNEL_MODULES=kernel-modules-extra\n", "")
	m.bake()
	m.wantPackages(t, "kernel 6.12.1-1.el10", "kernel-modules-extra 6.12.1-1.el10")
}

// The machines of an image need its archives again only if its container images are hidden.
func TestImageOfArchives(t *testing.T) {
	t.Parallel()
	a, b := imageArchive(t, "example.org/a:1", layer{{"one", "1"}}), imageArchive(t, "example.org/b:1", layer{{"two", "2"}})
	for _, c := range []struct {
		name, conf, text string
		steps            []string
		service
	}{
		{"docker", dockerConf, dockerConfig, []string{"prepare/runtime-docker", "prepare/docker-layers", "prepare/images"}, docker},
		{"containerd", "", "version = 2\n", []string{"prepare/runtime-containerd", "prepare/images"}, containerd},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := c.conf + "IMAGE_PATHS=('' '') IMAGE_URLS=(http://127.0.0.1/{a,b}) IMAGE_SHA256=(" + digest(a) + " " + digest(b) + ")\n"
			m := newMachine(t, c.steps, conf)
			m.serve(c.service)
			m.write(c.config, c.text, 0o644)
			serve := func() {
				m.outside("www/a", a)
				m.outside("www/b", b)
			}
			serve()
			settings := "version = 2"
			if c.name == "docker" {
				settings = "{}"
			}
			m.bakes([]string{"runtime", "images", "pull"},
				conf+"RUNTIME_SETTINGS='"+settings+"' DOCKER_LOGINS={} NEEDED_IMAGES=(example.org/a:1)\n", "")
			m.bake()
			must(t, os.RemoveAll(filepath.Join(m.base, "standin/www")))
			m.bake()
			m.clone("")
			for _, hidden := range []bool{false, true} {
				if hidden {
					must(t, os.RemoveAll(m.path("var/lib/"+c.name)))
					for _, record := range []string{"images", "layers"} {
						must(t, os.RemoveAll(m.path("var/lib/muster/"+record)))
					}
					serve()
				}
				out, err := m.run(nil, "/bin/bash", "-c", "/bin/bash $1 prepare && "+contents[c.name], "clone", runner)
				if err != nil || strings.Contains(out, "FAILED") || !strings.HasSuffix(out, "\n12") {
					t.Errorf("hidden is %v, and an image is missing: %v\n%s", hidden, err, out)
				}
			}
		})
	}
}

// serveImage lets the machine's web server be a registry with one image, which wants a login.
func (m *machine) serveImage(name, login string) {
	var plain, packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	writeTar(m.t, io.MultiWriter(&plain, z), layer{{"one", "1"}})
	must(m.t, z.Close())
	blob := func(kind, text string) string {
		m.outside("www/v2/"+name+"/blobs/sha256:"+digest(text), text)
		return fmt.Sprintf(`{"mediaType": "application/vnd.docker.%s", "size": %d, "digest": "sha256:%s"}`, kind, len(text), digest(text))
	}
	config := `{"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": ["sha256:` +
		digest(plain.String()) + `"]}}`
	manifest := `{"schemaVersion": 2, "mediaType": "application/vnd.docker.distribution.manifest.v2+json", "config": ` +
		blob("container.image.v1+json", config) + `, "layers": [` + blob("image.rootfs.diff.tar.gzip", packed.String()) + `]}`
	for _, reference := range []string{"1", "sha256:" + digest(manifest)} {
		m.outside("www/v2/"+name+"/manifests/"+reference, manifest)
	}
	m.outside("www/v2/.login", login)
	m.outside("www/v2/"+name+"/manifests/.login", login)
}

// Each runtime pulls through a proxy from a registry, and both want a login. Without one the script ends with the ways out.
// Neither a login nor a file that was lent stays.
func TestImageBehindLogins(t *testing.T) {
	t.Parallel()
	const proxy, registry = "user:only for/tests@:%", `puller:only "for" tests`
	name := strings.Repeat("long/", 30) + "name" // its length needs two bytes
	const ofContainerd = `RUNTIME_SETTINGS='version = 2
plugins."io.containerd.grpc.v1.cri".registry.config_path = "/etc/containerd/certs.d"
plugins."io.containerd.grpc.v1.cri".registry.configs."registry.test".auth.auth = "'$(basic LOGIN)'"'`
	for runtime, conf := range map[string]string{"containerd 1.6": ofContainerd, "containerd 2": ofContainerd, "docker": dockerConf +
		`RUNTIME_SETTINGS='{"insecure-registries": ["registry.test"]}'
		DOCKER_LOGINS='{"auths": {"registry.test": {"auth": "'$(basic LOGIN)'"}}}'`} {
		t.Run(runtime, func(t *testing.T) {
			m := newMachine(t, nil, "")
			if runtime == "docker" {
				m.serve(docker)
			} else {
				m.serve(containerd)
			}
			if runtime == "containerd 2" {
				program, err := os.ReadFile("../build/tools/containerd")
				must(t, err)
				m.outside("two/containerd", string(program))
				conf += " BIN_DIR=/standin/two"
			}
			m.serveImage(name, registry)
			m.outside("www/.proxy", proxy)
			m.bakes([]string{"runtime", "pull"}, conf+"\nHTTP_PROXY=http://$(in_url PROXY)127.0.0.1:80 "+
				"SECRETS=('LOGIN USER:PASSWORD for it')\n"+
				"NEEDED_IMAGES=(registry.test/"+name+":1 registry.test/none:1)\n",
				`lend /etc/containerd/certs.d/registry.test/hosts.toml 600 '[host."http://registry.test"]'`)
			env := []string{"PROXY=" + proxy, "MUSTER_SKIP=other */none:*"}
			out, err := m.tryBake(env...)
			for _, want := range []string{"auth", "FAILED at try 3 of 3", "MUSTER_SKIP", "LOGIN is not set: USER:PASSWORD for it"} {
				if err == nil || !strings.Contains(out, want) {
					t.Errorf("the script does not fail with %q: %v\n%s", want, err, out)
				}
			}
			if m.exists("etc/containerd/certs.d/registry.test") || m.runExists("muster-image") {
				t.Error("files of the run are left")
			}
			out += m.bake(append(env, "LOGIN="+registry)...)
			if again := m.bake(env...); !strings.Contains(again, "pull: nothing to do") {
				t.Errorf("the image was not kept:\n%s", again)
			}
			all := m.tree()
			all["the output"] = out
			for file, text := range all {
				if regexp.MustCompile(`only .?for|%6F%6E%6C%79|cHVsbGVy`).MatchString(text) {
					t.Errorf("%s has a login", file)
				}
			}
		})
	}
}
