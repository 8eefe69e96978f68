package released_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/test/released"
	"muster/test/support/sample"
)

const needsMetadataAccess = "a cloud controller needs system.podMetadataAccess"

// refusedNow has the specs that releases accepted and today's gen refuses, by release and path, each with the reason. The only
// good reasons are that the machines of such a spec did not come up, and that it needs a choice which the release notes explain.
var refusedNow = map[string]string{
	"5a62eba5/specs/test/golden/cloud-controller/cluster.yaml": needsMetadataAccess,
	"7636bc60/specs/test/golden/cloud-controller/cluster.yaml": needsMetadataAccess,
	"87d275a7/specs/test/golden/cloud-controller/cluster.yaml": needsMetadataAccess,
	"c24c573b/specs/test/golden/cloud-controller/cluster.yaml": needsMetadataAccess,
	"db74ed67/specs/test/golden/cloud-controller/cluster.yaml": needsMetadataAccess,
}

// TestSpecsStayAccepted: examples whose profile only the end-to-end tests write are not in the archives.
func TestSpecsStayAccepted(t *testing.T) {
	all := released.Unpack(t)
	releases := glob(t, all, "*")
	if len(releases) < 5 {
		t.Fatalf("only these releases have an archive: %v", releases)
	}
	for i, release := range releases {
		t.Run(filepath.Base(release), func(t *testing.T) {
			t.Parallel()
			folder := filepath.Join(release, "specs")
			inputs := slices.Concat(glob(t, folder, "examples/*/*.yaml"), glob(t, folder, "test/golden/*/cluster.yaml"))
			if len(inputs) < 19 {
				t.Fatalf("only %d specs", len(inputs))
			}
			inputs = sample.OneIn(3, slices.Concat(inputs[i%3:], inputs[:i%3])) // releases share most specs
			for _, file := range append(inputs, glob(t, release, "*.yaml")...) {
				name := strings.TrimPrefix(file, all+"/")
				switch refusals, reason := refusalsOf(t, file), refusedNow[name]; {
				case len(refusals) > 0 && reason == "":
					t.Errorf("%s is refused now:\n%s", name, strings.Join(refusals, "\n"))
				case len(refusals) == 0 && reason != "":
					t.Errorf("%s is accepted: take it out of refusedNow", name)
				}
			}
		})
	}
}

// refusalsOf returns the errors of a spec, or of a profile among the examples.
func refusalsOf(t *testing.T, file string) (refusals []string) {
	t.Helper()
	var problems problem.List
	var err error
	if filepath.Base(filepath.Dir(file)) == "profiles" {
		_, err = generate.CheckProfile(file, nil, &problems)
	} else {
		_, err = generate.FromFile(file, generate.ForTests(), &problems)
	}
	must(t, err)
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Error {
			refusals = append(refusals, p.String())
		}
	}
	return refusals
}
