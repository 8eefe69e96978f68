package sitemirror

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/test/support/publishertest"
)

const (
	secretPath = "only-for-tests-unguessable"
	shareLink  = "files.example.com/s/" + secretPath + "/app.key"
	appKey     = "only-for-tests-key"
)

func fileFromShareLink(mode string) string {
	return fmt.Sprintf(`  files: [{path: /etc/app.key, mode: %q, source: "https://%s", sha256: %s}]`, mode, shareLink, sum([]byte(appKey)))
}

func (s *site) lockMentions(text string) bool {
	data, err := os.ReadFile(snapshot.Path(s.filler.Dir))
	must(s.t, err)
	return strings.Contains(string(data), text)
}

func TestPrivateURLNeedsConsent(t *testing.T) {
	t.Parallel()
	const folder = "files.example.com/s/" + secretPath
	for name, c := range map[string]struct {
		spec          string
		inPrivateFile bool
	}{
		"a private mode":      {spec: fileFromShareLink("0640")},
		"a private spec file": {fileFromShareLink("0644"), true},
		"a manifest":          {`  manifests: [{url: "http://` + shareLink + `", sha256: ` + sum([]byte(appKey)) + "}]", true},
		"a repository": {`  packages: {extra: [shop], repositories: [{name: shop, baseURL: "https://` + folder + `/v{minor}/",` +
			` gpgKeys: [{url: "https://` + folder + `/v1.37/Release.key",` +
			` fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]}]}`, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := plannedSite(t, debian13, c.spec)
			s.Put(shareLink, []byte(appKey))
			s.Apt(publishertest.Repository{Folder: folder + "/v1.37", Key: s.Kubernetes, Signed: publishertest.Created,
				Packages: []string{"shop 1.0-1 amd64"}})
			s.Put(folder+"/v1.37/Release.key", s.Kubernetes.Copy(publishertest.Created, time.Time{}))
			s.filler.IsPrivate = func(decode.Part) bool { return c.inPrivateFile }
			summary, err := s.filler.Fill(t.Context(), s.result)
			unavailable, _ := errors.AsType[UnavailableError](err)
			if len(unavailable) != 1 || strings.Contains(fmt.Sprint(err, summary), secretPath) || s.lockMentions(secretPath) {
				t.Fatalf("without consent: %v, %v", summary, err)
			}
			if slices.ContainsFunc(s.Requests(), func(r publishertest.Request) bool { return strings.Contains(r.URL, secretPath) }) {
				t.Error("the URL was requested without consent")
			}

			names := slices.Collect(maps.Keys(unavailable))
			s.filler.Publish = names
			s.fill()
			s.filler.Publish = nil
			s.fill()
			s.serve()
			s.checkPasses()

			s.plan(debian13, "v1.37.3", "")
			s.filler.Withdraw = names
			if removed := s.fill().Removed; removed.Items == 0 || s.lockMentions(secretPath) || s.lockMentions(names[0]) {
				t.Errorf("it is still listed, and the run has removed %+v", removed)
			}
			if (&download.Cache{Dir: s.filler.Dir}).Has(sum([]byte(appKey))) {
				t.Error("the directory still has the file")
			}
		})
	}
}

func TestConsentCoversOnlyWhatTheUserHasSeen(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, fileFromShareLink("0600"))
	s.Put(shareLink, []byte(appKey))
	publish := func(written string) {
		name, err := PublishedName(written)
		must(t, err)
		s.filler.Publish = []string{name}
	}
	// gen prints the first name for a private chart repository at the root of the host.
	for _, written := range []string{snapshot.URLName("files.example.com"), "https://files.example.com/v{minor}/deb/"} {
		publish(written)
		s.fillLacks(snapshot.URLName(shareLink))
	}
	s.filler.Skip = []string{shareLink}
	s.fill()
	if s.lockMentions(secretPath) {
		t.Error("the lock lists the skipped URL")
	}
	s.filler.Skip = nil
	s.filler.Withdraw = []string{"https://" + shareLink}
	publish("https://files.example.com/s/")
	s.fill()
	if !s.has(shareLink) {
		t.Error("the URL of a directory does not cover its files")
	}
}

func TestServedFileThatBecomesPrivate(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, fileFromShareLink("0644"))
	s.Put(shareLink, []byte(appKey))
	s.fill()
	s.serve()
	s.await("/" + shareLink)
	s.plan(debian13, "v1.37.3", fileFromShareLink("0600"))
	s.filler.Skip = []string{"https://" + shareLink}
	s.fillLacks(snapshot.URLName(shareLink))
	s.filler.Withdraw = s.filler.Skip
	s.fill()
	s.awaitStatus("/"+shareLink, http.StatusNotFound)
	if s.lockMentions(secretPath) {
		t.Error("the lock lists the URL")
	}
}

func TestWithdrawKeepsEverythingElse(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.images.Layer = func(image, _ string) (string, []byte) {
		if !strings.HasPrefix(image, "shop/") {
			return "", nil
		}
		return "application/x-tar", []byte("a shared layer")
	}
	s.filler.Also = []string{"image:quay.io/shop/app:1"}
	s.fill()
	before := s.lock()
	s.filler.Also = []string{"image:quay.io/shop/app:2", "image:redis:8", "package:unrelated"}
	s.fill()
	s.serve()
	s.filler.Also = nil
	s.filler.Withdraw = []string{"image:quay.io/shop/app:2", "image:quay.io/shop/misspelled"}
	if _, err := s.filler.Fill(t.Context(), s.result); !errors.Is(err, ErrNothingToWithdraw) || !s.has("quay.io/shop/app:2") {
		t.Fatal(err)
	}
	asked := len(s.Requests())
	s.filler.Withdraw = []string{"image:quay.io/shop/app:2", "image:redis", "package:unrelated", "package:curl"}
	if notices := s.fill().Notices; len(notices) != 1 || !strings.Contains(notices[0], "curl") {
		t.Errorf("notices: %q", notices)
	}
	s.filler.Withdraw = nil
	s.fill()
	if after := s.lock(); !maps.Equal(after.Files, before.Files) || !slices.Equal(after.Images, before.Images) || after.Packages != nil {
		t.Errorf("the lock has %d files, %q and %q, want %d files", len(after.Files), after.Images, after.Packages, len(before.Files))
	}
	if later := s.Requests()[asked:]; len(later) > 0 {
		t.Errorf("upstream was asked for %v", later)
	}
	s.awaitStatus("/v2/library/redis/manifests/8?ns=docker.io", http.StatusNotFound)
	s.canPull("quay.io", "shop/app", "1", "amd64")
	s.checkPasses()
}

func TestWithdrawalDoesNotWaitForNewFiles(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	s.serve()
	lock := s.lock()
	delete(lock.Files, debKey("curl"))
	lock.Files["example.com/late"] = snapshot.File{Digest: sum(nil), Name: "late"}
	must(t, lock.Write(s.filler.Dir))
	s.awaitStatus("/"+debKey("curl"), http.StatusNotFound)
	s.await(inRelease)
}
