package sitemirror

import (
	"errors"
	"maps"
	"net/http"
	"strings"
	"testing"

	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/test/support/publishertest"
)

func TestWithdrawKeepsNeededFilesWithoutUpstream(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	before := s.lock()
	s.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	s.filler.Withdraw = []string{"https://pkgs.k8s.io", "image:registry.k8s.io/kube-proxy", "package:curl", "package:curl"}
	for _, update := range []bool{false, true} {
		s.filler.Update = update
		summary, err := s.filler.Fill(t.Context(), s.result)
		if _, isUnavailable := errors.AsType[UnavailableError](err); (err != nil) != update || isUnavailable != update {
			t.Fatalf("update %v: %v", update, err)
		}
		after := s.lock()
		if !maps.Equal(after.Files, before.Files) || !maps.Equal(after.Absent, before.Absent) || summary.Added != (Count{}) {
			t.Fatalf("update %v: the lock has %d of %d files, and the summary is %+v", update, len(after.Files), len(before.Files), summary)
		}
	}
	s.serve()
	s.canPull("registry.k8s.io", "kube-proxy", "v1.37.3", "amd64")
}

func TestWithdrawnConsentRemovesAnImageWithADigest(t *testing.T) {
	t.Parallel()
	const repository = "private.example.com/shop"
	const login = "  registries: {private.example.com: {username: ops, password: {source: ./password}}}\n"
	s := newSite(t)
	s.write("password", "only-for-tests")
	s.plan(debian13, "v1.37.3", login)
	s.publishOS()
	s.Registry("private.example.com", publishertest.Registry{Login: "ops:only-for-tests", Contents: s.images})
	s.filler.Also = []string{"image:" + repository + ":1"}
	s.filler.Publish = []string{repository}
	s.fill()
	digest := s.lock().Files["v2/"+repository+"/manifests/1"].Digest
	image := repository + "@sha256:" + digest
	s.write("pod.yaml", `{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: "`+image+`"}]}}`)
	s.plan(debian13, "v1.37.3", login+"  manifests: [{file: ./pod.yaml}]")
	s.filler.Also = nil
	s.filler.Publish = nil
	s.filler.Withdraw = []string{"image:" + repository}
	s.fillLacks(image)
	if s.has(repository) || (&download.Cache{Dir: s.filler.Dir}).Has(digest) {
		t.Error("the mirror still has the image")
	}
}

func TestWithdrawNeedsTheManifestsOfOtherTags(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.filler.Also = []string{"image:quay.io/shop/app:1", "image:quay.io/shop/app:2"}
	s.fill()
	s.damage("v2/quay.io/shop/app/manifests/1", zeroed)
	s.filler.Also = nil
	s.filler.Withdraw = []string{"image:quay.io/shop/app:2"}
	if _, err := s.filler.Fill(t.Context(), s.result); !errors.Is(err, ErrUnreadableManifest) || !s.has("quay.io/shop/app:2") {
		t.Fatal(err)
	}
	s.filler.Withdraw = append(s.filler.Withdraw, "image:quay.io/shop/app:1")
	s.fill()
}

func TestWithdrawSelectsWhatIsNamed(t *testing.T) {
	t.Parallel()
	const chart = "oci://ghcr.io/own/db"
	for _, c := range []struct {
		written   string
		remaining int
		err       error
	}{
		{chart + ":1", 2, nil},
		{chart, 1, nil},
		{"image:ghcr.io/own/db", 1, nil},
		{chart + ":3", 0, ErrNothingToWithdraw},
		{"https://files.example.com/ https://files.example.com/a", 2, nil},
		{"https://files.example.com/v{minor}/b", 0, ErrVariableInURL},
	} {
		lock := snapshot.New()
		lock.Published = []string{"ghcr.io/own/db"}
		lock.Files = map[string]snapshot.File{"v2/ghcr.io/own/db/manifests/1": {Name: chart + ":1"},
			"v2/ghcr.io/own/db/manifests/2": {Name: chart + ":2"}, "files.example.com/a": {Name: "files.example.com/a"}}
		_, err := withdraw(&download.Cache{Dir: t.TempDir()}, lock, strings.Fields(c.written))
		if !errors.Is(err, c.err) || (err == nil && len(lock.Files) != c.remaining) {
			t.Errorf("%s: %v, and %d files remain", c.written, err, len(lock.Files))
		}
	}
}
