package sitemirror

import (
	"encoding/json"
	"errors"
	"fmt"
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

// ErrVariableInURL is returned for a URL that could select more than the user has named.
var ErrVariableInURL = errors.New("the URL has a variable")

// ErrUnreadableManifest is returned if a remaining image may share layers with a withdrawn one.
var ErrUnreadableManifest = errors.New("cannot read the manifest")

// withdrawal is what -withdraw has removed from a lock. The store takes from it what the spec still needs, because
// upstream may be unreachable, or have another version.
type withdrawal struct {
	files  map[string]snapshot.File
	absent map[string]bool
	// unpublished has the values of -publish. Their images return only if upstream gives them away without a login.
	unpublished map[string]bool
}

func (w withdrawal) isUnpublished(key string) bool {
	repository, isImage := strings.CutPrefix(path.Dir(path.Dir(key)), "v2/")
	return isImage && w.unpublished[repository]
}

// withdraw removes from a lock the files and settings that the values of -withdraw select.
func withdraw(cache *download.Cache, lock *snapshot.Lock, written []string) (withdrawal, error) {
	w := withdrawal{map[string]snapshot.File{}, map[string]bool{}, map[string]bool{}}
	names := itemNames(written)
	found := w.takeFrom(lock, names)
	for i, label := range written {
		if urlPattern.MatchString(label) { // a URL may be a secret
			label = fmt.Sprintf("number %d", i+1)
		}
		if urlPattern.MatchString(written[i]) && variablePattern.MatchString(written[i]) {
			return withdrawal{}, fmt.Errorf("-withdraw %s: %w: write its value, or name a directory", label, ErrVariableInURL)
		}
		if !found[names[i]] {
			return withdrawal{}, fmt.Errorf("-withdraw %s: %w, so gen has changed nothing: use image:NAME, package:NAME, a URL or a "+
				"name in %s, or remove the flag if an earlier run has withdrawn the item", label, ErrNothingToWithdraw,
				download.MirrorLockName)
		}
	}
	repositories := map[string]bool{}
	for key := range w.files {
		repositories[path.Dir(path.Dir(key))] = true
	}
	for key, file := range maps.Clone(lock.Files) {
		if !repositories[path.Dir(path.Dir(key))] {
			continue
		}
		if err := keepSharedParts(cache, lock, w.files, key, file); err != nil {
			return withdrawal{}, err
		}
	}
	return w, nil
}

// takeFrom moves what the names select out of a lock, and returns the names that select something.
func (w withdrawal) takeFrom(lock *snapshot.Lock, names []string) (found map[string]bool) {
	found = map[string]bool{}
	isNamed := func(selects func(name string) bool) (isSelected bool) {
		for _, name := range names {
			if selects(name) {
				found[name] = true
				isSelected = true
			}
		}
		return isSelected
	}
	isEqual := func(value string) bool { return isNamed(func(name string) bool { return name == value }) }
	isItem := func(item, key string) bool {
		return isNamed(func(name string) bool { return snapshot.Selects(name, item, key) })
	}
	lock.Clusters = slices.DeleteFunc(lock.Clusters, func(c snapshot.Cluster) bool { return isEqual(clusterPrefix + c.Name) })
	lock.Images = slices.DeleteFunc(lock.Images, func(image string) bool { return isItem(fullImageName(image), "") })
	lock.Packages = slices.DeleteFunc(lock.Packages, func(written string) bool {
		return isNamed(func(name string) bool { return written == name || strings.HasPrefix(written, name+"=") })
	})
	lock.Skipped = slices.DeleteFunc(lock.Skipped, isEqual)
	lock.Published = slices.DeleteFunc(lock.Published, func(value string) bool {
		w.unpublished[value] = isEqual(strings.TrimSuffix(value, belowSuffix))
		return w.unpublished[value]
	})
	for key := range lock.Absent {
		if image := strings.Replace(strings.TrimPrefix(key, "v2/"), "/manifests/", ":", 1); isItem(image, key) {
			w.absent[key] = true
			delete(lock.Absent, key)
		}
	}
	for key, file := range lock.Files {
		if isItem(file.Name, key) || w.isUnpublished(key) { // a chart does not have its repository's name
			w.files[key] = file
			delete(lock.Files, key)
		}
	}
	return found
}

var digestReferencePattern = regexp.MustCompile(`sha(256|512):[0-9a-f]+`)

// keepSharedParts returns to the lock the removed parts of an image that a remaining manifest also refers to.
func keepSharedParts(cache *download.Cache, lock *snapshot.Lock, removed map[string]snapshot.File, key string, file snapshot.File) error {
	if file.MediaType == "" {
		return nil
	}
	manifest, err := os.ReadFile(cache.Path(file.Digest))
	if err != nil || !json.Valid(manifest) {
		return fmt.Errorf("-withdraw: %w of %s (files/%s), so its layers are unknown: run the command without -withdraw first, or "+
			"withdraw that image too", ErrUnreadableManifest, file.Name, file.Digest)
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
func deleteWithdrawn(cache *download.Cache, lock *snapshot.Lock, withdrawn map[string]snapshot.File) (deleted Count, err error) {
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
