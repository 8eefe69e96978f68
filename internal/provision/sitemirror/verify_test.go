package sitemirror

import (
	"errors"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"muster/internal/download"
	"muster/test/support/publishertest"
)

// damage replaces the stored file of a key with other bytes, or deletes it if edit returns nil.
func (s *site) damage(key string, edit func(data []byte) []byte) (repair func()) {
	file := (&download.Cache{Dir: s.filler.Dir}).Path(s.lock().Files[key].Digest)
	data, err := os.ReadFile(file)
	must(s.t, errors.Join(err, os.Remove(file)))
	if damaged := edit(data); damaged != nil {
		must(s.t, os.WriteFile(file, damaged, 0o400))
	}
	return func() { must(s.t, errors.Join(os.WriteFile(file+".new", data, 0o400), os.Rename(file+".new", file))) }
}

func zeroed(data []byte) []byte { return make([]byte, len(data)) }

func debKey(name string) string { return "debian/pool/main/amd64/" + name + "_1.0-1_amd64.deb" }

var damages = map[string]func([]byte) []byte{
	"curl":    func([]byte) []byte { return nil },
	"libcurl": func(data []byte) []byte { return data[:4] },
	"udev":    zeroed,
}

// The server retries an incomplete copy every second.
func TestDamagedFileFailsEveryVerification(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	repair := s.damage(inRelease[1:], zeroed)
	reads := 0
	v := newVerifier(s.filler.Dir, func(string, int64, int64) { reads++ })
	verify := func() badFiles {
		reads = 0
		bad, err := v.verify(t.Context(), allFiles(s.lock()))
		must(t, err)
		return bad
	}
	for attempt := range 2 {
		if bad := verify(); len(bad) != 1 || (reads == 0) != (attempt > 0) {
			t.Fatalf("attempt %d reads %d files, and finds %v", attempt+1, reads, bad)
		}
	}
	repair()
	if bad := verify(); len(bad) != 0 || reads != 1 {
		t.Errorf("after the repair, it reads %d files, and finds %v", reads, bad)
	}
}

func TestServerStartsWithAnIncompleteCopy(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	var repairs []func()
	for name, edit := range damages {
		repairs = append(repairs, s.damage(debKey(name), edit))
	}
	s.serve()
	started := s.logged()
	found := strings.Join(s.check(), "\n")
	for name := range damages {
		if response, _ := s.request("GET", "/"+debKey(name)); response.StatusCode != http.StatusNotFound {
			t.Errorf("%s: %s", name, response.Status)
		}
		if !strings.Contains(started, "\n  "+name+"_") || !strings.Contains(found, " "+name+"_") {
			t.Errorf("%s is not reported: %s\n%s", name, started, found)
		}
	}
	s.await(inRelease)

	lock := s.lock()
	lock.Files["example.com/new"] = lock.Files[inRelease[1:]]
	must(t, lock.Write(s.filler.Dir))
	s.await("/example.com/new") // files that were already bad do not block a new lock
	for _, repair := range repairs {
		repair()
	}
	for name := range damages {
		s.await("/" + debKey(name))
	}
	s.checkPasses()
}

func TestFillRepairsDamagedFiles(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, `  files: [{path: /opt/old, source: "https://files.example.com/old", sha256: `+sum([]byte("old"))+"}]")
	s.Put("files.example.com/old", []byte("old"))
	s.fill()
	for name, edit := range damages {
		s.damage(debKey(name), edit)
	}
	s.damage("files.example.com/old", zeroed)
	s.plan(debian13, "v1.37.3", "")
	if notices := s.fill().Notices; len(notices) != 1 || !strings.Contains(notices[0], "files.example.com/old") {
		t.Errorf("notices: %q", notices)
	}
	s.filler.Withdraw = []string{"files.example.com/old"}
	if notices := s.fill().Notices; len(notices) > 0 || s.has("files.") {
		t.Errorf("notices after -withdraw: %q", notices)
	}
	s.serve()
	s.checkPasses()
	if strings.Contains(s.logged(), "incomplete") {
		t.Error(s.logged())
	}
}

// The site has intact copies of these files, and gets the lock.
func TestLostFilesStayInTheLock(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.plan(debian13, "v1.36.1", `  files: [{path: /opt/old, source: "https://files.example.com/old", sha256: `+sum([]byte("old"))+"}]")
	s.publishOS()
	s.Put("files.example.com/old", []byte("old"))
	s.PublishKubernetes(37, s.Kubernetes.Copy(publishertest.Created.Add(time.Minute), time.Time{}), publishertest.Created)
	s.fill()
	before := s.lock()
	for _, key := range []string{"files.example.com/old", debKey("curl"), laterKey} {
		s.damage(key, zeroed)
	}
	s.plan(debian13, "v1.36.1", "")
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		http.NotFound(w, r)
		return true
	})
	s.fillLacks("curl_1.0-1_amd64.deb")
	if after := s.lock(); !maps.Equal(after.Files, before.Files) {
		t.Errorf("the lock has %d of %d files", len(after.Files), len(before.Files))
	}
}

func TestUnreadableFileIsNotDeleted(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	file := (&download.Cache{Dir: s.filler.Dir}).Path(s.lock().Files[debKey("curl")].Digest)
	must(t, errors.Join(os.Remove(file), os.Symlink(file, file))) // root cannot read this either
	if _, err := s.filler.Fill(t.Context(), s.result); err == nil || !s.has("curl_") {
		t.Errorf("the fill returns %v", err)
	}
	_, err := os.Readlink(file)
	must(t, err)
}

func TestFillVerifiesKeysAndSignatures(t *testing.T) {
	t.Parallel()
	const folder = "pkgs.k8s.io/core:/stable:/v1.37/"
	for profile, key := range map[string]string{debian13: "deb/Release.key", "rocky9-containerd": "rpm/repodata/repomd.xml.key"} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			s := plannedSite(t, profile, "")
			good := s.Kubernetes
			other := publishertest.NewKey(t)
			s.PublishKubernetes(37, other.Copy(publishertest.Created, time.Time{}), publishertest.Created)
			s.fillLacks(folder + key)
			s.PublishKubernetes(37, good.Copy(publishertest.Created, time.Time{}), publishertest.Created)
			s.filler.Update = true
			s.fill()

			before := s.lock()
			s.Kubernetes = other
			s.PublishKubernetes(37, other.Copy(publishertest.Created, time.Time{}), publishertest.Created)
			_, err := s.filler.Fill(t.Context(), s.result)
			if _, is := errors.AsType[UnavailableError](err); !is {
				t.Fatalf("another key has signed the repository: %v", err)
			}
			for key, file := range before.Files {
				if strings.HasPrefix(key, folder) && s.lock().Files[key] != file {
					t.Errorf("%s is replaced", key)
				}
			}
		})
	}
}

func TestMisspelledRPMsAreNamed(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, "rocky9-containerd", "  packages: {extra: [misspelled, unrelated]}")
	s.filler.Also = []string{"package:also-misspelled", "package:udev"}
	s.fillLacks("also-misspelled", "misspelled")
	if kept := s.lock().Packages; len(kept) != 1 || kept[0] != "udev" {
		t.Errorf("the lock keeps %q", kept)
	}
}
