package golden

import (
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
)

// header is the first line of a golden file.
func (c ClusterID) header() string {
	return "# gen golden wrote this for the cluster " + c.String() + "\n"
}

func (c ClusterID) String() string {
	if c.Fingerprint == "" {
		return c.Name
	}
	return c.Name + " (" + c.Fingerprint + ")"
}

var (
	// headerPattern finds a header in any line, because a merge conflict can put lines above it.
	headerPattern   = regexp.MustCompile(`(?m)^# gen golden wrote this for the cluster ([\w.-]+)(?: \(([0-9a-f:]+)\))?`)
	fileNamePattern = regexp.MustCompile(`^(machines|scripts|served|(control-plane|worker|pool)\.[a-z0-9-]+)\.txt$`)
)

// maxFileSize is the largest golden file that is read, in bytes.
const maxFileSize = 256 << 20

// Change is a golden file that a folder lacks, has in another form, or has although it should not.
type Change struct {
	Name string
	// Old is empty for a file that is added, and New for one that is removed.
	Old, New string
}

// Compare returns what Write would change in a folder. Line ends, encodings and modes do not count, because git and editors
// change them. It refuses what Write refuses.
func (f Files) Compare(dir string) ([]Change, error) {
	old, err := f.readDir(dir)
	if err != nil {
		return nil, err
	}
	return f.changesFrom(old), nil
}

// IsValidFileName reports whether a golden file can have a name.
func IsValidFileName(name string) bool { return fileNamePattern.MatchString(name) }

// CompareInMemory is Compare for golden files that are in no folder, by their names. Messages call them where.
func (f Files) CompareInMemory(where string, stored map[string][]byte) ([]Change, error) {
	old := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		text, clusters := decodeFile(stored[name])
		if len(clusters) == 0 {
			continue
		}
		if !slices.ContainsFunc(clusters, f.matches) {
			return nil, fmt.Errorf("%s has the golden files of the cluster %s, and this is %s", where, clusters[0], f.ClusterID)
		}
		old[name] = text
	}
	if len(old) == 0 {
		return nil, fmt.Errorf("%s has no golden files", where)
	}
	return f.changesFrom(old), nil
}

// RebaseChanges returns the changes that lead to f from where changes lead to other.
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

// Write brings a folder up to date. It touches only golden files, and refuses a folder that has other files and none of
// these, or those of another cluster.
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
		_ = os.Chmod(file, 0o644) // some file systems have no modes
	}
	for _, c := range changes { // last, so that a run that is killed leaves a folder that is known as ours
		if c.New == "" {
			if err := os.Remove(filepath.Join(dir, c.Name)); err != nil {
				return nil, err
			}
		}
	}
	return changes, nil
}

// refuseOverwritingUserFiles refuses to replace a file of the user's that has the name of a new golden file. A golden file that has
// lost its header is still known, because every folder has it or Machines lists it.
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

// readDir returns the golden files in a folder.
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
		if len(clusters) > 0 && !slices.ContainsFunc(clusters, f.matches) {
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

// decodeFile returns a golden file as gen wrote it, and the clusters in its headers.
func decodeFile(data []byte) (text string, clusters []ClusterID) {
	text = strings.ReplaceAll(strings.TrimPrefix(string(decode.ToUTF8(data)), "\ufeff"), "\r\n", "\n")
	for _, found := range headerPattern.FindAllStringSubmatch(text, -1) {
		clusters = append(clusters, ClusterID{found[1], found[2]})
	}
	return strings.TrimRight(text, "\n") + "\n", clusters
}

func (c ClusterID) matches(other ClusterID) bool {
	return c.Name == other.Name && (c.Fingerprint == other.Fingerprint || c.Fingerprint == "" || other.Fingerprint == "")
}

// Diff returns the change as a unified diff. Like git, it names the section in which each hunk starts.
func (c Change) Diff(dir string) string {
	name := filepath.ToSlash(filepath.Join(dir, c.Name))
	_, hunks, _ := strings.Cut(string(diff.Diff(name, []byte(c.Old), name, []byte(c.New))), "\n") // the first line repeats the names
	old := slices.Collect(strings.Lines(c.Old))
	var out strings.Builder
	for line := range strings.Lines(hunks) {
		if strings.HasPrefix(line, "@@") && c.Name != MachinesFile {
			for _, above := range slices.Backward(old[:parseHunkStart(line)]) {
				if !strings.ContainsAny(above[:1], " #\n") {
					line = strings.TrimSuffix(line, "\n") + " " + above
					break
				}
			}
		}
		out.WriteString(line)
	}
	return out.String()
}
