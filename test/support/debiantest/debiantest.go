// Package debiantest makes a signed mirror of Debian 13 with a few packages, and serves it on loopback.
package debiantest

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/ulikunitz/xz"

	"muster/internal/download"
	"muster/internal/download/debian"
)

// Paths of the mirror.
const (
	InRelease = "dists/trixie/InRelease"
	List      = "dists/trixie/main/binary-amd64/Packages.xz"
)

// Mirror has packages for amd64, each at pool/NAME.deb. Its key is made for the test, and expires after a year.
type Mirror struct {
	// Archive has an empty cache, and trusts the key.
	Archive *debian.Archive
	Server  *httptest.Server
	// Files may be changed between requests.
	Files fstest.MapFS
	// Release is the signed text.
	Release string
	key     *openpgp.Entity
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func packed(data []byte) []byte {
	var out bytes.Buffer
	w := must(xz.WriterConfig{DictCap: 1 << 16}.NewWriter(&out))
	must(w.Write(data))
	must(0, w.Close())
	return out.Bytes()
}

// Deb returns a package with files by their paths.
func Deb(files map[string]string) []byte {
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	for name, text := range files {
		must(0, w.WriteHeader(&tar.Header{Name: "./" + name, Mode: 0o644, Size: int64(len(text))}))
		must(io.WriteString(w, text))
	}
	must(0, w.Close())
	deb := []byte("!<arch>\n")
	for _, member := range [][2]string{{"debian-binary", "2.0\n"}, {"control.tar.xz", "odd"}, {"data.tar.xz",
		string(packed(data.Bytes()))}} {
		deb = fmt.Appendf(deb, "%-48s%-10d`\n%s%s", member[0], len(member[1]), member[1], "\n"[:len(member[1])%2])
	}
	return deb
}

// New serves packages, which are given by their names.
func New(t *testing.T, packages map[string]map[string]string) *Mirror {
	t.Helper()
	m := &Mirror{Files: fstest.MapFS{},
		key: must(openpgp.NewEntity("only for tests", "", "", &packet.Config{Algorithm: packet.PubKeyAlgoEdDSA,
			KeyLifetimeSecs: 365 * 24 * 60 * 60}))}
	var list []byte
	for name, files := range packages {
		deb := Deb(files)
		m.Files["pool/"+name+".deb"] = &fstest.MapFile{Data: deb}
		list = fmt.Appendf(list, "Package: %s\nDescription: x\n Package: y\nFilename: pool/%[1]s.deb\nSHA256: %x\n\n", name,
			sha256.Sum256(deb))
	}
	list = packed(list)
	m.Files[List] = &fstest.MapFile{Data: list}
	m.Sign(fmt.Sprintf("Codename: trixie\nSHA256:\n %x %8d main/binary-amd64/Packages.xz\n", sha256.Sum256(list), len(list)))
	m.Server = httptest.NewServer(http.FileServerFS(m.Files))
	t.Cleanup(m.Server.Close)
	m.Archive = &debian.Archive{Cache: &download.Cache{Dir: t.TempDir()}, Mirror: m.Server.URL + "/",
		Keyring: filepath.Join(t.TempDir(), "keys.gpg")}
	var ring bytes.Buffer
	must(0, cmp.Or(m.key.Serialize(&ring), os.WriteFile(m.Archive.Keyring, ring.Bytes(), 0o600)))
	return m
}

// Sign replaces InRelease.
func (m *Mirror) Sign(release string) {
	var out bytes.Buffer
	w := must(clearsign.Encode(&out, m.key.PrivateKey, nil))
	must(io.WriteString(w, release))
	must(0, w.Close())
	m.Release, m.Files[InRelease] = release, &fstest.MapFile{Data: out.Bytes()}
}
