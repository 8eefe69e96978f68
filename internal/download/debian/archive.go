// Package debian gets files out of the packages of Debian 13. It trusts them as apt does: the archive's keys sign
// InRelease, which has the digest of the list of packages, which has the digest of each package.
package debian

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path"
	"regexp"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/download"
)

const (
	suite     = "trixie"
	inRelease = "dists/" + suite + "/InRelease"
)

// keys are debian-archive-trixie-automatic and -stable of the package debian-archive-keyring.
//
//go:embed keys.asc
var keys []byte

// Archive is a mirror of Debian. It reads the index once, so all its packages fit together. It is for one goroutine.
type Archive struct {
	Cache *download.Cache
	// Mirror is the URL of the folder that has dists and pool. Without it, that is Debian's archive in the sources
	// below Apt, and at last the cache alone.
	Mirror string
	// Apt is AptFolder, or empty.
	Apt string
	// Template is AptTemplate, or empty. It applies if the sources have no archive of Debian.
	Template string
	// Keyring is a file with the keys of a mirror that signs its own index. Without it, only Debian's keys count.
	Keyring string
	// Now is the clock, time.Now if nil.
	Now func() time.Time

	// mirror is the one that has the index signed. It is empty if that is from the cache.
	mirror string
	signed []byte
}

func (a *Archive) keyring() (openpgp.EntityList, error) {
	ring, err := readKeyring(a.Keyring)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keys in %s: %w", a.Keyring, err)
	}
	return ring, nil
}

// readKeyring returns Debian's keys if no file is named.
func readKeyring(file string) (_ openpgp.EntityList, err error) {
	data := keys
	if file != "" {
		data, err = decode.ReadFile(file, 16<<20)
		if err != nil {
			return nil, err
		}
	}
	if bytes.Contains(data, []byte("-----BEGIN PGP")) {
		return openpgp.ReadArmoredKeyRing(bytes.NewReader(data))
	}
	return openpgp.ReadKeyRing(bytes.NewReader(data))
}

// release returns the signed part of a mirror's InRelease.
func (a *Archive) release(ctx context.Context, mirror string) ([]byte, error) {
	ring, err := a.keyring()
	if err != nil {
		return nil, err
	}
	address := below(mirror, inRelease)
	data, err := a.Cache.Index(ctx, address)
	if errors.Is(err, download.ErrGone) && a.now().After(SupportEnds) {
		return nil, fmt.Errorf("%w; Debian's support of %s ended on %s, and mirrors drop such releases: update gen, or add -mirror "+
			"%s", err, suite, SupportEnds.Format(time.DateOnly), oldReleases)
	}
	if errors.Is(err, download.ErrGone) {
		return nil, fmt.Errorf("%w; add -mirror with the URL of a directory that contains dists/%s", err, suite)
	}
	if err != nil {
		return nil, err
	}
	return a.verify(ring, data, urltext.Hide(address))
}

// verify returns the signed part of an InRelease with a name.
func (a *Archive) verify(ring openpgp.EntityList, data []byte, name string) ([]byte, error) {
	err := errors.New("it has no signature")
	var signer *openpgp.Entity
	block, _ := clearsign.Decode(data)
	if block != nil {
		signer, err = block.VerifySignature(ring, &packet.Config{Time: a.now})
	}
	if errors.Is(err, pgperrors.ErrKeyExpired) { // or is not valid yet
		if key := keyOf(signer); key.Expired(a.now()) {
			return nil, fmt.Errorf("%s is signed by %s, which expired on %s: check this computer's clock, look for a newer gen, "+
				"or name a file with an extended copy of the key with -keyring", name, key, key.Expires.Format(time.DateOnly))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not signed by %s: %w; check this computer's clock, or name another mirror with -mirror, "+
			"or its own keys with -keyring", name, cmp.Or(a.Keyring, "Debian's archive"), err)
	}
	if !bytes.Contains(append([]byte("\n"), block.Plaintext...), []byte("\nCodename: "+suite+"\n")) {
		return nil, fmt.Errorf("%s is the index of another release than %s: name another mirror with -mirror", name, suite)
	}
	return block.Plaintext, nil
}

// lists matches the digests in InRelease of the lists of packages, for a pattern of architectures.
func lists(architectures string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^ ([0-9a-f]{64}) +[0-9]+ main/binary-` + architectures + `/Packages\.xz$`)
}

func listOf(architecture string) string { return "main/binary-" + architecture + "/Packages.xz" }

// Needs lists for people the files of the archive that Files reads for some packages.
func Needs(architecture string, packages []string) []string {
	const of = "of Debian's archive: "
	all := []string{of + inRelease, of + "dists/" + suite + "/" + listOf(architecture)}
	for _, name := range packages {
		all = append(all, of+"the package "+name)
	}
	return all
}

// list fetches a list of packages by its digest, which stays valid while a mirror is updated. Like apt it then tries the
// name, because a partial mirror has only that.
func (a *Archive) list(ctx context.Context, name, digest string) (string, error) {
	if bytes.Contains(a.signed, []byte("\nAcquire-By-Hash: yes\n")) {
		file, err := a.file(ctx, path.Dir(name)+"/by-hash/SHA256/"+digest, digest)
		if err == nil {
			return file, nil
		}
	}
	return a.file(ctx, name, digest)
}

// find returns the path in the archive and the digest of a package.
func (a *Archive) find(ctx context.Context, architecture, name string) (address, digest string, err error) {
	if a.signed == nil {
		err = a.open(ctx)
		if err != nil {
			return "", "", err
		}
	}
	list := listOf(architecture)
	listed := lists(regexp.QuoteMeta(architecture)).FindSubmatch(a.signed)
	if listed == nil {
		return "", "", fmt.Errorf("%s has no %s: name a mirror with packages for %s with -mirror", a.name(), list, architecture)
	}
	path, err := a.list(ctx, "dists/"+suite+"/"+list, string(listed[1]))
	if err != nil {
		return "", "", err
	}
	path, err = a.Cache.Unpacked(ctx, path)
	if err != nil {
		return "", "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", "", err
	}
	defer func() { _ = file.Close() }()
	lines, inside := bufio.NewScanner(file), false
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		key, value, _ := bytes.Cut(lines.Bytes(), []byte(": "))
		switch {
		case string(key) == "Package":
			inside = string(value) == name
			address, digest = "", ""
		case inside && string(key) == "Filename":
			address = string(value)
		case inside && string(key) == "SHA256":
			digest = string(value)
		}
		if address != "" && digest != "" {
			return address, digest, nil
		}
	}
	return "", "", cmp.Or(lines.Err(),
		fmt.Errorf("%s has no package %s for %s: name a complete mirror with -mirror", a.name(), name, architecture))
}
