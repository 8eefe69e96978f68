package e2e

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"
)

// ours matches the fields in which test/e2e/specs/centos7.yaml may differ from the tutorial's spec: addresses, package
// sources, archives of images, thresholds for the host's disk, and settings that a container may not change.
var ours = regexp.MustCompile(`^spec\.(` +
	`network\.(interface|gateway|nameservers\[0\])|nodes\[\d\]\.address|` +
	`packages\.(source|repositories\[\d\]\..+)|(controlPlane\.)?images\.preload\[\d\]\.(path|sha256)|` +
	`kubernetes\.patches\.KubeletConfiguration\.(evictionHard\.(node|image)fs\.available|imageGCHighThresholdPercent)|` +
	`kubernetes\.patches\.KubeProxyConfiguration\.conntrack\.(maxPerCore|min))$`)

// The case CentOS7_Tutorial boots the tutorial's cluster, and not an easier one.
func TestSpecIsTheTutorials(t *testing.T) {
	// conda-forge has no build of the tutorial's patch release.
	tutorial := strings.Replace(read(t, "../../examples/tutorial/cluster.yaml"), "version: v1.17.4", "version: v1.17.5", 1)
	tried := read(t, "specs/centos7.yaml")
	if others := differences(t, tutorial, tried); len(others) > 0 {
		t.Errorf("centos7.yaml differs from the tutorial's spec in %q", others)
	}
	// An empty list is a difference too: here the control plane would take pods.
	easier := strings.Replace(tried, "aliases: [master]", "aliases: [master], taints: []", 1)
	if diff := cmp.Diff([]string{"spec.nodes[0].taints"}, differences(t, tutorial, easier)); diff != "" {
		t.Errorf("an easier spec (-want +got):\n%s", diff)
	}
}

func read(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// differences returns the paths at which two specs have other values, without those of ours.
func differences(t *testing.T, a, b string) []string {
	t.Helper()
	in := values(t, a)
	other := values(t, b)
	all := maps.Clone(in)
	maps.Copy(all, other)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(path string) bool {
		return in[path] == other[path] || ours.MatchString(path)
	})
}

// values returns the values of a spec by their paths.
func values(t *testing.T, text string) map[string]string {
	t.Helper()
	var document any
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	collect(found, "", document)
	return found
}

func collect(found map[string]string, path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		if len(value) == 0 {
			found[path] = "{}"
		}
		for key, below := range value {
			if path != "" {
				key = path + "." + key
			}
			collect(found, key, below)
		}
	case []any:
		if len(value) == 0 {
			found[path] = "[]"
		}
		for i, below := range value {
			collect(found, fmt.Sprintf("%s[%d]", path, i), below)
		}
	default:
		found[path] = fmt.Sprintf("%T %v", value, value)
	}
}
