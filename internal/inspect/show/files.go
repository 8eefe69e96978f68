package show

import (
	"bytes"
	"encoding/base64"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
)

// bootFileNames are the files in a machine's output directory that the machine boots from.
var bootFileNames = []string{render.UserData, render.IgnitionConfig, render.MetaData, render.NetworkConfig}

// MaxFileSize is the size limit for reading a file, in bytes. It is large enough for the largest binary in base64.
const MaxFileSize = 256 << 20

// ReadMachineDir returns the boot files in a machine's output directory. It returns no files if dir is not such a
// directory.
func ReadMachineDir(dir string) (files []render.File, err error) {
	for _, name := range bootFileNames {
		name = filepath.Join(dir, name)
		if _, err := os.Stat(name); err != nil {
			continue
		}
		data, err := decode.ReadFile(name, MaxFileSize)
		if err != nil {
			return nil, err
		}
		files = append(files, render.File{Name: name, Data: data})
	}
	return files, nil
}

// FromFiles returns a BootConfig for files that were read from disk. Copies of the files that the machine downloads
// are looked up in the adjacent files/ directory.
func FromFiles(files []render.File) BootConfig {
	fetched := func(onMachine string) ([]byte, error) {
		below := filepath.FromSlash(layout.Embedded(path.Clean("/" + onMachine)))
		return decode.ReadFile(filepath.Join(filepath.Dir(files[0].Name), below), MaxFileSize)
	}
	return BootConfig{files: files, readFetchedFile: fetched}
}

// FileSelection identifies some of a machine's output files by their paths in a generate.Result.
type FileSelection struct {
	Machine plan.Machine
	paths   []string
}

// SelectBootFiles selects the files that a machine boots from.
func SelectBootFiles(m plan.Machine) FileSelection {
	c := FileSelection{Machine: m}
	for _, file := range bootFileNames {
		c.paths = append(c.paths, m.Folder()+"/"+file)
	}
	return c
}

// FindIdenticalFiles searches a result for a machine whose output files have the same contents as the given files.
func FindIdenticalFiles(result *generate.Result, files []render.File) (c FileSelection, found bool) {
	dir := ""
	for _, wanted := range files {
		data := wanted.Data
		if decoded, err := base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(data)); err == nil {
			data = decoded
		}
		i := slices.IndexFunc(result.Tree, func(f outdir.File) bool {
			_, embedded := layout.PathOnMachine(f.Path)
			owner := machineDirOf(f)
			return !embedded && owner != "" && (dir == "" || owner == dir) && int(f.Size()) == len(data) &&
				bytes.Equal(f.Bytes(), data)
		})
		if i < 0 {
			return FileSelection{}, false
		}
		dir = machineDirOf(result.Tree[i])
		c.paths = append(c.paths, result.Tree[i].Path)
	}
	c.Machine = result.Machines[slices.IndexFunc(result.Machines, func(m plan.Machine) bool { return m.Folder() == dir })]
	return c, true
}

func machineDirOf(f outdir.File) (dir string) {
	dir, _ = layout.SplitMachineDir(strings.TrimPrefix(f.Path, layout.PXEDir+"/"))
	return dir
}

// BootConfigFrom returns a BootConfig with the contents that the selected files have in result.
func (c FileSelection) BootConfigFrom(result *generate.Result) (b BootConfig) {
	for _, name := range c.paths {
		if i := slices.IndexFunc(result.Tree, func(f outdir.File) bool { return f.Path == name }); i >= 0 {
			b.files = append(b.files, render.File{Name: name, Data: result.Tree[i].Bytes()})
		}
	}
	b.readFetchedFile = func(onMachine string) ([]byte, error) {
		return result.MachineFile(c.Machine, layout.Embedded(onMachine)).Bytes(), nil
	}
	return b
}
