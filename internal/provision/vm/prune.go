package vm

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/download"
	"muster/internal/download/osimage"
)

// The states of a CachedImage.
const (
	Used    = "used"
	Unsure  = "unsure"
	Unused  = "unused"
	Deleted = "deleted"
)

// CachedImage is a disk image in the cache, or a download that was not finished.
type CachedImage struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	State string `json:"state"`
	// Reason says why it is Used or Unsure.
	Reason string `json:"reason,omitempty"`

	entry *download.Entry
}

// backing is the image that a machine's disk rests on.
type backing struct {
	machine string
	image   fs.FileInfo
}

func backings() (all []backing, err error) {
	err = eachCluster(func(c *Cluster, nodes []string) error {
		for _, node := range nodes {
			image, err := os.Stat(c.file(node, imageFile))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return err
			}
			all = append(all, backing{c.Name + "/" + node, image})
		}
		return nil
	})
	return all, err
}

// Images returns the images of a cache, or those with the ids. The installers of gen serve are none.
func Images(cache *download.Cache, ids []string) ([]CachedImage, error) {
	disks, err := backings()
	if err != nil {
		return nil, fmt.Errorf("cannot tell which images the machines need: %w", err)
	}
	entries, err := cache.Entries()
	if err != nil {
		return nil, err
	}
	all := []CachedImage{}
	for _, e := range entries {
		image := CachedImage{ID: e.Digest[:12], entry: e}
		if (len(e.Files) > 0 && !slices.ContainsFunc(e.Files, osimage.IsImage)) || (len(ids) > 0 && !slices.Contains(ids, image.ID)) {
			continue
		}
		if err := image.describe(disks); err != nil {
			return nil, err
		}
		all = append(all, image)
	}
	for _, id := range ids {
		if !slices.ContainsFunc(all, func(i CachedImage) bool { return i.ID == id }) {
			return nil, fmt.Errorf("%s has no image with the ID %q: gen prune lists them", cache.Folder, id)
		}
	}
	return all, nil
}

func (i *CachedImage) describe(disks []backing) error {
	var files []fs.FileInfo
	for _, path := range slices.Concat(i.entry.Files, i.entry.Parts) {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		i.Bytes += allocated(info)
		files = append(files, info)
	}
	if len(i.entry.Files) == 0 {
		i.Name = "an unfinished download"
		i.State = Unused
		return nil
	}
	_, i.Name = filepath.Split(i.entry.Origin)
	i.State, i.Reason = judge(i.entry, files, disks)
	return nil
}

// judge says whether an image is needed. Machines can be in any folder that StateVariable ever named.
func judge(e *download.Entry, files []fs.FileInfo, disks []backing) (state, reason string) {
	isThis := func(other fs.FileInfo) bool {
		return slices.ContainsFunc(files, func(file fs.FileInfo) bool { return os.SameFile(file, other) })
	}
	var users []string
	for _, disk := range disks {
		if isThis(disk.image) {
			users = append(users, disk.machine)
		}
	}
	if len(users) > 0 {
		return Used, "by " + strings.Join(users, ", ")
	}
	for _, link := range e.Links {
		if target, err := os.Stat(link); err == nil && isThis(target) {
			return Used, "by " + filepath.Dir(link)
		}
	}
	switch _, err := os.Stat(e.Origin); {
	case slices.ContainsFunc(files, hasHardLinks):
		return Used, "by a hard link in another directory"
	case len(e.Links) > 0:
		return Unsure, filepath.Dir(e.Links[0]) + " used it, and may be moved or unplugged"
	case e.Origin == "":
		return Unsure, "an older gen stored it, so machines in another " + StateVariable + " may use it"
	case filepath.IsAbs(e.Origin) && err != nil:
		return Unsure, "it may be the last copy of " + e.Origin
	}
	return Unused, ""
}

// Prune deletes the images that are Unused. With ids it deletes only those, also if they are Unsure.
func Prune(cache *download.Cache, ids []string) (images []CachedImage, err error) {
	err = cache.Alone(func() error {
		images, err = Images(cache, ids)
		if err != nil {
			return err
		}
		for _, image := range images {
			if len(ids) > 0 && image.State == Used {
				return fmt.Errorf("%s is used %s, so nothing was deleted: delete the machines first, with the -delete flag of gen down",
					image.ID,
					image.Reason)
			}
		}
		for i, image := range images {
			if len(ids) == 0 && image.State != Unused {
				continue
			}
			if err := cache.Remove(image.entry); err != nil {
				return err
			}
			images[i].State = Deleted
			images[i].Reason = ""
		}
		return nil
	})
	return images, err
}
