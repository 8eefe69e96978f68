// Package advice checks planned machines. It sees the files, units and configurations that a machine gets, with
// everything that muster, the profile and the spec put into them. So its rules need no guess about what muster writes.
// Package spec has the rules about the spec itself.
//
// A rule is a function whose comment starts with "Rule:". It is listed in a table at the top of its file, and has cases in a
// file of testdata. contributing/development.md says what a new rule needs.
package advice

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// rules check one machine each, in this order.
var rules = slices.Concat(runtimeRules, containerdRules, containerdVersionRules, dockerRules, systemRules, kernelRules, firewallRules,
	containerdDropInRules, diskRules, mountOrderRules, networkRules, sshAccessRules, immutableOSRules, airGapRules, sourceRules,
	revertedSnippetRules)

// Check reports what keeps planned machines from coming up, or has no effect on them.
func Check(cluster *spec.Cluster, machines []plan.Machine, problems *problem.List) {
	c := &checker{cluster: cluster, machines: machines, problems: problems, reported: map[string]bool{}, noticed: map[string]bool{}}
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

// checker is one run of the rules.
type checker struct {
	cluster  *spec.Cluster
	machines []plan.Machine
	problems *problem.List
	// reported has the paths with a problem. One mistake gives one problem, also if many machines have it.
	reported map[string]bool
	// noticed has the paths with a notice, which must not hide a warning.
	noticed map[string]bool
	// airGap is nil until a machine of an air-gapped site is checked.
	airGap *airGapChecker
}

// reportError reports an error: another program does not work with what is at the place.
func (c *checker) reportError(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] {
		c.reported[at.Path] = true
		c.problems.ProgramErrorf(at, instead, format, args...)
	}
}

// warn reports a warning.
func (c *checker) warn(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] {
		c.reported[at.Path] = true
		c.problems.Warnf(at, instead, format, args...)
	}
}

// notice reports something with which the machine works.
func (c *checker) notice(at problem.At, instead, format string, args ...any) {
	if !c.reported[at.Path] && !c.noticed[at.Path] {
		c.noticed[at.Path] = true
		c.problems.Add(problem.Problem{Severity: problem.Notice, At: at, Message: fmt.Sprintf(format, args...), Instead: instead})
	}
}

// warnUnlessInSnippet is warn for a mistake with which a machine can still work. In a snippet it is only a notice, because earlier
// releases accepted such snippets with -strict.
func (c *checker) warnUnlessInSnippet(at problem.At, instead, format string, args ...any) {
	if spec.IsInSnippet(at) {
		c.notice(at, instead, format, args...)
		return
	}
	c.warn(at, instead, format, args...)
}

// fileContents returns the text of one of a machine's files, or "".
func fileContents(m plan.Machine, file string) (text string) {
	for _, f := range m.AllFiles() {
		if f.Path == file {
			text += string(f.Contents) // snippets can append
		}
	}
	return text
}

// componentConfig returns the configuration of a program, or an empty one if the machine has none.
func componentConfig(m plan.Machine, program string) plan.ComponentConfig {
	i := slices.IndexFunc(m.Documents, func(d plan.ComponentConfig) bool { return d.Program == program })
	if i < 0 {
		return plan.ComponentConfig{}
	}
	return m.Documents[i]
}

// nestedMap returns a mapping inside a configuration, or nil.
func nestedMap(value any, keys ...string) map[string]any {
	mapping, _ := decode.Inside(value, keys...).(map[string]any)
	return mapping
}

// commandOrUnitMentions reports whether a command before kubeadm or a unit has a text, such as the path of a file that it may write.
func commandOrUnitMentions(m plan.Machine, text string) bool {
	return slices.ContainsFunc(m.Target.CommandsBeforeKubeadm(), func(c spec.Value[string]) bool { return strings.Contains(c.V, text) }) ||
		slices.ContainsFunc(m.Target.FromSnippets.Units, func(u spec.Unit) bool { return strings.Contains(u.Contents.V, text) }) ||
		slices.ContainsFunc(m.Config.Units, func(u node.Unit) bool { return strings.Contains(u.Contents, text) })
}
