// Package snapshot defines mirror.lock, the list of everything that gen mirror has downloaded. Start reading at Lock.
package snapshot

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"muster/internal/base/durable"
	"muster/internal/download"
)

// format is the version of the file. Raise it if earlier releases would misread the file.
const format = 1

// Lock maps the paths that a mirror serves to the files of a download.Cache.
type Lock struct {
	Format int `json:"format"`
	// Address is the IP address and port at which machines expect the mirror.
	Address string `json:"address"`
	// Updated is when the indexes were downloaded. It is zero until the first run has ended.
	Updated time.Time `json:"updated"`
	// Clusters are those for which the directory was filled. A lock of an earlier release has none.
	Clusters []Cluster `json:"clusters,omitempty"`
	// Images and Packages are the values of -also. Published, Skipped and Upstreams are those of -publish, -skip and
	// -upstream.
	Images    []string          `json:"images,omitempty"`
	Packages  []string          `json:"packages,omitempty"`
	Published []string          `json:"published,omitempty"`
	Skipped   []string          `json:"skipped,omitempty"`
	Upstreams map[string]string `json:"upstreams,omitempty"`
	// SiteHosts are the entries of airGapped.hosts. Machines get the images of these hosts without the mirror.
	SiteHosts []string `json:"siteHosts,omitempty"`
	// Files has the key HOST/PATH for a file, and v2/REGISTRY/REPOSITORY/... for a manifest or a blob.
	Files map[string]File `json:"files"`
	// Absent is the set of optional paths that upstream does not have.
	Absent map[string]bool `json:"absent,omitempty"`
	// BootFiles are the downloads of gen serve, by digest. The mirror does not serve them.
	BootFiles map[string]File `json:"bootFiles,omitempty"`
}

// Cluster describes the last fill for one cluster.
type Cluster struct {
	Name string `json:"name"`
	// ControlPlanes are IP addresses, which tell clusters with the same name apart.
	ControlPlanes []string `json:"controlPlanes,omitempty"`
	// Address is as in Lock. Architectures is sorted.
	Address       string   `json:"address"`
	Architectures []string `json:"architectures"`
	// Unavailable are the names of the items that the fill could not store.
	Unavailable []string `json:"unavailable,omitempty"`
}

// IsSame reports whether two records are about one cluster, whose control planes may have changed in between.
func (c Cluster) IsSame(other Cluster) bool {
	if c.Name != other.Name {
		return false
	}
	isShared := func(address string) bool { return slices.Contains(other.ControlPlanes, address) }
	return len(c.ControlPlanes) == 0 || len(other.ControlPlanes) == 0 || slices.ContainsFunc(c.ControlPlanes, isShared)
}

// File is one file in the cache.
type File struct {
	// Digest is a SHA-256 or SHA-512 digest in hexadecimal, and the file's name.
	Digest string `json:"digest"`
	Size   int64  `json:"size"`
	// Name is the package, image or file to which the file belongs, for messages.
	Name string `json:"name"`
	// MediaType is set only for manifests.
	MediaType string `json:"mediaType,omitempty"`
}

// New returns an empty lock.
func New() *Lock {
	return &Lock{Format: format, Upstreams: map[string]string{}, Files: map[string]File{}, Absent: map[string]bool{},
		BootFiles: map[string]File{}}
}

var digestPattern = regexp.MustCompile(`^([0-9a-f]{64}){1,2}$`)

// Parse decodes a lock.
func Parse(data []byte) (*Lock, error) {
	lock := New()
	if err := json.Unmarshal(data, lock); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; copy it again", download.MirrorLockName, err)
	}
	if lock.Format != format {
		return nil, fmt.Errorf("%s has the format %d, which needs a newer gen", download.MirrorLockName, lock.Format)
	}
	for _, files := range []map[string]File{lock.Files, lock.BootFiles} {
		for key, f := range files {
			if !digestPattern.MatchString(f.Digest) {
				return nil, fmt.Errorf("%s is damaged: %q has no digest; copy it again", download.MirrorLockName, key)
			}
		}
	}
	return lock, nil
}

// Path returns the path of a directory's lock.
func Path(dir string) string { return filepath.Join(dir, download.MirrorLockName) }

// Read reads the lock of a directory.
func Read(dir string) (*Lock, error) {
	data, err := os.ReadFile(Path(dir))
	if err != nil {
		return nil, err
	}
	return Parse(data)
}

// Clone returns a copy whose files can be changed independently.
func (l *Lock) Clone() *Lock {
	clone := *l
	clone.Files = maps.Clone(l.Files)
	clone.Absent = maps.Clone(l.Absent)
	clone.BootFiles = maps.Clone(l.BootFiles)
	return &clone
}

// Write atomically replaces the lock of a directory.
func (l *Lock) Write(dir string) error {
	data, err := json.MarshalIndent(l, "", "\t")
	if err != nil {
		return err
	}
	return durable.Replace(Path(dir), append(data, '\n'))
}
