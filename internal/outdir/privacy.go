package outdir

// Inputs records which input files of a render were public. It never contains the name of a private file.
type Inputs struct {
	// PrivateSpec is true if a spec file was private. PrivateFiles is true if a file that the spec refers to was
	// private.
	PrivateSpec  bool `json:"privateSpec,omitempty"`
	PrivateFiles bool `json:"privateFiles,omitempty"`
	// PublicInputs are the paths of the public files. They are slash-separated, and relative to the directory of the
	// spec file that defines the nodes.
	PublicInputs []string `json:"publicInputs,omitempty"`
}

// HasPrivate reports whether any input was private.
func (i Inputs) HasPrivate() bool { return i.PrivateSpec || i.PrivateFiles }

// Privacy records which parts of the output came from private inputs, so they stay hidden after those inputs are gone.
// Earlier releases left it empty if all inputs were public. A digest of the private inputs would be smaller, but would
// help to guess them, and would hide every old line after any private change.
type Privacy struct {
	Inputs
	// Files holds the files that contain private text, keyed by path in the output directory. Boot configs are not
	// listed.
	Files map[string]PrivateFile `json:"files,omitempty"`
	// Settings lists the directories of the machines whose boot configs contain private users, names or other
	// settings.
	Settings []string `json:"settings,omitempty"`
}

// PrivateFile describes which parts of a file are private.
type PrivateFile struct {
	// Name is true if the file's path is private too.
	Name bool `json:"name,omitempty"`
	// Lines lists the private lines, starting at 1. If it is empty, the whole file is private.
	Lines []int `json:"lines,omitempty"`
}

// PeekManifest is like Read, but is safe for a directory that gen may not own. It changes nothing, and does not
// complete an interrupted write.
func PeekManifest(dir string) (Manifest, error) {
	m, _, err := (&folder{path: dir, name: dir}).loadManifest()
	return m, err
}
