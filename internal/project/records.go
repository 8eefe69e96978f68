package project

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/durable"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/inspect/golden"
	"muster/internal/outdir"
	"muster/internal/spec"
)

// inputRecordFile is the name of the input record in a directory of golden files.
const inputRecordFile = ".muster-inputs.json"

// inputRecord lists the inputs that were public when golden files or an output directory were written. It never
// contains the name of a private file. Such a name can be private too, and a renamed or newly decrypted file has no
// known name.
type inputRecord struct {
	Cluster string `json:"cluster"`
	// Git is true if the golden files were ever written in a git repository.
	Git bool `json:"git"`
	outdir.Inputs

	file string
	// missing is true if the golden files have no valid input record, for example because an earlier release wrote
	// them.
	missing bool
}

// inputRecordDirs returns the directories that may contain an input record:
//
//   - the directories in named
//   - the subdirectories of each directory from a spec file up to the root of its work tree
//   - the subdirectories of any golden* directory among those
func inputRecordDirs(specFiles []string, named ...string) (dirs []string) {
	for _, file := range specFiles {
		root := enclosingWorkTree(file).root
		for below := file; isInsideDir(below, root); below = filepath.Dir(below) {
			for _, dir := range subdirectories(filepath.Dir(below)) {
				dirs = append(dirs, dir)
				if strings.HasPrefix(filepath.Base(dir), DefaultGoldenDir) {
					dirs = append(dirs, subdirectories(dir)...)
				}
			}
		}
	}
	return append(slices.DeleteFunc(named, func(dir string) bool { return dir == "" }), dirs...)
}

func subdirectories(dir string) (all []string) {
	entries, _ := os.ReadDir(dir) // an unreadable directory has no usable record
	for _, e := range entries {
		if e.IsDir() || e.Type()&os.ModeSymlink != 0 {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	return all
}

// readInputRecords returns the input records of a cluster, or of all clusters if cluster is empty.
func readInputRecords(dirs []string, cluster string, read func(dir string) (inputRecord, bool)) (all []inputRecord) {
	seen := map[string]bool{}
	for _, dir := range dirs {
		real := realPath(dir)
		if seen[real] {
			continue
		}
		seen[real] = true
		if r, found := read(dir); found && (cluster == "" || r.Cluster == cluster) {
			all = append(all, r)
		}
	}
	return all
}

func readGoldenRecord(dir string) (inputRecord, bool) {
	r := inputRecord{file: filepath.Join(dir, inputRecordFile)}
	cluster, found := golden.ReadClusterID(dir)
	if !found {
		return inputRecord{}, false
	}
	data, err := decode.ReadFile(r.file, decode.MaxSourceSize)
	if err != nil || json.Unmarshal(decode.ToUTF8(data), &r) != nil {
		return inputRecord{Cluster: cluster.Name, file: r.file, missing: true}, true
	}
	return r, true
}

func readOutputDirRecord(dir string) (inputRecord, bool) {
	manifest, err := outdir.PeekManifest(dir)
	if err != nil || manifest.Cluster == nil || manifest.Origin == nil || manifest.Origin.Privacy == nil {
		return inputRecord{}, false
	}
	file := filepath.Join(dir, outdir.ManifestName)
	return inputRecord{Cluster: manifest.Cluster.Name, Inputs: manifest.Origin.Privacy.Inputs, file: file}, true
}

// pathForRecord returns the path of a file in an input record. The path is the same in every clone, and does not
// depend on the working directory.
func (pr *privacyClassifier) pathForRecord(file string) string {
	name, err := filepath.Rel(pr.base, realPath(file))
	if err != nil { // the file is on another drive
		return realPath(file)
	}
	return filepath.ToSlash(name)
}

// classifyInputs lists the public inputs of a render, and records whether any input was private.
func (p *Project) classifyInputs(r *generate.Result) (inputs outdir.Inputs) {
	pr := p.privacyClassifier()
	isPublic := func(file string) bool {
		public := pr.reasonIfMaybePrivate(file) == ""
		if public {
			inputs.PublicInputs = append(inputs.PublicInputs, pr.pathForRecord(file))
		}
		return public
	}
	for _, f := range p.SpecLayers().DescribeFiles(r) {
		switch {
		case !p.PublicSpec:
			inputs.PrivateSpec = !isPublic(f.Name) || inputs.PrivateSpec
		case !isPiped(f.Name) && pr.project != nil && pr.project.contains(realPath(f.Name)):
			inputs.PublicInputs = append(inputs.PublicInputs, pr.pathForRecord(f.Name))
		}
	}
	for _, file := range p.referencedFiles(r) {
		if !isPublic(file) {
			inputs.PrivateFiles = true
		}
	}
	for _, file := range r.ProfileFiles() { // a profile is never redacted, so it is only listed if it is public
		isPublic(file)
	}
	slices.Sort(inputs.PublicInputs)
	inputs.PublicInputs = slices.Compact(inputs.PublicInputs)
	return inputs
}

// referencedFiles returns the files that the spec refers to. It omits files that are always secret because of their
// spec field or file mode.
func (p *Project) referencedFiles(r *generate.Result) (files []string) {
	secret := r.SecretFiles(p.Spec)
	for _, name := range slices.Concat(r.FilesRead, r.FilesWithheld) {
		if file := spec.Beside(p.Spec, name); !slices.Contains(secret, file) {
			files = append(files, file)
		}
	}
	p.privacyClassifier().prefetch(files...)
	return files
}

// newGoldenRecord returns the input record for the golden files in dir, or nil if an input cannot be classified.
func (p *Project) newGoldenRecord(r *generate.Result, dir string) *inputRecord {
	pr := p.privacyClassifier()
	next := &inputRecord{Cluster: r.Cluster.Metadata.Name.V, Inputs: p.classifyInputs(r)}
	if pr.firstErr != nil {
		return nil
	}
	previous, _ := readGoldenRecord(dir)
	next.Git = previous.Git || (pr.project != nil && pr.project.hasGit)
	return next
}

// WriteRecord writes the input record next to the golden files in dir. The golden files must be up to date.
func (g GoldenComparison) WriteRecord(dir string) error {
	if g.record == nil {
		return nil
	}
	data, err := json.MarshalIndent(g.record, "", "  ")
	if err != nil {
		return err
	}
	data = append(data, '\n')
	file := filepath.Join(dir, inputRecordFile)
	old, _ := os.ReadFile(file) // an unreadable record is replaced
	if bytes.Equal(bytes.ReplaceAll(old, []byte("\r\n"), []byte("\n")), data) {
		return nil
	}
	if err := durable.Replace(file, data); err != nil {
		return err
	}
	_ = os.Chmod(file, 0o644) // some file systems do not support file modes
	return nil
}
