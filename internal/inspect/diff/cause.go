package diff

import (
	"fmt"
	"slices"

	"muster/internal/base/hint"
	"muster/internal/outdir"
)

// Cause describes why the output differs: the spec, gen, or both have changed since gen wrote the output directory.
type Cause struct {
	// Spec is true if the spec or a file that it references has changed.
	Spec bool `json:"spec"`
	// Gen is true if a different release or build of gen wrote the output directory. Was is the version of that release, or
	// empty if it was not recorded.
	Gen bool   `json:"gen"`
	Was string `json:"was,omitempty"`
	Is  string `json:"is"`
	// Meaning explains the cause to the user.
	Meaning string `json:"meaning"`
}

// determineCause compares the spec digest and gen version recorded in the output directory with the current ones.
// rendersSame is true if this gen renders the files that the manifest lists.
func determineCause(before *outdir.Origin, now outdir.Origin, rendersSame bool, hints hint.Formatter) *Cause {
	c := &Cause{Is: now.Gen.Version}
	if before == nil {
		c.Gen = true
		c.Meaning = "an earlier gen rendered this directory without recording its spec, so the spec may have changed too"
		return c
	}
	c.Was = before.Gen.Version
	c.Spec = before.SpecSHA256 != now.SpecSHA256
	// Builds can also differ in what the manifest does not record, such as the C libraries of the rendezvous.
	c.Gen = before.Gen != now.Gen || (!c.Spec && !rendersSame)
	update := describeUpdate(*before, now)
	switch {
	case c.Spec && c.Gen:
		c.Meaning = "the spec and " + update + " changed: to see only gen's changes, run " + hints.Command("diff") + " with the previous " +
			"spec"
	case c.Spec:
		c.Meaning = "the spec changed, gen did not"
	case c.Gen:
		c.Meaning = update + " changed, the spec did not: before you update a running cluster, read the plan of " +
			hints.Command("apply", "-dry-run")
	default:
		c.Meaning = "neither the spec nor gen changed, but the output directory was modified"
	}
	if now.Gen.IsOlderThan(before.Gen) {
		c.Meaning += "; this gen is the older one: use the newer"
	}
	return c
}

func describeUpdate(before, now outdir.Origin) string {
	switch {
	case before.Gen.Version != now.Gen.Version:
		return fmt.Sprintf("gen (%s, now %s)", before.Gen.Version, now.Gen.Version)
	case before.Gen.Go != now.Gen.Go && before.Gen.Go != "":
		return fmt.Sprintf("gen (built with %s, now with %s)", before.Gen.Go, now.Gen.Go)
	}
	return "gen (another build of " + now.Gen.Version + ")"
}

// rendersSameFiles reports whether the new tree is the one that gen wrote last, whatever happened to the directory since.
func (c *comparison) rendersSameFiles(result outdir.Comparison) bool {
	for _, path := range slices.Concat(result.Added, result.Changed) {
		if result.New[path].SHA256 != c.written[path] {
			return false
		}
	}
	return len(result.Removed) == 0
}

// isOnlyGenUpdate reports whether gen has changed while the spec has not.
func (c *Cause) isOnlyGenUpdate() bool { return c != nil && c.Gen && !c.Spec && c.Was != "" }
