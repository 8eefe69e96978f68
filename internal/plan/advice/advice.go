// Package advice checks planned machines for settings that would fail or have no effect. Its rules see the final
// files, units and configurations of a machine, including everything that Muster and the profile add. Rules about the
// spec itself are in package spec. Start reading at Check.
//
// A rule is a function whose comment starts with "Rule:". It is listed in a table at the top of its file, and has test
// cases in testdata. contributing/development.md describes how to add a rule.
package advice

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// rules lists all rules in the order in which they run on each machine.
var rules = slices.Concat(runtimeRules, containerdRules, containerdVersionRules, dockerRules, systemRules, kernelRules,
	containerdDropInRules, diskRules, mountOrderRules, networkRules, sshAccessRules, immutableOSRules, airGapRules, sourceRules,
	revertedSnippetRules, hostNetworkRules, preloadRules)

// Check runs all rules on the planned machines. It reports settings that would prevent a machine from coming up, or
// that would have no effect.
func Check(cluster *spec.Cluster, machines []plan.Machine, problems *problem.List) {
	c := &checker{cluster: cluster, machines: machines, problems: problems, reported: map[string]bool{}, noticed: map[string]bool{},
		addressOwners: map[netip.Addr]string{}}
	for _, p := range problems.Sorted() {
		if p.File == problems.File {
			c.reported[p.Path] = true
		}
	}
	for _, m := range machines {
		for _, rule := range rules {
			rule(c, m)
		}
	}
}

// checker holds the state of one call to Check.
type checker struct {
	cluster  *spec.Cluster
	machines []plan.Machine
	problems *problem.List
	// reported holds the spec paths that already have an error or warning. A mistake is reported once, even if it
	// affects many machines.
	reported map[string]bool
	// noticed holds the spec paths that already have a notice. It is separate from reported, so that a notice does not
	// suppress a warning.
	noticed map[string]bool
	// addressOwners maps each static IP address in the user's network files to the first machine that gets it.
	addressOwners map[netip.Addr]string
	// airGap is created on first use, and only for air-gapped clusters.
	airGap *airGapChecker
}

// reportError reports a setting that another program would fail on, unless the same spec path already has a problem.
func (c *checker) reportError(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] {
		c.reported[at.Path] = true
		c.problems.ProgramErrorf(at, instead, format, args...)
	}
}

// warn reports a warning, unless the same spec path already has a problem.
func (c *checker) warn(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] {
		c.reported[at.Path] = true
		c.problems.Warnf(at, instead, format, args...)
	}
}

// notice reports a minor issue that does not stop the machine from working.
func (c *checker) notice(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] && !c.noticed[at.Path] {
		c.noticed[at.Path] = true
		c.problems.Add(problem.Problem{Severity: problem.Notice, At: at, Message: fmt.Sprintf(format, args...), Instead: instead})
	}
}

// fileContents returns the contents of a planned file, or "" if the machine has no such file.
func fileContents(m plan.Machine, file string) (text string) {
	for _, f := range m.AllFiles() {
		if f.Path == file {
			text += string(f.Contents) // snippets can append to a file
		}
	}
	return text
}

// componentConfig returns the machine's configuration for a component such as the kubelet, or the zero value if there
// is none.
func componentConfig(m plan.Machine, program string) plan.ComponentConfig {
	i := slices.IndexFunc(m.Documents, func(d plan.ComponentConfig) bool { return d.Program == program })
	if i < 0 {
		return plan.ComponentConfig{}
	}
	return m.Documents[i]
}

// nestedMap returns the map at the key path, or nil.
func nestedMap(value any, keys ...string) map[string]any {
	mapping, _ := decode.Inside(value, keys...).(map[string]any)
	return mapping
}

// commandOrUnitMentions reports whether text, such as a file path, appears in a unit or in a command that runs before
// kubeadm.
func commandOrUnitMentions(m plan.Machine, text string) bool {
	return slices.ContainsFunc(m.Target.CommandsBeforeKubeadm(), func(c spec.Value[string]) bool { return strings.Contains(c.V, text) }) ||
		slices.ContainsFunc(m.Target.FromSnippets.Units, func(u spec.Unit) bool { return strings.Contains(u.Contents.V, text) }) ||
		slices.ContainsFunc(m.Config.Units, func(u node.Unit) bool { return strings.Contains(u.Contents, text) })
}
