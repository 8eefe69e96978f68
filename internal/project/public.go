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

// privacy decides which input files of a project are public. All commands ask it, so they get the same answers.
type privacy struct {
	// project is nil if it is unclear which directory tree is the project.
	project *workTree
	// base is the directory from which records name files.
	base    string
	git     *gitAnswers
	records func() []record

	mutex sync.Mutex
	// unknown is the first error of whyPrivate.
	unknown error
	// placeholdersKept is set by acceptWithoutRecord.
	placeholdersKept bool
}

// whyPrivate returns "" for a public file, and otherwise the reason. An error means that gen cannot tell.
//
// A file is public if it is in the project, git does not keep it out, and either git tracks it or no record of an earlier run
// excludes it. docs/redaction.md has the same rule.
func (pr *privacy) whyPrivate(file string) (string, error) {
	if isPiped(file) {
		return "it is piped in", nil
	}
	if pr.project == nil {
		return unclearProject, nil
	}
	state, err := pr.git.ask(file)
	if err != nil {
		return "", fmt.Errorf("git cannot tell whether it ignores %s: %w", file, err)
	}
	inside := isBelow(realPath(file), pr.project.root)
	switch {
	case state.why != "":
		return state.why, nil
	case pr.project.hasGit && !inside:
		return "it is outside of the git repository", nil
	case pr.project.hasGit && state.tracked:
		return "", nil
	}
	return pr.whyUntrackedIsPrivate(file, inside)
}

const unclearProject = "the spec and its golden files are in several repositories, and gen cannot tell which one is public"

func (pr *privacy) whyUntrackedIsPrivate(file string, inside bool) (string, error) {
	records := pr.records()
	if _, err := os.Lstat(file); err != nil && (inside || !slices.ContainsFunc(records, record.hadPrivate)) {
		return "", nil // a misspelled name must stay an error
	}
	name := pr.recordedName(file)
	listed := false
	for _, r := range records {
		if slices.Contains(r.PublicInputs, name) {
			listed = true
		} else if r.hadPrivate() || (r.Git && !pr.project.hasGit) {
			return fmt.Sprintf("git does not track it, and %s does not list it as public (git add it if it has no secret)", r.file), nil
		}
	}
	if !inside && !listed {
		return generate.OutsideProject, nil
	}
	i := slices.IndexFunc(records, func(r record) bool { return r.missing })
	if i >= 0 && pr.project.isExport() && !pr.placeholdersKept {
		return "", fmt.Errorf("%s %w: run this command in a clone, or delete that directory if the project has no private file",
			filepath.Dir(records[i].file), errNoRecord)
	}
	return "", nil
}

var errNoRecord = errors.New("has no record of which files were public, and there is no git repository")

// acceptWithoutRecord is for golden files of earlier releases. If the new ones keep all their placeholders, no file that was
// private has been taken for public.
func (pr *privacy) acceptWithoutRecord(files golden.Files, changes []golden.Change) {
	if errors.Is(pr.unknown, errNoRecord) && files.KeepsPlaceholders(changes) {
		pr.placeholdersKept = true
		pr.unknown = nil
	}
}

// knownPrivate is whyPrivate for callers that check unknown before they print or write anything.
func (pr *privacy) knownPrivate(file string) string {
	why, _ := pr.ask(file) // unknown keeps the error
	return why
}

// maybePrivate is whyPrivate for output: what gen cannot tell is private.
func (pr *privacy) maybePrivate(file string) string {
	why, err := pr.ask(file)
	if err != nil {
		return err.Error()
	}
	return why
}

// ask may be called from several goroutines.
func (pr *privacy) ask(file string) (string, error) {
	pr.mutex.Lock()
	defer pr.mutex.Unlock()
	why, err := pr.whyPrivate(file)
	pr.unknown = cmp.Or(pr.unknown, err)
	return why, err
}

// explain reports why gen cannot tell, which may be why a file that a clone lacks is an error.
func (pr *privacy) explain(problems *problem.List) {
	if pr.unknown != nil && problems.Failed() {
		problems.Noticef(problem.At{}, "%v", pr.unknown)
	}
}

// privacy is cached, because it runs git.
func (p *Project) privacy() *privacy {
	if p.knownPrivacy == nil {
		p.knownPrivacy = p.newPrivacy(context.Background(), "")
	}
	return p.knownPrivacy
}

// newPrivacy takes the directory of the golden files that this run writes, or "".
func (p *Project) newPrivacy(ctx context.Context, goldenFolder string) *privacy {
	specFiles := locations(p.SpecFiles())
	withNodes := locations(p.Layers().FilesWithNodes())
	if len(withNodes) == 0 {
		withNodes = specFiles
	}
	folders := sync.OnceValue(func() []string { return recordFolders(withNodes, goldenFolder, p.Out, p.OtherOut) })
	cluster := p.Layers().Name()
	goldenRecords := sync.OnceValue(func() []record { return readRecords(folders(), cluster, readGoldenRecord) })

	others := specFiles
	var written []string
	if goldenFolder != "" {
		written = []string{realPath(filepath.Join(goldenFolder, recordName))}
		others = slices.Concat(specFiles, written)
	}
	if p.PublicSpec {
		others = nil
	}
	hasGolden := func(tree workTree) bool {
		return slices.ContainsFunc(written, tree.has) || slices.ContainsFunc(goldenRecords(), func(r record) bool {
			return tree.has(realPath(r.file))
		})
	}
	pr := &privacy{project: projectTree(withNodes, others, hasGolden)}
	pr.records = sync.OnceValue(func() []record { return append(goldenRecords(), readRecords(folders(), cluster, readOutRecord)...) })
	if pr.project != nil {
		pr.base = filepath.Dir(withNodes[slices.IndexFunc(withNodes, pr.project.has)])
		pr.git = &gitAnswers{ctx: ctx, project: *pr.project, answers: map[string]answer{}}
		pr.expect(p.SpecFiles()...)
	}
	return pr
}

// expect announces files, so that git is asked about all of them at once.
func (pr *privacy) expect(files ...string) {
	if pr.project == nil {
		return
	}
	for _, file := range files {
		pr.git.expected = append(pr.git.expected, waysTo(file)...)
	}
}

// whyPrivateSpec is maybePrivate for a file of the spec, which the user may declare public.
func (p *Project) whyPrivateSpec(file string) string {
	if p.PublicSpec {
		return ""
	}
	return p.privacy().maybePrivate(file)
}

func (p *Project) isPrivateSpec(file string) bool { return p.whyPrivateSpec(file) != "" }

func (p *Project) hasPrivateSpec() bool { return slices.ContainsFunc(p.SpecFiles(), p.isPrivateSpec) }

// isPiped reports whether a name stands for what another program or the shell hands over.
func isPiped(name string) bool {
	if name == StandardInput || IsFileDescriptorPath(name) {
		return true
	}
	info, err := os.Stat(name)
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}
