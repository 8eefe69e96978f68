//go:build e2e

package e2e

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// updateSource is a package source of the site, in which packages appear while a case runs.
type updateSource struct {
	c      *cluster
	folder string
	index  string
	sign   func()
	// header is the start of the Release file, and indexPath is the path of the index in that file.
	header, indexPath string
	fingerprint       string
	// age is the time since the index was signed. If validity is not 0, the index expires at that age.
	age, validity time.Duration
}

// microcode is a package whose update needs a reboot.
const microcode = "amd64-microcode"

// newUpdateSource puts the source into the spec, and lets the machines install the first version of microcode.
func (a *managed) newUpdateSource() *updateSource {
	s := a.servePackages("/updates/", "Suite: updates\n", "Packages")
	s.publish(microcode, "1", "", nil)
	a.change(fmt.Sprintf(`packages:
  extra: [%s]
  repositories:
    - {name: updates, suite: /, baseURL: "https://mirror.example.com/updates/",
       gpgKeys: [{url: "https://mirror.example.com/updates/Release.key", fingerprint: %q}]}`, microcode, s.fingerprint))
	return s
}

// servePackages serves an empty apt repository with a new key, below a path of the site.
func (a *managed) servePackages(path, header, indexPath string) *updateSource {
	s := a.newPackageSource(header, indexPath)
	a.site.lose(path, s.ServeHTTP)
	return s
}

// newPackageSource creates an empty apt repository with a new key.
func (c *cluster) newPackageSource(header, indexPath string) *updateSource {
	s := &updateSource{c: c, folder: c.t.TempDir(), header: header, indexPath: indexPath}
	home := c.t.TempDir()
	gpg := func(args ...string) {
		run(c.t, "gpg", append([]string{"--homedir", home, "--batch", "--quiet", "--yes"}, args...)...)
	}
	c.t.Cleanup(func() { run(c.t, "gpgconf", "--homedir", home, "--kill", "all") })
	gpg("--passphrase", "", "--quick-generate-key", "Muster's tests: updates", "ed25519", "sign", "never")
	gpg("--armor", "--output", s.folder+"/Release.key", "--export")
	s.sign = func() { gpg("--clearsign", "--output", s.folder+"/InRelease", s.folder+"/Release") }
	s.fingerprint = fingerprintIn(c.t, home)
	return s
}

// ServeHTTP serves the source's files in any directory.
func (s *updateSource) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	http.ServeFile(w, r, filepath.Join(s.folder, filepath.Base(r.URL.Path)))
}

// publish builds a package from files, and adds it to the source. A text that begins with @ is the path of a binary.
func (s *updateSource) publish(name, version, fields string, files map[string]string) {
	t := s.c.t
	t.Helper()
	tree := t.TempDir()
	control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: amd64\nMaintainer: Muster <muster@example.org>\n%s"+
		"Description: made for tests\n", name, version, fields)
	write := func(file, text string) {
		mode := os.FileMode(0o644)
		if binary, is := strings.CutPrefix(text, "@"); is {
			text = read(t, binary)
			mode = 0o755
		} else if strings.HasPrefix(text, "#!") {
			mode = 0o755
		}
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, file)), 0o755))
		must(t, os.WriteFile(filepath.Join(tree, file), []byte(text), mode))
	}
	write("DEBIAN/control", control)
	for file, text := range files {
		write(file, text)
	}
	must(t, os.Chmod(tree, 0o755))
	file := fmt.Sprintf("%s_%s.deb", name, version)
	run(t, "dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, filepath.Join(s.folder, file))
	s.addToIndex(control, file)
	s.release()
}

// addToIndex lists a package that is in the source's folder.
func (s *updateSource) addToIndex(control, file string) {
	built := read(s.c.t, filepath.Join(s.folder, file))
	s.index += fmt.Sprintf("%sFilename: %s\nSize: %d\nSHA256: %x\n\n", control, file, len(built), sha256.Sum256([]byte(built)))
}

// release writes and signs the index.
func (s *updateSource) release() {
	date := time.Now().UTC().Add(-s.age)
	text := s.header + "Date: " + date.Format(time.RFC1123) + "\n"
	if s.validity != 0 {
		text += "Valid-Until: " + date.Add(s.validity).Format(time.RFC1123) + "\n"
	}
	text += fmt.Sprintf("SHA256:\n %x %d %s\n", sha256.Sum256([]byte(s.index)), len(s.index), s.indexPath)
	must(s.c.t, os.WriteFile(s.folder+"/Packages", []byte(s.index), 0o644))
	must(s.c.t, os.WriteFile(s.folder+"/Release", []byte(text), 0o644))
	s.sign()
}

// publishContainerd publishes a package as Docker's repository has it: with runc, and with a script that restarts the service.
// containerd and runc are files as for publish.
func (s *updateSource) publishContainerd(version, containerd, runc, unit string) {
	s.publish("containerd.io", version, "Conflicts: containerd, runc\nReplaces: containerd, runc\nProvides: containerd, runc\n",
		map[string]string{
			"usr/bin/containerd":                        containerd,
			"usr/bin/ctr":                               "@" + containerd2Binaries + "/ctr",
			"usr/bin/containerd-shim-runc-v2":           "@" + containerd2Binaries + "/containerd-shim-runc-v2",
			"usr/bin/runc":                              runc,
			"usr/lib/systemd/system/containerd.service": unit,
			"etc/containerd/config.toml":                "disabled_plugins = [\"cri\"]\n",
			"DEBIAN/conffiles":                          "/etc/containerd/config.toml\n",
			"DEBIAN/postinst":                           "#!/bin/sh\nsystemctl daemon-reload\nsystemctl restart containerd || :\n",
		})
}

const containerd2Binaries = build + "/debian13/containerd2/usr/bin"

func fingerprintIn(t testing.TB, home string) string {
	t.Helper()
	listed, err := exec.Command("gpg", "--homedir", home, "--with-colons", "--fingerprint").Output()
	must(t, err)
	return regexp.MustCompile(`[0-9A-F]{40}`).FindString(string(listed))
}
