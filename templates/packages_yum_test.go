//go:build consumers

package templates

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// These tests run the real rpm and dnf. As on CentOS 8 and later, dnf has the name yum. CentOS 7 has rpm 4.11 and yum
// 3.4.3. They cannot run here, so TestYum3 plays how yum 3 installs, according to its source.

// yumRPMs are the packages of each source. Those of "image" are already installed, and in no source.
var yumRPMs = map[string][]rpmPackage{
	"image": {
		{name: "rpm", version: "4.11.3-48.el7"},
		{name: "bash", version: "4.2.46-34.el7", head: "Provides: /bin/bash /bin/sh"},
		{name: "centos-release", version: "7-9.2009.1.el7", head: "Provides: system-release(releasever) = 7"},
		{name: "ipset", version: "7.1-1.el7"},
		{name: "kernel", version: "6.11.0-9.el10", file: "kernel-6.11.0"}, // stays when a newer kernel is installed
	},
	"base": {
		{name: "ipset", version: "7.5-1.el7"},
		{name: "container-selinux", version: "2.119.2-1.el7", head: "Epoch: 2", config: "/etc/selinux/example.conf"},
		{name: "nfs-utils", version: "1.3.0-0.68.el7", config: "/etc/nfs.conf", replaces: true},
		{name: "gnupg2", version: "2.4.5-2.el10"},
		{name: "vim-enhanced", version: "7.4.629-8.el7", head: "Provides: vim = 7.4"},
	},
	"kernels": {
		{name: "kernel", version: "6.12.1-1.el10"},
		{name: "kernel-modules-extra", version: "6.12.0-1.el10"},
		{name: "kernel-modules-extra", version: "6.12.1-1.el10", head: "Requires: kernel = 6.12.1-1.el10"},
		{name: "iptables-nft", version: "1.8.11-9.el10", head: "Requires: kernel-modules-extra"},
		{name: "iptables-matched", version: "1-1", head: "Requires: (kernel-modules-extra = 6.11.0-9.el10 if kernel = 6.11.0-9.el10)"},
	},
	"docker": {
		{name: "docker-ce", version: "20.10.24-3.el7", head: dockerNeeds, cuts: true},
		{name: "docker-ce", version: "26.1.4-1.el7", head: dockerNeeds},
		{name: "docker-ce-rootless-extras", version: "26.1.4-1.el7", head: "Requires: docker-ce", cuts: true},
		{name: "containerd.io", version: "1.6.33-3.1.el7", config: "/etc/containerd/example.conf"},
		{name: "containerd-rival", version: "2-1", head: "Obsoletes: containerd.io"},
	},
	"kubernetes": {
		{name: "kubelet", version: "1.17.4-0", head: "Requires: kubernetes-cni", config: "/etc/sysconfig/kubelet"},
		{name: "kubelet", version: "1.17.17-0", head: "Requires: kubernetes-cni", config: "/etc/sysconfig/kubelet"},
		{name: "kubeadm", version: "1.17.4-0", head: "Requires: kubelet >= 1.13.0"},
		{name: "kubeadm", version: "1.17.17-0", head: "Requires: kubelet >= 1.13.0"},
		{name: "kubernetes-cni", version: "0.8.7-0"},
	},
	"unpatched": {
		{name: "tool", version: "1-1", config: "/etc/tool.conf", replaces: true, setting: "old"},
		{name: "greedy", version: "1-1"}, {name: "needy", version: "1-1"}, {name: "victim", version: "1-1"},
	},
	"patches": {
		{name: "tool", version: "2-1", config: "/etc/tool.conf", replaces: true, head: "Requires: tool-data"},
		{name: "tool-data", version: "2-1", head: "Obsoletes: tool < 2"}, // split off
		{name: "greedy", version: "2-1", head: "Obsoletes: victim"},
		{name: "needy", version: "2-1", head: "Requires: helper"},
		{name: "helper", version: "1-1", head: "Obsoletes: victim"},
	},
	"old-kernels": {
		{name: "kernel", version: "6.10.1-1.el10_0.with.a.release.that.is.too.long.for.one.line.of.the.table", file: "kernel-6.10.1"},
		{name: "kernel", version: "6.10.2-1.el10", file: "kernel-6.10.2"},
	},
	"agents":       {{name: "agent", version: "3.3-1", head: "Epoch: 1", config: "/etc/agent.conf", replaces: true, cuts: true}},
	"next-release": {{name: "centos-release", version: "8.5-1.el8", head: "Provides: system-release(releasever) = 8"}},
	"v1.33": {
		{name: "kubelet", version: "1.33.4-1", says: "Kubernetes v1.33.4", unit: kubeletUnit, config: "/etc/sysconfig/kubelet"},
		{name: "kubeadm", version: "1.33.4-1", says: "v1.33.4", unit: kubeadmDropIn},
	},
	"v1.34": {
		{name: "kubelet", version: "1.34.3-1", says: "Kubernetes v1.34.3", unit: kubeletUnit, config: "/etc/sysconfig/kubelet",
			cuts: true},
		{name: "kubeadm", version: "1.34.3-1", says: "v1.34.3", unit: kubeadmDropIn},
		{name: "kubeadm", version: "1.34.9-1", says: "v1.34.9", unit: kubeadmDropIn},
	},
}

