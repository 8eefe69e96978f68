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

// gitStatusResolver asks git which files it tracks, and which it keeps out of a project. The answers do not depend on whether a file
// exists, so a fresh clone gets the same ones.
type gitStatusResolver struct {
	ctx     context.Context
	project workTree
	// locallyIgnored are the files that git ignores by a rule which clones do not get.
	locallyIgnored []string
	// prefetch and the keys of answers are results of symlinkChain.
	prefetch []string
	cache    map[string]gitFileStatus
}

// fileStatus is about a file and about each symlink that leads to it.
func (g *gitStatusResolver) fileStatus(file string) (result gitFileStatus, err error) {
	for _, way := range symlinkChain(file) {
		a, err := g.pathStatus(way)
		if err != nil {
			return gitFileStatus{}, err
		}
		if a.localOnly && !slices.Contains(g.locallyIgnored, file) {
			g.locallyIgnored = append(g.locallyIgnored, file)
		}
		if a.excludeReason != "" && a.excludeReason != generate.ReasonInSubmodule { // each other reason says more
			return a, nil
		}
		result = gitFileStatus{excludeReason: cmp.Or(a.excludeReason, result.excludeReason), tracked: a.tracked}
	}
	if !isInsideDir(realPath(file), g.project.root) { // a submodule has only the symlink
		return gitFileStatus{}, nil
	}
	return result, nil
}

// pathStatus asks each repository from the innermost one to the project's, which may ignore an inner one as a whole.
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

// statusWithoutRepository heeds .gitignore before git init has run, and in an archive of a repository.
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

// statusInRepository also asks about the expected files in the same repository, because starting git is slow.
func (g *gitStatusResolver) statusInRepository(way, top string, options ...string) (gitFileStatus, error) {
	if _, known := g.cache[way]; !known {
		chain := []string{way}
		for _, other := range g.prefetch {
			if other != way && enclosingWorkTree(other).root == top {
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

// runGit returns the fields of git's answer. The exit code 1 is an empty answer.
func runGit(ctx context.Context, dir, input string, args ...string) ([]string, error) {
	command := exec.CommandContext(ctx, "git", append([]string{"-C", dir}, args...)...)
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
