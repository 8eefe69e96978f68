package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/golden"
)

// privacyClassifier decides whether each input file of a project is public or private. All commands use it, so they
// classify files consistently.
type privacyClassifier struct {
	// project is the project's directory tree. It is nil if several trees could be the project.
	project *workTree
	// base is the directory to which the paths in input records are relative.
	base    string
	git     *gitStatusResolver
	records func() []inputRecord

	mutex sync.Mutex
	// firstErr is the first error from privacyReason.
	firstErr error
	// placeholdersKept is set by acceptWithoutRecord.
	placeholdersKept bool
}

// privacyReason returns the reason why a file is private, or "" for a public file. An error means that gen cannot
// classify the file.
//
// A file is public if all of these hold, as docs/reference/redaction.md describes:
//
//   - The file is in the project.
//   - Git does not exclude the file.
//   - Git tracks the file, or no input record of an earlier run excludes it.
//
// An untracked file can be public, so that "git init", gen golden and "git add ." work in this order.
func (pr *privacyClassifier) privacyReason(file string) (string, error) {
	if isPiped(file) {
		return "it is piped in", nil
	}
	if pr.project == nil {
		return reasonAmbiguousProject, nil
	}
	state, err := pr.git.fileStatus(file)
	if err != nil {
		return "", fmt.Errorf("git cannot tell whether it ignores %s: %w", file, err)
	}
	inside := isInsideDir(realPath(file), pr.project.root)
	switch {
	case state.excludeReason != "":
		return state.excludeReason, nil
	case pr.project.hasGit && !inside:
		return "it is outside of the git repository", nil
	case pr.project.hasGit && state.tracked:
		return "", nil
	}
	return pr.untrackedPrivacyReason(file, inside)
}

const reasonAmbiguousProject = "the spec and its golden files are in several repositories, and gen cannot tell which one is public"

func (pr *privacyClassifier) untrackedPrivacyReason(file string, inside bool) (string, error) {
	records := pr.records()
	if _, err := os.Lstat(file); err != nil && (inside || !slices.ContainsFunc(records, inputRecord.HasPrivate)) {
		return "", nil // treat a missing file as public, so a misspelled name is still an error
	}
	name := pr.pathForRecord(file)
	lists := func(r inputRecord) bool { return slices.Contains(r.PublicInputs, name) }
	if !inside && !slices.ContainsFunc(records, lists) {
		return generate.ReasonOutsideProject, nil
	}
	for _, r := range records {
		if !lists(r) && (r.HasPrivate() || (r.Git && !pr.project.hasGit)) {
			return fmt.Sprintf("git does not track it, and %s does not list it as public (git add it if it has no secret)", r.file), nil
		}
	}
	i := slices.IndexFunc(records, func(r inputRecord) bool { return r.missing })
	if i >= 0 && !pr.project.hasGit && !pr.placeholdersKept {
		return "", fmt.Errorf("%s %w: run this command in a clone, or delete that directory if the project has no private file",
			filepath.Dir(records[i].file), errNoRecord)
	}
	return "", nil
}

var errNoRecord = errors.New("has no record of which files were public, and there is no git repository")

// acceptWithoutRecord clears errNoRecord for golden files from earlier releases, which have no input record. It does
// so only if the new golden files keep all placeholders, which shows that no private file was classified as public.
func (pr *privacyClassifier) acceptWithoutRecord(files golden.Files, changes []golden.Change) {
	if errors.Is(pr.firstErr, errNoRecord) && files.KeepsPlaceholders(changes) {
		pr.placeholdersKept = true
		pr.firstErr = nil
	}
}

// reasonIfKnownPrivate is like privacyReason, but returns "" for a file that cannot be classified. Callers must check
// firstErr before they print or write anything.
func (pr *privacyClassifier) reasonIfKnownPrivate(file string) string {
	why, _ := pr.classify(file) // classify stores the error in firstErr
	return why
}

// reasonIfMaybePrivate is like privacyReason, but treats a file that cannot be classified as private. Use it before
// printing.
func (pr *privacyClassifier) reasonIfMaybePrivate(file string) string {
	why, err := pr.classify(file)
	if err != nil {
		return err.Error()
	}
	return why
}