// From Docker 20.10 on, two of its packages need each other. A power cut may leave only one of them.
const dockerNeeds = "Epoch: 3\nRequires: container-selinux, containerd.io, docker-ce-rootless-extras"

type rpmPackage struct {
	name string
	// version is VERSION-RELEASE.
	version string
	// head has further lines for the head of the spec file.
	head string
	// file is the name of the package's file in /opt/packages. The default is the name of the package.
	file string
	// config is a configuration file of the package, with the text setting. With replaces it takes the place of one that
	// is there.
	config, setting string
	replaces        bool
	// cuts gives the package scripts in which the power can be cut.
	cuts bool
	// says is the output of a program with the package's name, and the text of the file unit.
	says, unit string
}

// spec returns the spec file for rpmbuild. Each package has a file in /opt/packages with its name and version.
func (p rpmPackage) spec() string {
	version, release, _ := strings.Cut(p.version, "-")
	text := fmt.Sprintf("Name: %s\nVersion: %s\nRelease: %s\n%s\n", p.name, version, release, p.head) +
		"Summary: for tests\nLicense: none\nBuildArch: noarch\nAutoReqProv: no\n%description\nFor tests.\n"
	if p.cuts {
		text += "%pre -p /bin/bash\nmkdir -p /opt/" + p.name + "\n" +
			"%post -p /bin/bash\ntouch /opt/" + p.name + "/begun\n" +
			"while [[ -e /standin/hang/" + p.name + " ]]; do sleep 0.1; done\ntouch /opt/" + p.name + "/configured\n"
	}
	file := cmp.Or(p.file, p.name)
	files := "/opt/packages/" + file + "\n"
	install := fmt.Sprintf("mkdir -p %%{buildroot}/opt/packages\necho %s-%s >%%{buildroot}/opt/packages/%s\n", p.name, p.version, file)
	if p.says != "" {
		files += "/usr/bin/" + p.name + "\n" + p.unit + "\n"
		install += fmt.Sprintf("echo echo %s | install -D /dev/stdin %%{buildroot}/usr/bin/%s\n", p.says, p.name) +
			fmt.Sprintf("echo %s | install -Dm 644 /dev/stdin %%{buildroot}%s\n", p.says, p.unit)
	}
	if p.config != "" {
		directive := "%config(noreplace) "
		if p.replaces {
			directive = "%config "
		}
		files += directive + p.config + "\n"
		install += fmt.Sprintf("mkdir -p %%{buildroot}%s\necho %s >%%{buildroot}%s\n", filepath.Dir(p.config),
			cmp.Or(p.setting, "of-the-package"), p.config)
	}
	return text + "%install\n" + install + "%files\n" + files
}

type yumSources struct{ www, database, fingerprint string }

