//go:build consumers

package repo_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/test/support/debiantest"
)

// system makes the real apt and dpkg see another system, and returns its folder. Its sources are never fetched.
func system(t *testing.T, libc, sources string) string {
	root := t.TempDir()
	var status string
	for _, name := range []string{"libc-bin", "python-apt-common", "ca-certificates"} {
		status += fmt.Sprintf("Package: %s\nStatus: install ok installed\nArchitecture: all\nVersion: %s\n"+
			"Maintainer: a\nDescription: a\n\n", name, libc)
	}
	write(t, root+"/dpkg/status", status)
	write(t, root+"/dpkg/info/python-apt-common.list", root+"/Debian.info\n")
	write(t, root+"/Debian.info", "Suite: old\nBaseURI: file:/old/\n\nSuite: stable\nRepositoryType: deb\nBaseURI: file:/stable/\n")
	write(t, root+"/etc/apt/sources.list", sources)
	for _, folder := range []string{"etc/apt/apt.conf.d", "etc/apt/sources.list.d", "var/lib/apt/lists", "var/cache/apt"} {
		write(t, filepath.Join(root, folder, ".keep"), "")
	}
	write(t, root+"/apt.conf", fmt.Sprintf("Dir %q;\nDir::State::Status %q;\n", root, root+"/dpkg/status"))
	t.Setenv("APT_CONFIG", root+"/apt.conf")
	t.Setenv("DPKG_ADMINDIR", root+"/dpkg")
	t.Setenv("DEBIAN_MIRROR", "")
	return root
}

const ubuntuSources = "deb http://127.0.0.1:9/ubuntu jammy main\ndeb http://127.0.0.1:9/debian stable main\n" +
	"deb http://127.0.0.1:9/vendor/debian bookworm main\n"

func TestMirrorOfDebian(t *testing.T) {
	const script = "test/tools/debian-mirror.sh"
	system(t, "2.36-9", ubuntuSources+"deb http://127.0.0.2:9/debian bookworm main\n")
	run(t, "../..", true, "http://127.0.0.2:9/debian/\n", script)

	root := system(t, "2.35-0ubuntu3", ubuntuSources)
	run(t, "../..", true, "", "mk/system.sh")
	run(t, "../..", true, "file:/stable/\n", script)
	run(t, "../..", true, "file:/own\n", "env", "DEBIAN_MIRROR=file:/own", script)
	write(t, root+"/Debian.info", "")
	run(t, "../..", false, "set DEBIAN_MIRROR", script)
}

func TestOtherSystemsInstallNothing(t *testing.T) {
	root := system(t, "2.31-0ubuntu9", "")
	for _, name := range []string{"apt-get", "sudo"} {
		write(t, root+"/bin/"+name, "#!/bin/sh\nexit 0\n")
	}
	t.Setenv("PATH", root+"/bin:"+os.Getenv("PATH"))
	run(t, "../..", false, "is older: it has glibc 2.31", "test/tools/install-missing.sh", "gcc")
	write(t, root+"/dpkg/status", "")
	run(t, "../..", false, "make build-in-container", "test/tools/install-missing.sh", "gcc")
}

// The real apt plans each installation. The stand-in in front of it notes what would change the system.
func TestInstallMissingRemovesNothing(t *testing.T) {
	const script, common = "test/tools/install-missing.sh", "Version: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n"
	source := t.TempDir()
	var index string
	for name, fields := range map[string]string{"runc": "", "jq": "", "cross-gcc": "Conflicts: gcc-multilib\n"} {
		index += "Package: " + name + "\n" + common + fields + "Filename: ./a.deb\nSize: 1\n\n"
	}
	write(t, source+"/Packages", index)
	root := system(t, "2.36-9", "deb [trusted=yes] file:"+source+" ./\n")
	status, err := os.ReadFile(root + "/dpkg/status")
	if err != nil {
		t.Fatal(err)
	}
	const installed = "Status: install ok installed\n" + common
	write(t, root+"/dpkg/status", string(status)+"Package: gcc-multilib\n"+installed+"\nPackage: containerd.io\n"+installed+
		"Provides: containerd, runc (= 1)\nConflicts: containerd, runc\n\n")
	write(t, root+"/bin/sudo", "#!/bin/sh\nexec \"$@\"\n")
	write(t, root+"/bin/apt-get", "#!/bin/sh\ncase $* in *update | *--simulate*) exec /usr/bin/apt-get \"$@\" ;; esac\n"+
		"echo \"changes: $*\"\n")
	t.Setenv("PATH", root+"/bin:"+os.Getenv("PATH"))

	run(t, "../..", true, "nothing to install", script, "runc")
	if said := run(t, "../..", false, "apt would remove gcc-multilib", script, "jq", "cross-gcc"); strings.Contains(said, "changes:") {
		t.Error(said)
	}
	if said := run(t, "../..", true, "changes: -qq --no-remove install", script, "runc", "jq"); strings.Contains(said, "runc") {
		t.Error(said)
	}
}

// Like the real one, this apt-get fails while another one runs.
func TestParallelInstallationsTakeTurns(t *testing.T) {
	root := system(t, "2.36-9", "")
	write(t, root+"/bin/sudo", "#!/bin/sh\nexec \"$@\"\n")
	write(t, root+"/bin/apt-get", "#!/bin/sh -e\nmkdir \"$0.lock\"\nsleep 0.2\nrmdir \"$0.lock\"\n")
	t.Setenv("PATH", root+"/bin:"+os.Getenv("PATH"))
	const both = "test/tools/install-missing.sh jq & test/tools/install-missing.sh runc && wait $!"
	run(t, "../..", true, "installing runc", "sh", "-c", both)
}

// make takes apt.conf as the proof that the lists are there.
func TestMirrorWithOtherKeysLeavesNoConfiguration(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("DEBIAN_MIRROR", debiantest.New(t, nil).Server.URL)
	t.Setenv("no_proxy", "127.0.0.1")
	said := run(t, "../..", false, "DEBIAN_MIRROR", "env", "LC_ALL=C", "test/tools/apt-suite.sh", "trixie", folder)
	if _, err := os.Stat(folder + "/apt.conf"); err == nil || !strings.Contains(said, "is not signed") {
		t.Errorf("apt.conf is left, or the keys were not the cause:\n%s", said)
	}
}
