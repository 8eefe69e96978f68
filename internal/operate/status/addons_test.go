package status

import (
	"strings"
	"testing"
)

func TestFailedAddonIsAProblemOfAReadyNode(t *testing.T) {
	for failure, want := range map[string]string{
		"": "",
		"installing the add-ons: the add-on a/b failed: no matches for kind; what to do: wait": "cp1: its first boot cannot finish: " +
			"the add-on a/b failed: no matches for kind; correct the spec, and run `gen apply`",
		"installing the add-ons: this failed: HOME=STATE/home helm": "cp1: its first boot cannot install an add-on; " +
			"run `gen apply`, which retries it and prints the error",
	} {
		s := soundSite()
		s.Nodes[0].Step = "bootstrap 7/9 addons"
		s.Nodes[0].Error = failure
		if got := strings.Join(FormatProblems(s.Problems(s.expected)), "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFailedAddonOfGenApplyIsAProblem(t *testing.T) {
	s := soundSite()
	s.Nodes[0].Step = "apply addons"
	s.Nodes[0].Error = "the add-on a/b failed: bad port; what to do: correct the spec, and run gen apply"
	const want = "cluster: the last gen apply did not finish: the add-on a/b failed: bad port; correct the spec, and run `gen apply`"
	if got := strings.Join(FormatProblems(s.Problems(s.expected)), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