// yumSourcesOnce makes the package sources once for all tests.
var yumSourcesOnce = sync.OnceValues(func() (yumSources, error) {
	base, err := os.MkdirTemp("", "yum-sources-")
	if err != nil {
		return yumSources{}, err
	}
	scratch = append(scratch, base)
	s := yumSources{www: filepath.Join(base, "www"), database: filepath.Join(base, "database")}
	if s.fingerprint, err = makeKey(filepath.Join(base, "gpg"), filepath.Join(s.www, "key.asc")); err != nil {
		return s, err
	}
	for source, packages := range yumRPMs {
		if err := s.repository(base, source, packages); err != nil {
			return s, err
		}
	}
	image, err := filepath.Glob(filepath.Join(s.www, "image/*.rpm"))
	if err != nil {
		return s, err
	}
	return s, command(nil, append([]string{"rpm", "--dbpath", s.database, "--install", "--justdb", "--nodeps", "--nosignature"},
		image...)...)
})

func (s yumSources) repository(base, source string, packages []rpmPackage) error {
	folder, work := filepath.Join(s.www, source), filepath.Join(base, "build", source)
	if err := os.MkdirAll(work, 0o755); err != nil {
		return err
	}
	build := []string{"rpmbuild", "--quiet", "-bb", "--define", "_topdir " + work, "--define", "_dbpath " + work,
		"--define", "_rpmdir " + folder, "--define", "_build_name_fmt %%{NAME}-%%{VERSION}.rpm", "--define", "__os_install_post %{nil}"}
	sign := []string{"rpmsign", "--define", "__gpg /usr/bin/gpg", "--define", "_gpg_name kubernetes", "--addsign"}
	for _, p := range packages {
		name := p.name + "-" + p.version
		spec := filepath.Join(work, name+".spec")
		if err := os.WriteFile(spec, []byte(p.spec()), 0o644); err != nil {
			return err
		}
		version, _, _ := strings.Cut(p.version, "-")
		build, sign = append(build, spec), append(sign, filepath.Join(folder, p.name+"-"+version+".rpm"))
	}
	home := []string{"GNUPGHOME=" + filepath.Join(base, "gpg")}
	defer command(home, "gpgconf", "--kill", "all")
	for _, argv := range [][]string{build, sign, {"createrepo_c", "--quiet", "--general-compress-type", "gz", folder}} {
		if err := command(home, argv...); err != nil {
			return err
		}
	}
	return nil
}

const yumConf = `PACKAGES_BASE=(ipset) PACKAGES_RUNTIME=(docker-ce-20.10.24-3.el7 containerd.io)
PACKAGES_KUBERNETES=(kubeadm-1.17.4-0 'kubelet-1.17.4-*') PACKAGES_EXTRA=(nfs-utils vim)
KEY_URLS=(http://127.0.0.1/key.asc) KEY_FILES=(/etc/pki/rpm-gpg/muster-0.asc) KEY_FINGERPRINTS=(%s)
`

// yumMachine returns node.conf and the setup for a machine with the test's package sources. rpm's database says that
// the packages of "image" are installed.
func yumMachine(t *testing.T) (string, func(*machine)) {
	t.Helper()
	s, err := yumSourcesOnce()
	must(t, err)
	return fmt.Sprintf(yumConf, s.fingerprint), func(m *machine) {
		must(m.t, os.CopyFS(filepath.Join(m.base, "standin/www"), os.DirFS(s.www)))
		must(m.t, os.CopyFS(m.path("var/lib/rpm"), os.DirFS(s.database)))
		// rpm --rebuilddb renames this folder. overlayfs refuses that if the folder is also in the lower layer, unless
		// it is opaque.
		must(m.t, syscall.Setxattr(m.path("var/lib/rpm"), "trusted.overlay.opaque", []byte("y"), 0))
		m.write("etc/dnf/dnf.conf", "[main]\ngpgcheck=1\nobsoletes=1\n", 0o644)
		for source, exclude := range map[string]string{"base": "", "kernels": "", "docker": "docker-ce docker-ce-cli",
			"kubernetes": "kubelet kubeadm kubectl"} {
			m.write("etc/yum.repos.d/"+source+".repo", fmt.Sprintf("[%[1]s]\nname=%[1]s\nbaseurl=http://127.0.0.1/%[1]s/\nenabled=1\n"+
				"repo_gpgcheck=0\ngpgcheck=1\ngpgkey=file:///etc/pki/rpm-gpg/muster-0.asc\nexclude=%s\n", source, exclude), 0o644)
		}
		m.write("etc/sysconfig/kubelet", "KUBELET_EXTRA_ARGS=of-the-document\n", 0o644)
		m.write("etc/nfs.conf", "of-the-document\n", 0o644)
		must(m.t, os.Remove(m.path("usr/local/sbin/curl")))
	}
}

