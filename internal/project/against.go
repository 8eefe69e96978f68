package project

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/inspect/golden"
	"muster/internal/plan"
)

// settingNoGoldenFiles identifies the breaking change of a baseline that has no golden files.
const settingNoGoldenFiles = "golden"

// goldenBaseline is the set of golden files that is assumed to describe the running cluster.
type goldenBaseline struct {
	// name identifies the baseline in messages.
	name string
	// changes are the differences from the baseline to the new golden files.
	changes []golden.Change
	// mismatch is set if the baseline is missing, or belongs to another cluster.
	mismatch *plan.BreakingChange
}

// loadCommittedBaseline compares files with the golden files that are committed in dir at ref.
func loadCommittedBaseline(ctx context.Context, files golden.Files, dir, ref string, problems *problem.List) (goldenBaseline, error) {
	chain := symlinkChain(filepath.Join(dir, golden.MachinesFile))
	list := chain[len(chain)-1]
	top := findRepositoryRoot(list)
	if top == "" {
		return goldenBaseline{}, fmt.Errorf("-against needs golden files that are committed, and %s is in no git repository", dir)
	}
	below, err := filepath.Rel(top, filepath.Dir(list))
	if err != nil {
		return goldenBaseline{}, err
	}
	commit, err := runGitForLine(ctx, top, "rev-parse", "--verify", "--quiet", ref+"^{commit}")
	if err != nil {
		return goldenBaseline{}, fmt.Errorf("git cannot look up -against %s: %w", ref, err)
	}
	if commit == "" {
		return goldenBaseline{}, fmt.Errorf("-against: git knows no commit %s here: correct the name, or fetch it; "+
			"CI often clones only the last commit of one branch", ref)
	}
	baseline := goldenBaseline{name: dir + " at " + ref}
	below = filepath.ToSlash(below)
	moved, err := findMovedGoldenDir(ctx, top, commit, below, files.ClusterID)
	if err != nil {
		return goldenBaseline{}, fmt.Errorf("git cannot read %s: %w", baseline.name, err)
	}
	if moved != "" {
		below = moved
		baseline.name = moved + " at " + ref
	}
	stored, err := readCommittedGoldenFiles(ctx, top, commit, below)
	if err != nil {
		return goldenBaseline{}, fmt.Errorf("git cannot read %s: %w", baseline.name, err)
	}
	var owner golden.ClusterID
	baseline.changes, owner = files.CompareInMemory(stored)
	switch {
	case owner.Name == "":
		baseline.mismatch = &plan.BreakingChange{Setting: settingNoGoldenFiles, Is: below,
			Message: "that commit has no golden files of this cluster, so no change of a running cluster can be detected; unless " +
				"the cluster is new, check -against and -out"}
	case !files.Matches(owner):
		baseline.mismatch = &plan.BreakingChange{Setting: "cluster", Was: owner.String(), Is: files.ClusterID.String(),
			Message: fmt.Sprintf("that commit has the golden files of the cluster %s, and this is %s; check -against, -out, and the "+
				"spec's name and fingerprint", owner, files.ClusterID)}
	case owner.Fingerprint != files.Fingerprint && files.Fingerprint != "":
		problems.Noticef(problem.At{}, "%s has no secretsFingerprint: check that the running cluster has the secrets %s",
			baseline.name, files.Fingerprint)
	}
	if files.Fingerprint == "" {
		// Without -secrets, the command would create a second cluster in a clone.
		fix := "add the line that " + problems.Hints.Command("secrets", "-secrets", "FILE") + " prints for the existing secrets file"
		problems.Errorf(problem.At{}, fix,
			"the spec has no secretsFingerprint, so nothing shows that it is still the cluster of %s", baseline.name)
	}
	return baseline, nil
}

// findMovedGoldenDir returns the directory that has the cluster's golden files at a commit. It returns "" if that is
// dir, or if there is not exactly one.
func findMovedGoldenDir(ctx context.Context, top, commit, dir string, cluster golden.ClusterID) (string, error) {
	if cluster.Fingerprint == "" { // other clusters may have the same name
		return "", nil
	}
	found, err := listGitPaths(ctx, top, "grep", "--no-recurse-submodules", "--no-color", "-z", "-l", "-F",
		"-e", strings.TrimSpace(cluster.Header()), commit, "--", "*"+golden.MachinesFile)
	if err != nil || len(found) != 1 {
		return "", err
	}
	old := path.Dir(strings.TrimPrefix(found[0], commit+":"))
	if old == dir {
		return "", nil
	}
	return old, nil
}

// readCommittedGoldenFiles returns the golden files in dir at a commit, keyed by name. It applies git's filters, as a
// checkout would.
func readCommittedGoldenFiles(ctx context.Context, top, commit, dir string) (map[string][]byte, error) {
	paths, err := runGit(ctx, top, "", "--literal-pathspecs", "ls-tree", "-z", "--name-only", commit, "--", dir+"/")
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, file := range paths {
		name := path.Base(file)
		if !golden.IsValidFileName(name) {
			continue
		}
		fields, err := runGit(ctx, top, "", "cat-file", "--filters", commit+":"+file)
		if err != nil {
			return nil, err
		}
		files[name] = []byte(strings.Join(fields, "\x00"))
	}
	return files, nil
}

// runGitForLine runs a git command that prints one line, and returns that line.
func runGitForLine(ctx context.Context, dir string, args ...string) (string, error) {
	fields, err := runGit(ctx, dir, "", args...)
	return strings.TrimSpace(strings.Join(fields, "")), err
}
