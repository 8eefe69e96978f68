//go:build consumers

package online

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muster/profiles"
)

// tools is a folder in which the real programs make sources, and an RSA key like Kubernetes'. It expired yesterday, and was
// extended two weeks ago. The key is only for tests.
type tools struct {
	t           *testing.T
	folder      string
	fingerprint string
}

const prelude = `set -euo pipefail
export GNUPGHOME=$PWD/own HOME=$PWD
ago() { date -ud "$1 days ago" +%Y%m%dT%H%M%S!; }
at() { gpg --batch --quiet --yes --pinentry-mode loopback --passphrase '' --faked-system-time "$(ago "$1")" "${@:2}"; }
`

func newTools(t *testing.T) *tools {
	folder, err := os.MkdirTemp("", "gpg") // the name of a test would make the path of the agent's socket too long
	must(t, err)
	x := &tools{t: t, folder: folder}
	t.Cleanup(func() {
		x.run("gpgconf --kill all")
		must(t, os.RemoveAll(folder))
	})
	x.fingerprint = x.run(`mkdir -m 700 own
at 801 --quick-gen-key 'only for tests' rsa2048 sign,cert 800d
at 30 --armor --export >expired.asc
fingerprint=$(at 30 -K --with-colons | awk -F: '/^fpr/ { print $10; exit }')
cp -r own/pubring.kbx unextended.kbx
at 14 --quick-set-expire "$fingerprint" 800d
at 13 --armor --export-options export-minimal --export >extended.asc
printf %s "$fingerprint"`)
	return x
}

func (x *tools) try(script string) (string, error) {
	command := exec.Command("bash", "-c", prelude+script)
	command.Dir = x.folder
	var errors strings.Builder
	command.Stderr = &errors
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s\n%w: %s", script, err, &errors)
	}
	return string(out), nil
}

func (x *tools) run(script string) string {
	x.t.Helper()
	out, err := x.try(script)
	must(x.t, err)
	return out
}

func (x *tools) read(name string) []byte {
	data, err := os.ReadFile(filepath.Join(x.folder, name))
	must(x.t, err)
	return data
}

// serve serves a folder at packages.example.com.
func (x *tools) serve(s *site, folder string) {
	must(x.t, fs.WalkDir(os.DirFS(filepath.Join(x.folder, folder)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			s.Put("packages.example.com/"+name, x.read(folder+"/"+name))
		}
		return err
	}))
	s.Put("packages.example.com/key.asc", x.read("extended.asc"))
	s.checker.Now = time.Now()
}

// accepts asks the real gpgv or sqv about the file Release and its signature. It merges the copies as machines do.
func (x *tools) accepts(v profiles.SignatureVerifier, copies string) bool {
	x.run(`rm -rf merged && mkdir -m 700 merged
for copy in ` + copies + `; do gpg --homedir merged --no-autostart --quiet --import "$copy.asc" || :; done
gpg --homedir merged --no-autostart --export >merged.gpg`)
	if v == profiles.GPGV {
		return strings.Contains(x.run("gpgv --status-fd 1 --keyring ./merged.gpg Release.gpg Release || :"), " GOODSIG ")
	}
	root, err := filepath.Abs("../../../build/chroot-debian13")
	must(x.t, err)
	sqv := fmt.Sprintf(`libraries=$(echo %[1]q/usr/lib/*-linux-gnu)
"$libraries"/ld-linux-* --library-path "$libraries" %[1]q/usr/bin/sqv `, root)
	x.run(sqv + "--version")
	_, err = x.try(fmt.Sprintf("export SEQUOIA_CRYPTO_POLICY=%q/usr/share/apt/default-sequoia.config; ", root) + sqv +
		"--keyring merged.gpg --signature-file Release.gpg Release")
	return err == nil
}