// wantPackages checks the installed versions, by the file that each package has.
func (m *machine) wantPackages(t *testing.T, want ...string) {
	t.Helper()
	for _, p := range want {
		name, version, _ := strings.Cut(p, " ")
		if got := m.read("opt/packages/" + name); got != name+"-"+version+"\n" {
			t.Errorf("the package %s has installed %q", p, got)
		}
	}
}

// yumDiffers are databases of rpm and dnf, which have times in them, caches, logs, and scripts that a cut interrupted.
var yumDiffers = []string{"/var/lib/rpm", "/var/lib/dnf", "/var/cache", "/var/log", "/var/tmp/rpm-tmp.",
	"/var/lib/muster/packages.planned", "/etc/pki/rpm-gpg/muster-0.asc"}

// The step installs packages that their source excludes, and one by a name that it provides. It upgrades nothing, and
// keeps the document's configuration files.
func TestYum(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	exercise{
		phase: "prepare", steps: []string{"packages-yum"}, conf: conf, setup: setup,
		check: func(t *testing.T, m *machine) {
			m.wantPackages(t, "docker-ce 20.10.24-3.el7", "docker-ce-rootless-extras 26.1.4-1.el7", "containerd.io 1.6.33-3.1.el7",
				"container-selinux 2.119.2-1.el7", "kubeadm 1.17.4-0", "kubelet 1.17.4-0", "kubernetes-cni 0.8.7-0",
				"nfs-utils 1.3.0-0.68.el7", "vim-enhanced 7.4.629-8.el7")
			if m.exists("opt/packages/ipset") {
				t.Error("a package of the image was upgraded")
			}
			for file, want := range map[string]string{"etc/sysconfig/kubelet": "KUBELET_EXTRA_ARGS=of-the-document\n",
				"etc/nfs.conf": "of-the-document\n"} {
				if got := m.read(file); got != want {
					t.Errorf("the document's file %s became %q", file, got)
				}
			}
			if !m.exists("opt/docker-ce/configured") || !m.exists("opt/docker-ce-rootless-extras/configured") {
				t.Error("a package's script did not run")
			}
		},
		slow:    true,
		differs: yumDiffers,
	}.run(t)
}

// An update of the system leaves alone what the sources exclude.
func TestYumHolds(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	m.mustShell(runPrepare + " && yum -y --setopt=obsoletes=0 upgrade")
	m.wantPackages(t, "ipset 7.5-1.el7", "docker-ce 20.10.24-3.el7", "kubelet 1.17.4-0")
}

// If a package cannot be downloaded, the output names it. The next try can succeed, although yum has already imported
// keys.
func TestYumAfterAFailedDownload(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	kubernetes, gone := filepath.Join(m.base, "standin/www/kubernetes"), filepath.Join(m.base, "gone")
	kubelet := filepath.Join(kubernetes, "kubelet-1.17.4.rpm")
	must(t, os.Rename(kubelet, gone))
	p := m.start(nil, "/bin/bash", runner, "prepare")
	p.waitFor(t, "http://127.0.0.1/kubernetes/kubelet-1.17.4.rpm", "what to do: the package sources must be", "FAILED at try 2")
	must(t, os.Rename(gone, kubelet))
	if out, err := p.wait(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.wantPackages(t, "kubelet 1.17.4-0")
}

// If a source cannot be read, the output names it.
func TestYumNamesADeadSource(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	must(t, os.RemoveAll(filepath.Join(m.base, "standin/www/kubernetes")))
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "| Error: Failed to download metadata for repo 'kubernetes'", "FAILED at try 1")
}

