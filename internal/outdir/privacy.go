package outdir

// Inputs says which files a render was made from. It names no private file.
type Inputs struct {
	// PrivateSpec is true if a spec file was private, and PrivateFiles if a file that the spec names was.
	PrivateSpec  bool `json:"privateSpec,omitempty"`
	PrivateFiles bool `json:"privateFiles,omitempty"`
	// PublicInputs are slash-separated, and relative to the directory of the spec file that has the nodes.
	PublicInputs []string `json:"publicInputs,omitempty"`
}

// Privacy records what was private when a tree was written, so that it stays private after its source is gone. It is empty if all
// inputs were public.
type Privacy struct {
	Inputs
	// Files has the files with private text, by their paths in the tree. Boot configs are not listed.
	Files map[string]PrivateFile `json:"files,omitempty"`
	// Settings are the directories of the machines whose boot configs have private users, names or other settings.
	Settings []string `json:"settings,omitempty"`
}

// PrivateFile says which part of a file is private.
type PrivateFile struct {
	// Name is true if the file's path is private too.
	Name bool `json:"name,omitempty"`
	// Lines count from 1. Without any, the whole file is private.
	Lines []int `json:"lines,omitempty"`
}

// PeekManifest is Read for a directory that may be anybody's. It changes nothing, and does not finish a run that was killed.
func PeekManifest(dir string) (Manifest, error) {
	m, _, err := (&folder{path: dir, name: dir}).loadManifest()
	return m, err
}
