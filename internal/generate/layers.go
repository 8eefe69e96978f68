package generate

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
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
	// Stdin is read for the path "-".
	Stdin *os.File
	// IsPrivate reports whether one of Paths is private. It may be nil.
	IsPrivate func(file string) bool

	// pipeCache is what has come out of pipes.
	pipeCache map[string]pipeReadResult
	// files are those that were read, as they were saved.
	files []decode.File
	// mergedFiles describes these files.
	mergedFiles []MergedFile
	// merged is nil if the last file is the whole spec.
	merged *decode.OverlayResult
	// clusterNames are the names that the files give to the cluster, by file.
	clusterNames map[string]string
	// locatedProblems are the problems that have their own file and line already.
	locatedProblems []problem.Problem
}

type pipeReadResult struct {
	text []byte
	err  error
}

// Render is FromFile for the merged spec.
func (l *Layers) Render(options Options, problems *problem.List) (*Result, error) {
	edit := options.Edit
	options.Edit = func(c *spec.Cluster, problems *problem.List) {
		l.warnIfNameInherited(c, problems)
		l.warnAboutInheritedValues(c, problems)
		l.reportOverrides(problems)
		if edit != nil {
			edit(c, problems)
		}
	}
	return l.withMergedSpec(problems, func(source Source) (*Result, error) { return From(source, options, problems) })
}

// ReadSpec is the function Read for the merged spec.
func (l *Layers) ReadSpec(problems *problem.List) (*Result, error) {
	return l.withMergedSpec(problems, func(source Source) (*Result, error) { return &read(source, Options{}, false, problems).Result, nil })
}

func (l *Layers) lastPath() string { return l.Paths[len(l.Paths)-1] }

// withMergedSpec calls run with the merged spec, unless one of its files cannot be read.
func (l *Layers) withMergedSpec(problems *problem.List, run func(Source) (*Result, error)) (*Result, error) {
	*l = Layers{Paths: l.Paths, Stdin: l.Stdin, IsPrivate: l.IsPrivate, pipeCache: l.pipeCache}
	return withSpecSource(l.lastPath(), l.readLayer, problems, func(source Source) (*Result, error) {
		if len(l.Paths) == 1 || l.isStandaloneSpec(source.Text, problems) {
			return run(source)
		}
		if err := l.mergeFiles(source.Text, problems); err != nil {
			return nil, err
		}
		if l.merged == nil {
			return &Result{Cluster: &spec.Cluster{}}, nil
		}
		source.Text = l.merged.Text
		result, err := run(source)
		result.SpecFileSHA256 = l.combinedDigest()
		return result, err
	})
}

// readLayer reads a file anew each time, and a pipe only once.
func (l *Layers) readLayer(path string) ([]byte, error) {
	if read, known := l.pipeCache[path]; known {
		return read.text, read.err
	}
	if path == "" {
		return nil, errors.New("the name of one of its files is empty, as from a variable that is not set")
	}
	if info, err := os.Stat(path); path != "-" && err == nil && info.Mode().IsRegular() {
		return readFileUntilStable(path)
	}
	text, err := readFileOrStdin(path, l.Stdin)
	if target, noLink := os.Readlink(path); noLink == nil && errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: it is a symlink to %s", err, target)
	}
	if err != nil && !errors.As(err, new(decode.TooLargeError)) { // a second read would get the rest of a large text
		return nil, err
	}
	if l.pipeCache == nil {
		l.pipeCache = map[string]pipeReadResult{}
	}
	l.pipeCache[path] = pipeReadResult{text, err}
	return text, err
}

// readFileUntilStable reads a file until it has the same text twice, because another run may be editing it in place.
func readFileUntilStable(path string) ([]byte, error) {
	if strings.HasPrefix(path, "/dev/") { // on macOS, an open file goes on where the last read has ended
		return decode.ReadFile(path, decode.MaxSize)
	}
	var last []byte
	for range 100 {
		text, err := decode.ReadFile(path, decode.MaxSize)
		if err != nil || bytes.Equal(text, last) {
			return text, err
		}
		last = text
	}
	return nil, fmt.Errorf("%s keeps changing", path)
}