func TestYumNamesAMissingPackage(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"PACKAGES_EXTRA=(vim kubectl-1.17.4-0)\n")
	setup(m)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "| Error: Unable to find a match: kubectl-1.17.4-0", "FAILED at try 1",
		"correct its name or version")
}

// A source that yum has skipped may have the missing package.
func TestYumNamesASkippedSource(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"PACKAGES_EXTRA=(agent)\n")
	setup(m)
	m.write("etc/yum.repos.d/gone.repo", "[gone]\nname=gone\nbaseurl=http://127.0.0.1/gone\nskip_if_unavailable=1\n", 0o644)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "| Ignoring repositories: gone", "FAILED at try 1", "must be reachable")
}

// A key with another fingerprint is refused, and a package without a signature too.
func TestYumChecksSignatures(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	pinned := strings.Repeat("0123456789", 4)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"KEY_FINGERPRINTS=("+pinned+")\n")
	setup(m)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t,
		"| the key for /etc/pki/rpm-gpg/muster-0.asc does not have the fingerprint "+pinned, "FAILED at try 1")
	if m.exists("etc/pki/rpm-gpg/muster-0.asc") || m.exists("opt/packages") {
		t.Error("a key with another fingerprint was accepted")
	}

	m = newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	docker := filepath.Join(m.base, "standin/www/docker")
	must(t, command(nil, "rpmsign", "--delsign", filepath.Join(docker, "containerd.io-1.6.33.rpm")))
	must(t, command(nil, "createrepo_c", "--quiet", "--general-compress-type", "gz", docker))
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "containerd.io-1.6.33", "| Error: GPG check FAILED", "FAILED at try 1")
	if m.exists("opt/packages/containerd.io") {
		t.Error("a package without a signature was installed")
	}
}

// cutYum returns a machine whose power was cut while a script of the package docker-ce ran.
func cutYum(t *testing.T) *machine {
	t.Helper()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	m.cutInPackage("docker-ce", runner, "prepare")
	return m
}

// cutInPackage runs bash, and cuts the power when a package has its files and runs its last script.
func (m *machine) cutInPackage(name string, args ...string) {
	t := m.t
	t.Helper()
	m.outside("hang/"+name, "")
	p := m.start(nil, append([]string{"/bin/bash"}, args...)...)
	for !m.exists("opt/" + name + "/begun") {
		select {
		case <-p.done:
			t.Fatalf("%v\n%s", p.err, p.out)
		case <-time.After(50 * time.Millisecond):
		}
	}
	must(t, p.cmd.Process.Kill())
	<-p.done
	must(t, os.RemoveAll(filepath.Join(m.base, "standin/hang")))
}

// rpm does not sync, so a power cut may empty files of installed packages. The step restores them, but not files that
// somebody has edited. It also runs an interrupted script again.
func TestYumAfterACut(t *testing.T) {
	t.Parallel()
	m := cutYum(t)
	for _, file := range []string{"opt/packages/containerd.io", "etc/containerd/example.conf"} {
		info, err := os.Stat(m.path(file))
		must(t, err)
		must(t, os.Truncate(m.path(file), 0))
		must(t, os.Chtimes(m.path(file), info.ModTime(), info.ModTime()))
	}
	m.write("etc/selinux/example.conf", "", 0o644)
	m.write("etc/sysconfig/kubelet.rpmnew", "", 0o644)
	m.mustRun("prepare")
	if m.exists("etc/sysconfig/kubelet.rpmnew") {
		t.Error("the package's unused copy is still there")
	}
	m.wantPackages(t, "containerd.io 1.6.33-3.1.el7", "docker-ce 20.10.24-3.el7")
	if !m.exists("opt/docker-ce/configured") {
		t.Error("the interrupted script did not run again")
	}
	if got := m.read("etc/containerd/example.conf"); got != "of-the-package\n" {
		t.Errorf("the lost configuration file has %q", got)
	}
	if got := m.read("etc/selinux/example.conf"); got != "" {
		t.Errorf("the file that somebody emptied became %q", got)
	}
}

