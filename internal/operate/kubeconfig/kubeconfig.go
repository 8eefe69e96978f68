// Package kubeconfig writes a person's configuration for kubectl: into a file of its own, or into one with other
// clusters. It also finds an address of the API that works from this computer.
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

// Entry is one person's access to one cluster. Its cluster, its user and its context all have its Name.
type Entry struct {
	Name   string
	Server Server
	// CA is that of the cluster, and Credential the person's.
	CA         []byte
	Credential credential.KeyPair
}

// Saved says what Save did.
type Saved struct {
	// Context is the name of the context. It has a number at its end if another cluster had the name already.
	Context string
	// Current is true if kubectl uses the context unless it is told otherwise.
	Current bool
	// Former is the path of a copy of the old file, if that was for a cluster with another CA.
	Former string
}

// ErrOthers says that a file has more than the entry, which only a merge keeps.
var ErrOthers = errors.New("it has other contents, which would be lost")

// Save writes the entry into a file with mode 0600, or leaves the file as it is. With merge, everything else in the file
// stays. Without it, Save replaces only a file with nothing but an entry of this name. If the file is one of the list
// in KUBECONFIG, every name and the current context of that list keep their meaning.
func Save(path string, e Entry, merge bool) (Saved, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return Saved{}, err
	}
	unlock, err := lock(path)
	if err != nil {
		return Saved{}, err
	}
	defer unlock()
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // the link stays
	} else if _, err := os.Readlink(path); err == nil {
		return Saved{}, fmt.Errorf("%s is a link that leads nowhere: remove it, or name another file", path)
	}
	f, err := load(path, e.Name, merge)
	if err != nil {
		return Saved{}, err
	}
	former := ""
	if names := f.names(); !merge && len(names) == 1 {
		e.Name = names[0]
		if ca := f.caOf(e.Name); ca != encoded(e.CA) {
			former = fmt.Sprintf("%s.%.4x", path, sha256.Sum256([]byte(ca)))
			f.list("cluster").Content, f.list("user").Content = nil, nil // the context stays, it may have a namespace
		}
	}
	text, saved, err := f.with(e)
	if err != nil {
		return Saved{}, fmt.Errorf("%s: %w", path, err)
	}
	saved.Former = former
	if former != "" {
		if err := write(former, f.was, path); err != nil {
			return Saved{}, err
		}
	}
	return saved, write(path, text, path)
}

// write replaces a file, and gives it the owner of the file like, if that exists.
func write(path string, text []byte, like string) error {
	return durable.Write(path, func(file *os.File) error {
		if err := keepOwner(file, like); err != nil {
			return fmt.Errorf("%s belongs to another user, who could not read it afterwards: run this as that user: %w", like, err)
		}
		_, err := file.Write(text)
		return err
	})
}

// Check returns the error that Save would have because of what is in the file now.
func Check(path, name string, merge bool) error {
	_, err := load(path, name, merge)
	return err
}

// lockPatience is how long lock waits. kubectl holds the lock for milliseconds.
var lockPatience = 5 * time.Second

// lock takes the lock that kubectl takes before it writes the file.
func lock(path string) (unlock func(), err error) {
	path += ".lock"
	for begin := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o600)
		switch {
		case err == nil:
			return func() { _ = os.Remove(path) }, file.Close() // a lock that stays is reported the next time
		case !errors.Is(err, fs.ErrExist):
			return nil, err
		case time.Since(begin) > lockPatience:
			return nil, fmt.Errorf("%s shows that another program is writing the file: if none is, delete it", path)
		}
	}
}

// maxFile is in bytes. A cluster takes some 6 KB.
const maxFile = 16 << 20

// file is the kubeconfig that gets the entry.
type file struct {
	document
	was []byte
	// listed are the other files that kubectl reads together with this one.
	listed []document
}

func load(path, name string, merge bool) (f file, err error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxFile) {
		return f, fmt.Errorf("%s is no kubeconfig: name a file", path)
	}
	if f.was, err = os.ReadFile(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if f.document, err = parse(f.was); err != nil {
		return f, fmt.Errorf("%s: %w: fix it, or specify another file", path, err)
	}
	own := regexp.MustCompile(`^` + regexp.QuoteMeta(name) + `(-[0-9]+)?$`)
	if names := f.names(); !merge && (len(names) > 1 || (len(names) == 1 && !own.MatchString(names[0]))) {
		return f, fmt.Errorf("%s: %w", path, ErrOthers)
	}
	f.listed, err = listedWith(path)
	return f, err
}

var encoded = base64.StdEncoding.EncodeToString

func (f file) caOf(name string) string {
	return textAt(f.find("cluster", name), "cluster", "certificate-authority-data")
}

// mayTake reports whether a name is free, or is that of an earlier entry for the cluster with this CA. In a list the
// first file with a name wins, so a name of another file is never added.
func (f file) mayTake(name, ca string) bool {
	for _, kind := range kinds {
		if f.find(kind, name) == nil && slices.ContainsFunc(f.listed, func(d document) bool { return d.find(kind, name) != nil }) {
			return false
		}
	}
	context := f.find("context", name)
	if context != nil && (textAt(context, "context", "cluster") != name || textAt(context, "context", "user") != name) {
		return false
	}
	return (f.find("cluster", name) == nil && f.find("user", name) == nil) || f.caOf(name) == ca
}

// mayBeCurrent reports whether there is no current context and no other context. People with several clusters may have
// chosen to have no current one.
func (f file) mayBeCurrent(name string) bool {
	return !slices.ContainsFunc(append(f.listed, f.document), func(d document) bool {
		return textAt(d.Content[0], "current-context") != "" ||
			slices.ContainsFunc(d.list("context").Content, func(item *yaml.Node) bool { return textAt(item, "name") != name })
	})
}

// with returns the text of the file with the entry. What people have added to an earlier entry stays.
func (f file) with(e Entry) ([]byte, Saved, error) {
	name, key := e.Name, encoded(e.Credential.Key.Reveal())
	for n := 2; !f.mayTake(name, encoded(e.CA)); n++ {
		name = fmt.Sprintf("%s-%d", e.Name, n)
	}
	values := map[string][][2]string{
		"cluster": {{"certificate-authority-data", encoded(e.CA)}, {"server", "https://" + e.Server.Address},
			{"tls-server-name", e.Server.Name}},
		// kubectl refuses a user that has both the data and a path.
		"user": {{"client-certificate-data", encoded(e.Credential.Certificate)}, {"client-key-data", key}, {"client-certificate", ""},
			{"client-key", ""}},
		"context": {{"cluster", name}, {"user", name}},
	}
	for _, kind := range kinds {
		item := f.find(kind, name)
		if item == nil {
			item = &yaml.Node{}
			if err := item.Encode(map[string]any{"name": name, kind: nil}); err != nil {
				return nil, Saved{}, err
			}
			f.list(kind).Content = append(f.list(kind).Content, item)
		} else if kind == "context" {
			continue
		}
		mapping := editable(valueOf(editable(item), kind))
		for _, v := range values[kind] {
			set(mapping, v[0], v[1])
		}
	}
	if f.mayBeCurrent(name) {
		set(f.Content[0], "current-context", name)
	}
	text, err := f.text()
	if err != nil {
		return nil, Saved{}, err
	}
	d, err := parse(text)
	if err != nil || textAt(d.find("user", name), "user", "client-key-data") != key {
		return nil, Saved{}, fmt.Errorf("kubectl could not read it after the change: remove the YAML anchors from the entry %s, "+
			"or name another file", name)
	}
	return text, Saved{Context: name, Current: textAt(d.Content[0], "current-context") == name}, nil
}
