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

// Layers is a spec that consists of one or more files, where each file is merged on top of the earlier ones. Later
// stages see a single merged text under the name of the last file. Origin maps positions in that text back to the
// original files.
type Layers struct {
	Paths []string
	// Stdin is read for the path "-".
	Stdin *os.File
	// IsPrivate reports whether a file in Paths is private. It may be nil.
	IsPrivate func(file string) bool

	// pipeCache holds the data read from pipes, by path, because a pipe can be read only once.
	pipeCache map[string]pipeReadResult
	// files holds the unmodified contents of the files that were merged.
	files []decode.File
	// mergedFiles holds the paths and digests of the files that were merged.
	mergedFiles []MergedFile
	// merged is the result of the merge. It is nil if the spec has only one file.
	merged *decode.OverlayResult
	// clusterNames maps each file to the cluster name that it sets.
	clusterNames map[string]string
	// locatedProblems are the problems that already refer to an original file and line, not to the merged text.
	locatedProblems []problem.Problem
}

type pipeReadResult struct {
	text []byte
	err  error
}

// Render merges the files and runs all stages on the merged spec, as FromFile does for a single file.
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

// ReadSpec merges the files, then decodes and validates the merged spec without planning any machine.
func (l *Layers) ReadSpec(problems *problem.List) (*Result, error) {
	return l.withMergedSpec(problems, func(source Source) (*Result, error) { return &read(source, Options{}, false, problems).Result, nil })
}

func (l *Layers) lastPath() string { return l.Paths[len(l.Paths)-1] }

