package golden

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"muster/internal/base/durable"
	"muster/internal/decode"
	"muster/internal/generate/redact"
)

// Header returns the first line of a golden file.
func (c ClusterID) Header() string {
	return "# gen golden wrote this for the cluster " + c.String() + "\n"
}

func (c ClusterID) String() string {
	if c.Fingerprint == "" {
		return c.Name
	}
	return c.Name + " (" + c.Fingerprint + ")"
}

var (
	// headerPattern matches a golden file's header on any line, because a merge conflict can insert lines above it.
	headerPattern   = regexp.MustCompile(`(?m)^# gen golden wrote this for the cluster ([\w.-]+)(?: \(([0-9a-f:]+)\))?`)
	fileNamePattern = regexp.MustCompile(`^(machines|scripts|served|(control-plane|worker|pool)\.[a-z0-9-]+)\.txt$`)
)

// maxFileSize is the size limit for reading a golden file, in bytes.
const maxFileSize = 256 << 20

// Change describes a golden file that must be added, updated or removed.
type Change struct {
	Name string
	// Old is empty for an added file, and New is empty for a removed file.
	Old, New string
}

// Compare returns the changes that Write would make in dir. It ignores line endings, encodings and file modes, because
// git and editors change them. Like Write, it fails if dir belongs to another cluster or has only unrelated files.
func (f Files) Compare(dir string) ([]Change, error) {
	old, err := f.readDir(dir)
	if err != nil {
		return nil, err
	}
	return f.changesFrom(old), nil
}

// IsValidFileName reports whether name is a possible name for a golden file.
func IsValidFileName(name string) bool { return fileNamePattern.MatchString(name) }

// CompareInMemory is like Compare, but takes the old golden files as a map from file name to contents. It does not check
// which cluster they belong to, but returns that cluster. The name of the cluster is empty if there are no golden files.
func (f Files) CompareInMemory(stored map[string][]byte) (changes []Change, owner ClusterID) {
	old := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		text, clusters := decodeFile(stored[name])
		if len(clusters) == 0 {
			continue
		}
		if owner.Name == "" || name == MachinesFile { // only that file has the fingerprint
			owner = clusters[0]
		}
		old[name] = text
	}
	return f.changesFrom(old), owner
}

// OldDigest returns a digest of the golden files that the changes turn into f.
func (f Files) OldDigest(changes []Change) string {
	old := maps.Clone(f.Texts)
	for _, c := range changes {
		old[c.Name] = c.Old
	}
	maps.DeleteFunc(old, func(_, text string) bool { return text == "" })
	return fmt.Sprintf("%x", sha256.Sum256([]byte(sectionMap(old).String())))
}

// RebaseChanges recomputes a list of changes for a different target. The given changes turn the old golden files into
// other. The returned changes turn the same old files into f.
func (f Files) RebaseChanges(other Files, changes []Change) []Change {
	old := maps.Clone(other.Texts)
	for _, c := range changes {
		old[c.Name] = c.Old
	}
	return f.changesFrom(old)
}

func (f Files) changesFrom(old map[string]string) (changes []Change) {
	all := maps.Clone(f.Texts)
	maps.Copy(all, old)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if old[name] != f.Texts[name] {
			changes = append(changes, Change{name, old[name], f.Texts[name]})
		}
	}
	return changes
}

// Write updates the golden files in dir, and touches no other files. It fails if dir has another cluster's golden
// files, or has unrelated files but no golden files.
func (f Files) Write(dir string) ([]Change, error) {
	changes, err := f.Compare(dir)
	if err != nil {
		return nil, err
	}
	if err := f.refuseOverwritingUserFiles(dir, changes); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	for _, c := range changes {
		if c.New == "" {
			continue
		}
		file := filepath.Join(dir, c.Name)
		if err := durable.Replace(file, []byte(c.New)); err != nil {
			return nil, err
		}
		_ = os.Chmod(file, 0o644) // some file systems do not support modes
	}
	for _, c := range changes { // remove files last, so that an interrupted run leaves a directory that still has golden files
		if c.New == "" {
			if err := os.Remove(filepath.Join(dir, c.Name)); err != nil {
				return nil, err
			}
		}
	}
	return changes, nil
}

