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

// gitAnswers asks git which files it tracks, and which it keeps out of a project. The answers do not depend on whether a file
// exists, so a fresh clone gets the same ones.
type gitAnswers struct {
	ctx     context.Context
	project workTree
	// unshared are the files that git ignores by a rule which clones do not get.
	unshared []string
	// expected and the keys of answers are results of waysTo.
	expected []string
	answers  map[string]answer
}

// ask is about a file and about each symlink that leads to it.
func (g *gitAnswers) ask(file string) (result answer, err error) {
	for _, way := range waysTo(file) {
		a, err := g.askWay(way)
		if err != nil {
			return answer{}, err
		}
		if a.unshared && !slices.Contains(g.unshared, file) {
			g.unshared = append(g.unshared, file)
		}
		if a.why != "" && a.why != generate.InSubmodule { // each other reason says more
			return a, nil
		}
		result = answer{why: cmp.Or(a.why, result.why), tracked: a.tracked}
	}
	if !isBelow(realPath(file), g.project.root) { // a submodule has only the symlink
		return answer{}, nil
	}
	return result, nil
}

// askWay asks each repository from the innermost one to the project's, which may ignore an inner one as a whole.
func (g *gitAnswers) askWay(way string) (answer, error) {
	if g.project.hasGit && !isBelow(way, g.project.root) {
		return answer{}, nil
	}
	if repositoryAround(way) == "" {
		return g.askWithoutRepository(way)
	}
	nested := ""
	for top := repositoryAround(way); top != ""; top = repositoryAround(way) {
		a, err := g.askRepository(way, top)
		if a.why != "" || err != nil || top == g.project.root {
			a.why = cmp.Or(a.why, nested)
			return a, err
		}
		way = top
		nested = generate.InSubmodule
	}
	return answer{why: "it is in another git repository"}, nil
}

// askWithoutRepository heeds .gitignore before git init has run, and in an archive of a repository.
func (g *gitAnswers) askWithoutRepository(way string) (answer, error) {
	top := outermostGitignore(way)
	if a, known := g.answers[way]; known || top == "" {
		return a, nil
	}
	if _, err := exec.LookPath("git"); err != nil && ignoresOnlyCredentials(top, way) {
		return answer{}, nil
	}
	empty, err := os.MkdirTemp("", "muster-git-")
	if err != nil {
		return answer{}, err
	}
	defer os.RemoveAll(empty)
	if _, err := git(g.ctx, empty, "", "--git-dir="+empty, "init", "--quiet", "--bare"); err != nil {
		return answer{}, err
	}
	return g.askRepository(way, top, "--git-dir="+empty, "--work-tree="+top)
}

// askRepository also asks about the expected files in the same repository, because starting git is slow.
func (g *gitAnswers) askRepository(way, top string, options ...string) (answer, error) {
	if _, known := g.answers[way]; !known {
		ways := []string{way}
		for _, other := range g.expected {
			if other != way && treeAround(other).root == top {
				ways = append(ways, other)
			}
		}
		answers, err := repository{g.ctx, top, options}.ask(ways)
		if err != nil {
			return answer{}, err
		}
		maps.Copy(g.answers, answers)
	}
	return g.answers[way], nil
}

// git returns the fields of git's answer. The exit code 1 is an empty answer.
func git(ctx context.Context, folder, input string, args ...string) ([]string, error) {
	command := exec.CommandContext(ctx, "git", append([]string{"-C", folder}, args...)...)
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
