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

// The values of CachedImage.State.
const (
	ImageUsed      = "used"
	ImageMaybeUsed = "unsure"
	ImageUnused    = "unused"
	ImageDeleted   = "deleted"
)

// CachedImage is a disk image in the download cache, or an unfinished download.
type CachedImage struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	State string `json:"state"`
	// Reason explains why State is ImageUsed or ImageMaybeUsed.
	Reason string `json:"reason,omitempty"`

	entry *download.CacheEntry
}

// backingImage is the backing file of one machine's qcow2 disk.
type backingImage struct {
	machine string
	image   fs.FileInfo
}

func listBackingImages() (all []backingImage, err error) {
	err = forEachCluster(func(c *Cluster, nodes []string) error {
		for _, node := range nodes {
			image, err := os.Stat(c.machinePath(node, imageFile))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return err
			}
			all = append(all, backingImage{c.Name + "/" + node, image})
		}
		return nil
	})
	return all, err
}

// ListCachedImages returns the disk images in a cache, filtered by ids if any are given. It omits the installer files
// of gen serve.
func ListCachedImages(cache *download.Cache, ids []string) ([]CachedImage, error) {
	disks, err := listBackingImages()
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
		if err := image.fillDetails(disks); err != nil {
			return nil, err
		}
		all = append(all, image)
	}
	for _, id := range ids {
		if !slices.ContainsFunc(all, func(i CachedImage) bool { return i.ID == id }) {
			return nil, fmt.Errorf("%s has no image with the ID %q: gen prune lists them", cache.Dir, id)
		}
	}
	return all, nil
}

func (i *CachedImage) fillDetails(disks []backingImage) error {
	var files []fs.FileInfo
	for _, path := range slices.Concat(i.entry.Files, i.entry.PartialFiles) {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		i.Bytes += allocatedBytes(info)
		files = append(files, info)
	}
	if len(i.entry.Files) == 0 {
		i.Name = "an unfinished download"
		i.State = ImageUnused
		return nil
	}
	_, i.Name = filepath.Split(i.entry.Origin)
	i.State, i.Reason = classifyImageUse(i.entry, files, disks)
	return nil
}

// classifyImageUse determines whether a cached image is still needed. It also considers machines outside the current
// state directory, because StateDirEnvVar may have had other values.
func classifyImageUse(e *download.CacheEntry, files []fs.FileInfo, disks []backingImage) (state, reason string) {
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
		return ImageUsed, "by " + strings.Join(users, ", ")
	}
	for _, link := range e.Links {
		if target, err := os.Stat(link); err == nil && isThis(target) {
			return ImageUsed, "by " + filepath.Dir(link)
		}
	}
	switch _, err := os.Stat(e.Origin); {
	case slices.ContainsFunc(files, hasHardLinks):
		return ImageUsed, "by a hard link in another directory"
	case len(e.Links) > 0:
		return ImageMaybeUsed, filepath.Dir(e.Links[0]) + " used it, and may be moved or unplugged"
	case e.Origin == "":
		return ImageMaybeUsed, "an older gen stored it, so machines in another " + StateDirEnvVar + " may use it"
	case filepath.IsAbs(e.Origin) && err != nil:
		return ImageMaybeUsed, "it may be the last copy of " + e.Origin
	}
	return ImageUnused, ""
}

// Prune deletes the images whose state is ImageUnused. If ids are given, it deletes only those images, even if their
// state is ImageMaybeUsed.
func Prune(cache *download.Cache, ids []string) (images []CachedImage, err error) {
	err = cache.WithExclusiveLock(func() error {
		images, err = ListCachedImages(cache, ids)
		if err != nil {
			return err
		}
		for _, image := range images {
			if len(ids) > 0 && image.State == ImageUsed {
				return fmt.Errorf("%s is used %s, so nothing was deleted: delete the machines first, with the -delete flag of gen down",
					image.ID,
					image.Reason)
			}
		}
		for i, image := range images {
			if len(ids) == 0 && image.State != ImageUnused {
				continue
			}
			if err := cache.Remove(image.entry); err != nil {
				return err
			}
			images[i].State = ImageDeleted
			images[i].Reason = ""
		}
		return nil
	})
	return images, err
}
