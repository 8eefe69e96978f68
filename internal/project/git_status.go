package project

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"muster/internal/generate"
)

// gitStatusResolver determines which files git tracks, and which files it excludes from the project. The results do
// not depend on whether a file exists, so they are the same in a fresh clone.
type gitStatusResolver struct {
	ctx     context.Context
	project workTree
	// locallyIgnored lists the files that git ignores by a rule that other clones do not have.
	locallyIgnored []string
	// prefetch has the paths to include in the next git query. These paths and the keys of cache come from
	// symlinkChain.
	prefetch map[string]bool
	cache    map[string]gitFileStatus
}

// fileStatus returns the combined git status of a file and of each symlink that leads to it.
func (g *gitStatusResolver) fileStatus(file string) (result gitFileStatus, err error) {
	for _, way := range symlinkChain(file) {
		a, err := g.pathStatus(way)
		if err != nil {
			return gitFileStatus{}, err
		}
		if a.localOnly && !slices.Contains(g.locallyIgnored, file) {
			g.locallyIgnored = append(g.locallyIgnored, file)
		}
		// Any other reason is more specific than ReasonInSubmodule.
		if a.excludeReason != "" && a.excludeReason != generate.ReasonInSubmodule {
			return a, nil
		}
		result = gitFileStatus{excludeReason: cmp.Or(a.excludeReason, result.excludeReason), tracked: a.tracked}
	}
	// The target is outside of the project, so a submodule can contain only the symlink.
	if !isInsideDir(realPath(file), g.project.root) {
		return gitFileStatus{}, nil
	}
	return result, nil
}

// pathStatus returns the git status of one path. It queries each repository from the innermost one out to the
// project's, because an outer repository may ignore a nested one entirely.
func (g *gitStatusResolver) pathStatus(way string) (gitFileStatus, error) {
	if g.project.hasGit && !isInsideDir(way, g.project.root) {
		return gitFileStatus{}, nil
	}
	if findRepositoryRoot(way) == "" {
		return g.statusWithoutRepository(way)
	}
	nested := ""
	for top := findRepositoryRoot(way); top != ""; top = findRepositoryRoot(way) {
		a, err := g.statusInRepository(way, top)
		if a.excludeReason != "" || err != nil || top == g.project.root {
			a.excludeReason = cmp.Or(a.excludeReason, nested)
			return a, err
		}
		way = top
		nested = generate.ReasonInSubmodule
	}
	return gitFileStatus{excludeReason: "it is in another git repository"}, nil
}

// statusWithoutRepository applies the .gitignore files to a path outside of any repository, such as before git init or
// in an extracted archive.
func (g *gitStatusResolver) statusWithoutRepository(way string) (gitFileStatus, error) {
	top := outermostGitignoreDir(way)
	if a, known := g.cache[way]; known || top == "" {
		return a, nil
	}
	if _, err := exec.LookPath("git"); err != nil && ignoresOnlyCredentials(top, way) {
		return gitFileStatus{}, nil
	}
	empty, err := os.MkdirTemp("", "muster-git-")
	if err != nil {
		return gitFileStatus{}, err
	}
	defer os.RemoveAll(empty)
	if _, err := runGit(g.ctx, empty, "", "--git-dir="+empty, "init", "--quiet", "--bare"); err != nil {
		return gitFileStatus{}, err
	}
	return g.statusInRepository(way, top, "--git-dir="+empty, "--work-tree="+top)
}

// statusInRepository returns the git status of a path in the repository at top. It queries the prefetch paths in the
// same batch, because starting git is slow.
func (g *gitStatusResolver) statusInRepository(way, top string, options ...string) (gitFileStatus, error) {
	if _, known := g.cache[way]; !known {
		chain := []string{way}
		for other := range g.prefetch {
			if _, known := g.cache[other]; !known && other != way && enclosingWorkTree(other).root == top {
				chain = append(chain, other)
			}
		}
		answers, err := gitRepository{g.ctx, top, options}.fileStatuses(chain)
		if err != nil {
			return gitFileStatus{}, err
		}
		maps.Copy(g.cache, answers)
	}
	return g.cache[way], nil
}

// selectsRepository reports whether an environment variable ties git to one repository. git sets these for its hooks,
// but gen also queries submodules and other repositories.
func selectsRepository(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}, name)
}

// runGit runs git in dir, and returns its NUL-separated output. Exit code 1 without an error message counts as empty
// output. gen asks git itself which files are ignored, because the rules are complex, and a library for them would be
// gen's largest module.
func runGit(ctx context.Context, dir, input string, args ...string) ([]string, error) {
	command := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
	command.Env = slices.DeleteFunc(os.Environ(), selectsRepository)
	command.Stdin = strings.NewReader(input)
	out, err := command.Output()
	exit, ran := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return strings.Split(string(out), "\x00"), nil
	case !ran:
		return nil, fmt.Errorf("%w: install git", err)
	case exit.ExitCode() == 1 && len(exit.Stderr) == 0:
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: %s", err, bytes.Join(bytes.Fields(exit.Stderr), []byte(" ")))
	}
}
