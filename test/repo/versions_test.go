package repo_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"muster/internal/spec"
)

// pinned returns the first group of the pattern in a file.
func pinned(t *testing.T, file, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s does not match %s", file, pattern)
	}
	return string(match[1])
}

// Major versions of Helm differ in how they treat fields that others have written.
func TestMachinesHaveTheHelmOfUsers(t *testing.T) {
	const file = "../e2e/machines/common/machine.mk"
	if major := pinned(t, file, `kubernetes-helm=(\d+)`); !strings.HasPrefix(spec.HelmVersion, "v"+major+".") {
		t.Errorf("%s has Helm %s, and users get %s", file, major, spec.HelmVersion)
	}
}

func TestMakeInstallsTheToolchainOfTheModule(t *testing.T) {
	module := pinned(t, "../../go.mod", `\ntoolchain (\S+)`)
	if script := pinned(t, "../../mk/go.sh", `\nrelease=(\S+)`); script != module {
		t.Errorf("mk/go.sh installs %s, and go.mod has %s", script, module)
	}
}

func TestMachinesHaveTheDefaultFlannel(t *testing.T) {
	for file, pattern := range map[string]string{
		"../e2e/programs/flannel/go.mod": `flannel-io/flannel (\S+)`,
		"../e2e/programs/images/main.go": `suggestedFlannel = ".*:(\S+)"`,
	} {
		if version := pinned(t, file, pattern); version != spec.DefaultFlannelVersion {
			t.Errorf("%s has flannel %s, and the default is %s", file, version, spec.DefaultFlannelVersion)
		}
	}
}
