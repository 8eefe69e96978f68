// Package generate owns the way from a spec to the tree of out/. It reads the files that the spec names, runs
// the stages in order, and packages the documents. It writes nothing and prints nothing.
//
// All boot configs are kept in memory until the last one is encoded, because only an encoder finds some problems, and
// a spec with an error must not change out/.
package generate

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate/redact"
	"muster/internal/generate/snippet"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/profiles"
)

// Result is what a spec gives.
type Result struct {
	Cluster  *spec.Cluster
	Machines []plan.Machine
	// Tree has every file of out/ except the manifest.
	Tree []outdir.File
	// Input is what the plans of Machines were made from.
	Input plan.Input
	// SpecSHA256 is a digest of the spec and of the files that it names. It does not depend on where these files are.
	SpecSHA256 string
	// SpecFileSHA256 is the digest of the spec as it was saved, as sha256sum prints it.
	SpecFileSHA256 string
	// Sources are the files that were read, by the name that problems show. The printer quotes them.
	Sources map[string][]byte
	// Profiles are the texts of the profiles, by their name in the spec.
	Profiles map[string]*profiles.MergedYAML
	// FilesRead and FilesWithheld are the other files that the spec names, by their names there: those that the run has
	// read, and those that it did without.
	FilesRead, FilesWithheld []string
	// Unredacted are the places of the texts that Options.Private calls secret, and for which there is no placeholder.
	Unredacted []problem.At
	// AcceptedChanges are the entries of check.accept for breaking changes. Unlike Cluster, they are never redacted.
	AcceptedChanges []spec.Value[string]
	// AcceptedTracked are the entries of check.accept for credentials that git may track. They are never redacted either.
	AcceptedTracked []spec.Value[string]

	// secretFiles are the clean names of the files that are secret by their field or mode.
	secretFiles map[string]bool
}

// Format prints a summary without the spec's text, which may have a password's hash.
func (r Result) Format(f fmt.State, _ rune) {
	_, _ = fmt.Fprintf(f, "%d machines, %d files", len(r.Machines), len(r.Tree))
}

// Replan plans one machine again, for a changed cluster and changed profiles. It reports no problems, because gen explain
// makes these values up.
func (r *Result) Replan(c *spec.Cluster, loaded map[string]*profiles.Profile, index int) plan.Machine {
	again := r.Input
	again.Cluster = c
	again.Profiles = loaded
	again.Only = &index
	return plan.Build(again, &problem.List{})[0]
}

// Source is a spec, and the way to the files that it names.
type Source struct {
	// Name is what problems call the spec. The paths in the spec start from its folder.
	Name string
	Text []byte
	// ReadFile gets such a path, joined with that folder.
	ReadFile decode.ReadFunc
}

// From runs all stages on a spec. problems gets the faults of the spec. The error is for everything else, for example
// secrets that cannot be read. Result is complete only if there is neither.
func From(source Source, options Options, problems *problem.List) (*Result, error) {
	g := read(source, options, true, problems)
	err := g.run()
	g.SpecFileSHA256 = fmt.Sprintf("%x", sha256.Sum256(source.Text))
	g.accepted.ReportUnused(problems, err == nil && !problems.Failed() && !options.PlanOnly && len(g.FilesWithheld) == 0)
	return &g.Result, err
}

// run runs the stages after the rules, unless the spec has errors.
func (g *generator) run() (err error) {
	if g.problems.Failed() {
		g.snippets.ReportProblems(g.Cluster, nil, g.problems)
		return nil
	}
	if g.options.Edit != nil {
		g.options.Edit(g.Cluster, g.problems)
	}
	g.Input.Emulated = g.options.Emulated != nil && g.options.Emulated(g.Cluster)
	if err := g.hasPrograms(); err != nil {
		return err
	}
	if g.Input.Rendezvous, err = g.rendezvous(); err != nil {
		return err
	}
	if g.options.Only == nil { // otherwise the other run has checked the plans
		g.plan()
	}
	if g.options.Redacted && !g.problems.Failed() {
		if err := g.replanWithoutSecrets(); err != nil {
			return err
		}
	}
	if g.problems.Failed() {
		return nil
	}
	if g.options.PlanOnly {
		for i, m := range g.Machines {
			g.Machines[i] = withCommentsIfTheyFit(m) // gen apply writes what a new machine would get
		}
		return nil
	}
	if g.options.Only != nil {
		g.alignWithOriginalPlans(g.options.Only)
	}
	err = g.documents()
	g.SpecSHA256 = g.digest()
	return err
}

func (g *generator) plan() {
	g.Machines = plan.Build(g.Input, g.problems)
	defer g.snippets.ReportProblems(g.Cluster, g.Machines, g.problems) // their errors do not keep the advice back
	if !g.problems.Failed() {
		g.checkPlans()
		g.reportLargeFileCopies()
	}
}

// digest is the digest of everything that the user wrote. Built-in profiles belong to gen.
func (g *generator) digest() string {
	parts := map[string][]byte{}
	for name, text := range g.Sources {
		if isBuiltin(name, text) {
			continue
		}
		below, err := filepath.Rel(spec.Beside(g.path, "."), name)
		if name == g.path || err != nil {
			below = "" // the spec may be called as it likes
		}
		parts["source "+below] = text
	}
	for _, name := range g.referencedFileNames() {
		parts["file "+name], _ = g.readFile(name) // one that cannot be read is a problem of the spec
	}
	all := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		fmt.Fprintf(all, "%q %x\n", name, sha256.Sum256(parts[name]))
	}
	return hex.EncodeToString(all.Sum(nil))
}

