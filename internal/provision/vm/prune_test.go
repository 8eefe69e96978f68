//go:build linux

package vm

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"muster/internal/download"
	"muster/internal/download/osimage"
	"muster/profiles"
)

var bootSector = strings.Repeat(" ", 510) + "\x55\xaa"

// shelf is a desk whose cache has one image, a copy of own.raw.
type shelf struct {
	*desk
	cache           *download.Cache
	root, image, id string
}

func newShelf(t *testing.T) *shelf {
	guests.Install(t)
	s := &shelf{desk: newDesk(t)}
	s.root = s.start.Host.Root
	s.cache = &download.Cache{Dir: s.root + "/cache"}
	s.image = s.store("own.raw", bootSector)
	s.id = filepath.Base(s.image)[:12]
	s.start.FetchImage = func(context.Context, *profiles.Profile, string, string) (osimage.Image, error) {
		return osimage.Image{Path: s.image, Format: "raw"}, nil
	}
	return s
}

func (s *shelf) store(name, text string) string {
	defer s.cache.Close()
	s.write(name, text)
	path, err := s.cache.ImportFile(s.t.Context(), filepath.Join(s.root, name))
	must(s.t, err)
	return path
}

// prunes demands an outcome, and that the image is gone only if that says so.
func (s *shelf) prunes(want string, ids ...string) {
	s.t.Helper()
	says(s.t, fmt.Sprint(Prune(s.cache, ids)), want)
	if _, err := os.Stat(s.image); (err != nil) != (want == ImageDeleted) {
		s.t.Fatalf("after %q the image is: %v", want, err)
	}
}

func TestPruneKeepsImagesOfDisks(t *testing.T) {
	for elsewhere, link := range map[string]func(string, string) error{
		"used by a hard link": os.Link,
		"used by /.*/cp":      func(string, string) error { return syscall.EXDEV },
	} {
		t.Run(elsewhere, func(t *testing.T) {
			hardLink = link
			defer func() { hardLink = os.Link }()
			s := newShelf(t)
			s.mustUp(wish(t, static, cp))
			s.down(DownOptions{})
			must(t, os.WriteFile(s.machinePath("cp", machineFile), []byte("{"), 0o600))
			says(t, fmt.Sprint(ListClusters()), "cp damaged")
			s.prunes("used by k8s/cp")
			s.prunes("nothing was deleted", s.id)
			t.Setenv(StateDirEnvVar, s.root+"/other")
			s.prunes(elsewhere)
			must(t, os.Rename(s.root+"/state", s.root+"/unplugged"))
			s.prunes("hard link|unsure .*may be moved")
			must(t, os.Rename(s.root+"/unplugged", s.root+"/state"))
			s.down(DownOptions{Delete: true})
			s.prunes(ImageDeleted)
		})
	}
}

func TestPruneKeepsWhatItIsUnsureOf(t *testing.T) {
	s := newShelf(t)
	must(t, os.Remove(s.root+"/own.raw"))
	s.prunes("unsure it may be the last copy")
	must(t, os.RemoveAll(s.root+"/cache/notes"))
	s.store("own.raw", bootSector)
	s.prunes("unsure an older gen")
	s.prunes(`no image with the ID ""`, s.id, "")
	other := s.store("other.raw", bootSector+"other")
	s.prunes(ImageDeleted, s.id)
	must(t, os.Remove(other))
}

func TestPruneKeepsImageOfAStickThatIsGone(t *testing.T) {
	s := newShelf(t)
	s.prunes(ImageDeleted)
	s.cache.OfflineDir = s.root
	_, err := s.cache.FetchByDigest(t.Context(), "https://images.test/own.raw", filepath.Base(s.image))
	must(t, err)
	s.cache.Close()
	must(t, os.Remove(s.root+"/own.raw"))
	s.prunes("unsure it may be the last copy")
}

func TestPruneStopsAtOtherRunsAndUnreadableClusters(t *testing.T) {
	s := newShelf(t)
	other := &download.Cache{Dir: s.cache.Dir}
	_, err := other.ImportFile(t.Context(), s.root+"/own.raw")
	must(t, err)
	s.prunes("gen serve is using")
	other.Close()
	s.write("state/notes", "the user's")
	must(t, os.Symlink("loop", s.root+"/state/loop"))
	s.prunes("cannot tell which images")
	must(t, os.Remove(s.root+"/state/loop"))
	s.prunes(ImageDeleted)
}

func TestPruneDeletesOnlyImages(t *testing.T) {
	s := newShelf(t)
	s.write("cache/files/mine.raw", bootSector)
	stay := []string{s.store("a.deb", "!<arch>"), s.store("vmlinuz", bootSector+"..HdrS"), s.root + "/cache/files/mine.raw"}
	s.write("cache/files/"+filepath.Base(s.store("os.xz", "packed"))+".unpacked", bootSector)
	s.write("cache/partial/"+strings.Repeat("0", 64), "half")
	s.prunes(ImageDeleted)
	for _, path := range append(stay, s.root+"/own.raw") {
		must(t, os.Remove(path))
	}
	says(t, fmt.Sprint(s.cache.Entries()), `^\[\] <nil>$`)
}
