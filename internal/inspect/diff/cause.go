package diff

import (
	"fmt"

	"muster/internal/base/hint"
	"muster/internal/outdir"
)

// Cause describes why the output differs: the spec, gen, or both have changed since gen wrote the output directory.
type Cause struct {
	// Spec is true if the spec or a file that it references has changed.
	Spec bool `json:"spec"`
	// Gen is true if a different release of gen wrote the output directory. Was is the version of that release, or
	// empty if it was not recorded.
	Gen bool   `json:"gen"`
	Was string `json:"was,omitempty"`
	Is  string `json:"is"`
	// Meaning explains the cause to the user.
	Meaning string `json:"meaning"`
}

// determineCause compares the spec digest and gen version recorded in the output directory with the current ones.
func determineCause(before *outdir.Origin, now outdir.Origin, hints hint.Formatter) *Cause {
	c := &Cause{Is: now.Gen.Version}
	if before == nil {
		c.Gen = true
		c.Meaning = "an earlier gen rendered this directory without recording its spec, so the spec may have changed too"
		return c
	}
	c.Was = before.Gen.Version
	c.Gen = before.Gen != now.Gen
	c.Spec = before.SpecSHA256 != now.SpecSHA256
	update := fmt.Sprintf("gen (%s, now %s)", before.Gen.Version, now.Gen.Version)
	if before.Gen.Version == now.Gen.Version {
		update = "gen (another build of " + now.Gen.Version + ")"
	}
	switch {
	case c.Spec && c.Gen:
		c.Meaning = "the spec and " + update + " changed: to see only gen's changes, run " + hints.Command("diff") + " with the previous " +
			"spec"
	case c.Spec:
		c.Meaning = "the spec changed, gen did not"
	case c.Gen:
		c.Meaning = update + " changed, the spec did not: run " + hints.Command("apply") +
			" on the running cluster before you change the spec"
	default:
		c.Meaning = "neither the spec nor gen changed, but the output directory was modified"
	}
	if now.Gen.IsOlderThan(before.Gen) {
		c.Meaning += "; this gen is the older one: use the newer"
	}
	return c
}

// isOnlyGenUpdate reports whether gen has changed while the spec has not.
func (c *Cause) isOnlyGenUpdate() bool { return c != nil && c.Gen && !c.Spec && c.Was != "" }
