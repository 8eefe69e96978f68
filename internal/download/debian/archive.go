// Package debian downloads Debian 13 packages and extracts files from them. It verifies packages as apt does: the
// archive's keys sign InRelease, InRelease has the digest of the package list, and the package list has the digest of
// each package. Start reading at Archive.ExtractFiles.
package debian

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/download/repository"
)

const (
	suite         = "trixie"
	inReleasePath = "dists/" + suite + "/InRelease"
)

// builtinKeyring holds the keys debian-archive-trixie-automatic and -stable, from the package debian-archive-keyring.
//
//go:embed keys.asc
var builtinKeyring []byte

// Archive is a client for a Debian mirror. It reads InRelease only once, so the versions of all packages are
// consistent. It is not safe for concurrent use.
type Archive struct {
	Cache *download.Cache
	// Mirror is the URL of the directory that contains dists and pool. If it is empty, the mirrors in the apt sources
	// under AptDir are tried, and finally the cache alone.
	Mirror string
	// AptDir is AptConfigDir, or empty to ignore the host's apt sources.
	AptDir string
	// TemplatePath is AptTemplatePath, or empty. The template is used if the apt sources have no Debian mirror.
	TemplatePath string
	// Keyring is a file with the keys of a mirror that signs its own InRelease. If it is empty, only Debian's keys are
	// trusted.
	Keyring string
	// Now returns the current time. It defaults to time.Now.
	Now func() time.Time

	// activeMirror is the mirror from which releaseIndex was fetched. It is empty if releaseIndex came from the cache.
	activeMirror string
	releaseIndex *repository.Release
}

func (a *Archive) loadKeyring() (openpgp.EntityList, error) {
	ring, err := readKeyring(a.Keyring)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keys in %s: %w", a.Keyring, err)
	}
	return ring, nil
}

// readKeyring reads OpenPGP keys from a file, or returns the built-in Debian keys if file is empty.
func readKeyring(file string) (_ openpgp.EntityList, err error) {
	data := builtinKeyring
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

// fetchInRelease downloads and verifies a mirror's InRelease.
func (a *Archive) fetchInRelease(ctx context.Context, mirror string) (*repository.Release, error) {
	ring, err := a.loadKeyring()
	if err != nil {
		return nil, err
	}
	address := joinURL(mirror, inReleasePath)
	data, err := a.Cache.FetchIndex(ctx, address)
	if errors.Is(err, download.ErrNotFound) && a.now().After(EndOfSupport) {
		return nil, fmt.Errorf("%w; Debian's support of %s ended on %s, and mirrors drop such releases: update gen, or add -mirror "+
			"%s", err, suite, EndOfSupport.Format(time.DateOnly), oldReleasesURL)
	}
	if errors.Is(err, download.ErrNotFound) {
		return nil, fmt.Errorf("%w; add -mirror with the URL of a directory that contains dists/%s", err, suite)
	}
	if err != nil {
		return nil, err
	}
	return a.verifyInRelease(ring, data, urltext.Hide(address))
}

// verifyInRelease checks the signature and codename of an InRelease file. name is used in errors.
func (a *Archive) verifyInRelease(ring openpgp.EntityList, data []byte, name string) (*repository.Release, error) {
	err := errors.New("it has no signature")
	var signer *openpgp.Entity
	block, _ := clearsign.Decode(data)
	if block != nil {
		signer, err = block.VerifySignature(ring, &packet.Config{Time: a.now})
	}
	if errors.Is(err, pgperrors.ErrKeyExpired) { // also returned for a key that is not valid yet
		if key := newSigningKey(signer); key.Expired(a.now()) {
			return nil, fmt.Errorf("%s is signed by %s, which expired on %s: check this computer's clock, look for a newer gen, "+
				"or name a file with an extended copy of the key with -keyring", name, key, key.Expires.Format(time.DateOnly))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not signed by %s: %w; check this computer's clock, or name another mirror with -mirror, "+
			"or its own keys with -keyring", name, cmp.Or(a.Keyring, "Debian's archive"), err)
	}
	release := repository.ParseRelease(block.Plaintext)
	if release.Codename != suite {
		return nil, fmt.Errorf("%s is the index of another release than %s: name another mirror with -mirror", name, suite)
	}
	return &release, nil
}

func packageListPath(architecture string) string {
	return repository.ListPath("main", architecture) + ".xz"
}

// DescribeRequiredFiles lists, for use in messages, the archive files that ExtractFiles needs for the given packages.
func DescribeRequiredFiles(architecture string, packages []string) []string {
	const of = "of Debian's archive: "
	all := []string{of + inReleasePath, of + "dists/" + suite + "/" + packageListPath(architecture)}
	for _, name := range packages {
		all = append(all, of+"the package "+name)
	}
	return all
}

// fetchPackageList returns the path of a package list in the cache. It accepts only the format and the digest by which
// findCachedRelease looks for it.
func (a *Archive) fetchPackageList(ctx context.Context, architecture, digest string) (file string, err error) {
	release := *a.releaseIndex
	release.Lists = map[string]repository.File{packageListPath(architecture): {SHA256: digest}}
	walker := repository.Walker{
		IsAbsent: download.IsAbsent,
		IsFinal:  func(error) bool { return ctx.Err() != nil },
		ReadList: func(list repository.ListCopy) (err error) {
			file, err = a.fetchFile(ctx, "dists/"+suite+"/"+list.Path, digest)
			return err
		},
	}
	err = walker.Lists(release, repository.ListPath("main", architecture))
	return file, err
}

// findPackage returns a package's path in the archive, and its digest.
func (a *Archive) findPackage(ctx context.Context, architecture, name string) (address, digest string, err error) {
	if a.releaseIndex == nil {
		err = a.loadReleaseIndex(ctx)
		if err != nil {
			return "", "", err
		}
	}
	list := packageListPath(architecture)
	listDigest := a.releaseIndex.Lists[list].SHA256
	if listDigest == "" {
		return "", "", fmt.Errorf("%s has no %s: name a mirror with packages for %s with -mirror", a.displayName(), list, architecture)
	}
	path, err := a.fetchPackageList(ctx, architecture, listDigest)
	if err != nil {
		return "", "", err
	}
	path, err = a.Cache.Decompress(ctx, path)
	if err != nil {
		return "", "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", "", err
	}
	defer func() { _ = file.Close() }()
	for deb, err := range repository.Debs(file) {
		if err != nil {
			return "", "", err
		}
		if deb.Name == name && deb.Path != "" && deb.SHA256 != "" {
			return deb.Path, deb.SHA256, nil
		}
	}
	return "", "", fmt.Errorf("%s has no package %s for %s: name a complete mirror with -mirror", a.displayName(), name, architecture)
}
