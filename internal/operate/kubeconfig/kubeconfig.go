// Package kubeconfig writes a user's credential to a new kubeconfig, or merges it into an existing kubeconfig. It also
// tests whether this computer reaches the API at an address. Start reading at Save.
package kubeconfig

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"gopkg.in/yaml.v3"

	"muster/internal/base/durable"
	"muster/internal/secrets/credential"
)

// Entry is one user's access to one cluster. Name is used for the cluster, the user and the context in the kubeconfig.
type Entry struct {
	Name   string
	Server Server
	// CA is the cluster's CA certificate. Credential is the user's client certificate and key.
	CA         []byte
	Credential credential.KeyPair
}

// SaveResult describes what Save has written.
type SaveResult struct {
	// Context is the name of the context. It has a numeric suffix if another cluster already used the name.
	Context string
	// Current is true if the context is the file's current context.
	Current bool
	// Former is the path of a copy of the old file. Save makes the copy if the old file was for a cluster with a
	// different CA.
	Former string
}

// ErrHasOtherEntries means that the file has other entries, which would be lost without a merge.
var ErrHasOtherEntries = errors.New("it has other contents, which would be lost")

// Save atomically writes the entry to a file with mode 0600. With merge, the rest of the file is preserved. Without
// merge, Save replaces a file only if it contains nothing but an entry with the same name. If the file is listed in
// KUBECONFIG, Save overrides neither a name nor the current context of the other listed files.
func Save(path string, e Entry, merge bool) (SaveResult, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return SaveResult{}, err
	}
	unlock, err := lockFile(path)
	if err != nil {
		return SaveResult{}, err
	}
	defer unlock()
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // replace the target, not the symlink
	} else if _, err := os.Readlink(path); err == nil {
		return SaveResult{}, fmt.Errorf("%s is a link that leads nowhere: remove it, or name another file", path)
	}
	f, err := loadTargetFile(path, e.Name, merge)
	if err != nil {
		return SaveResult{}, err
	}
	former := ""
	if names := f.entryNames(); !merge && len(names) == 1 {
		e.Name = names[0]
		if ca := f.clusterCA(e.Name); ca != encodeBase64(e.CA) {
			former = fmt.Sprintf("%s.%.4x", path, sha256.Sum256([]byte(ca)))
			f.entryList("cluster").Content, f.entryList("user").Content = nil, nil // keep the context, which may set a namespace
		}
	}
	text, saved, err := f.encodeWithEntry(e)
	if err != nil {
		return SaveResult{}, fmt.Errorf("%s: %w", path, err)
	}
	saved.Former = former
	if former != "" {
		if err := replaceFile(former, f.original, path); err != nil {
			return SaveResult{}, err
		}
	}
	return saved, replaceFile(path, text, path)
}

// replaceFile atomically replaces the file at path. The parameter like names a file whose owner is copied, if that
// file exists.
func replaceFile(path string, text []byte, like string) error {
	return durable.Write(path, func(file *os.File) error {
		if err := preserveOwner(file, like); err != nil {
			return fmt.Errorf("%s belongs to another user, who could not read it afterwards: run this as that user: %w", like, err)
		}
		_, err := file.Write(text)
		return err
	})
}

// CheckCanSave returns the error that Save would return because of the file's current contents.
func CheckCanSave(path, name string, merge bool) error {
	_, err := loadTargetFile(path, name, merge)
	return err
}

// lockTimeout is how long lockFile waits for the lock. kubectl holds the lock only for milliseconds.
var lockTimeout = 5 * time.Second

// lockFile creates the same lock file that kubectl creates before it writes a kubeconfig.
func lockFile(path string) (unlock func(), err error) {
	path += ".lock"
	for begin := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o600)
		switch {
		case err == nil:
			return func() { _ = os.Remove(path) }, file.Close() // the next call reports a leftover lock file
		case !errors.Is(err, fs.ErrExist):
			return nil, err
		case time.Since(begin) > lockTimeout:
			return nil, fmt.Errorf("%s shows that another program is writing the file: if none is, delete it", path)
		}
	}
}

// maxFileSize is the size limit for a kubeconfig, in bytes. One cluster takes about 6 KB.
const maxFileSize = 16 << 20

// targetFile is the kubeconfig that Save writes the entry to.
type targetFile struct {
	configTree
	original []byte
	// otherFiles are the other files in KUBECONFIG, which kubectl merges with this file.
	otherFiles []configTree
}

