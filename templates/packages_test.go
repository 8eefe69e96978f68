//go:build consumers

package templates

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// aptSources has the package sources for apt: the system's own, and one whose key has to be downloaded first.
type aptSources struct {
	www         string
	fingerprint string
}

// sources are made once: packages by dpkg-deb, signed by a key that gpg makes.
var sources = sync.OnceValues(makeSources)

func makeSources() (aptSources, error) {
	base, err := os.MkdirTemp("", "sources-")
	if err != nil {
		return aptSources{}, err
	}
	scratch = append(scratch, base)
	s := aptSources{www: filepath.Join(base, "www")}
	if s.fingerprint, err = makeKey(filepath.Join(base, "gpg"), filepath.Join(s.www, "key.asc")); err != nil {
		return s, err
	}
	// The power is also cut in these scripts, before a package is unpacked and before it is configured.
	kubelet := map[string]string{
		"DEBIAN/preinst":   "#!/bin/bash\nset -e\nmkdir -p /opt/kubelet\n",
		"DEBIAN/postinst":  "#!/bin/bash\nset -e\ntouch /opt/kubelet/begun\ntouch /opt/kubelet/configured\n",
		"DEBIAN/conffiles": "/etc/default/kubelet\n/etc/example.conf\n", "etc/default/kubelet": "KUBELET_EXTRA_ARGS=of-the-package\n",
		"etc/example.conf": "of-the-package\n",
	}
	curl, err := os.ReadFile("../build/chroot-debian12/usr/bin/curl")
	if err != nil {
		return s, err
	}
	gpg, err := os.ReadFile("../build/chroot-debian12/usr/bin/gpg")
	if err != nil {
		return s, err
	}
	if err := s.repository(base, "base", "", debs{{"curl", "99-1", "", map[string]string{"usr/bin/curl": string(curl)}},
		{"gpg", "2.2.40", "", map[string]string{"usr/bin/gpg": string(gpg)}}, {"bash", "99-1", "", nil},
		{"ipset", "7.17-1", "Depends: libipset13\n", unpacked("ipset")},
		{"libipset13", "7.17-1", "Depends: ipset\n", unpacked("libipset13")},
		{"systemd-timesyncd", "252.39-1", timeDaemon, map[string]string{"usr/lib/systemd/system/systemd-timesyncd.service": "[Service]\n"}},
		{"other-kubeadm", "1-1", "Conflicts: kubeadm\n", nil},
		{"nfs-common", "2.6.2-4", "Provides: nfs-client, nfs-tools (= 2)\n", nil}}); err != nil {
		return s, err
	}
	return s, s.repository(base, "kubernetes", filepath.Join(base, "gpg"), debs{
		{"kubelet", "1.34.4-1.1", "Depends: kubernetes-cni\n", kubelet}, {"kubelet", "1.34.9-1.1", "Depends: kubernetes-cni\n", kubelet},
		{"kubeadm", "1.34.4-1.1", "", nil}, {"kubeadm", "1.34.9-1.1", "", nil}, {"kubernetes-cni", "1.7.1-1.1", "", nil},
	})
}

// unpacked returns the files of a package with a script that runs before it is unpacked, where the power can be cut.
func unpacked(name string) map[string]string {
	return map[string]string{"DEBIAN/preinst": "#!/bin/bash\nset -e\nmkdir -p /opt/" + name + "\n"}
}

type debs []struct {
	name, version string
	// fields are further lines of the package's control file.
	fields string
	files  map[string]string
}