// isBuiltin reports whether one of Sources is a built-in profile.
func isBuiltin(name string, text []byte) bool {
	builtin, err := profiles.Builtin.ReadFile(name)
	return err == nil && bytes.Equal(builtin, text)
}

// read decodes and validates a spec. Without beside it does not need the files that the spec names, except profiles.
func read(source Source, options Options, beside bool, problems *problem.List) *generator {
	path, data := source.Name, decode.ToUTF8(source.Text)
	problems.File = path
	g := &generator{
		path: path, read: source.ReadFile, problems: problems, options: options, programs: map[string]node.Program{},
		snippets: &snippet.Set{},
		Result:   Result{Cluster: &spec.Cluster{}, Sources: map[string][]byte{path: data}, Profiles: map[string]*profiles.MergedYAML{}},
	}
	decode.Into(g.Cluster, data, problems)
	g.accepted = g.Cluster.ApplyAcceptList(problems)
	g.AcceptedChanges = g.accepted.BreakingChanges
	g.AcceptedTracked = g.accepted.TrackedFiles
	if beside && g.refuseTooManyNodes() { // commands for a running cluster work at any size
		return g
	}
	g.announceReferencedFiles()
	loaded := g.profiles()
	facts := factsOf(loaded)
	if options.Redacted {
		g.refusePrivateProfiles()
	}
	g.secretFiles = redact.SecretFileNames(g.Cluster)
	ofValues := problems
	if !beside { // defaults follow from the values that are at hand
		ofValues = &problem.List{}
	}
	g.Cluster.MergeValuesFiles(g.readFile, ofValues)
	g.Cluster.Default(facts)
	if beside {
		facts.ReadFile, facts.Now = g.readFile, options.Now
		g.measureAhead()
		g.snippets = snippet.Read(g.Cluster, loaded, path, g.readFile)
		facts.Snippets = g.snippets.ContentByTarget()
		problems.Claim = g.snippets.ClaimProblem
	}
	g.Cluster.Validate(facts, problems)
	g.recordReferencedFiles()
	g.Input = plan.Input{Cluster: g.Cluster, Profiles: loaded, ReadFile: g.readFileOrPlaceholder, Restore: options.Restore}
	g.Input.Snippets = g.snippets.MergeByTarget()
	return g
}

// generator is one run.
type generator struct {
	Result
	path     string
	read     decode.ReadFunc
	problems *problem.List
	// accepted silences problems of which the user knows better.
	accepted *spec.AcceptList
	options  Options
	snippets *snippet.Set
	// programs are the builds of the rendezvous by architecture, as far as they were needed.
	programs  map[string]node.Program
	measuring sync.Mutex
	// beside are the files that the spec names. Rules and plans get the same contents.
	beside sync.Map
	// withheldAt are the places in the spec that name a file which the run does without.
	withheldAt []problem.At
}

// profiles reads every profile that a target names. If a profile cannot be read, that is a problem at the line that
// names it, and the validator says nothing of the targets that use it.
func (g *generator) profiles() map[string]*profiles.Profile {
	loaded := map[string]*profiles.Profile{}
	tried := map[string]bool{}
	for _, t := range g.Cluster.Targets() {
		name := t.Profile.V
		if !t.Profile.Set || tried[name] {
			continue
		}
		tried[name] = true
		if p := g.profile(t.Profile); p != nil {
			loaded[name] = p
		}
	}
	return loaded
}

// profile reads one profile. It leaves an unknown built-in name to the validator, which proposes the right one.
func (g *generator) profile(name spec.Value[string]) *profiles.Profile {
	file, data, err := profiles.Find(name.V)
	if profiles.IsPath(name.V) {
		file = spec.Beside(g.path, name.V)
		data, err = g.read(file, decode.MaxSize)
	} else if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		g.problems.Errorf(name.At, spec.UnreadableFileAdvice("profile", err), "the profile cannot be read: %v", err)
		return nil
	}
	data = decode.ToUTF8(data)
	p, text := readProfile(g.read, data, file, g.problems, (*profiles.Profile).Check)
	if p != nil {
		p.UseAliasImage(name.V)
	}
	if text != nil {
		g.Profiles[name.V] = text
		maps.Copy(g.Sources, text.Files)
	}
	g.Sources[file] = data
	return p
}

// factsOf returns what the validator needs to know of the profiles.
func factsOf(loaded map[string]*profiles.Profile) spec.Facts {
	facts := spec.Facts{Builtin: profiles.AllNames(), Profiles: map[string]spec.ProfileFacts{}}
	for name, p := range loaded {
		facts.Profiles[name] = spec.FactsOf(p, plan.RuntimeOf(p).Socket)
	}
	return facts
}

// SpecIn reports whether a file that was read is in a folder. Such a folder cannot have the documents.
func (r *Result) SpecIn(folder string) bool {
	for name := range r.Sources {
		if _, inside := InFolder(name, folder); inside {
			return true
		}
	}
	return false
}

// InFolder returns the path of a file below a folder, and reports whether the file is in it. It compares the names,
// and also where they lead, because the current folder may have been reached by a symlink. Neither has to exist.
func InFolder(file, folder string) (below string, inside bool) {
	root, errRoot := filepath.Abs(folder)
	full, errFull := filepath.Abs(file)
	if errRoot != nil || errFull != nil {
		return "", false
	}
	if below, err := filepath.Rel(root, full); err == nil && filepath.IsLocal(below) {
		return below, true
	}
	below, err := filepath.Rel(physical(root), physical(full))
	return below, err == nil && filepath.IsLocal(below)
}

// physical returns an absolute path without symlinks, as far as the path exists.
func physical(path string) string {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	above := filepath.Dir(path)
	if above == path {
		return path
	}
	return filepath.Join(physical(above), filepath.Base(path))
}