// classify calls privacyReason and records the first error. It is safe for concurrent use.
func (pr *privacyClassifier) classify(file string) (string, error) {
	pr.mutex.Lock()
	defer pr.mutex.Unlock()
	why, err := pr.privacyReason(file)
	pr.firstErr = cmp.Or(pr.firstErr, err)
	return why, err
}

// reportFirstError adds firstErr as a notice if the spec has errors. A failed classification may be the reason why a
// missing private file was reported as an error.
func (pr *privacyClassifier) reportFirstError(problems *problem.List) {
	if pr.firstErr != nil && problems.Failed() {
		problems.Noticef(problem.At{}, "%v", pr.firstErr)
	}
}

// privacyClassifier returns the project's classifier. It is cached, because it runs git.
func (p *Project) privacyClassifier() *privacyClassifier {
	if p.cachedPrivacy == nil {
		p.cachedPrivacy = p.newPrivacyClassifier(context.Background(), "")
	}
	return p.cachedPrivacy
}

// newPrivacyClassifier creates the classifier for the project. goldenDir is the directory of the golden files that
// this run writes, or "".
func (p *Project) newPrivacyClassifier(ctx context.Context, goldenDir string) *privacyClassifier {
	specFiles := resolveSpecPaths(p.SpecFiles())
	var withNodes []string
	if len(specFiles) > 1 { // a large spec takes seconds to decode
		withNodes = resolveSpecPaths(p.SpecLayers().FilesWithNodes())
	}
	if len(withNodes) == 0 {
		withNodes = specFiles
	}
	dirs := sync.OnceValue(func() []string { return inputRecordDirs(withNodes, goldenDir, p.Out) })
	cluster := p.SpecLayers().ClusterName()
	goldenRecords := sync.OnceValue(func() []inputRecord { return readInputRecords(dirs(), cluster, readGoldenRecord) })

	others := specFiles
	var written []string
	if goldenDir != "" {
		written = []string{realPath(filepath.Join(goldenDir, inputRecordFile))}
		others = slices.Concat(specFiles, written)
	}
	if p.PublicSpec {
		others = nil
	}
	hasGolden := func(tree workTree) bool {
		return slices.ContainsFunc(written, tree.contains) || slices.ContainsFunc(goldenRecords(), func(r inputRecord) bool {
			return tree.contains(realPath(r.file))
		})
	}
	pr := &privacyClassifier{project: chooseProjectTree(withNodes, others, hasGolden)}
	pr.records = sync.OnceValue(func() []inputRecord {
		return append(goldenRecords(), readInputRecords(dirs(), cluster, readOutputDirRecord)...)
	})
	if pr.project != nil {
		pr.base = filepath.Dir(withNodes[slices.IndexFunc(withNodes, pr.project.contains)])
		pr.git = &gitStatusResolver{ctx: ctx, project: *pr.project, prefetch: map[string]bool{}, cache: map[string]gitFileStatus{}}
		pr.prefetch(p.SpecFiles()...)
	}
	return pr
}

// prefetch registers files for the next git query, so git is run once for all of them.
func (pr *privacyClassifier) prefetch(files ...string) {
	if pr.project == nil {
		return
	}
	for _, file := range files {
		for _, path := range symlinkChain(file) {
			pr.git.prefetch[path] = true
		}
	}
}

// specPrivacyReason is like reasonIfMaybePrivate for a spec file, but returns "" if -public-spec is set.
func (p *Project) specPrivacyReason(file string) string {
	if p.PublicSpec {
		return ""
	}
	return p.privacyClassifier().reasonIfMaybePrivate(file)
}

func (p *Project) isPrivateSpec(file string) bool { return p.specPrivacyReason(file) != "" }

func (p *Project) hasPrivateSpec() bool { return slices.ContainsFunc(p.SpecFiles(), p.isPrivateSpec) }

// isPiped reports whether name refers to standard input, an open file descriptor or a named pipe.
func isPiped(name string) bool {
	if name == StandardInput || IsFileDescriptorPath(name) {
		return true
	}
	info, err := os.Stat(name)
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}
