package online

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
)

// soon is how long before its expiry a key gets a warning.
const soon = 30 * 24 * time.Hour

// keyFile is a key as the machine will have it.
type keyFile struct {
	key
	url string
	// err is set if the machine gets no copy from url and its neighbours.
	err error
	// unheard is set if a URL that may have another copy gave no answer.
	unheard error
}

// keyFiles fetches the machine's keys, and returns them by their paths on the machine.
func (m *machine) keyFiles(ctx context.Context) map[string]*keyFile {
	files := map[string]*keyFile{}
	var all []*keyFile
	for i, path := range m.settings["KEY_FILES"] {
		f := &keyFile{key: key{fingerprint: item(m.settings["KEY_FINGERPRINTS"], i)}, url: item(m.settings["KEY_URLS"], i)}
		if strings.HasPrefix(f.url, "file:") {
			m.cannotCheck(m.placeOf(f.url), "the key %s, which is on the machine's image", f.url)
			continue
		}
		files[path] = f
		all = append(all, f)
	}
	each(all, func(f *keyFile) { m.fetchCopies(ctx, f) })
	merged := map[string]keyFile{}
	for _, f := range all {
		same := merged[f.fingerprint]
		same.copies = append(same.copies, f.copies...)
		same.unheard = cmp.Or(same.unheard, f.unheard)
		merged[f.fingerprint] = same
	}
	for _, f := range all {
		f.copies = merged[f.fingerprint].copies
		f.unheard = merged[f.fingerprint].unheard
		m.reportKey(f)
	}
	return files
}

// minorInPath matches a URL's path up to its last component like v1.37, and what follows it.
var minorInPath = regexp.MustCompile(`^([^/]*//[^?#]*/v1\.)([1-9][0-9]{0,2})(/.*)$`)

// furthest is the number of later minors after which the search for copies ends.
const furthest = 30

// fetchCopies does what templates/scripts/keys.sh does. A publisher extends a key only in the repositories that it
// publishes again, so the URLs of the cluster's minor and of all later ones may have other copies.
func (m *machine) fetchCopies(ctx context.Context, f *keyFile) {
	try := func(address string) error {
		copies, err := m.copiesAt(ctx, address, f.fingerprint)
		f.copies = append(f.copies, copies...)
		if isSilence(err) || errors.Is(err, errUnreadable) {
			f.unheard = cmp.Or(f.unheard, err)
		}
		return err
	}
	f.err = try(f.url)
	parts := minorInPath.FindStringSubmatch(f.url)
	if parts == nil || isSilence(f.err) {
		return
	}
	written, _ := strconv.Atoi(parts[2]) // it has up to three digits
	own := m.Version.Minor
	for minor, missing := own, 0; missing < 2 && minor <= own+furthest; minor++ {
		switch err := try(parts[1] + strconv.Itoa(minor) + parts[3]); {
		case err == nil:
			missing = 0
		case minor > max(own, written):
			missing++
		}
	}
}

var errUnreadable = errors.New("gen cannot read it as an OpenPGP key")

// copiesAt returns the keys with a fingerprint at a URL. It is an error if there is none.
func (m *machine) copiesAt(ctx context.Context, address, fingerprint string) (copies []*openpgp.Entity, err error) {
	data, err := m.get(ctx, m.route, address, documentSize)
	if err != nil {
		return nil, err
	}
	keys, err := readKeys(data)
	var others []string
	for _, e := range keys {
		if fingerprintOf(e) == fingerprint {
			copies = append(copies, e)
		}
		others = append(others, fingerprintOf(e))
	}
	switch {
	case len(copies) > 0:
		return copies, nil
	case err != nil || len(keys) == 0: // gpg reads more kinds of keys
		return nil, doubt{errUnreadable}
	}
	return nil, fmt.Errorf("it has the fingerprint %s, and not %s", problem.Names(slices.Compact(others)), fingerprint)
}

// renewKey is the advice for a key that no longer fits.
const renewKey = "under packages.repositories, set gpgKeys to the URL and fingerprint of the current upstream key"

func (m *machine) reportKey(f *keyFile) {
	g := gap{m.placeOf(f.url), fatal, "the key " + urltext.Hide(f.url), renewKey}
	if len(f.copies) == 0 {
		if f.unheard != nil && !isUnknown(f.err) {
			m.failed(g, f.unheard)
			g.weight = likely
		}
		m.failed(g, f.err)
		return
	}
	if isSilence(f.err) {
		m.failed(g, f.err)
	}
	until := f.primary().newest().until
	g.weight = likely
	switch {
	case until.IsZero() || until.After(m.Now.Add(soon)):
		m.found(goodKey, f.fingerprint)
		return
	case until.After(m.Now):
		g.what = fmt.Sprintf("the key %s expires on %s", f.fingerprint, day(until))
	default:
		g.what = fmt.Sprintf("the key %s expired on %s", f.fingerprint, day(until))
	}
	g.what += ", and " + hostOf(f.url) + " has no extended copy"
	g.instead = "each machine downloads the key, so ask upstream to extend it, or copy the extended key to your mirror"
	m.lacks(g)
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "its server"
	}
	return u.Host
}

// errNoKeys is for a signature that cannot be judged, for a reason that is reported with the key.
var errNoKeys = errors.New("a key is lacking")

// verifyWith judges a signature as the machine would. A nil among the files is a key on the machine's image.
func (m *machine) verifyWith(files []*keyFile, signed, signature []byte) error {
	var keys []key
	var unheard error
	lacking := false
	for _, f := range files {
		if f == nil || len(f.copies) == 0 {
			lacking = true
			continue
		}
		keys = append(keys, f.key)
		unheard = cmp.Or(unheard, f.unheard)
	}
	err := verify(signed, signature, keys, m.Profile.Verifiers(), m.Now)
	switch {
	case lacking && errors.Is(err, errOtherKey):
		return errNoKeys
	case err != nil && unheard != nil:
		return doubtf("%v, unless a URL that gen could not read has another copy of the key: %v", err, unheard)
	}
	return err
}
