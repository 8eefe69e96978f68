package debian_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/download/debian"
	"muster/test/support/debiantest"
)

func mirror(t *testing.T) *debiantest.Mirror {
	return debiantest.New(t, map[string]map[string]string{
		"ipxe":      {"usr/lib/ipxe/a.efi": "A", "usr/lib/ipxe/b.kpxe": "B", "usr/lib/ipxe/a.efi.txt": "no"},
		"ipxe-qemu": {"usr/lib/ipxe/a.efi": "of another package"},
	})
}

func TestFiles(t *testing.T) {
	m := mirror(t)
	check := func(pattern, want string) {
		t.Helper()
		files, err := m.Archive.ExtractFiles(t.Context(), "amd64", "ipxe", pattern)
		if got := fmt.Sprintf("%s", files); got != want || err != nil {
			t.Fatalf("got %s and %v, want %s", got, err, want)
		}
	}
	const both = "map[usr/lib/ipxe/a.efi:A usr/lib/ipxe/b.kpxe:B]"
	check(`.*\.efi|.*\.kpxe`, both)
	// Without the mirror the cache does, also if what was unpacked is damaged.
	m.Server.Close()
	m.Archive = &debian.Archive{Cache: m.Archive.Cache, Mirror: m.Archive.Mirror, Keyring: m.Archive.Keyring}
	check(`.*\.efi|.*\.kpxe`, both)
	kept, _ := filepath.Glob(m.Archive.Cache.Dir + "/packages/*")
	if len(kept) != 1 || os.Truncate(kept[0], 20) != nil {
		t.Fatalf("kept are %q", kept)
	}
	check(`.*\.efi|.*\.kpxe`, both)
	check(`.*\.efi`, "map[usr/lib/ipxe/a.efi:A]")
}

func TestOnlyWhatIsSignedCounts(t *testing.T) {
	type mirrorOf = *debiantest.Mirror
	evil := debiantest.New(t, map[string]map[string]string{"ipxe": {"usr/lib/ipxe/a.efi": "evil"}})
	take := func(paths ...string) func(mirrorOf) {
		return func(m mirrorOf) {
			for _, path := range paths {
				m.Files[path] = evil.Files[path]
			}
		}
	}
	for _, c := range []struct {
		name   string
		change func(mirrorOf)
		want   string
	}{
		{"Debian's keys", func(m mirrorOf) { m.Archive.Keyring = "" }, "InRelease is not signed by Debian"},
		{"no keyring", func(m mirrorOf) { m.Archive.Keyring += ".gone" }, "cannot read the keys in"},
		{"another key", take(debiantest.InRelease, debiantest.List, "pool/ipxe.deb"), "is not signed by"},
		{"no signature", func(m mirrorOf) { m.Files[debiantest.InRelease].Data = []byte(m.Release) }, "it has no signature"},
		{"a changed index", func(m mirrorOf) {
			file := m.Files[debiantest.InRelease]
			file.Data = bytes.Replace(file.Data, []byte("SHA256:\n"), []byte("Label: x\nSHA256:\n"), 1)
		}, "is not signed by"},
		{"lines around the signed ones", func(m mirrorOf) {
			take(debiantest.List, "pool/ipxe.deb")(m)
			file := m.Files[debiantest.InRelease]
			file.Data = []byte(evil.Release + string(file.Data) + "\n" + evil.Release)
		}, "Packages.xz: its digest is wrong"},
		{"another package", take("pool/ipxe.deb"), "ipxe.deb: its digest is wrong"},
		{"another release", func(m mirrorOf) { m.Sign(strings.Replace(m.Release, "trixie", "trixie-updates", 1)) }, "of another release"},
		{"another architecture", func(m mirrorOf) { m.Sign(strings.Replace(m.Release, "amd64", "arm64", 1)) }, "with packages for amd64"},
	} {
		m := mirror(t)
		c.change(m)
		if files, err := m.Archive.ExtractFiles(t.Context(), "amd64", "ipxe", ".*"); !strings.Contains(fmt.Sprint(err), c.want) ||
			files != nil {
			t.Errorf("%s: got %s and %v, want %q", c.name, files, err, c.want)
		}
	}
}

func TestWhatIsMissing(t *testing.T) {
	m := mirror(t)
	for name, want := range map[string]string{"y": "has no package y for amd64", "ipxe": "package ipxe has no file a.efi"} {
		if _, err := m.Archive.ExtractFiles(t.Context(), "amd64", name, "a.efi"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestListByItsDigest(t *testing.T) {
	for _, updating := range []bool{true, false} {
		m := mirror(t)
		m.Sign(strings.Replace(m.Release, "SHA256:", "Acquire-By-Hash: yes\nSHA256:", 1))
		if updating {
			list := m.Files[debiantest.List]
			m.Files[fmt.Sprintf("dists/trixie/main/binary-amd64/by-hash/SHA256/%x", sha256.Sum256(list.Data))] = list
			m.Files[debiantest.List] = m.Files["pool/ipxe.deb"]
		}
		if _, err := m.Archive.ExtractFiles(t.Context(), "amd64", "ipxe", ".*"); err != nil {
			t.Errorf("while the mirror is updated (%t): %v", updating, err)
		}
	}
}