// repository writes a flat source of packages, signed if there is a key.
func (s aptSources) repository(base, name, gpgHome string, packages debs) error {
	folder := filepath.Join(s.www, name)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	var index strings.Builder
	for _, p := range packages {
		control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: tests <t@example.org>\nDescription: "+
			"for tests\n%s", p.name, p.version, p.fields)
		tree, file := filepath.Join(base, "tree", p.name+p.version), p.name+"_"+p.version+"_all.deb"
		if err := writeTree(tree, p.files, control); err != nil {
			return err
		}
		if err := command(nil, "dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, filepath.Join(folder, file)); err != nil {
			return err
		}
		content, err := os.ReadFile(filepath.Join(folder, file))
		if err != nil {
			return err
		}
		fmt.Fprintf(&index, "%sFilename: ./%s\nSize: %d\nSHA256: %x\n\n", control, file, len(content), sha256.Sum256(content))
	}
	list := index.String()
	// For these lists the machine's clock is far behind, and it is not synchronised.
	release := fmt.Sprintf("Suite: %s\nDate: Thu, 01 Jan 2099 00:00:00 UTC\nSHA256:\n %x %d Packages\n", name,
		sha256.Sum256([]byte(list)), len(list))
	for file, text := range map[string]string{"Packages": list, "Release": release} {
		if err := os.WriteFile(filepath.Join(folder, file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	if gpgHome == "" {
		return nil
	}
	return command([]string{"GNUPGHOME=" + gpgHome}, "gpg", "--batch", "--yes", "--local-user", "kubernetes", "--clearsign",
		"-o", filepath.Join(folder, "InRelease"), filepath.Join(folder, "Release"))
}

func writeTree(root string, files map[string]string, control string) error {
	all := map[string]string{"DEBIAN/control": control}
	for name, text := range files {
		all[name] = text
	}
	for name, text := range all {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		mode := os.FileMode(0o644)
		if strings.HasPrefix(text, "#!") || strings.HasPrefix(text, "\x7fELF") {
			mode = 0o755
		}
		if err := os.WriteFile(file, []byte(text), mode); err != nil {
			return err
		}
	}
	return nil
}

// makeKey makes a signing key, and a file that has this key and a stranger's.
func makeKey(home, file string) (fingerprint string, err error) {
	if err := os.MkdirAll(home, 0o700); err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return "", err
	}
	env := []string{"GNUPGHOME=" + home}
	defer func() { err = firstError(err, command(env, "gpgconf", "--kill", "all")) }()
	for _, who := range []string{"stranger", "kubernetes"} {
		if err := command(env, "gpg", "--batch", "--passphrase", "", "--quick-gen-key", who, "rsa2048", "sign", "never"); err != nil {
			return "", err
		}
	}
	if err := command(env, "gpg", "--batch", "--armor", "-o", file, "--export"); err != nil {
		return "", err
	}
	list := exec.Command("gpg", "--batch", "--with-colons", "--fingerprint", "--list-keys", "kubernetes")
	list.Env = append(os.Environ(), env...)
	out, err := list.Output()
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile(`(?m)^fpr:+([0-9A-F]{40}):`).FindSubmatch(out)
	if found == nil {
		return "", fmt.Errorf("gpg names no fingerprint: %s", out)
	}
	return string(found[1]), nil
}

func command(env []string, argv ...string) error {
	c := exec.Command(argv[0], argv[1:]...)
	c.Env = append(os.Environ(), env...)
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, out)
	}
	return nil
}