// A killed yum may leave a database that rpm cannot read. The step rebuilds it.
func TestYumRebuildsTheDatabase(t *testing.T) {
	t.Parallel()
	m := cutYum(t)
	const damage = `python3 -c 'import sqlite3
d = sqlite3.connect("/var/lib/rpm/rpmdb.sqlite"); d.execute("delete from Name"); d.commit()'; ! rpm -q rpm`
	if out, err := m.run(nil, "/bin/bash", "-c", damage); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.mustRun("prepare")
	if out, err := m.run(nil, "/usr/bin/rpm", "-q", "rpm", "kubelet"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// The spec may write packages in any form that yum 3 or dnf accepts.
func TestYumFindsPackagesInEveryForm(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	m.mustRun("prepare")
	const forms = `docker-ce docker-ce.noarch docker-ce-20.10.24 docker-ce-20.10.24-3.el7 docker-ce-20.10.24-3.el7.noarch
docker-ce-3:20.10.24 docker-ce-3:20.10.24-3.el7 docker-ce-3:20.10.24-3.el7.noarch 3:docker-ce-20.10.24-3.el7.noarch
'docker-ce-20.*' 'docker-[c]e' vim /opt/packages/vim-enhanced`
	m.write("etc/muster/node.conf", baseConf+conf+"PACKAGES_EXTRA=("+forms+")\n", 0o600)
	if out := m.mustRun("prepare"); !strings.Contains(out, "packages-yum: nothing to do") {
		t.Errorf("a package that is installed was not found:\n%s", out)
	}
}

// yum3 installs as yum 3.4.3 does (installPkgs in cli.py): it ignores packages that no source has, and those with a
// newer installed version, and succeeds.
const yum3 = `#!/bin/bash
args=()
for a; do
  if [[ " $* " == *" install "* && $a == docker-ce-* ]] && rpm -q docker-ce >/dev/null; then continue; fi
  args+=("$a")
done
if [[ ${args[-1]} == install ]]; then echo "Nothing to do"; exit; fi
exec /usr/bin/yum --setopt=strict=0 "${args[@]}"
`

func TestYum3(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	conf += "PACKAGES_RUNTIME=(docker-ce-20.10.24-3.el7) PACKAGES_EXTRA=(vim kubectl-1.17.4-0)\n"
	m := newMachine(t, []string{"prepare/packages-yum"}, conf)
	setup(m)
	m.write("usr/local/sbin/yum", yum3, 0o755)
	const newer = "mkdir -p /etc/pki/rpm-gpg && cp /standin/www/key.asc /etc/pki/rpm-gpg/muster-0.asc && " +
		"yum -y --disableexcludes=all install docker-ce"
	if out, err := m.run(nil, "/bin/bash", "-c", newer); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.wantPackages(t, "docker-ce 26.1.4-1.el7")
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "kubectl-1.17.4-0", "FAILED at try 1")
	m.wantPackages(t, "docker-ce 20.10.24-3.el7", "vim-enhanced 7.4.629-8.el7")
}

// bootKernel returns a uname that prints another version of the kernel.
func bootKernel(release string) string {
	return "#!/bin/bash\n[[ $1 == -r ]] && echo " + release + " && exit\nexec /usr/bin/uname \"$@\"\n"
}

// The step installs modules for the running kernel. If the source does not have them any more, the machine restarts
// once with the newest kernel.
func TestKernelModules(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	start := func(t *testing.T, kernel string) *machine {
		m := newMachine(t, []string{"prepare/kernel-modules", "prepare/packages-yum"}, conf+
			"KERNEL_MODULES=kernel-modules-extra PACKAGES_BASE=(iptables-nft)\n")
		setup(m)
		m.write("usr/local/sbin/uname", bootKernel(kernel), 0o755)
		return m
	}
	t.Run("in the source", func(t *testing.T) {
		m := start(t, "6.12.0-1.el10.noarch")
		m.mustRun("prepare")
		m.wantPackages(t, "kernel-modules-extra 6.12.0-1.el10", "iptables-nft 1.8.11-9.el10")
		if m.exists("opt/packages/kernel") {
			t.Error("a newer kernel was installed")
		}
	})
	t.Run("gone from the source", func(t *testing.T) {
		m := start(t, "6.11.0-9.el10.noarch")
		m.outside("bin/systemctl", "#!/bin/bash\necho \"systemctl $*\"\n")
		p := m.start(nil, "/bin/bash", runner, "prepare")
		p.waitFor(t, "restarting with the newest kernel", "systemctl --no-block reboot")
		m.wantPackages(t, "kernel 6.12.1-1.el10", "kernel-modules-extra 6.12.1-1.el10")
	})
	t.Run("another kernel after the restart", func(t *testing.T) {
		m := start(t, "6.11.0-9.el10.noarch")
		m.write("var/lib/muster/kernel.restarted", "done\n", 0o644)
		m.start(nil, "/bin/bash", runner, "prepare").waitFor(t,
			"this machine restarted for a newer kernel and runs 6.11.0-9.el10.noarch", "FAILED at try 1")
	})
}

// A package that needs the modules of every installed kernel is installed after the restart, without the old kernel.
// No other failure removes a kernel, and none removes the one that runs.
func TestOldKernelWithoutModules(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	for _, c := range []struct {
		wanted, running string
		removed         bool
	}{
		{"iptables-matched", "6.12.1-1.el10.noarch", true}, {"no-such-package", "6.12.1-1.el10.noarch", false},
		{"iptables-matched", "6.11.0-9.el10.noarch", false},
	} {
		m := newMachine(t, []string{"prepare/packages-yum"}, conf+"KERNEL_MODULES=kernel-modules-extra PACKAGES_BASE=("+c.wanted+")\n"+
			"PACKAGES_RUNTIME=() PACKAGES_KUBERNETES=() PACKAGES_EXTRA=()\n")
		setup(m)
		m.write("usr/local/sbin/uname", bootKernel(c.running), 0o755)
		const restarted = "rpm -i --nosignature /standin/www/kernels/kernel-*6.12.1.rpm && exec /bin/bash $0 prepare"
		p := m.start(nil, "/bin/bash", "-c", restarted, runner)
		if !c.removed {
			p.waitFor(t, "FAILED at try 1")
			if strings.Contains(p.out.String(), "removing the kernel") {
				t.Errorf("%v: a kernel was removed:\n%s", c, p.out)
			}
			continue
		}
		if out, err := p.wait(); err != nil || !strings.Contains(out, "removing the kernel 6.11.0-9.el10.noarch") {
			t.Fatalf("%v\n%s", err, out)
		}
		m.wantPackages(t, "kernel 6.12.1-1.el10", "kernel-modules-extra 6.12.1-1.el10", "iptables-matched 1-1")
	}
}

// On an image without gpg, the step installs it from the image's own source before it checks the other keys.
func TestYumWithoutGPG(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"PACKAGES_RUNTIME=() PACKAGES_EXTRA=()\n")
	setup(m)
	m.write("etc/yum.repos.d/base.repo", "[base]\nbaseurl=http://127.0.0.1/base/\ngpgcheck=0\n", 0o644)
	m.write("usr/local/sbin/yum", "#!/bin/bash\n/usr/bin/yum \"$@\" || exit\n"+
		"[[ ! -e /opt/packages/gnupg2 ]] || cp /opt/gpg /usr/bin/\n", 0o755)
	if out, err := m.run(nil, "/bin/bash", "-c", "mv /usr/bin/gpg /opt/ && timeout 200 /bin/bash $0 prepare", runner); err != nil ||
		strings.Contains(out, "FAILED") {
		t.Fatalf("%v\n%s", err, out)
	}
	m.wantPackages(t, "gnupg2 2.4.5-2.el10", "kubelet 1.17.4-0")
}

