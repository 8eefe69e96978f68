package generate

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

// Layers is a spec in one or more files, each merged into those before it. The stages see one text with the name of the
// last file, and Origin leads back from it.
type Layers struct {
	Paths []string

	// piped is what has come out of pipes.
	piped map[string][]byte
	// files are those that were read, as they were saved.
	files []decode.File
	// merged is nil if the last file is the whole spec.
	merged *decode.Overlaid
	// names are the names that the files give to the cluster, by file.
	names map[string]string
	// placed are the problems that have their own file and line already.
	placed []problem.Problem
}

// Render is FromFile for the merged spec.
func (l *Layers) Render(options Options, problems *problem.List) (*Result, error) {
	edit := options.Edit
	options.Edit = func(c *spec.Cluster, problems *problem.List) {
		l.warnOfSharedName(c, problems)
		l.warnOfInherited(c, problems)
		if edit != nil {
			edit(c, problems)
		}
	}
	return l.with(problems, func(source Source) (*Result, error) { return From(source, options, problems) })
}

// Read is the function Read for the merged spec.
func (l *Layers) Read(problems *problem.List) (*Result, error) {
	return l.with(problems, func(source Source) (*Result, error) { return &read(source, Options{}, false, problems).Result, nil })
}

func (l *Layers) last() string { return l.Paths[len(l.Paths)-1] }

// with calls run with the merged spec, unless one of its files cannot be read.
func (l *Layers) with(problems *problem.List, run func(Source) (*Result, error)) (*Result, error) {
	*l = Layers{Paths: l.Paths, piped: l.piped}
	return withInput(l.last(), l.input, problems, func(source Source) (*Result, error) {
		if len(l.Paths) == 1 || l.standsAlone(source.Text, problems) {
			return run(source)
		}
		if err := l.merge(source.Text, problems); err != nil {
			return nil, err
		}
		if l.merged == nil {
			return &Result{Cluster: &spec.Cluster{}}, nil
		}
		source.Text = l.merged.Text
		result, err := run(source)
		result.SpecFileSHA256 = l.digest()
		return result, err
	})
}

// input reads a file anew each time, and a pipe only once.
func (l *Layers) input(path string) ([]byte, error) {
	if text, known := l.piped[path]; known {
		return text, nil
	}
	text, err := readInput(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); path != "-" && err == nil && info.Mode().IsRegular() {
		return text, nil
	}
	if l.piped == nil {
		l.piped = map[string][]byte{}
	}
	l.piped[path] = text
	return text, nil
}

// standsAlone reports whether the last file is a whole spec. Scripts override an earlier -spec with such a file, and must not
// get the users and files of another cluster for it.
func (l *Layers) standsAlone(text []byte, problems *problem.List) bool {
	var c spec.Cluster
	decode.IntoPart(&c, text, &problem.List{})
	if !c.APIVersion.Set || !c.Kind.Set {
		return false
	}
	earlier := problem.Names(l.Paths[:len(l.Paths)-1])
	targets := c.Targets()
	whole := c.Metadata.Name.Set && len(targets) > 0 && !slices.ContainsFunc(targets, func(t spec.Target) bool { return !t.Profile.Set })
	if whole {
		problems.Noticef(c.APIVersion.At, "this file is a whole spec, so nothing of %s applies; to merge it, leave out apiVersion and kind",
			earlier)
	} else {
		problems.Noticef(c.APIVersion.At, "leave out apiVersion and kind: with them, this file is no longer merged into %s once it has "+
			"a name, nodes and a profile", earlier)
	}
	return whole
}

