package field

import (
	"errors"
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	for name, want := range map[string]string{
		"virtualIP":                            "spec.kubernetes.virtualIP",
		"kubernetes.virtualip":                 "spec.kubernetes.virtualIP",
		"VIP":                                  "spec.kubernetes.virtualIP",
		"write_files":                          "spec.files",
		"spec":                                 "spec",
		"metadata.name":                        "metadata.name",
		"network":                              "spec.network",
		"prefixLength":                         "spec.network.prefixLength",
		"maxNodes":                             "spec.pools[].maxNodes",
		"spec.nodes[2].network.gateway":        "spec.nodes[].network.gateway",
		`spec.registries["docker.io"].mirrors`: "spec.registries.NAME.mirrors",
		"spec.registries.NAME.password.source": "spec.registries.NAME.password.source",
		"role":                                 "spec.nodes[].role spec.pools[].role",
	} {
		found, err := Find(name)
		var paths []string
		for _, f := range found {
			paths = append(paths, f.Path)
		}
		if got := strings.Join(paths, " "); got != want || err != nil {
			t.Errorf("%s finds %q, want %q (%v)", name, got, want, err)
		}
	}
}

func TestUnknown(t *testing.T) {
	for name, want := range map[string]string{
		"virtalIP":                     "spec.kubernetes.virtualIP",
		"spec.virtualIP":               "spec.kubernetes.virtualIP",
		"spec.kubernetes.verison":      "spec.kubernetes.version",
		"registries.docker.io.mirrors": "spec.registries.NAME.mirrors",
		"xylophone":                    "",
		"":                             "",
		"[":                            "",
	} {
		var unknown *NotFoundError
		if _, err := Find(name); !errors.As(err, &unknown) || strings.Join(unknown.Suggestions, " ") != want {
			t.Errorf("%q: %v, want the hint %q", name, err, want)
		}
	}
}

// A keyword that the schema gets, and that this package does not read, would leave a field without a type.
func TestEveryFieldIsDescribed(t *testing.T) {
	fields, err := loadAllFields()
	if err != nil || len(fields) < 500 {
		t.Fatalf("%d fields: %v", len(fields), err)
	}
	seen := map[string]bool{}
	for _, f := range fields {
		if f.Type == "" || strings.HasSuffix(f.Type, " ") || f.Description == "" || f.Example == nil {
			t.Errorf("%+v", f)
		}
		if seen[normalizePath(f.Path)] {
			t.Errorf("%s is hidden by another field", f.Path)
		}
		seen[normalizePath(f.Path)] = true
	}
}