// A stock image has sources that an air-gapped site cannot reach, one with the ID of the mirror's. dnf installs from
// the mirror.
func TestImageSourcesOff(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	const stock = "[base]\nbaseurl=http://127.0.0.1/gone/\n\n[extras]\nbaseurl=http://127.0.0.1/gone/\nskip_if_unavailable=0\n"
	conf += "SOURCES_OFF=('/etc/yum.repos.d/*.repo' /etc/none) SOURCES_KEPT=(/etc/yum.repos.d/{base,kubernetes}.repo)\n" +
		"PACKAGES_RUNTIME=() PACKAGES_EXTRA=(vim)\n"
	e := exercise{
		phase: "prepare", steps: []string{"image-sources"}, conf: conf,
		setup: func(m *machine) {
			setup(m)
			m.write("etc/yum.repos.d/almalinux.repo", stock, 0o644)
		},
		check: func(t *testing.T, m *machine) {
			if got := m.read("var/lib/muster/image-sources/almalinux.repo"); got != stock {
				t.Errorf("the image's file is kept as %q", got)
			}
		},
	}
	e.run(t)
	e.steps = append(e.steps, "packages-yum")
	m := e.machine(t)
	m.mustRun("prepare")
	m.wantPackages(t, "vim-enhanced 7.4.629-8.el7", "kubelet 1.17.4-0")
}