// withMergedSpec merges the files and passes the merged spec to run. It does not call run if a file cannot be read.
func (l *Layers) withMergedSpec(problems *problem.List, run func(Source) (*Result, error)) (*Result, error) {
	*l = Layers{Paths: l.Paths, Stdin: l.Stdin, IsPrivate: l.IsPrivate, pipeCache: l.pipeCache}
	return withSpecSource(l.lastPath(), l.readLayer, problems, func(source Source) (*Result, error) {
		if len(l.Paths) == 1 {
			return run(source)
		}
		if l.areTwoClusters(source.Text) {
			return nil, TwoClustersError{Earlier: l.Paths[:len(l.Paths)-1], Last: l.lastPath()}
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

// readLayer returns the contents of one spec file. A regular file is read on every call; a pipe is read once and
// cached.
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
	// A TooLargeError is cached too, because a second read would return the rest of the input.
	if err != nil && !errors.As(err, new(decode.TooLargeError)) {
		return nil, err
	}
	if l.pipeCache == nil {
		l.pipeCache = map[string]pipeReadResult{}
	}
	l.pipeCache[path] = pipeReadResult{text, err}
	return text, err
}

// readFileUntilStable reads a file until two consecutive reads are equal, because another gen process may be editing
// it in place.
func readFileUntilStable(path string) ([]byte, error) {
	if strings.HasPrefix(path, "/dev/") { // on macOS, a second read of /dev/fd/N continues where the first one ended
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

// TwoClustersError means that a complete spec follows the files of another cluster. A merge would give the second
// cluster the users and SSH keys of the first.
type TwoClustersError struct {
	Earlier []string
	Last    string
}

func (e TwoClustersError) Error() string {
	return fmt.Sprintf("%s is a complete spec, but follows another cluster's spec (%s)", e.Last, problem.Names(e.Earlier))
}

// areTwoClusters reports whether the last file is a complete spec, and the earlier files describe a cluster too.
//
// Earlier files without a cluster name or nodes are a shared base. If one cannot be read, the merge reports the error.
func (l *Layers) areTwoClusters(text []byte) bool {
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
	targets := c.Targets()
	lacksProfile := func(t spec.Target) bool { return !t.Profile.Set }
	isComplete := c.Metadata.Name.Set && len(targets) > 0 && !slices.ContainsFunc(targets, lacksProfile)
	return isComplete && hasName && hasNodes
}

// HasFileLevelError reports whether any error concerns a whole file instead of a single field. Commands that tolerate
// an invalid spec must still stop at such an error, because the contents of the file are unknown.
func HasFileLevelError(problems *problem.List) bool {
	return slices.ContainsFunc(problems.Sorted(), func(p problem.Problem) bool { return p.Severity == problem.Error && p.At.Path == "" })
}

// decodePartialSpec decodes a single spec file and ignores errors, which the merge reports later.
func decodePartialSpec(text []byte) *spec.Cluster {
	var c spec.Cluster
	decode.IntoPart(&c, decode.ToUTF8(text), &problem.List{})
	return &c
}

// ClusterName returns the cluster's name without merging or validating the files. It returns "" if no file sets a
// name.
func (l *Layers) ClusterName() string {
	for _, path := range slices.Backward(l.Paths) {
		text, _ := l.readLayer(path) // Render reports a file that cannot be read
		if name := decodePartialSpec(text).Metadata.Name; name.Set {
			return name.V
		}
	}
	return ""
}

// SecretsFingerprint is like ClusterName for spec.secretsFingerprint. The result may be that of an earlier file for
// another cluster.
func (l *Layers) SecretsFingerprint() string {
	for _, path := range slices.Backward(l.Paths) {
		text, _ := l.readLayer(path) // Render reports a file that cannot be read
		if fingerprint := decodePartialSpec(text).Spec.SecretsFingerprint; fingerprint.Set {
			return fingerprint.V
		}
	}
	return ""
}

// ClusterSpecificFiles returns the files that are not a shared base: the file that sets the cluster's name, and all
// later files. The result refers to the most recently read spec.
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

// mergeFiles reads and merges all spec files into l.merged. It leaves l.merged nil if a file has errors.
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
			// A new name means a different cluster, which must not inherit the earlier cluster's secrets.
			if name != "" && name != own.V {
				for i := range parts {
					parts[i].Omit = []string{"spec.secretsFingerprint"}
				}
			}
			name = own.V
			l.clusterNames[f.Name] = name
		}
		relativeDir, err := relativeDirPath(spec.Beside(l.lastPath(), "."), spec.Beside(f.Name, "."))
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

// relativeDirPath returns the relative path from one directory to another.
func relativeDirPath(from, to string) (string, error) {
	here, err := os.Getwd()
	if err != nil {
		return "", err
	}
	inHere := filepath.Join(physical(here), "file") // resolve symlinks, because ".." refers to the parent of the physical directory
	return filepath.Rel(spec.Beside(inHere, from), spec.Beside(inHere, to))
}

// rebaseRelativePaths prepends relativeDir to each relative path in a spec file, and returns the new paths by their
// positions. Invalid paths are left for validation to report.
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
		if chart.Repo.Known() { // with a repo, the chart field is a name and not a path
			delete(moved, chart.Chart.At)
		}
	}
	return moved
}

// MergedFile describes one of the files that a spec was merged from.
type MergedFile struct {
	// Name is the file's entry in Layers.Paths. Relative is its path relative to the directory of the last spec file.
	Name, Relative string
	// SHA256 is the digest of the unmodified file.
	SHA256 string
}

// MergedFiles returns the files that the most recently read spec was merged from, or nil if it has only one file.
func (l *Layers) MergedFiles() []MergedFile { return l.mergedFiles }

// combinedDigest returns the SHA-256 of the concatenated digests of the merged files. Other tools can compute the same
// value.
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

// warnAboutInheritedValues warns if a value that only one cluster can use, such as the VIP, is inherited from a base
// file. Clusters may share a backup or file server on purpose, so these settings cause a warning only if they come
// from the file of a cluster with a different name.
func (l *Layers) warnAboutInheritedValues(c *spec.Cluster, problems *problem.List) {
	s, name := &c.Spec, c.Metadata.Name.V
	exclusive := []decode.At{s.Nodes.At, s.Kubernetes.VirtualIP.At, s.Kubernetes.ControlPlaneEndpoint.At}
	places := append(slices.Clone(exclusive), s.Backup.Command.At)
	for _, mount := range slices.Concat(s.System.Mounts.Items, s.ControlPlane.System.Mounts.Items, s.Worker.System.Mounts.Items) {
		if device := mount.Device; strings.Contains(device.V, ":/") || strings.HasPrefix(device.V, "//") { // a network file system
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

// clusterNameAfterFile returns the cluster's name after merging all files up to and including file, or "" if it has
// none yet.
func (l *Layers) clusterNameAfterFile(file string) (name string) {
	for _, path := range l.Paths[:slices.Index(l.Paths, file)+1] {
		name = cmp.Or(l.clusterNames[path], name)
	}
	return name
}
