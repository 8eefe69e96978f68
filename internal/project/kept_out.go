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
	"path/filepath"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// keeper asks git which files people keep out of the repository of a spec. The answers do not depend on whether a file
// is there, so a fresh clone gets the same ones.
type keeper struct {
	ctx context.Context
	// top is the repository's top folder without symlinks, or "" if the spec is in none.
	top string

	mutex sync.Mutex
	// unanswered is the first question that git did not answer.
	unanswered error
	// unshared are the files that git ignores by a rule which clones do not get.
	unshared []string
	// expected and the keys of answers are results of waysTo.
	expected []string
	answers  map[string]answer
}

func newKeeper(ctx context.Context, specFile string) *keeper {
	ways := waysTo(filepath.Dir(specFile))
	return &keeper{ctx: ctx, answers: map[string]answer{}, top: repositoryAround(filepath.Join(ways[len(ways)-1], "spec"))}
}

// why says why a file is not in the repository as plain text. It returns "" if it is or will be there, and if git does
// not answer, which sets unanswered.
func (k *keeper) why(file string) string {
	if isPiped(file) {
		return "it is piped in"
	}
	k.mutex.Lock()
	defer k.mutex.Unlock()
	ways := waysTo(file)
	inSubmodule := ""
	for _, way := range ways {
		why, err := k.ask(file, way)
		if err != nil && k.unanswered == nil {
			k.unanswered = fmt.Errorf("git cannot tell whether it ignores %s: %w", file, err)
		}
		if why == generate.InSubmodule { // each other reason says more
			inSubmodule = why
		} else if why != "" {
			return why
		}
	}
	if k.top != "" && !isBelow(ways[len(ways)-1], k.top) {
		return "it is outside of the git repository"
	}
	return inSubmodule
}

// explain says that git did not answer, which may be why a file that a clone lacks is an error.
func (k *keeper) explain(problems *problem.List) {
	if k.unanswered != nil && problems.Failed() {
		problems.Noticef(problem.At{}, "%v", k.unanswered)
	}
}

// ask is about one of the ways to a file. A repository inside the spec's may be ignored as a whole.
func (k *keeper) ask(file, way string) (string, error) {
	if k.top != "" && !isBelow(way, k.top) {
		return "", nil
	}
	if repositoryAround(way) == "" {
		return k.askWithoutRepository(file, way)
	}
	nested := ""
	for top := repositoryAround(way); top != ""; top = repositoryAround(way) {
		why, err := k.askRepository(file, way, top)
		if why != "" || err != nil || k.top == "" || top == k.top {
			return cmp.Or(why, nested), err
		}
		way = top
		nested = generate.InSubmodule
	}
	return "", nil
}

// askWithoutRepository heeds .gitignore before git init has run, and in an archive of a repository.
func (k *keeper) askWithoutRepository(file, way string) (string, error) {
	home, _ := os.UserHomeDir() // its .gitignore is no project's
	top := ""
	for folder := filepath.Dir(way); folder != filepath.Dir(folder) && folder != home; folder = filepath.Dir(folder) {
		if _, err := os.Stat(filepath.Join(folder, ".gitignore")); err == nil {
			top = folder
		}
	}
	if top == "" {
		return "", nil
	}
	if _, err := exec.LookPath("git"); err != nil && ignoresOnlyCredentials(top, way) {
		return "", nil
	}
	empty, err := os.MkdirTemp("", "muster-git-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(empty)
	if _, err := git(k.ctx, empty, "", "--git-dir="+empty, "init", "--quiet", "--bare"); err != nil {
		return "", err
	}
	return k.askRepository(file, way, top, "--git-dir="+empty, "--work-tree="+top)
}

// askRepository also asks about the expected files in the same repository, because starting git is slow.
func (k *keeper) askRepository(file, way, top string, options ...string) (string, error) {
	if _, known := k.answers[way]; !known {
		ways := []string{way}
		for _, other := range k.expected {
			if other != way && repositoryAround(other) == top {
				ways = append(ways, other)
			}
		}
		answers, err := repository{k.ctx, top, options}.ask(ways)
		if err != nil {
			return "", err
		}
		maps.Copy(k.answers, answers)
	}
	if k.answers[way].unshared {
		k.unshared = append(k.unshared, file)
	}
	return k.answers[way].why, nil
}

// expect announces files that why will be asked about.
func (k *keeper) expect(files ...string) {
	for _, file := range files {
		k.expected = append(k.expected, waysTo(file)...)
	}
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

// maxLinks is the most symlinks that Linux follows in one path.
const maxLinks = 40

// waysTo returns each symlink on the way to a file, and last the file itself, as absolute paths without other symlinks.
// The file need not be there.
func waysTo(file string) (ways []string) {
	if !filepath.IsAbs(file) {
		here, _ := os.Getwd() // without it the file cannot be read either
		if physical, err := filepath.EvalSymlinks(here); err == nil {
			here = physical
		}
		file = here + string(filepath.Separator) + file
	}
	at, rest := fromRoot(file)
	for len(rest) > 0 {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(next)
		if err != nil || len(ways) == maxLinks {
			at = next
			continue
		}
		ways = append(ways, next)
		steps := strings.Split(filepath.ToSlash(target), "/")
		if filepath.IsAbs(target) {
			at, steps = fromRoot(target)
		}
		rest = append(steps, rest...)
	}
	return append(ways, at)
}

func fromRoot(absolute string) (root string, steps []string) {
	volume := filepath.VolumeName(absolute)
	return volume + string(filepath.Separator), strings.Split(filepath.ToSlash(absolute[len(volume):]), "/")
}

func isBelow(file, folder string) bool {
	below, err := filepath.Rel(folder, file)
	return err == nil && below != "." && filepath.IsLocal(below)
}