// restarts are programs of a machine that restarts within one run of the step. It then runs the newest kernel that is
// installed. A power cut is a restart too, because /run is empty after it.
var restarts = map[string]string{
	"uname": `#!/bin/bash
[[ $1 == -r ]] || exec /usr/bin/uname "$@"
if [[ ! -e /run/kernel ]]; then
  if [[ -s /opt/packages/kernel ]]; then echo 6.12.1-1.el10.noarch; else cat /etc/kernel-of-the-image; fi >/run/kernel
fi
cat /run/kernel
`,
	"sleep": `#!/bin/bash
[[ $1 == infinity ]] || exec /usr/bin/sleep "$@"
rm /run/kernel
`,
}

// The modules fit the kernel that runs after a power cut, before or after the restart with the newest one.
func TestKernelModulesAfterCuts(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	for image, want := range map[string]string{"6.12.0-1.el10.noarch": "6.12.0-1.el10", "6.11.0-9.el10.noarch": "6.12.1-1.el10"} {
		exercise{
			phase: "prepare", steps: []string{"kernel-modules"}, conf: conf + "KERNEL_MODULES=kernel-modules-extra\n",
			setup: func(m *machine) {
				setup(m)
				m.write("etc/kernel-of-the-image", image+"\n", 0o644)
				for name, text := range restarts {
					m.write("usr/local/sbin/"+name, text, 0o755)
				}
				m.outside("bin/systemctl", "#!/bin/bash\n[[ $* == '--no-block reboot' ]]\n")
			},
			check: func(t *testing.T, m *machine) { m.wantPackages(t, "kernel-modules-extra "+want) },
			slow:  true,
			// After a cut the machine may already run the newest kernel, and then does not restart for it.
			differs: append([]string{"/var/lib/muster/kernel.restarted"}, yumDiffers...),
		}.run(t)
	}
}

// dnf 5 refuses --disableexcludes.
func TestExcludesWithDnf5(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.write("usr/bin/dnf5", "#!/bin/sh\n", 0o755)
	out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+"no_excludes; ln -sf dnf5 /usr/bin/yum; no_excludes")
	if err != nil || out != "--disableexcludes=all\n--setopt=disable_excludes=*\n" {
		t.Errorf("%v\n%s", err, out)
	}
}

// After gen apply people may want the package's new configuration, unless a power cut has emptied it.
func TestJobKeepsWholeRpmnewFiles(t *testing.T) {
	m := newYumWorker(t)
	m.give(`steps=(apply_packages) packages=(nfs-utils)
yum() { echo new >/etc/whole.rpmnew; : >/etc/emptied.rpmnew; command yum "$@"; }`)
	m.ends(startJob, "done")
	if !m.exists("etc/whole.rpmnew") || m.exists("etc/emptied.rpmnew") {
		t.Error("the whole file is gone, or the empty one is still there")
	}
}