func firstError(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

// aptMachine returns node.conf and the setup for a machine that installs only from the test's sources.
func aptMachine(t *testing.T) (string, func(*machine)) {
	t.Helper()
	s, err := sources()
	must(t, err)
	conf := "PACKAGES_BASE=(bash ipset) PACKAGES_KUBERNETES=('kubeadm=1.34.4-*' 'kubelet=1.34.4-1.1') PACKAGES_HOLD=(kubeadm " +
		"kubelet) PACKAGES_EXTRA=(nfs-client)\n" +
		"KEY_URLS=(http://127.0.0.1/key.asc) KEY_FILES=(/etc/apt/keyrings/muster-kubernetes-0.asc) KEY_FINGERPRINTS=(" +
		s.fingerprint + ")\n"
	return conf, func(m *machine) {
		must(m.t, os.CopyFS(filepath.Join(m.base, "standin/www"), os.DirFS(s.www)))
		m.write("etc/apt/sources.list", "deb [trusted=yes] http://127.0.0.1/base ./\n", 0o644)
		m.write("etc/apt/sources.list.d/kubernetes.list", "deb [signed-by=/etc/apt/keyrings/muster-kubernetes-0.asc] "+
			"http://127.0.0.1/kubernetes /\n", 0o644)
		m.write("etc/default/kubelet", "KUBELET_EXTRA_ARGS=of-the-document\n", 0o644)
		// Debian's folder has gpg as a dependency of dnf, but apt does not count it as installed. So it must not work
		// here.
		m.write("usr/bin/gpg", "#!/bin/sh\necho gpg: not found >&2\nexit 127\n", 0o755)
		must(m.t, os.Remove(m.path("usr/local/sbin/curl")))
	}
}

// The step downloads a key, installs exact versions and a package by the name that it provides, upgrades nothing, and
// keeps the document's configuration files. After a cut, one of two packages that depend on each other may be unpacked
// alone, and dpkg cannot configure it.
func TestApt(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	exercise{
		phase: "prepare", steps: []string{"packages-apt"}, conf: conf, setup: setup,
		check: func(t *testing.T, m *machine) {
			status := m.read("var/lib/dpkg/status")
			for _, want := range []string{
				"Package: kubeadm\nStatus: hold ok installed\n(.+\n)*Version: 1.34.4-1.1\n",
				"Package: kubelet\nStatus: hold ok installed\n(.+\n)*Version: 1.34.4-1.1\n",
				"Package: ipset\nStatus: install ok installed\n", "Package: libipset13\nStatus: install ok installed\n",
				"Package: nfs-common\nStatus: install ok installed\n", "Package: bash\n(.+\n)*Version: 5.2.15",
			} {
				if !regexp.MustCompile("(?m)^" + want).MatchString(status) {
					t.Errorf("the packages are not as wanted: no %q", want)
				}
			}
			if got := m.read("etc/default/kubelet"); got != "KUBELET_EXTRA_ARGS=of-the-document\n" {
				t.Errorf("the document's file became %q", got)
			}
			if !m.exists("opt/kubelet/configured") {
				t.Error("the kubelet's package is not configured")
			}
		},
		// These are package lists, caches, logs, dpkg's database, which has times in it, and a file that nobody reads: the
		// package's text beside the document's.
		differs: []string{"/var/lib/apt", "/var/cache", "/var/log", "/var/lib/dpkg", "/etc/apt/keyrings/muster-kubernetes-0.asc",
			"/etc/default/kubelet.dpkg-dist", "/var/lib/muster/packages.planned"},
	}.run(t)
}

// apt takes a package that was cut off while it was unpacked for installed, and dpkg configures none that needs it.
func TestAptAfterACutInADependency(t *testing.T) {
	t.Parallel()
	hangs := map[string]string{"DEBIAN/preinst": "#!/bin/sh\nmkdir -p /opt/library; touch /opt/library/begun\n" +
		"while [ -e /standin/hang/library ]; do sleep 0.1; done\n"}
	for _, relation := range []string{"Depends", "Pre-Depends"} {
		t.Run(relation, func(t *testing.T) {
			withEachApt(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n", func(t *testing.T, m *machine) {
				m.offers(debs{{"library", "1", "", hangs}, {"tool", "1", relation + ": library\n", nil}})
				m.cutInPackage("library", runner, "prepare")
				m.mustShell(runPrepare)
				m.wantDebs(map[string]string{"library": "1", "tool": "1"})
			})
		})
	}
}

const timeDaemon = "Provides: time-daemon\nConflicts: time-daemon\nReplaces: time-daemon\n"

// A time service that the spec relies on replaces another one of the image.
func TestAptReplacesTheTimeService(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/time", "prepare/packages-apt", "prepare/clock"},
		conf+"PACKAGES_BASE=(systemd-timesyncd) TIME_SERVICE=systemd-timesyncd.service TIME_CONFIG=/etc/timesyncd.conf\n")
	setup(m)
	m.write("etc/timesyncd.conf", "[Time]\n", 0o644)
	m.hasPackage("chrony", "install", timeDaemon)
	out := m.mustRun("prepare")
	if !m.runExists("active/systemd-timesyncd.service") || !strings.Contains(out, "clock: done") {
		t.Errorf("the time service does not run:\n%s", out)
	}
	if got := m.read("var/lib/dpkg/status"); strings.Contains(got, "Package: chrony\nStatus: install") {
		t.Error("chrony is still there")
	}
}