// isStandaloneSpec reports whether the last file is a whole spec that overrides another cluster's. Scripts override an earlier -spec
// with such a file, and must not get the users and files of that cluster for it. Earlier files that lack a name or nodes are a
// base, and are always merged. So are those that cannot be read, because merging reports them.
func (l *Layers) isStandaloneSpec(text []byte, problems *problem.List) bool {
	c := decodePartialSpec(text)
	if !c.APIVersion.Set || !c.Kind.Set {
		return false
	}
	var hasName, hasNodes bool
	for _, path := range l.Paths[:len(l.Paths)-1] {
		text, err := l.readLayer(path)
		if err != nil {
			return false
		}
		var part spec.Cluster
		var found problem.List
		decode.IntoPart(&part, decode.ToUTF8(text), &found)
		if HasFileLevelError(&found) {
			return false
		}
		hasName = hasName || part.Metadata.Name.Set
		hasNodes = hasNodes || part.Spec.Nodes.Set
	}
	isCluster := hasName && hasNodes
	earlier := problem.Names(l.Paths[:len(l.Paths)-1])
	targets := c.Targets()
	whole := c.Metadata.Name.Set && len(targets) > 0 && !slices.ContainsFunc(targets, func(t spec.Target) bool { return !t.Profile.Set })
	switch {
	case whole && isCluster:
		problems.Noticef(c.APIVersion.At, "this file is a complete spec, so nothing in %s applies; to merge it, remove apiVersion and kind",
			earlier)
		return true
	case isCluster:
		problems.Noticef(c.APIVersion.At, "remove apiVersion and kind: with them, this file is no longer merged into %s once it has a "+
			"name, nodes and a profile", earlier)
	}
	return false
}

// HasFileLevelError reports whether an error is about a whole file, and not about one of its fields. Commands that can do
// with a faulty spec must stop at these, because nobody knows what the file says.
func HasFileLevelError(problems *problem.List) bool {
	return slices.ContainsFunc(problems.Sorted(), func(p problem.Problem) bool { return p.Severity == problem.Error && p.At.Path == "" })
}

// decodePartialSpec decodes one file as far as it can. Merging reports its problems.
func decodePartialSpec(text []byte) *spec.Cluster {
	var c spec.Cluster
	decode.IntoPart(&c, decode.ToUTF8(text), &problem.List{})
	return &c
}

// ClusterName returns the cluster's name without merging or checking the files. It is "" if they give none.
func (l *Layers) ClusterName() string {
	for _, path := range slices.Backward(l.Paths) {
		text, _ := l.readLayer(path) // Render reports a file that cannot be read
		if name := decodePartialSpec(text).Metadata.Name; name.Set {
			return name.V
		}
	}
	return ""
}

// ClusterSpecificFiles returns the files that belong to the cluster that was read last: the one that gives it its name, and those after it.
func (l *Layers) ClusterSpecificFiles() []string {
	first := len(l.Paths) - 1
	name := ""
	for i, path := range l.Paths {
		if own := l.clusterNames[path]; own != "" && own != name {
			first = i
			name = own
		}
	}
	return l.Paths[first:]
}

// mergeFiles reads the earlier files, and sets merged unless a file has errors.
func (l *Layers) mergeFiles(lastText []byte, problems *problem.List) error {
	for _, path := range l.Paths[:len(l.Paths)-1] {
		text, err := l.readLayer(path)
		if reportIfTooLarge(path, err, spec.Cluster{}.Advice().TooLarge, problems) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("the spec cannot be read: %w", err)
		}
		l.files = append(l.files, decode.File{Name: path, Text: text})
	}
	l.files = append(l.files, decode.File{Name: l.lastPath(), Text: lastText})
	var parts []decode.File
	l.clusterNames = map[string]string{}
	name := ""
	for _, f := range l.files {
		c := decodePartialSpec(f.Text)
		if own := c.Metadata.Name; own.Set {
			if name != "" && name != own.V { // another cluster, which must not be led to the secrets of the earlier one
				for i := range parts {
					parts[i].Omit = []string{"spec.secretsFingerprint"}
				}
			}
			name = own.V
			l.clusterNames[f.Name] = name
		}
		relativeDir, err := relativeDirPath(filepath.Dir(l.lastPath()), filepath.Dir(f.Name))
		if err != nil {
			return fmt.Errorf("no path leads from %s to %s: %w", l.lastPath(), f.Name, err)
		}
		digest := fmt.Sprintf("%x", sha256.Sum256(f.Text))
		l.mergedFiles = append(l.mergedFiles, MergedFile{f.Name, filepath.Join(relativeDir, filepath.Base(f.Name)), digest})
		parts = append(parts, decode.File{Name: f.Name, Text: decode.ToUTF8(f.Text), Part: true,
			Edits: rebaseRelativePaths(c, relativeDir)})
	}
	l.merged = decode.MergeLayers[spec.Cluster](parts, problems)
	l.locatedProblems = problems.Sorted()
	return nil
}

