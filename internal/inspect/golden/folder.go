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
func (c Cluster) header() string {
	return "# gen golden wrote this for the cluster " + c.String() + "\n"
}

func (c Cluster) String() string {
	if c.Fingerprint == "" {
		return c.Name
	}
	return c.Name + " (" + c.Fingerprint + ")"
}

var (
	// headers finds a header in any line, because a merge conflict can put lines above it.
	headers  = regexp.MustCompile(`(?m)^# gen golden wrote this for the cluster ([\w.-]+)(?: \(([0-9a-f:]+)\))?`)
	ourNames = regexp.MustCompile(`^(machines|scripts|served|(control-plane|worker|pool)\.[a-z0-9-]+)\.txt$`)
)

// maxSize is the largest golden file that is read, in bytes.
const maxSize = 256 << 20

// Change is a golden file that a folder lacks, has in another form, or has although it should not.
type Change struct {
	Name string
	// Old is empty for a file that is added, and New for one that is removed.
	Old, New string
}

// Compare returns what Write would change in a folder. Line ends, encodings and modes do not count, because git and editors
// change them. It refuses what Write refuses.
func (f Files) Compare(folder string) ([]Change, error) {
	old, err := f.read(folder)
	if err != nil {
		return nil, err
	}
	return f.changesFrom(old), nil
}

// IsName reports whether a golden file can have a name.
func IsName(name string) bool { return ourNames.MatchString(name) }

// CompareStored is Compare for golden files that are in no folder, by their names. Messages call them where.
func (f Files) CompareStored(where string, stored map[string][]byte) ([]Change, error) {
	old := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		text, writers := decoded(stored[name])
		if len(writers) == 0 {
			continue
		}
		if !slices.ContainsFunc(writers, f.mayBe) {
			return nil, fmt.Errorf("%s has the golden files of the cluster %s, and this is %s", where, writers[0], f.Cluster)
		}
		old[name] = text
	}
	if len(old) == 0 {
		return nil, fmt.Errorf("%s has no golden files", where)
	}
	return f.changesFrom(old), nil
}

// InPlaceOf returns the changes that lead to f from where changes lead to other.
func (f Files) InPlaceOf(other Files, changes []Change) []Change {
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
func (f Files) Write(folder string) ([]Change, error) {
	changes, err := f.Compare(folder)
	if err != nil {
		return nil, err
	}
	if err := f.refuseOthers(folder, changes); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return nil, err
	}
	for _, c := range changes {
		if c.New == "" {
			continue
		}
		file := filepath.Join(folder, c.Name)
		if err := durable.Replace(file, []byte(c.New)); err != nil {
			return nil, err
		}
		_ = os.Chmod(file, 0o644) // some file systems have no modes
	}
	for _, c := range changes { // last, so that a run that is killed leaves a folder that is known as ours
		if c.New == "" {
			if err := os.Remove(filepath.Join(folder, c.Name)); err != nil {
				return nil, err
			}
		}
	}
	return changes, nil
}

// refuseOthers refuses to replace a file of the user's that has the name of a new golden file. A golden file that has
// lost its header is still known, because every folder has it or Machines lists it.
func (f Files) refuseOthers(folder string, changes []Change) error {
	list := f.Texts[Machines]
	if i := slices.IndexFunc(changes, func(c Change) bool { return c.Name == Machines }); i >= 0 {
		list = changes[i].Old
	}
	for _, c := range changes {
		known := c.Name == Machines || c.Name == Scripts || strings.Contains(list, "\n"+c.Name+":")
		if !known && strings.TrimSpace(c.Old) != "" && !headers.MatchString(c.Old) {
			return fmt.Errorf("%s is not from gen golden, which needs that name now: move it elsewhere", filepath.Join(folder, c.Name))
		}
	}
	return nil
}

// read returns the golden files in a folder.
func (f Files) read(folder string) (map[string]string, error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("the golden files cannot be read: %w", err)
	}
	texts := map[string]string{}
	ours := false
	stranger := ""
	for _, e := range entries {
		name, file := e.Name(), filepath.Join(folder, e.Name())
		if stranger == "" && !strings.HasPrefix(name, ".") {
			stranger = name
		}
		if !IsName(name) {
			continue
		}
		if !e.Type().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file: move it elsewhere, or choose another -out", file)
		}
		data, err := decode.ReadFile(file, maxSize)
		if err != nil {
			return nil, fmt.Errorf("the golden file %s cannot be read: %w", file, err)
		}
		text, writers := decoded(data)
		if len(writers) > 0 && !slices.ContainsFunc(writers, f.mayBe) {
			return nil, fmt.Errorf("%s has the golden files of the cluster %s, and this is %s: give each cluster its own -out; if that "+
				"cluster no longer exists, delete the directory", folder, writers[0], f.Cluster)
		}
		ours = ours || len(writers) > 0
		if len(writers) > 0 || f.Texts[name] != "" {
			texts[name] = text
		}
	}
	if !ours && stranger != "" {
		return nil, fmt.Errorf("%s has other files, such as %s, and none that gen golden wrote: choose a new or empty directory with -out",
			folder, stranger)
	}
	return texts, nil
}

// decoded returns a golden file as gen wrote it, and the clusters in its headers.
func decoded(data []byte) (text string, writers []Cluster) {
	text = strings.ReplaceAll(strings.TrimPrefix(string(decode.ToUTF8(data)), "\ufeff"), "\r\n", "\n")
	for _, found := range headers.FindAllStringSubmatch(text, -1) {
		writers = append(writers, Cluster{found[1], found[2]})
	}
	return strings.TrimRight(text, "\n") + "\n", writers
}

func (c Cluster) mayBe(other Cluster) bool {
	return c.Name == other.Name && (c.Fingerprint == other.Fingerprint || c.Fingerprint == "" || other.Fingerprint == "")
}

// Diff returns the change as a unified diff. Like git, it names the section in which each hunk starts.
func (c Change) Diff(folder string) string {
	name := filepath.ToSlash(filepath.Join(folder, c.Name))
	_, hunks, _ := strings.Cut(string(diff.Diff(name, []byte(c.Old), name, []byte(c.New))), "\n") // the first line repeats the names
	old := slices.Collect(strings.Lines(c.Old))
	var out strings.Builder
	for line := range strings.Lines(hunks) {
		if strings.HasPrefix(line, "@@") && c.Name != Machines {
			for _, above := range slices.Backward(old[:hunkStart(line)]) {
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
