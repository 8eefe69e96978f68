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
	"regexp"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

	"muster/internal/decode"
	"muster/internal/download"
)

// UsualMirror is Debian's own.
const UsualMirror = "https://deb.debian.org/debian"

const suite = "trixie"

// keys are debian-archive-trixie-automatic and -stable of the package debian-archive-keyring.
//
//go:embed keys.asc
var keys []byte

// Archive is a mirror of Debian. It reads the index once, so all its packages fit together. It is for one goroutine.
type Archive struct {
	Cache *download.Cache
	// Mirror is the URL of the folder that has dists and pool. Without it, that is UsualMirror.
	Mirror string
	// Keyring is a file with the keys of a mirror that signs its own index. Without it, only Debian's keys count.
	Keyring string

	signed []byte
}

func (a *Archive) url(path string) string {
	return strings.TrimRight(cmp.Or(a.Mirror, UsualMirror), "/") + "/" + path
}

func (a *Archive) keyring() (openpgp.EntityList, error) {
	data := keys
	if a.Keyring != "" {
		var err error
		if data, err = decode.ReadFile(a.Keyring, 16<<20); err != nil {
			return nil, err
		}
	}
	if bytes.Contains(data, []byte("-----BEGIN PGP")) {
		return openpgp.ReadArmoredKeyRing(bytes.NewReader(data))
	}
	return openpgp.ReadKeyRing(bytes.NewReader(data))
}

// release returns the signed part of InRelease.
func (a *Archive) release(ctx context.Context) ([]byte, error) {
	ring, err := a.keyring()
	if err != nil {
		return nil, fmt.Errorf("cannot read the keys in %s: %w", a.Keyring, err)
	}
	address := a.url("dists/" + suite + "/InRelease")
	data, err := a.Cache.Index(ctx, address)
	if err != nil {
		return nil, err
	}
	block, _ := clearsign.Decode(data)
	if block == nil {
		err = errors.New("it has no signature")
	} else {
		_, err = block.VerifySignature(ring, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not signed by %s: %w; check this computer's clock, or name another mirror",
			download.Shown(address), cmp.Or(a.Keyring, "Debian's archive"), err)
	}
	if !bytes.Contains(append([]byte("\n"), block.Plaintext...), []byte("\nCodename: "+suite+"\n")) {
		return nil, fmt.Errorf("%s is the index of another release than %s: name another mirror", download.Shown(address), suite)
	}
	return block.Plaintext, nil
}

// find returns the URL and the digest of a package.
func (a *Archive) find(ctx context.Context, architecture, name string) (address, digest string, err error) {
	if a.signed == nil {
		if a.signed, err = a.release(ctx); err != nil {
			return "", "", err
		}
	}
	list := "main/binary-" + architecture + "/Packages.xz"
	listed := regexp.MustCompile(`(?m)^ ([0-9a-f]{64}) +[0-9]+ ` + regexp.QuoteMeta(list) + `$`).FindSubmatch(a.signed)
	if listed == nil {
		return "", "", fmt.Errorf("%s has no %s: name a mirror with packages for %s", download.Shown(a.url("")), list, architecture)
	}
	path, err := a.Cache.File(ctx, a.url("dists/"+suite+"/"+list), string(listed[1]))
	if err == nil {
		path, err = a.Cache.Unpacked(ctx, path)
	}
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
		switch key, value, _ := bytes.Cut(lines.Bytes(), []byte(": ")); {
		case string(key) == "Package":
			inside, address, digest = string(value) == name, "", ""
		case inside && string(key) == "Filename":
			address = a.url(string(value))
		case inside && string(key) == "SHA256":
			digest = string(value)
		}
		if address != "" && digest != "" {
			return address, digest, nil
		}
	}
	return "", "", cmp.Or(lines.Err(),
		fmt.Errorf("%s has no package %s for %s: name a complete mirror", download.Shown(a.url("")), name, architecture))
}
