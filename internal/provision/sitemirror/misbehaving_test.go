package sitemirror

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/test/support/publishertest"
)

// ECR Public answers 401 to HEAD of a blob even with a valid token: aws/containers-roadmap, issue 2671.
func TestRegistryThatRefusesHeadOfBlobs(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.Registry("ecr.example.com", publishertest.Registry{Realm: "ecr.example.com/token", RefusesHeadOfBlobs: true, Contents: s.images})
	s.filler.Also = []string{"image:ecr.example.com/docker/library/redis:7"}
	s.fill()
	s.serve()
	s.canPull("ecr.example.com", "docker/library/redis", "7", "amd64")
}

func TestEveryRequestMayFailOnce(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusForbidden} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.plan(debian13, "v1.36.1", "")
			s.publishOS()
			s.Registry("quay.io", publishertest.Registry{Realm: "quay.io/token", Contents: s.images})
			s.filler.Also = []string{"image:quay.io/shop/app:1"}
			var seen sync.Map
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				isRedirected := slices.Contains([]string{"pkgs.k8s.io", "registry.k8s.io", "ghcr.io"}, r.Host)
				if _, again := seen.Swap(r.Host+r.URL.RequestURI(), true); again || isRedirected {
					return false
				}
				w.WriteHeader(status)
				return true
			})
			if notices := s.fill().Notices; len(notices) > 0 {
				t.Errorf("notices: %q", notices)
			}
			if _, has := s.lock().Files[laterKey]; !has {
				t.Error("the mirror lacks an optional key")
			}
			s.serve()
			s.checkPasses()
			s.canPull("quay.io", "shop/app", "1", "amd64")
		})
	}
}

func TestExpiredTokenIsRenewed(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.Registry("quay.io", publishertest.Registry{Realm: "quay.io/token", Contents: s.images})
	s.filler.Also = []string{"image:quay.io/shop/app:1"}
	var expired sync.Map
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		isDownload := r.Method == http.MethodGet && r.Header.Get("Range") == "" && r.Header.Get("Authorization") != ""
		if r.Host != "quay.io" || !isDownload {
			return false
		}
		if _, again := expired.Swap(r.URL.Path, true); again {
			return false
		}
		w.WriteHeader(http.StatusUnauthorized)
		return true
	})
	s.fill()
	s.serve()
	s.canPull("quay.io", "shop/app", "1", "amd64")
}

func TestRetriesFollowTheServer(t *testing.T) {
	t.Parallel()
	busy := func(retryAfter string) error {
		return download.NewBusyError(http.StatusTooManyRequests, http.Header{"Retry-After": {retryAfter}})
	}
	synctest.Test(t, func(t *testing.T) {
		r := &retrier{firstPause: time.Second}
		run := func(server string, answers ...error) (attempts int, waited time.Duration, err error) {
			begin := time.Now()
			err = r.do(t.Context(), server, func() error {
				attempts++
				return answers[min(attempts, len(answers))-1]
			})
			return attempts, time.Since(begin), err
		}
		for _, c := range []struct {
			name, server string
			answers      []error
			attempts     int
			waited       time.Duration
		}{
			{"Retry-After", "a", []error{busy("30"), nil}, 2, 30 * time.Second},
			{"a quota that is used up", "a", []error{busy("21600")}, 1, 0},
			{"a missing file", "a", []error{download.ErrNotFound}, 1, 0},
			{"an outage", "b", []error{busy("")}, 7, 63 * time.Second},
			{"the next file in that outage", "b", []error{busy("")}, 1, 0},
			{"its end", "b", []error{nil}, 1, 0},
			{"after its end", "b", []error{busy(""), nil}, 2, time.Second},
		} {
			attempts, waited, err := run(c.server, c.answers...)
			if attempts != c.attempts || waited != c.waited || (err == nil) != (c.answers[len(c.answers)-1] == nil) {
				t.Errorf("%s: %d attempts in %s, %v", c.name, attempts, waited, err)
			}
		}
	})
}

const laterKey = "pkgs.k8s.io/core:/stable:/v1.37/deb/Release.key"

