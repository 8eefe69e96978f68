package docs

import (
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/kube"
	"muster/internal/spec/starter"
	"muster/profiles"
)

func builtinProfile(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	file, data, err := profiles.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return profiles.Read(data, file, &problem.List{})
}

// A release candidate does not count, because its release has other packages and images.
func TestInitWritesTheNewestVersionThatHasBooted(t *testing.T) {
	all := results(t)
	for _, name := range profiles.Names(profiles.Builtin) {
		profile := builtinProfile(t, name)
		var want kube.Version
		for _, result := range all {
			if result.Kubernetes == "" {
				continue
			}
			version, err := kube.Parse(result.Kubernetes)
			if err != nil {
				t.Fatal(err)
			}
			if version.Candidate == "" && version.Compare(profile.Newest()) <= 0 && version.Compare(want) > 0 {
				want = version
			}
		}
		for _, single := range []bool{false, true} {
			text := starter.RenderSpec(starter.Options{Name: name, Profile: profile, Single: single})
			if !strings.Contains(text, "version: "+want.String()+"\n") {
				t.Errorf("gen init does not write %s for %s: change profiles/booted.go", want, name)
			}
		}
	}
}

func TestFirstStepsUseOneSystemOfTier1(t *testing.T) {
	readme := read(t, "README.md")
	var names []string
	tutorial := read(t, "docs/operate/lifecycle.md")
	for _, found := range regexp.MustCompile(`(?:-profile|profile:) (\S+)`).FindAllStringSubmatch(readme+tutorial, -1) {
		names = append(names, found[1])
	}
	if len(names) < 3 || len(sortedSet(names)) != 1 {
		t.Fatalf("the README's spec, the quick start and the tutorial use %v", names)
	}
	if !listedInTier(t, names[0], 1) {
		t.Errorf("%s is not in tier 1", names[0])
	}
	want := builtinProfile(t, names[0]).SuggestedKubernetesVersion().String()
	if got := sortedSet(patchVersion.FindAllString(readme, -1)); len(got) != 1 || got[0] != want {
		t.Errorf("the README has %v, and gen init writes %s", got, want)
	}
}
