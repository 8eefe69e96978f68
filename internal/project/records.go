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

// recordName is the record in a directory of golden files.
const recordName = ".muster-inputs.json"

// record says which inputs were public when golden files or an output directory were written. It never names a private file.
type record struct {
	Cluster string `json:"cluster"`
	// Git is true if the golden files were ever written in a git repository.
	Git bool `json:"git"`
	outdir.Inputs

	file string
	// missing is true for golden files whose record is absent or damaged, such as those of earlier releases.
	missing bool
}

func (r record) hadPrivate() bool { return r.PrivateSpec || r.PrivateFiles }

// recordFolders returns where records may be: in the named directories, in the subdirectories of each directory between a spec
// file and the root of its tree, and one level deeper in golden*/.
func recordFolders(specFiles []string, named ...string) (folders []string) {
	for _, file := range specFiles {
		root := treeAround(file).root
		for below := file; isBelow(below, root); below = filepath.Dir(below) {
			for _, folder := range subdirectories(filepath.Dir(below)) {
				folders = append(folders, folder)
				if strings.HasPrefix(filepath.Base(folder), UsualGolden) {
					folders = append(folders, subdirectories(folder)...)
				}
			}
		}
	}
	return append(slices.DeleteFunc(named, func(folder string) bool { return folder == "" }), folders...)
}

func subdirectories(folder string) (all []string) {
	entries, _ := os.ReadDir(folder) // a directory that cannot be read has no record for us
	for _, e := range entries {
		if e.IsDir() || e.Type()&os.ModeSymlink != 0 {
			all = append(all, filepath.Join(folder, e.Name()))
		}
	}
	return all
}

// readRecords returns the records of a cluster. If the spec gives no name, it returns those of all clusters.
func readRecords(folders []string, cluster string, read func(folder string) (record, bool)) (all []record) {
	seen := map[string]bool{}
	for _, folder := range folders {
		real := realPath(folder)
		if seen[real] {
			continue
		}
		seen[real] = true
		if r, found := read(folder); found && (cluster == "" || r.Cluster == cluster) {
			all = append(all, r)
		}
	}
	return all
}

func readGoldenRecord(folder string) (record, bool) {
	r := record{file: filepath.Join(folder, recordName)}
	cluster, found := golden.ClusterIn(folder)
	if !found {
		return record{}, false
	}
	data, err := decode.ReadFile(r.file, decode.MaxSourceSize)
	if err != nil || json.Unmarshal(decode.UTF8(data), &r) != nil {
		return record{Cluster: cluster.Name, file: r.file, missing: true}, true
	}
	return r, true
}

func readOutRecord(folder string) (record, bool) {
	manifest, err := outdir.Peek(folder)
	if err != nil || manifest.Cluster == nil || manifest.Origin == nil || manifest.Origin.Privacy == nil {
		return record{}, false
	}
	file := filepath.Join(folder, outdir.ManifestName)
	return record{Cluster: manifest.Cluster.Name, Inputs: manifest.Origin.Privacy.Inputs, file: file}, true
}

// recordedName is the same in every clone, and from every directory.
func (pr *privacy) recordedName(file string) string {
	name, err := filepath.Rel(pr.base, realPath(file))
	if err != nil { // on another drive
		return realPath(file)
	}
	return filepath.ToSlash(name)
}

// inputsOf sorts the inputs of a result into public and private ones.
func (p *Project) inputsOf(r *generate.Result) (inputs outdir.Inputs) {
	pr := p.privacy()
	isPublic := func(file string) bool {
		public := pr.maybePrivate(file) == ""
		if public {
			inputs.PublicInputs = append(inputs.PublicInputs, pr.recordedName(file))
		}
		return public
	}
	for _, f := range p.Layers().Each(r) {
		switch {
		case !p.PublicSpec:
			inputs.PrivateSpec = !isPublic(f.Name) || inputs.PrivateSpec
		case !isPiped(f.Name) && pr.project != nil && pr.project.has(realPath(f.Name)):
			inputs.PublicInputs = append(inputs.PublicInputs, pr.recordedName(f.Name))
		}
	}
	for _, file := range p.namedFiles(r) {
		if !isPublic(file) {
			inputs.PrivateFiles = true
		}
	}
	for _, file := range r.ProfileFiles() { // a profile is never redacted
		isPublic(file)
	}
	slices.Sort(inputs.PublicInputs)
	inputs.PublicInputs = slices.Compact(inputs.PublicInputs)
	return inputs
}

// namedFiles returns the files that the spec names, except for those that are secret by their field or mode.
func (p *Project) namedFiles(r *generate.Result) (files []string) {
	secret := r.SecretFiles(p.Spec)
	for _, name := range slices.Concat(r.FilesRead, r.FilesWithheld) {
		if file := spec.Beside(p.Spec, name); !slices.Contains(secret, file) {
			files = append(files, file)
		}
	}
	p.privacy().expect(files...)
	return files
}

// goldenRecord returns the record for golden files, or nil if gen cannot tell what is public.
func (p *Project) goldenRecord(r *generate.Result, folder string) *record {
	pr := p.privacy()
	next := &record{Cluster: r.Cluster.Metadata.Name.V, Inputs: p.inputsOf(r)}
	if pr.unknown != nil {
		return nil
	}
	previous, _ := readGoldenRecord(folder)
	next.Git = previous.Git || (pr.project != nil && pr.project.hasGit)
	return next
}

// WriteRecord stores which inputs were public next to the golden files, which must be up to date.
func (g Golden) WriteRecord(folder string) error {
	if g.record == nil {
		return nil
	}
	data, err := json.MarshalIndent(g.record, "", "  ")
	if err != nil {
		return err
	}
	data = append(data, '\n')
	file := filepath.Join(folder, recordName)
	old, _ := os.ReadFile(file) // it is replaced if it cannot be read
	if bytes.Equal(bytes.ReplaceAll(old, []byte("\r\n"), []byte("\n")), data) {
		return nil
	}
	if err := durable.Replace(file, data); err != nil {
		return err
	}
	_ = os.Chmod(file, 0o644) // some file systems have no modes
	return nil
}