func (x *tools) compare(what, copies string) (verdicts []bool) {
	x.t.Helper()
	merged := mergedKey{fingerprint: x.fingerprint}
	for name := range strings.FieldsSeq(copies) {
		entities, err := parsePublicKeys(x.read(name + ".asc"))
		must(x.t, err)
		merged.copies = append(merged.copies, entities...)
	}
	for _, v := range []profiles.SignatureVerifier{profiles.GPGV, profiles.SQV} {
		err := verifySignature(x.read("Release"), x.read("Release.gpg"), []mergedKey{merged}, []profiles.SignatureVerifier{v}, time.Now())
		accepts := x.accepts(v, copies)
		if accepts != (err == nil) {
			x.t.Errorf("%s, key %s: %s accepts: %v, and gen says: %v", what, copies, v, accepts, err)
		}
		verdicts = append(verdicts, accepts)
	}
	return verdicts
}

func TestVerdictsOfRealVerifiers(t *testing.T) {
	x := newTools(t)
	for _, c := range keyCases {
		sign := "at 0"
		if c.signed == before {
			sign = "at 21 --no-default-keyring --keyring ./unextended.kbx"
		}
		x.run("echo lists >Release; " + sign + " --armor --detach-sign -o Release.gpg Release")
		verdicts := x.compare(sign, c.copies)
		if verdicts[0] == strings.Contains(c.refusing, "gpgv") || verdicts[1] == strings.Contains(c.refusing, "sqv") {
			t.Errorf("%+v: gpgv and sqv accept: %v", c, verdicts)
		}
	}

	// No gpg writes version 3 any more.
	private, err := parsePublicKeys([]byte(x.run("at 0 --export-secret-keys")))
	must(t, err)
	hashed := binary.BigEndian.AppendUint32([]byte{0}, uint32(time.Now().Unix()-60))
	sum := sha256.Sum256(append(x.read("Release"), hashed...))
	signed, err := rsa.SignPKCS1v15(nil, private[0].PrivateKey.PrivateKey.(*rsa.PrivateKey), crypto.SHA256, sum[:])
	must(t, err)
	number := new(big.Int).SetBytes(signed)
	body := binary.BigEndian.AppendUint64(append([]byte{3, 5}, hashed...), private[0].PrimaryKey.KeyId)
	body = binary.BigEndian.AppendUint16(append(body, 1, 8, sum[0], sum[1]), uint16(number.BitLen()))
	body = append(body, number.Bytes()...)
	packet := append(binary.BigEndian.AppendUint16([]byte{0x89}, uint16(len(body))), body...)
	must(t, os.WriteFile(filepath.Join(x.folder, "Release.gpg"), packet, 0o644))
	if !x.compare("version 3", "extended")[0] {
		t.Error("gpgv refuses the test's signature of version 3")
	}
	x.run("echo other lists >Release")
	x.compare("version 3 of other lists", "extended")
}

// Debian 13 refuses old keys, even if they sign with SHA-256.
func TestVerdictsOnWeakKeys(t *testing.T) {
	const create = "--quick-gen-key weak "
	const sha1 = "--allow-weak-key-signatures --cert-digest-algo SHA1 "
	const own = `"$(at 0 -K --with-colons weak | awk -F: '/^fpr/ { print $10; exit }')"`
	x := newTools(t)
	for _, c := range []struct {
		name, script, copies string
		sqvAccepts           bool
	}{
		{"SHA-1", "at 9 " + sha1 + create + "rsa2048 sign,cert never", "new", false},
		{"SHA-1, renewed", "at 9 " + sha1 + create + "rsa2048 sign,cert never; at 9 --export weak >old.asc; " +
			"at 5 --cert-digest-algo SHA256 --quick-set-expire " + own + " 900d", "old new", true},
		{"extended with SHA-1", "at 9 " + create + "rsa2048 sign,cert never; at 9 --export weak >old.asc; " +
			"at 5 " + sha1 + "--quick-set-expire " + own + " 900d", "old new", true},
		{"a subkey with SHA-1", "at 9 " + create + "rsa2048 cert never; at 8 " + sha1 + "--quick-add-key " + own + " rsa2048 sign",
			"new", false},
		{"a subkey of a key with SHA-1", "at 9 " + sha1 + create + "rsa2048 cert never; at 8 --quick-add-key " + own + " ed25519 sign",
			"new", false},
		{"a subkey", "at 9 " + create + "ed25519 cert never; at 8 --quick-add-key " + own + " ed25519 sign", "new", true},
		{"RSA 1024", "at 9 " + create + "rsa1024 sign,cert never", "new", false},
		{"DSA", "at 9 " + create + "dsa2048 sign,cert never", "new", false},
	} {
		x.run(c.script + `
at 0 --export weak >new.asc
echo lists >Release
at 0 -u weak --digest-algo SHA256 --armor --detach-sign -o Release.gpg Release
at 0 --delete-secret-and-public-keys ` + own)
		if verdicts := x.compare(c.name, c.copies); !verdicts[0] || verdicts[1] != c.sqvAccepts {
			t.Errorf("%s: gpgv and sqv accept: %v", c.name, verdicts)
		}
	}
}

