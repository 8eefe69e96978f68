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

// bootFiles are the files of a machine's folder that it boots with.
var bootFiles = []string{render.UserData, render.IgnitionConfig, render.MetaData, render.NetworkConfig}

// LargestFile is in bytes. It has room for the largest binary in base64.
const LargestFile = 256 << 20

// ReadFolder returns the files that a machine boots with, and nothing if folder is none, or is not a machine's.
func ReadFolder(folder string) (files []render.File, err error) {
	for _, name := range bootFiles {
		name = filepath.Join(folder, name)
		if _, err := os.Stat(name); err != nil {
			continue
		}
		data, err := decode.ReadFile(name, LargestFile)
		if err != nil {
			return nil, err
		}
		files = append(files, render.File{Name: name, Data: data})
	}
	return files, nil
}

// Stored returns a boot config that was read from files. What it fetches may be in the folder files next to them.
func Stored(files []render.File) BootConfig {
	fetched := func(onMachine string) ([]byte, error) {
		below := filepath.FromSlash(layout.Embedded(path.Clean("/" + onMachine)))
		return decode.ReadFile(filepath.Join(filepath.Dir(files[0].Name), below), LargestFile)
	}
	return BootConfig{files: files, fetched: fetched}
}

// Choice is some files of a machine in the tree of a result.
type Choice struct {
	Machine plan.Machine
	paths   []string
}

// Choose returns the files that a machine boots with.
func Choose(m plan.Machine) Choice {
	c := Choice{Machine: m}
	for _, file := range bootFiles {
		c.paths = append(c.paths, m.Folder()+"/"+file)
	}
	return c
}

// Find reports whether a result has the very same files for one of its machines.
func Find(result *generate.Result, files []render.File) (c Choice, found bool) {
	folder := ""
	for _, wanted := range files {
		data := wanted.Data
		if decoded, err := base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(data)); err == nil {
			data = decoded
		}
		i := slices.IndexFunc(result.Tree, func(f outdir.File) bool {
			_, embedded := layout.PathOnMachine(f.Path)
			owner := ownerOf(f)
			return !embedded && owner != "" && (folder == "" || owner == folder) && int(f.Size()) == len(data) &&
				bytes.Equal(f.Bytes(), data)
		})
		if i < 0 {
			return Choice{}, false
		}
		folder = ownerOf(result.Tree[i])
		c.paths = append(c.paths, result.Tree[i].Path)
	}
	c.Machine = result.Machines[slices.IndexFunc(result.Machines, func(m plan.Machine) bool { return m.Folder() == folder })]
	return c, true
}

func ownerOf(f outdir.File) (folder string) {
	folder, _ = layout.SplitMachineDir(strings.TrimPrefix(f.Path, layout.PXEDir+"/"))
	return folder
}

// In returns the files as a result has them.
func (c Choice) In(result *generate.Result) (b BootConfig) {
	for _, name := range c.paths {
		if i := slices.IndexFunc(result.Tree, func(f outdir.File) bool { return f.Path == name }); i >= 0 {
			b.files = append(b.files, render.File{Name: name, Data: result.Tree[i].Bytes()})
		}
	}
	b.fetched = func(onMachine string) ([]byte, error) {
		return result.File(c.Machine, layout.Embedded(onMachine)).Bytes(), nil
	}
	return b
}