func TestUpdateKeepsEveryStoredKey(t *testing.T) {
	t.Parallel()
	const upstream = publishertest.KubernetesCDN + "37/deb/Release.key"
	s := newSite(t)
	s.filler.Checker.Now = publishertest.Created.AddDate(2, 6, 0)
	s.PublishKubernetes(36, s.Kubernetes.Copy(publishertest.Created, publishertest.Created.AddDate(2, 0, 0)), publishertest.Created)
	s.PublishKubernetes(37, s.Kubernetes.Copy(publishertest.Created.AddDate(1, 0, 0), time.Time{}), publishertest.Created)
	s.plan(debian13, "v1.36.1", "")
	s.publishOS()
	s.fill()
	stored := s.lock().Files[laterKey]
	s.filler.Update = true
	for _, change := range []func(){
		func() { s.Put(upstream, publishertest.NewKey(t).Copy(publishertest.Created, time.Time{})) },
		func() { s.Remove(upstream) }, // the bucket answers 403
	} {
		change()
		if notices := fmt.Sprint(s.fill().Notices); s.lock().Files[laterKey] != stored || !strings.Contains(notices, laterKey) {
			t.Errorf("the key is %+v, and the notices are %s", s.lock().Files[laterKey], notices)
		}
	}
	s.serve()
	s.checkPasses()
}

func TestFailedUpdateBreaksNothing(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.filler.Also = []string{"image:quay.io/shop/broken:1", "image:quay.io/shop/fine:1"}
	s.fill()
	before := s.lock()
	s.publishOS("udev 1.0-2 amd64")
	s.Put("debian.example.org/debian/pool/main/amd64/udev_1.0-2_amd64.deb", []byte("damaged"))
	s.images.Layer = func(image, _ string) (string, []byte) { return "application/x-tar", []byte("the new " + image) }
	var isDown atomic.Bool
	isDown.Store(true)
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if !isDown.Load() || !strings.Contains(r.URL.Path, "/broken/blobs/") {
			return false
		}
		http.NotFound(w, r)
		return true
	})
	s.filler.Update = true
	s.fillLacks("quay.io/shop/broken:1", "udev_1.0-2_amd64.deb")
	for key, isRenewed := range map[string]bool{inRelease[1:]: false, "v2/quay.io/shop/broken/manifests/1": false,
		"v2/quay.io/shop/fine/manifests/1": true} {
		if (s.lock().Files[key] != before.Files[key]) != isRenewed {
			t.Errorf("%s: want renewed %v", key, isRenewed)
		}
	}
	isDown.Store(false)
	s.filler.Skip = []string{"udev_1.0-2_amd64.deb"}
	s.fill()
	if s.lock().Files[inRelease[1:]] == before.Files[inRelease[1:]] {
		t.Error("a skipped package holds back its index")
	}
}

func TestAbsentSourceIsRequestedAgain(t *testing.T) {
	t.Parallel()
	s := plannedSite(t, debian13, "")
	s.Remove("debian.example.org/debian/dists/trixie/")
	s.fillLacks(inRelease[1:])
	s.publishOS()
	s.fill()
}

func TestOnlyInstalledRPMsMustBeIntact(t *testing.T) {
	t.Parallel()
	const folder = "dl.rockylinux.org/pub/rocky/9/BaseOS/x86_64/os"
	s := plannedSite(t, "rocky9-containerd", "")
	s.publishOSWith(map[string]string{"socat": "libcurl"})
	for _, name := range []string{"unrelated", "libcurl"} {
		s.Put(folder+"/x86_64/"+name+"-1.0-1.x86_64.rpm", []byte("signed again after the index was written"))
	}
	s.fillLacks("libcurl-1.0-1.x86_64.rpm")
	s.filler.Skip = []string{"libcurl-1.0-1.x86_64.rpm"}
	if notices := s.fill().Notices; len(notices) != 1 || !strings.Contains(notices[0], "unrelated-1.0-1") {
		t.Errorf("notices: %q", notices)
	}
	s.serve()
	s.checkPasses()
}

func TestUbuntuKeepsItsListsForNewerCPUs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.plan("ubuntu2604-containerd", "v1.37.3", "")
	s.publishOS("udev 1.0-1 amd64v3", "unrelated 1.0-1 amd64v3")
	s.fill()
	hasList := slices.ContainsFunc(allFiles(s.lock()), func(f snapshot.File) bool { return strings.Contains(f.Name, "/binary-amd64v3/") })
	if !hasList || !s.has("udev_1.0-1_amd64v3.deb") || !s.has("udev_1.0-1_amd64.deb") || s.has("unrelated") {
		t.Error("want the list for amd64v3, and both builds of the image's packages")
	}
}