// The key is refused in each try, so only an installation of its own can bring the time service.
func TestAptInstallsTheTimeServiceFirstIfTheClockMayBeWrong(t *testing.T) {
	t.Parallel()
	for notBefore, inFirstTry := range map[string]bool{"1700000000": false, "9000000000": true} {
		conf, setup := aptMachine(t)
		m := newMachine(t, []string{"prepare/packages-apt"}, conf+"KEY_FINGERPRINTS=(0123) NOT_BEFORE="+notBefore+
			" PACKAGES_BASE=(systemd-timesyncd) TIME_SERVICE=systemd-timesyncd.service\n")
		setup(m)
		m.hasPackage("gpg", "install", "")
		p := m.start(nil, "/bin/bash", runner, "prepare")
		const installs = "Setting up systemd-timesyncd"
		p.waitFor(t, installs, "FAILED at try 2")
		if first, _, _ := strings.Cut(p.out.String(), "FAILED at try 1"); strings.Contains(first, installs) != inFirstTry {
			t.Errorf("with NOT_BEFORE=%s the first try is wrong:\n%s", notBefore, first)
		}
	}
}

// Keys are downloaded with curl, which is installed first if the image has none.
func TestAptInstallsCurlBeforeItFetchesKeys(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	status, err := os.ReadFile(filepath.Join(chrootFolder(t), "var/lib/dpkg/status"))
	must(t, err)
	m.write("var/lib/dpkg/status", regexp.MustCompile(`(?m)^Package: curl\n(.+\n)*\n`).ReplaceAllString(string(status), ""), 0o644)
	m.write("usr/bin/curl", "#!/bin/sh\necho curl: not found >&2\nexit 127\n", 0o755)
	m.mustRun("prepare")
	if got := m.read("var/lib/dpkg/status"); !strings.Contains(got, "Package: curl\nStatus: install ok installed\n") {
		t.Error("curl is not installed")
	}
}

// A key with another fingerprint than the profile's is refused.
func TestKeyWithAnotherFingerprint(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	pinned := strings.Repeat("0123456789", 4)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf+"KEY_FINGERPRINTS=("+pinned+")\n")
	setup(m)
	p := m.start(nil, "/bin/bash", runner, "prepare")
	p.waitFor(t, "| the key for /etc/apt/keyrings/muster-kubernetes-0.asc does not have the fingerprint "+pinned, "FAILED at try 1")
	if m.exists("etc/apt/keyrings/muster-kubernetes-0.asc") || m.exists("opt/kubelet") {
		t.Error("a key with another fingerprint was accepted")
	}
}

// A package source that is gone does not stop the step.
func TestAptIgnoresDeadSources(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	m.write("etc/apt/sources.list.d/backports.list", "deb http://127.0.0.1/backports ./\n", 0o644)
	m.mustRun("prepare")
	if !m.exists("opt/kubelet/configured") {
		t.Error("the kubelet's package is not configured")
	}
}

// If a package is missing, the output also names the source that could not be read.
func TestAptNamesADeadSource(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	m.write("etc/apt/sources.list.d/kubernetes.list", "deb http://127.0.0.1/gone /\n", 0o644)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "FAILED at try 1",
		"| E: The repository 'http://127.0.0.1/gone  Release' does not have a Release file", "must be reachable")
}

// If all sources could be read, the advice for a missing package is about the spec, and not about the network.
func TestAptNamesAMissingPackage(t *testing.T) {
	t.Parallel()
	for name, said := range map[string]string{"htpo": "| E: Unable to locate package htpo", "kubelet=0.1": "| E: Version '0.1'"} {
		t.Run(name, func(t *testing.T) {
			conf, setup := aptMachine(t)
			m := newMachine(t, []string{"prepare/packages-apt"}, conf+"PACKAGES_EXTRA=("+name+")\n")
			setup(m)
			m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "FAILED at try 1", said, "correct its name or version")
		})
	}
}

