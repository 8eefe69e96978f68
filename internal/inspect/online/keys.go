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

// keyExpiryWarningPeriod is how long before its expiry a key gets a warning.
const keyExpiryWarningPeriod = 30 * 24 * time.Hour

// keyFile is a key as the machine will have it.
type keyFile struct {
	mergedKey
	url string
	// err is set if the machine gets no copy from url and its neighbours.
	err error
	// inconclusiveErr is set if a URL that may have another copy gave no answer.
	inconclusiveErr error
}

// fetchKeyFiles fetches the machine's keys, and returns them by their paths on the machine.
func (m *machineCheck) fetchKeyFiles(ctx context.Context) map[string]*keyFile {
	files := map[string]*keyFile{}
	var all []*keyFile
	for i, path := range m.settings["KEY_FILES"] {
		f := &keyFile{mergedKey: mergedKey{fingerprint: itemOrEmpty(m.settings["KEY_FINGERPRINTS"], i)},
			url: itemOrEmpty(m.settings["KEY_URLS"], i)}
		if strings.HasPrefix(f.url, "file:") {
			m.reportNotChecked(m.positionInSpec(f.url), "the key %s, which is on the machine's image", f.url)
			continue
		}
		files[path] = f
		all = append(all, f)
	}
	forEachParallel(all, func(f *keyFile) { m.fetchKeyCopies(ctx, f) })
	merged := map[string]keyFile{}
	for _, f := range all {
		same := merged[f.fingerprint]
		same.copies = append(same.copies, f.copies...)
		same.inconclusiveErr = cmp.Or(same.inconclusiveErr, f.inconclusiveErr)
		merged[f.fingerprint] = same
	}
	for _, f := range all {
		f.copies = merged[f.fingerprint].copies
		f.inconclusiveErr = merged[f.fingerprint].inconclusiveErr
		m.reportKey(f)
	}
	return files
}

// minorVersionInURLPattern matches a URL's path up to its last component like v1.37, and what follows it.
var minorVersionInURLPattern = regexp.MustCompile(`^([^/]*//[^?#]*/v1\.)([1-9][0-9]{0,2})(/.*)$`)

// maxMinorsToSearch is the number of later minors after which the search for copies ends.
const maxMinorsToSearch = 30

// fetchKeyCopies does what templates/scripts/keys.sh does. A publisher extends a key only in the repositories that it
// publishes again, so the URLs of the cluster's minor and of all later ones may have other copies.
func (m *machineCheck) fetchKeyCopies(ctx context.Context, f *keyFile) {
	try := func(address string) error {
		copies, err := m.fetchMatchingKeys(ctx, address, f.fingerprint)
		f.copies = append(f.copies, copies...)
		if isNoAnswer(err) || errors.Is(err, errUnreadableKey) {
			f.inconclusiveErr = cmp.Or(f.inconclusiveErr, err)
		}
		return err
	}
	f.err = try(f.url)
	parts := minorVersionInURLPattern.FindStringSubmatch(f.url)
	if parts == nil || isNoAnswer(f.err) {
		return
	}
	written, _ := strconv.Atoi(parts[2]) // it has up to three digits
	own := m.Version.Minor
	for minor, missing := own, 0; missing < 2 && minor <= own+maxMinorsToSearch; minor++ {
		switch err := try(parts[1] + strconv.Itoa(minor) + parts[3]); {
		case err == nil:
			missing = 0
		case minor > max(own, written):
			missing++
		}
	}
}

var errUnreadableKey = errors.New("gen cannot read it as an OpenPGP key")

// fetchMatchingKeys returns the keys with a fingerprint at a URL. It is an error if there is none.
func (m *machineCheck) fetchMatchingKeys(ctx context.Context, address, fingerprint string) (copies []*openpgp.Entity, err error) {
	data, err := m.fetchFile(ctx, m.route, address, maxMetadataSize)
	if err != nil {
		return nil, err
	}
	keys, err := parsePublicKeys(data)
	var others []string
	for _, e := range keys {
		if formatFingerprint(e) == fingerprint {
			copies = append(copies, e)
		}
		others = append(others, formatFingerprint(e))
	}
	switch {
	case len(copies) > 0:
		return copies, nil
	case err != nil || len(keys) == 0: // gpg reads more kinds of keys
		return nil, inconclusiveError{errUnreadableKey}
	}
	return nil, fmt.Errorf("it has the fingerprint %s, and not %s", problem.Names(slices.Compact(others)), fingerprint)
}

// adviceRenewKey is the advice for a key that no longer fits.
const adviceRenewKey = "under packages.repositories, set gpgKeys to the URL and fingerprint of the current upstream key"

func (m *machineCheck) reportKey(f *keyFile) {
	g := finding{m.positionInSpec(f.url), impactFatal, "the key " + urltext.Hide(f.url), adviceRenewKey}
	if len(f.copies) == 0 {
		if f.inconclusiveErr != nil && !isInconclusive(f.err) {
			m.reportFailure(g, f.inconclusiveErr)
			g.impact = impactUncertain
		}
		m.reportFailure(g, f.err)
		return
	}
	if isNoAnswer(f.err) {
		m.reportFailure(g, f.err)
	}
	until := f.primarySelfSignatures().newest().expires
	g.impact = impactUncertain
	switch {
	case until.IsZero() || until.After(m.Now.Add(keyExpiryWarningPeriod)):
		m.recordVerified(artifactKey, f.fingerprint)
		return
	case until.After(m.Now):
		g.subject = fmt.Sprintf("the key %s expires on %s", f.fingerprint, formatDate(until))
	default:
		g.subject = fmt.Sprintf("the key %s expired on %s", f.fingerprint, formatDate(until))
	}
	g.subject += ", and " + displayHost(f.url) + " has no extended copy"
	g.advice = "each machine downloads the key, so ask upstream to extend it, or copy the extended key to your mirror"
	m.reportFinding(g)
}

func displayHost(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "its server"
	}
	return u.Host
}

// errKeyUnavailable is for a signature that cannot be judged, for a reason that is reported with the key.
var errKeyUnavailable = errors.New("a key is lacking")

// verifyWithKeyFiles judges a signature as the machine would. A nil among the files is a key on the machine's image.
func (m *machineCheck) verifyWithKeyFiles(files []*keyFile, signed, signature []byte) error {
	var keys []mergedKey
	var inconclusiveErr error
	lacking := false
	for _, f := range files {
		if f == nil || len(f.copies) == 0 {
			lacking = true
			continue
		}
		keys = append(keys, f.mergedKey)
		inconclusiveErr = cmp.Or(inconclusiveErr, f.inconclusiveErr)
	}
	err := verifySignature(signed, signature, keys, m.Profile.Verifiers(), m.Now)
	switch {
	case lacking && errors.Is(err, errUnknownSigningKey):
		return errKeyUnavailable
	case err != nil && inconclusiveErr != nil:
		return inconclusiveErrorf("%v, unless a URL that gen could not read has another copy of the key: %v", err, inconclusiveErr)
	}
	return err
}
