package sitemirror

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/download"
	"muster/internal/download/snapshot"
)

// clusterPrefix begins the name by which -withdraw forgets a cluster.
const clusterPrefix = "cluster:"

// ErrNothingToWithdraw is returned for a name that selects nothing, because the user may believe that a secret is gone.
var ErrNothingToWithdraw = errors.New("the mirror has nothing with this name")

// withdraw removes from a lock the files and settings that a name selects, and returns the files.
func withdraw(cache *download.Cache, lock *snapshot.Lock, name string) ([]snapshot.File, error) {
	found := false
	note := func(isSelected bool) bool {
		found = found || isSelected
		return isSelected
	}
	lock.Clusters = slices.DeleteFunc(lock.Clusters, func(c snapshot.Cluster) bool { return note(clusterPrefix+c.Name == name) })
	lock.Images = slices.DeleteFunc(lock.Images, func(image string) bool { return note(snapshot.Selects(name, fullImageName(image), "")) })
	lock.Packages = slices.DeleteFunc(lock.Packages, func(written string) bool {
		return note(written == name || strings.HasPrefix(written, name+"="))
	})
	lock.Published = slices.DeleteFunc(lock.Published, func(value string) bool { return note(strings.TrimSuffix(value, belowSuffix) == name) })
	lock.Skipped = slices.DeleteFunc(lock.Skipped, func(value string) bool { return note(value == name) })
	maps.DeleteFunc(lock.Absent, func(key string, _ bool) bool {
		image := strings.Replace(strings.TrimPrefix(key, "v2/"), "/manifests/", ":", 1)
		return note(snapshot.Selects(name, image, key))
	})
	removed := map[string]snapshot.File{}
	for key, file := range lock.Files {
		if note(snapshot.Selects(name, file.Name, key)) {
			removed[key] = file
			delete(lock.Files, key)
		}
	}
	if !found {
		return nil, fmt.Errorf("-withdraw: %w: use image:NAME, package:NAME, a URL, or a name in %s", ErrNothingToWithdraw,
			download.MirrorLockName)
	}
	for key, file := range maps.Clone(lock.Files) {
		if err := keepSharedParts(cache, lock, removed, key, file); err != nil {
			return nil, err
		}
	}
	return slices.Collect(maps.Values(removed)), nil
}

var digestReferencePattern = regexp.MustCompile(`sha(256|512):[0-9a-f]+`)

// keepSharedParts returns to the lock the removed parts of an image that a remaining manifest also refers to.
func keepSharedParts(cache *download.Cache, lock *snapshot.Lock, removed map[string]snapshot.File, key string, file snapshot.File) error {
	if file.MediaType == "" {
		return nil
	}
	manifest, err := os.ReadFile(cache.Path(file.Digest))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	repository := path.Dir(path.Dir(key))
	for _, digest := range append(digestReferencePattern.FindAllString(string(manifest), -1), "sha256:"+file.Digest) {
		for _, partKey := range []string{repository + "/manifests/" + digest, repository + "/blobs/" + digest} {
			part, isRemoved := removed[partKey]
			if !isRemoved {
				continue
			}
			delete(removed, partKey)
			part.Name = file.Name
			lock.Files[partKey] = part
			if err := keepSharedParts(cache, lock, removed, partKey, part); err != nil {
				return err
			}
		}
	}
	return nil
}

// deleteWithdrawn deletes the withdrawn files that no other entry of the written lock has.
func deleteWithdrawn(cache *download.Cache, lock *snapshot.Lock, withdrawn []snapshot.File) (deleted Count, err error) {
	isKept := map[string]bool{}
	for _, file := range allFiles(lock) {
		isKept[file.Digest] = true
	}
	names := map[string]bool{}
	for _, file := range withdrawn {
		if isKept[file.Digest] || !cache.Has(file.Digest) {
			continue
		}
		if err := cache.Delete(file.Digest); err != nil {
			return deleted, err
		}
		names[file.Name] = true
		deleted.Items = len(names)
		deleted.Bytes += file.Size
	}
	return deleted, nil
}

// stillNeeded returns a notice for each withdrawn name whose files the fill has added again.
func stillNeeded(lock *snapshot.Lock, names []string) (notices []string) {
	for _, name := range names {
		for key, file := range lock.Files {
			if snapshot.Selects(name, file.Name, key) {
				notices = append(notices, "the mirror still has "+name+", because the spec needs it: to leave it out, add -skip")
				break
			}
		}
	}
	return notices
}