// If a download has several keys, only the one with the right fingerprint is accepted.
func TestOtherKeysInTheDownload(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	m.mustRun("prepare")
	show := exec.Command("gpg", "--batch", "--with-colons", "--show-keys", m.path("etc/apt/keyrings/muster-kubernetes-0.asc"))
	show.Env = append(os.Environ(), "GNUPGHOME="+t.TempDir())
	out, err := show.Output()
	if err != nil || strings.Count(string(out), "\npub:")+strings.Count(string(out)[:4], "pub:") != 1 ||
		!strings.Contains(string(out), ":kubernetes:") {
		t.Errorf("the key file has (%v):\n%s", err, out)
	}
}

// A power cut may empty apt's package lists, which apt does not notice, and files that the installation of a package
// wrote. The step repairs both.
func TestAptAfterACut(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	m.write("etc/apt/sources.list.d/kubernetes.list", "deb [trusted=yes] http://127.0.0.1/kubernetes /\n", 0o644)
	cut := "mkdir -p /var/lib/muster && echo done >/var/lib/muster/packages.started && apt-get -q -o Acquire::Check-Date=false " +
		"update && apt-get -q -y -o Dpkg::Options::=--force-confold install kubelet=1.34.4-1.1 && truncate -s0 " +
		"/var/lib/apt/lists/*_Packages* /etc/ca-certificates.conf /etc/example.conf"
	if out, err := m.run(nil, "/bin/bash", "-c", cut); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.mustRun("prepare")
	if m.read("etc/ca-certificates.conf") == "" {
		t.Error("the list of public CAs is still empty")
	}
	if m.read("etc/example.conf") != "of-the-package\n" || m.read("etc/default/kubelet") != "KUBELET_EXTRA_ARGS=of-the-document\n" {
		t.Error("the package's file is still empty, or the document's has changed")
	}
}

// The step waits while another program, such as the daily upgrade, has the lock.
func TestAptWaitsForTheLock(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	const lock = `import fcntl, time
f = open("/var/lib/dpkg/lock-frontend", "w"); fcntl.lockf(f, fcntl.LOCK_EX)
open("/standin/locked", "w").close()
while "waiting for another program" not in open("/standin/console").read(): time.sleep(0.1)`
	m.write("srv/lock.py", lock, 0o644)
	out, err := m.run([]string{"MUSTER_WAIT=60"}, "/bin/bash", "-c",
		"python3 /srv/lock.py & until [[ -e /standin/locked ]]; do sleep 0.1; done; exec /bin/bash "+runner+" prepare")
	if err != nil || strings.Contains(out, "FAILED") || !strings.Contains(out, "waiting for another program that holds the lock") {
		t.Errorf("%v\n%s", err, out)
	}
}

// If a server accepts a connection and sends nothing, the download of a key or file fails after some time.
func TestSilentServer(t *testing.T) {
	t.Parallel()
	const script = `
ip link set lo up
python3 -c 'import socket, time; s = socket.create_server(("127.0.0.1", 81)); open("/run/listens", "w"); time.sleep(1000)' &
until [[ -e /run/listens ]]; do sleep 0.05; done
exec /bin/bash $1 prepare`
	for step, conf := range map[string]string{
		"packages-yum": "KEY_URLS=(http://127.0.0.1:81/key) KEY_FILES=(/etc/pki/key) KEY_FINGERPRINTS=(0)\n",
		"downloads": "DOWNLOAD_URLS=(http://127.0.0.1:81/file) DOWNLOAD_PATHS=(/srv/file) DOWNLOAD_SHA256=(0) " +
			"DOWNLOAD_MODES=(644) DOWNLOAD_OWNERS=(root:root)\n",
	} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, []string{"prepare/" + step}, conf)
			p := m.start([]string{"MUSTER_SPEED=1"}, "/bin/bash", "-c", script, "silent", runner)
			p.waitFor(t, step+": FAILED at try 1 (exit 28)", "Operation too slow")
		})
	}
}
