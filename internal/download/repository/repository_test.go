package repository

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func equal(t *testing.T, name string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
	}
}

func TestAptSources(t *testing.T) {
	const stanza = "Types: deb-src deb\nURIs: URL\nSuites: sid\nComponents: main\n"
	plain := AptSource{URL: "URL", Suite: "sid", Components: []string{"main"}}
	signed := AptSource{URL: "URL", Suite: "sid", Components: []string{"main"}, SignedBy: "/a,/b", Trusted: "yes"}
	for _, c := range []struct {
		file, text string
		want       []AptSource
	}{
		{"sources.list", "#deb off sid main\ndeb-src URL sid main\n deb URL sid main # contrib\n", []AptSource{plain}},
		{"a.list", "\ufeffdeb [ signed-by=/a,/b trusted=yes ] URL sid main\r\n", []AptSource{signed}},
		{"a.list", "deb [\ndeb [a b c d\ndeb [a] URL\n", nil},
		{"a.list.save", "deb URL sid main\n", nil},
		{"a.sources", stanza + " \r\n\n" + stanza + "# a comment\nsigned-by:\n /a,/b\nTrusted: yes", []AptSource{plain, signed}},
		{"a.sources", stanza + "Enabled: False\n\n" + strings.Replace(stanza, " deb\n", "\n", 1), nil},
	} {
		equal(t, c.text, ParseAptSources(c.file, c.text), c.want)
	}
}

func TestYumSources(t *testing.T) {
	sources := ParseYumSources("# a comment\n[off]\nenabled=no\n[own]\nbaseurl = A,B\n  C\n#baseurl=D\npassword=a#b=c\n")
	if len(sources) != 1 {
		t.Fatalf("the sources are %+v", sources)
	}
	equal(t, "name", sources[0].Name, "own")
	equal(t, "URLs", sources[0].URLs("baseurl"), []string{"A", "B", "C"})
	equal(t, "password", sources[0].Options["password"], "a#b=c")
}

func TestRelease(t *testing.T) {
	release := ParseRelease([]byte(`Codename: sid
Architectures: amd64
Acquire-By-Hash: yes
Valid-Until: Wed, 16 Dec 2026 08:12:30 UTC
MD5Sum:
 a 1 weak
SHA512:
 b 2 both
SHA256:
 c 2 both
 d 3 main/binary-all/Packages
`))
	equal(t, "release", release, Release{Codename: "sid", ByHash: true, ValidUntil: time.Date(2026, 12, 16, 8, 12, 30, 0, time.UTC),
		Lists: map[string]File{"both": {SHA256: "c", SHA512: "b", Size: 2}}})
	equal(t, "strongest digest", release.Lists["both"].Algorithm()+"/"+release.Lists["both"].Digest(), "SHA512/b")
}

func TestDebs(t *testing.T) {
	const list = "Package: a\nDescription: x\n Package: y\nDepends: b | c\nProvides: d (= 1), e\nSize: 7\n\n\nPackage: b\nSHA256: f"
	var debs []Deb
	for deb, err := range Debs(strings.NewReader(list)) {
		equal(t, "error", err, nil)
		debs = append(debs, deb)
	}
	equal(t, "entries", debs, []Deb{{Name: "a", Relations: []string{"b | c"}, Provides: []string{"d", "e"}, File: File{Size: 7}},
		{Name: "b", File: File{SHA256: "f"}}})

	var last error
	for _, err := range Debs(io.MultiReader(strings.NewReader(list), iotest.ErrReader(io.ErrUnexpectedEOF))) {
		last = err
	}
	if !errors.Is(last, io.ErrUnexpectedEOF) {
		t.Errorf("a truncated list ends with the error %v", last)
	}
}
