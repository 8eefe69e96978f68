package debian_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"muster/internal/download"
	"muster/internal/download/debian"
	"muster/test/support/debiantest"
)

// withApt returns an archive with the keys and the cache of a mirror, on a computer with these files in /etc/apt. In
// them URL stands for the mirror, and APT for the folder.
func withApt(t *testing.T, m *debiantest.Mirror, files map[string]string) *debian.Archive {
	t.Helper()
	folder, tree := t.TempDir(), fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(strings.NewReplacer("URL", m.Server.URL, "APT", folder).Replace(text))}
	}
	err := os.CopyFS(folder, tree)
	if err != nil {
		t.Fatal(err)
	}
	return &debian.Archive{Cache: m.Archive.Cache, Keyring: m.Archive.Keyring, AptDir: folder}
}

func fetch(t *testing.T, a *debian.Archive, name string) error {
	err := a.CheckAvailable()
	if err != nil {
		return err
	}
	_, err = a.ExtractFiles(t.Context(), "amd64", name, ".*")
	return err
}

func TestMirrorOfApt(t *testing.T) {
	const stanza = "Types: deb deb-src\nURIs: URL\nSuites: bookworm bookworm-updates\nComponents: main\n"
	for name, files := range map[string]map[string]string{
		"one line": {"sources.list": "# a comment\ndeb URL/ bookworm main contrib # another\n"},
		"options":  {"sources.list.d/a.list": "\ufeffdeb [ arch=amd64 signed-by=/a ] URL trixie main\r\n"},
		"deb822":   {"sources.list.d/debian.sources": "Types: deb\nURIs: URL/x\nEnabled: no\n\n" + stanza},
		"folded":   {"sources.list.d/a.sources": "types: deb\r\n# a comment\r\nuris:\r\n URL\r\nsuites: sid\r\ncomponents: main"},
		"a list": {
			"sources.list.d/a.sources": strings.Replace(stanza, "URL", "mirror+file://APT/mirrors/debian.list", 1),
			"mirrors/debian.list":      "# a comment\n\nURL\tpriority:1\n",
		},
		"after another archive": {"sources.list": "deb URL/vendor/debian bookworm main\ndeb URL bookworm main\n"},
	} {
		err := fetch(t, withApt(t, mirror(t), files), "ipxe")
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, files := range map[string]map[string]string{
		"no apt":       nil,
		"Ubuntu":       {"sources.list": "deb URL/ubuntu noble main\ndeb URL/chrome/deb stable main\ndeb URL/linux/debian trixie stable\n"},
		"switched off": {"sources.list": "#deb URL sid main\n", "sources.list.d/a.sources": stanza + "Enabled: no\n"},
		"not for apt":  {"sources.list.d/a.list.save": "deb URL sid main\n"},
		"no network":   {"sources.list": "deb cdrom:[Debian 13]/ trixie main\ndeb file:/srv/debian trixie main\ndeb [\ndeb [a b c d\n"},
		"security":     {"sources.list": "deb URL/debian-security trixie-security main\ndeb-src URL trixie main\n"},
	} {
		says(t, name, withApt(t, mirror(t), files).CheckAvailable(), "-mirror URL", "debian.org/mirror/list")
	}
	unreadable := withApt(t, mirror(t), map[string]string{"sources.list/a folder": ""})
	says(t, "unreadable", unreadable.CheckAvailable(), "sources.list", "-mirror URL")
	foreign := withApt(t, mirror(t), map[string]string{"sources.list": "deb URL/vendor/debian bookworm main\n"})
	says(t, "another archive", fetch(t, foreign, "ipxe"), "/vendor/debian/dists", "-mirror URL")
}

func says(t *testing.T, name string, value any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(value), part) {
			t.Errorf("%s: %q is missing in: %v", name, part, value)
		}
	}
}

// An earlier run may have had any mirror, such as the default of an earlier release.
func TestCacheWithoutMirror(t *testing.T) {
	m := mirror(t)
	err := fetch(t, m.Archive, "ipxe")
	if err != nil {
		t.Fatal(err)
	}
	m.Server.Close()
	for name, files := range map[string]map[string]string{"no apt": nil, "offline": {"sources.list": "deb URL/debian sid main\n"}} {
		a, notice := withApt(t, m, files), ""
		a.Cache.Notice = func(text string) { notice = text }
		err = fetch(t, a, "ipxe")
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		says(t, name, notice, "from the cache", "-mirror URL")
		says(t, name, fetch(t, a, "ipxe-qemu"), "the cache lacks pool/ipxe-qemu.deb", "-mirror URL")
	}
	unsigned := withApt(t, m, nil)
	unsigned.Keyring = ""
	says(t, "other keys", unsigned.CheckAvailable(), "-mirror URL")
	named := withApt(t, m, nil)
	named.Mirror = m.Server.URL + "/typo"
	says(t, "a mirror that is named", fetch(t, named, "ipxe"), "cannot fetch")
}

func TestFolderWithoutMirror(t *testing.T) {
	m := mirror(t)
	for name, place := range map[string]func(string) string{
		"HOST/PATH":  func(path string) string { return "mirror.example.com/debian/" + path },
		"last names": filepath.Base,
	} {
		from, tree := t.TempDir(), fstest.MapFS{}
		for path, file := range m.Files {
			tree[place(path)] = file
		}
		err := os.CopyFS(from, tree)
		if err != nil {
			t.Fatal(err)
		}
		err = fetch(t, &debian.Archive{Cache: &download.Cache{Dir: t.TempDir(), OfflineDir: from}, Keyring: m.Archive.Keyring}, "ipxe")
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMirrorOnUbuntu(t *testing.T) {
	m := mirror(t)
	for _, name := range []string{debiantest.InRelease, debiantest.List, "pool/ipxe.deb"} {
		m.Files["debian/"+name] = m.Files[name]
	}
	a := withApt(t, m, map[string]string{
		"sources.list": "deb URL/ubuntu noble main\n",
		"Debian.info":  "Suite: sid-security\nBaseURI: URL/security/\n\nSuite: sid\nRepositoryType: deb\nBaseURI: URL/debian/\n",
	})
	a.TemplatePath = a.AptDir + "/Debian.info"
	if err := fetch(t, a, "ipxe"); err != nil {
		t.Error(err)
	}
}
