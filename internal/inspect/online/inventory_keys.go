package online

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/ProtonMail/go-crypto/openpgp"

	"muster/internal/plan/mirror"
)

// requireKeys requires all copies of the machine's package keys. During a fill, it verifies their fingerprints, and
// returns the keys as fetchKeyFiles does.
func (m machineInventory) requireKeys(ctx context.Context) map[string]*keyFile {
	forEachParallel(m.settings["KEY_URLS"], func(address string) { m.requireKey(ctx, address) })
	if m.Fill == nil {
		return nil
	}
	keys := m.fetchKeyFiles(ctx)
	for _, f := range keys {
		if item := m.fileItem(f.url, ""); f.isLacking() && !m.isLeftOut(item) {
			m.recordMissing(item, fmt.Errorf("%w: try -update, or else %s", f.err, adviceRenewKey))
		}
	}
	return keys
}

// isLacking reports whether it is certain that no URL has the key.
func (f *keyFile) isLacking() bool { return f != nil && len(f.copies) == 0 && !isInconclusive(f.err) }

// requireKey requires all copies of a package key, of which upstream must have at least one.
func (m machineInventory) requireKey(ctx context.Context, address string) {
	if !m.isOnMirror(address) || m.isLeftOut(m.fileItem(address, "")) {
		return
	}
	own := m.fileItem(address, "")
	own.Set = own.Key
	isAbsent := true
	for _, location := range append(mirror.KeyCopyURLs(address, m.Version), address) {
		item := m.fileItem(location, "")
		item.Optional = true
		item.Set = own.Set
		item.CheckKey = m.checkHasWantedKey
		if !errors.Is(m.require(ctx, item), ErrAbsent) {
			isAbsent = false
		}
	}
	if isAbsent {
		m.recordMissing(own, ErrAbsent)
	}
}

func (m machineInventory) checkHasWantedKey(data []byte) error {
	keys, _ := parsePublicKeys(data) // the keys before an unreadable one still count
	isWanted := func(key *openpgp.Entity) bool {
		return slices.Contains(m.settings["KEY_FINGERPRINTS"], formatFingerprint(key))
	}
	if !slices.ContainsFunc(keys, isWanted) {
		return errors.New("upstream's file has no key with a fingerprint from the spec or the profile")
	}
	return nil
}

// recordRefusal records an index or a package whose signature the machine would certainly refuse.
func (m machineInventory) recordRefusal(item Item, refusal error, keys []*keyFile) {
	switch {
	case refusal == nil || isInconclusive(refusal):
	case !errors.Is(refusal, errKeyUnavailable):
		m.recordMissing(item, fmt.Errorf("machines would refuse it: %w; %s", refusal, adviceRenewKey))
	case slices.ContainsFunc(keys, (*keyFile).isLacking): // the key is reported
		m.recordIncomplete(item.Set)
	}
}

// answerFromStore answers a machine's request as the mirror's server will, so that a fill can use the code of gen check
// -online. It does not ask the servers inside the site.
func (m machineInventory) answerFromStore(ctx context.Context, q httpRequest) (httpResponse, *noAnswerError) {
	if !m.isOnMirror(q.url) {
		return httpResponse{}, &noAnswerError{host: displayHost(q.url), reason: "it is inside the site"}
	}
	a := httpResponse{host: "upstream", status: http.StatusNotFound}
	body, err := m.Store.Open(ctx, m.fileItem(q.url, "").Key)
	if errors.Is(err, ErrAbsent) {
		return a, nil
	}
	if err != nil {
		return httpResponse{}, &noAnswerError{host: "the mirror's directory", reason: err.Error()}
	}
	defer func() { _ = body.Close() }() // closing a reader cannot lose data
	a.body, err = io.ReadAll(io.LimitReader(body, q.limit+1))
	if err != nil {
		return httpResponse{}, &noAnswerError{host: "the mirror's directory", reason: err.Error()}
	}
	a.status = http.StatusOK
	a.complete = int64(len(a.body)) <= q.limit
	return a, nil
}
