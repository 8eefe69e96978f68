package diff

import (
	"bytes"
	"path"
	"slices"

	"muster/internal/generate/redact"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// PrivateFiles returns what a tree has and its redacted render lacks. A later comparison masks that text.
func PrivateFiles(tree, redacted []outdir.File) map[string]outdir.PrivateFile {
	public := map[string]outdir.File{}
	for _, f := range redacted {
		public[f.Path] = f
	}
	private := map[string]outdir.PrivateFile{}
	for _, f := range tree {
		if !hasPrintableLines(f.Path) {
			continue
		}
		counterpart, exists := public[f.Path]
		if !exists {
			private[f.Path] = outdir.PrivateFile{Name: true}
			continue
		}
		text, publicText := f.Bytes(), counterpart.Bytes()
		if bytes.Equal(text, publicText) {
			continue
		}
		if !isText(text) || string(publicText) == redact.Mark+"\n" {
			private[f.Path] = outdir.PrivateFile{}
		} else if lines := redact.PrivateLines(string(text), string(publicText)); len(lines) > 0 {
			private[f.Path] = outdir.PrivateFile{Lines: lines}
		}
	}
	return private
}

// hasPrintableLines is false for the files that a comparison only describes.
func hasPrintableLines(name string) bool {
	machine, _ := layout.Split(name)
	_, isProgram := layout.Architecture(name)
	return !isDocument(name) && name != path.Join(machine, layout.Seed) && !isProgram && !layout.IsFetched(name)
}

// PrivateSettings returns the directories of the machines whose settings differ in the redacted render.
func PrivateSettings(machines, redacted []plan.Machine) (folders []string) {
	public := map[string][]byte{}
	for _, m := range redacted {
		public[m.Folder()] = describe(m.Config)
	}
	for _, m := range machines {
		if !bytes.Equal(describe(m.Config), public[m.Folder()]) {
			folders = append(folders, m.Folder())
		}
	}
	slices.Sort(folders)
	return folders
}