func loadTargetFile(path, name string, merge bool) (f targetFile, err error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxFileSize) {
		return f, fmt.Errorf("%s is no kubeconfig: name a file", path)
	}
	if f.original, err = os.ReadFile(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if f.configTree, err = parseConfigTree(f.original); err != nil {
		return f, fmt.Errorf("%s: %w: fix it, or specify another file", path, err)
	}
	own := regexp.MustCompile(`^` + regexp.QuoteMeta(name) + `(-[0-9]+)?$`)
	if names := f.entryNames(); !merge && (len(names) > 1 || (len(names) == 1 && !own.MatchString(names[0]))) {
		return f, fmt.Errorf("%s: %w", path, ErrHasOtherEntries)
	}
	f.otherFiles, err = loadOtherKubeconfigs(path)
	return f, err
}

var encodeBase64 = base64.StdEncoding.EncodeToString

func (f targetFile) clusterCA(name string) string {
	return stringAt(f.findEntry("cluster", name), "cluster", "certificate-authority-data")
}

// canUseName reports whether a name is unused, or belongs to an earlier entry for the cluster with this CA. A name
// from another file in KUBECONFIG is never added, because kubectl uses only the first definition of a name.
func (f targetFile) canUseName(name, ca string) bool {
	for _, kind := range entryKinds {
		if f.findEntry(kind, name) == nil &&
			slices.ContainsFunc(f.otherFiles, func(d configTree) bool { return d.findEntry(kind, name) != nil }) {
			return false
		}
	}
	context := f.findEntry("context", name)
	if context != nil && (stringAt(context, "context", "cluster") != name || stringAt(context, "context", "user") != name) {
		return false
	}
	return (f.findEntry("cluster", name) == nil && f.findEntry("user", name) == nil) || f.clusterCA(name) == ca
}

// canSetCurrentContext reports whether there is neither a current context nor any other context. Users with several
// clusters may have unset the current context on purpose.
func (f targetFile) canSetCurrentContext(name string) bool {
	return !slices.ContainsFunc(append(f.otherFiles, f.configTree), func(d configTree) bool {
		return stringAt(d.Content[0], "current-context") != "" ||
			slices.ContainsFunc(d.entryList("context").Content, func(item *yaml.Node) bool { return stringAt(item, "name") != name })
	})
}

// encodeWithEntry returns the file's contents with the entry added or updated. Fields that the user has added to an
// existing entry are preserved.
func (f targetFile) encodeWithEntry(e Entry) ([]byte, SaveResult, error) {
	name, key := e.Name, encodeBase64(e.Credential.Key.Reveal())
	for n := 2; !f.canUseName(name, encodeBase64(e.CA)); n++ {
		name = fmt.Sprintf("%s-%d", e.Name, n)
	}
	values := map[string][][2]string{
		"cluster": {{"certificate-authority-data", encodeBase64(e.CA)}, {"server", "https://" + e.Server.Address},
			{"tls-server-name", e.Server.Name}},
		// kubectl rejects a user that has both inline data and a file path.
		"user": {{"client-certificate-data", encodeBase64(e.Credential.Certificate)}, {"client-key-data", key}, {"client-certificate", ""},
			{"client-key", ""}},
		"context": {{"cluster", name}, {"user", name}},
	}
	for _, kind := range entryKinds {
		item := f.findEntry(kind, name)
		if item == nil {
			item = &yaml.Node{}
			if err := item.Encode(map[string]any{"name": name, kind: nil}); err != nil {
				return nil, SaveResult{}, err
			}
			f.entryList(kind).Content = append(f.entryList(kind).Content, item)
		} else if kind == "context" {
			continue
		}
		mapping := ensureOwnMapping(ensureMappingValue(ensureOwnMapping(item), kind))
		for _, v := range values[kind] {
			setString(mapping, v[0], v[1])
		}
	}
	if f.canSetCurrentContext(name) {
		setString(f.Content[0], "current-context", name)
	}
	text, err := f.encode()
	if err != nil {
		return nil, SaveResult{}, err
	}
	d, err := parseConfigTree(text)
	if err != nil || stringAt(d.findEntry("user", name), "user", "client-key-data") != key {
		return nil, SaveResult{}, fmt.Errorf("kubectl could not read it after the change: remove the YAML anchors from the entry %s, "+
			"or name another file", name)
	}
	return text, SaveResult{Context: name, Current: stringAt(d.Content[0], "current-context") == name}, nil
}