// refuseOverwritingUserFiles returns an error if a new golden file would overwrite a user's file of the same name. A
// golden file without its header is still recognized if it has one of the fixed names or is listed in MachinesFile.
func (f Files) refuseOverwritingUserFiles(dir string, changes []Change) error {
	list := f.Texts[MachinesFile]
	if i := slices.IndexFunc(changes, func(c Change) bool { return c.Name == MachinesFile }); i >= 0 {
		list = changes[i].Old
	}
	for _, c := range changes {
		known := c.Name == MachinesFile || c.Name == ScriptsFile || strings.Contains(list, "\n"+c.Name+":")
		if !known && strings.TrimSpace(c.Old) != "" && !headerPattern.MatchString(c.Old) {
			return fmt.Errorf("%s is not from gen golden, which needs that name now: move it elsewhere", filepath.Join(dir, c.Name))
		}
	}
	return nil
}

// readDir returns the contents of the golden files in dir, by file name.
func (f Files) readDir(dir string) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("the golden files cannot be read: %w", err)
	}
	texts := map[string]string{}
	ours := false
	foreignFile := ""
	for _, e := range entries {
		name, file := e.Name(), filepath.Join(dir, e.Name())
		if foreignFile == "" && !strings.HasPrefix(name, ".") {
			foreignFile = name
		}
		if !IsValidFileName(name) {
			continue
		}
		if !e.Type().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file: move it elsewhere, or choose another -out", file)
		}
		data, err := decode.ReadFile(file, maxFileSize)
		if err != nil {
			return nil, fmt.Errorf("the golden file %s cannot be read: %w", file, err)
		}
		text, clusters := decodeFile(data)
		if len(clusters) > 0 && !slices.ContainsFunc(clusters, f.Matches) {
			return nil, fmt.Errorf("%s has the golden files of the cluster %s, and this is %s: give each cluster its own -out; if that "+
				"cluster no longer exists, delete the directory", dir, clusters[0], f.ClusterID)
		}
		ours = ours || len(clusters) > 0
		if len(clusters) > 0 || f.Texts[name] != "" {
			texts[name] = text
		}
	}
	if !ours && foreignFile != "" {
		return nil, fmt.Errorf("%s has other files, such as %s, and none that gen golden wrote: choose a new or empty directory with -out",
			dir, foreignFile)
	}
	return texts, nil
}

// decodeFile normalizes a golden file's encoding and line endings. It also returns the clusters that the file's
// headers name.
func decodeFile(data []byte) (text string, clusters []ClusterID) {
	text = strings.ReplaceAll(string(decode.ToUTF8(data)), "\r\n", "\n")
	for _, found := range headerPattern.FindAllStringSubmatch(text, -1) {
		clusters = append(clusters, ClusterID{found[1], found[2]})
	}
	return strings.TrimRight(text, "\n") + "\n", clusters
}

// Matches reports whether two IDs may belong to the same cluster.
func (c ClusterID) Matches(other ClusterID) bool {
	return c.Name == other.Name && (c.Fingerprint == other.Fingerprint || c.Fingerprint == "" || other.Fingerprint == "")
}

// Diff returns the change as a unified diff. Like git, it adds the title of the enclosing section to each hunk header.
func (c Change) Diff(dir string) string {
	return c.diff(dir, func(line string) string { return line })
}

// MaskedDiff is like Diff, for old text that may be private. It masks each line that the new text lacks.
func (c Change) MaskedDiff(dir string) string {
	return c.diff(dir, redact.NewMask(c.Old, c.New).ApplyToLine)
}

func (c Change) diff(dir string, printOld func(line string) string) string {
	name := filepath.ToSlash(filepath.Join(dir, c.Name))
	// Drop the first line of the diff, which only repeats the file names.
	_, hunks, _ := strings.Cut(string(diff.Diff(name, []byte(c.Old), name, []byte(c.New))), "\n")
	old := slices.Collect(strings.Lines(c.Old))
	var out strings.Builder
	for line := range strings.Lines(hunks) {
		if removed, isRemoved := strings.CutPrefix(line, "-"); isRemoved && out.Len() > 0 { // the first line names the file
			line = "-" + printOld(removed)
		}
		if strings.HasPrefix(line, "@@") && c.Name != MachinesFile {
			for _, above := range slices.Backward(old[:parseHunkStart(line)]) {
				if !strings.ContainsAny(above[:1], " #\n") {
					line = strings.TrimSuffix(line, "\n") + " " + printOld(above)
					break
				}
			}
		}
		out.WriteString(line)
	}
	return out.String()
}