const realSource = `  packages:
    extra: [%q]
    repositories:
      - name: example
        baseURL: https://packages.example.com/
        gpgKeys: [{url: "https://packages.example.com/key.asc", fingerprint: %q}]`

func TestSourceOfDpkg(t *testing.T) {
	x := newTools(t)
	x.run(`mkdir -p package/DEBIAN apt
printf 'Package: driver\nVersion: 1:2.0-1\nArchitecture: all\nMaintainer: tests\nProvides: modules (= 1), other\nDescription: x\n' \
  >package/DEBIAN/control
dpkg-deb --root-owner-group --build package apt
cd apt
dpkg-scanpackages . | xz >Packages.xz
printf 'Origin: - tests \nSHA512:\n %s %d Packages.xz\n' "$(sha512sum <Packages.xz | cut -d' ' -f1)" "$(wc -c <Packages.xz)" >Release
at 1 --clearsign -o InRelease Release
at 1 --armor --detach-sign -o Release.gpg Release`)
	s := newSite(t)
	x.serve(s, "apt")
	for _, written := range []string{"driver=1:2.0-*", "modules"} {
		s.check(ubuntu, "v1.37.3", fmt.Sprintf(realSource, written, x.fingerprint)).are()
		if s.summary.Packages != 4 || s.summary.Sources != 2 {
			t.Errorf("%s: %+v", written, s.summary)
		}
		s.Put("packages.example.com/InRelease", nil)
		s.Remove("packages.example.com/InRelease")
	}
}

func TestSourceOfCreaterepo(t *testing.T) {
	x := newTools(t)
	x.run(`printf 'Name: driver\nVersion: 2.0\nRelease: 1\nSummary: x\nLicense: none\nBuildArch: noarch\n%%description\nx\n%%files\n' \
  >driver.spec
rpmbuild --quiet -bb --define "_rpmdir $PWD/yum" driver.spec
rpmsign --addsign --define '__gpg /usr/bin/gpg' --define '_gpg_name only for tests' yum/noarch/*.rpm
createrepo_c --quiet --no-database yum
at 0 --armor --detach-sign yum/repodata/repomd.xml`)
	s := newSite(t)
	x.serve(s, "yum")
	more := fmt.Sprintf(realSource, "driver-2.0-*", x.fingerprint)
	f := s.check(el10, "v1.37.3", more)
	f.are()
	if s.summary.Packages != 5 || strings.Contains(strings.Join(f.lines, ""), "repomd") {
		t.Errorf("%+v %q", s.summary, f.lines)
	}
	s.Put("packages.example.com/key.asc", x.read("expired.asc"))
	s.check(el10, "v1.37.3", more).are(`has no extended copy`, `package driver-2.0-\* .* so rpm-sequoia refuses`)
	s.check(el9, "v1.37.3", more).are(`has no extended copy`)

	const name = "noarch/driver-2.0-1.noarch.rpm"
	s.Put("packages.example.com/"+name, []byte(strings.Replace(string(x.read("yum/"+name)), "none", "more", 1)))
	s.check(el9, "v1.37.3", more).are(`has no extended copy`, `package driver-2.0-\* .* its signature does not fit its contents`)
}