// merge reads the earlier files, and sets merged unless a file has errors.
func (l *Layers) merge(lastText []byte, problems *problem.List) error {
	for _, path := range l.Paths[:len(l.Paths)-1] {
		text, err := l.input(path)
		if refusedAsLarge(path, err, spec.Cluster{}.Advice().TooLarge, problems) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("the spec cannot be read: %w", err)
		}
		l.files = append(l.files, decode.File{Name: path, Text: text})
	}
	l.files = append(l.files, decode.File{Name: l.last(), Text: lastText})
	var parts []decode.File
	l.names = map[string]string{}
	name := ""
	for _, f := range l.files {
		var c spec.Cluster
		decode.IntoPart(&c, f.Text, &problem.List{})
		if own := c.Metadata.Name; own.Set {
			if name != "" && name != own.V { // another cluster, which must not be led to the secrets of the earlier one
				for i := range parts {
					parts[i].Omit = []string{"spec.secretsFingerprint"}
				}
			}
			name = own.V
			l.names[f.Name] = name
		}
		way, err := wayBetween(filepath.Dir(l.last()), filepath.Dir(f.Name))
		if err != nil {
			return fmt.Errorf("no path leads from %s to %s: %w", l.last(), f.Name, err)
		}
		parts = append(parts, decode.File{Name: f.Name, Text: decode.UTF8(f.Text), Part: true, Edits: movedPaths(&c, way)})
	}
	l.merged = decode.Layers[spec.Cluster](parts, problems)
	l.placed = problems.Sorted()
	return nil
}

// wayBetween returns the relative path from one folder to another.
func wayBetween(from, to string) (string, error) {
	here, err := os.Getwd()
	if err != nil {
		return "", err
	}
	inHere := filepath.Join(physical(here), "file") // .. leaves the real folder, also if a symlink has led here
	return filepath.Rel(spec.Beside(inHere, from), spec.Beside(inHere, to))
}

// movedPaths returns the relative paths in a file with way in front, by their places. It leaves wrong ones to the rules.
func movedPaths(c *spec.Cluster, way string) map[decode.At]string {
	if way == "." {
		return nil
	}
	moved := map[decode.At]string{}
	decode.Walk(c, func(p decode.Part) bool {
		v, isText := p.Value.(*spec.Value[string])
		if !isText || v.V == "" || strings.ContainsAny(v.V[:1], "/~") || strings.Contains(v.V, "://") {
			return true
		}
		if !isFileField(p) && (p.Tag.Get("pattern") != "profileOrPath" || !profiles.IsPath(v.V)) {
			return true
		}
		path := filepath.ToSlash(filepath.Join(way, v.V))
		if !profiles.IsPath(path) {
			path = "./" + path
		}
		moved[v.At] = path
		return true
	})
	return moved
}

// digest is the digest of the files' digests, which Terraform can compute too.
func (l *Layers) digest() string {
	all := sha256.New()
	for _, f := range l.files {
		fmt.Fprintf(all, "%x", sha256.Sum256(f.Text))
	}
	return fmt.Sprintf("%x", all.Sum(nil))
}

func (l *Layers) warnOfSharedName(c *spec.Cluster, problems *problem.List) {
	if name := c.Metadata.Name; l.Origin(name.At).File != l.last() {
		problems.Warnf(name.At, "write metadata: {name: NAME} there, or put the cluster's own file last",
			"%s decides which secrets apply, but has no name of its own, so two clusters can get the name %s, and replace each other's "+
				"golden files and kubeconfigs", l.last(), name.V)
	}
}

// warnOfInherited finds what only one cluster can have, and comes from the file of a cluster with another name.
func (l *Layers) warnOfInherited(c *spec.Cluster, problems *problem.List) {
	s := &c.Spec
	places := []decode.At{s.Nodes.At, s.Kubernetes.VirtualIP.At, s.Kubernetes.ControlPlaneEndpoint.At, s.Backup.Command.At}
	for _, mount := range slices.Concat(s.System.Mounts.Items, s.ControlPlane.System.Mounts.Items, s.Worker.System.Mounts.Items) {
		if device := mount.Device; strings.Contains(device.V, ":/") || strings.HasPrefix(device.V, "//") { // on a server
			places = append(places, device.At)
		}
	}
	for _, at := range places {
		if other := l.names[l.Origin(at).File]; other != "" && other != c.Metadata.Name.V {
			problems.Warnf(at, "replace or remove it in "+l.last()+", or move what clusters share into a file without a name",
				"the cluster %s gets this from the cluster %s, and both would use it", c.Metadata.Name.V, other)
		}
	}
}
