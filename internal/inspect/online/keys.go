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

// keyExpiryWarningPeriod is the remaining lifetime of a key below which gen prints a warning.
const keyExpiryWarningPeriod = 30 * 24 * time.Hour

// keyFile is an OpenPGP key file on the machine, together with the result of downloading it.
type keyFile struct {
	mergedKey
	url string
	// err is set if the key could not be fetched from url. The URLs of other Kubernetes versions may still have
	// copies.
	err error
	// inconclusiveErr is set if a URL that may have another copy of the key did not respond or could not be parsed.
	inconclusiveErr error
}

// fetchKeyFiles downloads the machine's OpenPGP keys, and returns them by their paths on the machine.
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

// minorVersionInURLPattern splits a URL around the minor version in its last path component of the form v1.37.
var minorVersionInURLPattern = regexp.MustCompile(`^([^/]*//[^?#]*/v1\.)([1-9][0-9]{0,2})(/.*)$`)

// maxMinorsToSearch is the maximum number of later Kubernetes minor versions that are searched for copies of a key.
const maxMinorsToSearch = 30

// fetchKeyCopies downloads all copies of a key, as templates/scripts/keys.sh does. Upstream extends a key's expiry
// only in the repositories that it republishes. The URLs for the cluster's minor version and all later ones may
// therefore have different copies.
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
	written, _ := strconv.Atoi(parts[2]) // the pattern matches at most three digits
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

// fetchMatchingKeys downloads a key file and returns the keys with the given fingerprint. It returns an error if there
// are none.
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
	case err != nil || len(keys) == 0: // inconclusive, because gpg supports more key types than gen does
		return nil, inconclusiveError{errUnreadableKey}
	}
	return nil, fmt.Errorf("it has the fingerprint %s, and not %s", problem.Names(slices.Compact(others)), fingerprint)
}

// adviceRenewKey is the advice for a key that is missing, has expired, or does not match a signature.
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

// errKeyUnavailable means that a signature cannot be verified because a key is unavailable. The key's problem is
// reported separately.
var errKeyUnavailable = errors.New("a key is lacking")

// verifyWithKeyFiles verifies a signature as the machine would. A nil entry in files represents a key that is part of
// the OS image.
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
