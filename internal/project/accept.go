package project

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/plan"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// judgedChange is a breaking change together with its entry for check.accept.
type judgedChange struct {
	// message says how to accept the change, or which entry has accepted it.
	message string
	// entry is empty if the change cannot be accepted.
	entry      string
	isAccepted bool
}

// consent identifies what one entry of check.accept accepts. It has no wording of a message and no commit, so an entry
// survives a new gen and a squash.
type consent struct {
	cluster *spec.Cluster
	change  plan.BreakingChange
	// oldFiles and newFiles are digests of golden files. They narrow the consent if the change's values do not
	// identify it.
	oldFiles, newFiles string
}

// encode returns the text that an entry is a digest of. Specs store entries, so later releases must compute the same
// text.
func (c consent) encode() string {
	setting := c.change.Setting
	if c.change.Machines != "" {
		setting += " of " + c.change.Machines
	}
	return fmt.Sprintf("%q %q %q %q %q", c.cluster.Metadata.Name.V, c.cluster.Spec.SecretsFingerprint.V, setting,
		c.change.Was+c.oldFiles, c.change.Is+c.newFiles)
}

// publicEntry returns an entry against which anybody can test a guess of the change's values.
func (c consent) publicEntry() string {
	digest := sha256.Sum256([]byte(c.encode()))
	return formatEntry(digest[:])
}

// privateEntry returns an entry that is keyed with the cluster's secrets.
func (c consent) privateEntry(bundle *secrets.Bundle) string {
	return formatEntry(bundle.PrivateChangeDigest(c.cluster.Metadata.Name.V, c.encode()))
}

func formatEntry(digest []byte) string {
	return fmt.Sprintf("%s%.4x", spec.BreakingEntryPrefix, digest)
}

func acceptsEntry(accepted []spec.Value[string], entry string) bool {
	return slices.ContainsFunc(accepted, func(listed spec.Value[string]) bool { return listed.V == entry })
}

// checkAccepted looks for the entry of a breaking change in check.accept, and says how to add a missing one.
func (p *Project) checkAccepted(r *generate.Result, c plan.BreakingChange, entry string) judgedChange {
	list := r.Cluster.Spec.Check.Accept
	switch {
	case entry == "":
		return judgedChange{message: c.Message}
	case acceptsEntry(r.AcceptedChanges, entry):
		return judgedChange{message: c.Message + "; check.accept has " + entry, entry: entry, isAccepted: true}
	case list.Known(): // name the file, because the list in a later spec file replaces an earlier one
		file := p.SpecLayers().Origin(list.At).File
		return judgedChange{message: c.Message + ". If it is intended, add " + entry + " to check.accept in " + file, entry: entry}
	}
	return judgedChange{message: c.Message + ". If it is intended, add under spec: check: {accept: [" + entry + "]}", entry: entry}
}

// judgeOutputChanges judges breaking changes since an output directory. Unlike those between golden files, they have
// the real values. So unless these are known to be public, the suggested entry is keyed with the cluster's secrets.
// The entry that gen golden prints for the same change is accepted too.
func (p *Project) judgeOutputChanges(r *generate.Result, changes []plan.BreakingChange, old oldPrivacy) (all []judgedChange) {
	if len(changes) == 0 {
		return nil
	}
	arePublic := !old.mayHavePrivateText() && !p.classifyInputs(r).HasPrivate()
	for _, c := range changes {
		given := consent{cluster: r.Cluster, change: c}
		entry := given.publicEntry()
		switch {
		case c.Setting == "":
			entry = ""
		case acceptsEntry(r.AcceptedChanges, entry), arePublic && !mayHoldSecret(c):
		case p.lacksSecrets():
			entry = ""
		default:
			entry = given.privateEntry(r.Input.Rendezvous.Secrets)
		}
		all = append(all, p.checkAccepted(r, c, entry))
	}
	return all
}

// mayHoldSecret reports whether a change has a value that golden files redact even in a public file.
func mayHoldSecret(c plan.BreakingChange) bool {
	values := c.Was + "\n" + c.Is
	return c.HasSecret || redact.Text(urltext.Hide(values)) != values
}

// report adds a problem of the given severity, or a notice if the change is accepted.
func (c judgedChange) report(baseline string, severity problem.Severity, problems *problem.List) {
	if c.isAccepted {
		problems.Noticef(problem.At{}, "accepted breaking change compared with %s: %s", baseline, c.message)
		return
	}
	problems.Add(problem.Problem{Severity: severity, Message: "breaking change compared with " + baseline + ": " + c.message})
}
