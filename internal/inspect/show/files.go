package show

import (
	"os"
	"path/filepath"

	"muster/internal/decode"
	"muster/internal/generate"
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

// FilesOf returns the files that a machine of a result boots with.
func FilesOf(result *generate.Result, m plan.Machine) (files []render.File) {
	for _, file := range bootFiles {
		if f := result.File(m, file); f.Path != "" {
			files = append(files, render.File{Name: f.Path, Data: f.Bytes()})
		}
	}
	return files
}
