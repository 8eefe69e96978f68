// Package snippet reads the user's cloud-config and Butane snippets, checks them, and merges them for each machine.
// Problems are reported at the snippet's lines, and quote only paths and names, never other values.
//
// Start reading at Read, which returns a Set.
package snippet

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/ignition"
	"muster/internal/spec"
	"muster/profiles"
)

// Set holds all snippets of a cluster. It holds back their problems until ReportProblems. Machines can therefore be
// planned despite errors in a snippet, and the same run also finds collisions with the plans.
type Set struct {
	specFile string
	readFile func(name string) ([]byte, error)
	// byTarget maps the spec path of each node and pool to its snippets.
	byTarget map[string][]*snippet
	// problemsByNode holds the most severe problem at each YAML node, because many machines may hit the same problem.
	problemsByNode map[problemKey]problem.Problem
	// origins maps the path of each value in ContentByTarget to its snippet and YAML node.
	origins map[string]valueOrigin
	// claimedProblems holds the problems from ClaimProblem. claimMutex guards it, because machines are planned in
	// parallel.
	claimedProblems []problem.Problem
	claimMutex      sync.Mutex
	// reportedTo is set by ReportProblems. Problems from later stages are added directly to this list.
	reportedTo *problem.List
}

// Read reads and checks every snippet that at least one machine uses. readFile takes a path as it is written in the
// spec.
func Read(c *spec.Cluster, loaded map[string]*profiles.Profile, specFile string, readFile func(string) ([]byte, error)) *Set {
	set := &Set{specFile: specFile, readFile: readFile, byTarget: map[string][]*snippet{}, origins: map[string]valueOrigin{},
		problemsByNode: map[problemKey]problem.Problem{}}
	known := map[string]*snippet{}
	for _, t := range c.Targets() {
		profile := loaded[t.Profile.V]
		if profile == nil {
			continue
		}
		own, _ := t.Snippets(profile.Format.V)
		for _, item := range own {
			nameKeys := ignoredHostNameKeys(t, profile)
			key := fmt.Sprintln(t.Profile.V, item.Path, nameKeys)
			if known[key] == nil {
				known[key] = set.readSnippet(item, profile, nameKeys)
			}
			s := known[key]
			isSame := func(other *snippet) bool { return s.root != nil && other.digest == s.digest }
			set.byTarget[t.At.Path] = append(slices.DeleteFunc(set.byTarget[t.At.Path], isSame), s)
		}
	}
	return set
}

// MergeByTarget returns the merged snippets of each node and pool, for use as plan.Input.Snippets.
func (set *Set) MergeByTarget() map[string]plan.Snippets { return set.buildPerTarget(mergeSnippets) }

// MergeRedactedByTarget is like MergeByTarget, but redacts secrets. It replaces withheld snippets, and snippets from a
// private spec file, with a placeholder.
func (set *Set) MergeRedactedByTarget(isPrivate func(spec.At) bool) map[string]plan.Snippets {
	return set.buildPerTarget(func(all []*snippet) plan.Snippets {
		isHidden := func(s *snippet) bool { return s.root == nil || isPrivate(s.Source.At.Or(s.Text.At)) }
		public := slices.DeleteFunc(slices.Clone(all), isHidden)
		out := mergeSnippets(public)
		out.Digest = redact.Mark
		for i, s := range out.Merged {
			out.Merged[i] = node.Snippet{Contents: redact.Snippet(s.Contents)}
		}
		switch {
		case len(public) == len(all):
		case len(out.Merged) > 0 && !all[0].isButane():
			out.Merged[0].Contents = append(out.Merged[0].Contents, redact.SnippetPlaceholder...)
		default:
			out.Merged = append(out.Merged, node.Snippet{Contents: []byte(redact.SnippetPlaceholder)})
		}
		return out
	})
}

// buildPerTarget returns the result of planOf for each target. Targets with the same snippets share a single call.
func (set *Set) buildPerTarget(planOf func([]*snippet) plan.Snippets) map[string]plan.Snippets {
	plans, made := map[string]plan.Snippets{}, map[string]plan.Snippets{}
	for target, all := range set.byTarget {
		key := ""
		for _, s := range all {
			key += fmt.Sprintf("%p ", s)
		}
		if _, known := made[key]; !known {
			made[key] = planOf(all)
		}
		plans[target] = made[key]
	}
	return plans
}

func mergeSnippets(all []*snippet) (out plan.Snippets) {
	out.Content = combineContent(all)
	all = slices.DeleteFunc(slices.Clone(all), func(s *snippet) bool { return s.root == nil || s.isRefused })
	if len(all) == 0 {
		return out
	}
	digests := ""
	for _, s := range all {
		digests += s.digest
		for _, p := range s.resources {
			out.Parts = append(out.Parts, p.name)
		}
		out.Merged = append(out.Merged, node.Snippet{Contents: s.ignitionConfig})
	}
	out.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(digests)))
	last := all[len(all)-1]
	if !last.isButane() {
		out.Merged = mergeCloudConfig(all)
	} else if err := ignition.CheckMergedSnippets(out.Merged); err != nil {
		last.errorf(last.root, "change one of them", "Ignition cannot merge this with the snippets before it: %v", err)
	}
	return out
}

// ReportProblems adds the snippets' problems to the list, including their collisions with the plans of the given
// machines.
func (set *Set) ReportProblems(c *spec.Cluster, machines []plan.Machine, problems *problem.List) {
	for _, m := range machines {
		snippets := set.byTarget[m.Target.At.Path]
		if len(snippets) == 0 {
			continue
		}
		own := plannedResources(m)
		for _, s := range snippets {
			if s.root != nil {
				s.checkCollisions(c, m, own)
			}
		}
	}
	set.reportedTo = problems
	for _, p := range slices.AppendSeq(set.claimedProblems, maps.Values(set.problemsByNode)) {
		problems.Add(p)
	}
}

// snippet is one item of a cloudConfig or butane list in the spec.
type snippet struct {
	spec.Snippet
	set     *Set
	profile *profiles.Profile
	// root is the parsed snippet. It is nil if the snippet is withheld or is not a YAML mapping.
	root *yaml.Node
	// paths maps each key and value under root to its YAML path.
	paths map[*yaml.Node]string
	// isRefused is true if the snippet has an error that check.accept cannot silence.
	isRefused bool
	// hostNameKeys are the cloud-config keys that are ignored because they would change the host name.
	hostNameKeys   []string
	content        spec.SnippetContent
	resources      []resource
	digest         string
	ignitionConfig []byte
}

// resource is a path, unit, user, mount or SSH key that a snippet creates. Its name has the format of
// plan.Snippets.Parts.
type resource struct {
	name string
	at   *yaml.Node
}

func (s *snippet) isButane() bool { return s.profile.Format.V == render.Ignition }

func (s *snippet) addResource(name string, at *yaml.Node) {
	s.resources = append(s.resources, resource{name, at})
}