// relativeDirPath returns the relative path from one folder to another.
func relativeDirPath(from, to string) (string, error) {
	here, err := os.Getwd()
	if err != nil {
		return "", err
	}
	inHere := filepath.Join(physical(here), "file") // .. leaves the real folder, also if a symlink has led here
	return filepath.Rel(spec.Beside(inHere, from), spec.Beside(inHere, to))
}

// rebaseRelativePaths returns the relative paths in a file with way in front, by their places. It leaves wrong ones to the rules.
func rebaseRelativePaths(c *spec.Cluster, relativeDir string) map[decode.At]string {
	if relativeDir == "." {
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
		path := filepath.ToSlash(filepath.Join(relativeDir, v.V))
		if !profiles.IsPath(path) {
			path = "./" + path
		}
		moved[v.At] = path
		return true
	})
	for _, chart := range c.Spec.Charts.Items {
		if chart.Repo.Known() { // its name is no path
			delete(moved, chart.Chart.At)
		}
	}
	return moved
}

// MergedFile is one of the files that were merged.
type MergedFile struct {
	// Name is as in Paths, and Relative leads to the file from the folder of the last one.
	Name, Relative string
	// SHA256 is the digest of the file as it was saved.
	SHA256 string
}

// MergedFiles returns the files of the spec that was read last, or nil if the last file is the whole spec.
func (l *Layers) MergedFiles() []MergedFile { return l.mergedFiles }

// combinedDigest is the digest of the files' digests, which other tools can compute too.
func (l *Layers) combinedDigest() string {
	all := sha256.New()
	for _, f := range l.mergedFiles {
		all.Write([]byte(f.SHA256))
	}
	return fmt.Sprintf("%x", all.Sum(nil))
}

func (l *Layers) warnIfNameInherited(c *spec.Cluster, problems *problem.List) {
	if name := c.Metadata.Name; l.Origin(name.At).File != l.lastPath() {
		problems.Warnf(name.At, "set metadata: {name: NAME} there, or put the cluster's own file last",
			"%s selects the secrets, but sets no name, so two clusters can get the name %s and overwrite each other's golden files and "+
				"kubeconfigs", l.lastPath(), name.V)
	}
}

// warnAboutInheritedValues finds what only one cluster can have, and comes from a file before the cluster's own. Clusters may share a
// server on purpose, so its settings count only if they were written for a cluster with another name.
func (l *Layers) warnAboutInheritedValues(c *spec.Cluster, problems *problem.List) {
	s, name := &c.Spec, c.Metadata.Name.V
	exclusive := []decode.At{s.Nodes.At, s.Kubernetes.VirtualIP.At, s.Kubernetes.ControlPlaneEndpoint.At}
	places := append(slices.Clone(exclusive), s.Backup.Command.At)
	for _, mount := range slices.Concat(s.System.Mounts.Items, s.ControlPlane.System.Mounts.Items, s.Worker.System.Mounts.Items) {
		if device := mount.Device; strings.Contains(device.V, ":/") || strings.HasPrefix(device.V, "//") { // on a server
			places = append(places, device.At)
		}
	}
	own := l.ClusterSpecificFiles()
	for _, at := range places {
		file := l.Origin(at).File
		switch other := l.clusterNameAfterFile(file); {
		case slices.Contains(own, file):
		case other != "":
			problems.Warnf(at, "replace or remove it in "+l.lastPath(),
				"the cluster %s gets this from the cluster %s, and both would use it",
				name, other)
		case slices.Contains(exclusive, at):
			problems.Warnf(at, fmt.Sprintf("move it to %s; if %s is only for this cluster, set metadata: {name: %s} there too",
				own[0], file, name), "only one cluster can use this value, but every cluster based on %s gets it", file)
		}
	}
}

// clusterNameAfterFile returns the name that the cluster has after a file is merged, or "".
func (l *Layers) clusterNameAfterFile(file string) (name string) {
	for _, path := range l.Paths[:slices.Index(l.Paths, file)+1] {
		name = cmp.Or(l.clusterNames[path], name)
	}
	return name
}
