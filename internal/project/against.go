package project

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/inspect/golden"
)

// MeantLine in a commit's message says that the cluster is to become what the golden files of that commit describe.
const MeantLine = "Cluster-change: meant"

// baseline is the golden files that describe the cluster which may run.
type baseline struct {
	// name is what messages call them.
	name string
	// changes lead from them to the new golden files.
	changes []golden.Change
}

// committedBaseline compares golden files with those that git has for a folder at ref, or at the last commit since then that
// has MeantLine.
func committedBaseline(ctx context.Context, files golden.Files, folder, ref string, problems *problem.List) (baseline, error) {
	ways := waysTo(filepath.Join(folder, golden.Machines))
	list := ways[len(ways)-1]
	top := repositoryAround(list)
	if top == "" {
		return baseline{}, fmt.Errorf("-against needs golden files that are committed, and %s is in no git repository", folder)
	}
	below, err := filepath.Rel(top, filepath.Dir(list))
	if err != nil {
		return baseline{}, err
	}
	commit, err := gitLine(ctx, top, "rev-parse", "--verify", "--quiet", ref+"^{commit}")
	if err != nil {
		return baseline{}, fmt.Errorf("git cannot look up -against %s: %w", ref, err)
	}
	if commit == "" {
		return baseline{}, fmt.Errorf("-against: git knows no commit %s here: correct the name, or fetch it; "+
			"CI often clones only the last commit of one branch", ref)
	}
	meant, err := gitLine(ctx, top, "rev-list", "-1", "--abbrev-commit", "--grep=^"+MeantLine, commit+"..HEAD", "--")
	if err != nil {
		return baseline{}, fmt.Errorf("git cannot list the commits since %s: %w", ref, err)
	}
	name := folder + " at " + ref
	if meant != "" {
		problems.Noticef(problem.At{}, "the commit %s has %q, so it is used instead of %s", meant, MeantLine, ref)
		commit = meant
		name = folder + " at " + meant
	}
	stored, err := committedFiles(ctx, top, commit, filepath.ToSlash(below))
	if err != nil {
		return baseline{}, fmt.Errorf("git cannot read %s: %w", name, err)
	}
	changes, err := files.CompareStored(name, stored)
	if err != nil {
		return baseline{}, fmt.Errorf("%w: check -against, -out, and the spec's name and fingerprint; for a new cluster, commit its "+
			"golden files with the line %q in the message", err, MeantLine)
	}
	if files.Fingerprint == "" {
		problems.Warnf(problem.At{}, "add the line that "+problems.Hints.Command("secrets")+" prints",
			"the spec has no secretsFingerprint, so nothing shows that it is still the cluster of %s", name)
	}
	return baseline{name, changes}, nil
}

// committedFiles returns what a checkout of a commit would put into a folder under the names of golden files.
func committedFiles(ctx context.Context, top, commit, folder string) (map[string][]byte, error) {
	paths, err := git(ctx, top, "", "--literal-pathspecs", "ls-tree", "-z", "--name-only", commit, "--", folder+"/")
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, path := range paths {
		name := filepath.Base(path)
		if !golden.IsName(name) {
			continue
		}
		fields, err := git(ctx, top, "", "cat-file", "--filters", commit+":"+path)
		if err != nil {
			return nil, err
		}
		files[name] = []byte(strings.Join(fields, "\x00"))
	}
	return files, nil
}

// gitLine is git for an answer of one line.
func gitLine(ctx context.Context, folder string, args ...string) (string, error) {
	fields, err := git(ctx, folder, "", args...)
	return strings.TrimSpace(strings.Join(fields, "")), err
}
