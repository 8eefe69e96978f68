// Package kubeconfig writes a person's configuration for kubectl: into a file of its own, or into one with other
// clusters. It also finds an address of the API that works from this computer.
package kubeconfig

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/durable"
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
}

// ErrOthers says that a file has more than the entry, which only a merge keeps.
var ErrOthers = errors.New("it has other contents, which would be lost")

// Save writes the entry into a file with mode 0600, or leaves the file as it is. With merge, everything else in the file
// stays. Without it, Save replaces only a file with nothing but an entry of this name.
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
	file, err := load(path, e.Name, merge)
	if err != nil {
		return Saved{}, err
	}
	text, saved, err := file.with(e)
	if err != nil {
		return Saved{}, err
	}
	return saved, durable.Replace(path, text)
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
			return nil, fmt.Errorf("%s says that another program writes the file: if none does, remove it", path)
		}
	}
}

// document is a kubeconfig as a tree, which keeps comments, order and keys that are unknown here.
type document struct{ *yaml.Node }

// maxFile is in bytes. A cluster takes some 6 KB.
const maxFile = 16 << 20

// load returns the document that the entry is to be added to.
func load(path, name string, merge bool) (document, error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxFile) {
		return document{}, fmt.Errorf("%s is no kubeconfig: name a file", path)
	}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return document{}, err
	}
	d, err := parse(text)
	switch {
	case err != nil:
		return d, fmt.Errorf("%s: %w: mend it, or name another file", path, err)
	case merge:
		return d, nil
	}
	for _, kind := range kinds {
		if slices.ContainsFunc(d.list(kind).Content, func(item *yaml.Node) bool { return textAt(item, "name") != name }) {
			return d, fmt.Errorf("%s: %w", path, ErrOthers)
		}
	}
	if context := d.find("context", name); context != nil { // it may have a namespace
		d.list("cluster").Content, d.list("user").Content = nil, nil
	}
	return d, nil
}

// kinds are what a kubeconfig has lists of.
var kinds = []string{"cluster", "user", "context"}

func parse(text []byte) (document, error) {
	var root yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(bytes.ReplaceAll(decode.UTF8(text), []byte("\r\n"), []byte("\n"))))
	if err := decoder.Decode(&root); err != nil && err != io.EOF {
		return document{}, errors.New("it is not YAML") // the parser's error may quote a key
	}
	var more any
	if err := decoder.Decode(&more); more != nil || err != nil && err != io.EOF {
		return document{}, errors.New("it has several documents, and kubectl reads only the first")
	}
	if len(root.Content) == 0 || root.Content[0].Tag == "!!null" {
		return parse(append(bytes.TrimSpace(commentsOf(text)), "\napiVersion: v1\nkind: Config\n"...))
	}
	d := document{&root}
	kind := textAt(root.Content[0], "kind")
	if root.Content[0].Kind != yaml.MappingNode || kind != "Config" && (kind != "" || child(root.Content[0], "clusters") == nil) ||
		slices.ContainsFunc(kinds, func(kind string) bool { return d.list(kind).Kind != yaml.SequenceNode }) {
		return d, errors.New("it is no kubeconfig")
	}
	return d, nil
}

// commentsOf returns the lines of a text that are comments.
func commentsOf(text []byte) (comments []byte) {
	for line := range bytes.Lines(decode.UTF8(text)) {
		if bytes.HasPrefix(line, []byte("#")) {
			comments = append(comments, line...)
		}
	}
	return comments
}

// child returns the value of a key of a mapping, or nil.
func child(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// textAt returns the text below some keys, or "".
func textAt(n *yaml.Node, keys ...string) string {
	for _, key := range keys {
		if n = child(n, key); n == nil {
			return ""
		}
	}
	return n.Value
}

// top returns the value of a key of the document, which is added if it is missing.
func (d document) top(key string) *yaml.Node {
	mapping := d.Content[0]
	if child(mapping, key) == nil {
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{Kind: yaml.ScalarNode,
			Tag: "!!null"})
	}
	return child(mapping, key)
}

// list returns the list of a kind. kubectl writes null for an empty one.
func (d document) list(kind string) *yaml.Node {
	list := d.top(kind + "s")
	if list.Tag == "!!null" || list.Kind == yaml.SequenceNode && len(list.Content) == 0 {
		*list = yaml.Node{Kind: yaml.SequenceNode}
	}
	return list
}

func (d document) find(kind, name string) *yaml.Node {
	for _, item := range d.list(kind).Content {
		if textAt(item, "name") == name {
			return item
		}
	}
	return nil
}

// mayTake reports whether a name is free, or is that of an earlier entry for the cluster with this CA.
func (d document) mayTake(name, ca string) bool {
	cluster, user, context := d.find("cluster", name), d.find("user", name), d.find("context", name)
	if context != nil && (textAt(context, "context", "cluster") != name || textAt(context, "context", "user") != name) {
		return false
	}
	return cluster == nil && user == nil || textAt(cluster, "cluster", "certificate-authority-data") == ca
}

// with returns the text of the document with the entry.
func (d document) with(e Entry) ([]byte, Saved, error) {
	data := base64.StdEncoding.EncodeToString
	name := e.Name
	for n := 2; !d.mayTake(name, data(e.CA)); n++ {
		name = fmt.Sprintf("%s-%d", e.Name, n)
	}
	values := map[string]map[string]string{
		"cluster": {"server": "https://" + e.Server.Address, "certificate-authority-data": data(e.CA)},
		"user":    {"client-certificate-data": data(e.Credential.Certificate), "client-key-data": data(e.Credential.Key.Reveal())},
		"context": {"cluster": name, "user": name},
	}
	if e.Server.Name != "" {
		values["cluster"]["tls-server-name"] = e.Server.Name
	}
	for _, kind := range kinds {
		var item yaml.Node
		if err := item.Encode(map[string]any{"name": name, kind: values[kind]}); err != nil {
			return nil, Saved{}, err
		}
		switch old := d.find(kind, name); {
		case old == nil:
			d.list(kind).Content = append(d.list(kind).Content, &item)
		case kind != "context": // that may have a namespace
			old.Content = item.Content
		}
	}
	current := d.top("current-context")
	if current.Value == "" || current.Tag == "!!null" {
		*current = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(d.Node), encoder.Close())
	return text.Bytes(), Saved{Context: name, Current: current.Value == name}, err
}
