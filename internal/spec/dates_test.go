package spec

import (
	"os"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// noticesIn returns the notices that a spec with one node gets at the start of a year.
func noticesIn(t *testing.T, year int, fields string) string {
	t.Helper()
	problems := &problem.List{File: "c.yaml"}
	var c Cluster
	decode.Into(&c, []byte("{apiVersion: muster/v1, kind: Cluster, metadata: {name: k8s}, spec: {"+fields+
		", nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]}}"), problems)
	facts := testFacts()
	facts.Now = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	facts.ReadFile = os.ReadFile
	c.Default(facts)
	c.Validate(facts, problems)
	if problems.Failed() {
		t.Fatal(problems.Sorted())
	}
	var all []string
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Notice {
			all = append(all, p.String())
		}
	}
	return strings.Join(all, "\n")
}

// The notice does not go away when the last version that gen knows loses its support.
func TestGenIsOlderThanAllSupportedVersions(t *testing.T) {
	const want = "Kubernetes 1.35 has had no security fixes since 2027-02-28; update gen"
	if got := noticesIn(t, 2100, "profile: ./supported.yaml, kubernetes: {version: v1.35.12}"); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := noticesIn(t, 2100, "profile: centos7-docker"); strings.Contains(got, "security fixes") {
		t.Errorf("a profile for old versions gets %q", got)
	}
}

func TestExpiredCAOfRegistry(t *testing.T) {
	const fields = "profile: debian12-containerd, registries: {registry.example.org: {ca: ./testdata/registries/ca.crt}}"
	for year, want := range map[int]bool{2126: false, 2127: true} {
		if got := noticesIn(t, year, fields); strings.Contains(got, "ca.crt expired on 2126-11-28") != want {
			t.Errorf("in %d the notices are %q", year, got)
		}
	}
}
