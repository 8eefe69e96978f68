//go:build consumers

package snippet

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestKnownKeys(t *testing.T) {
	text, err := os.ReadFile("../../../build/chroot-debian13/usr/lib/python3/dist-packages/cloudinit/config/schemas/" +
		"schema-cloud-config-v1.json")
	if err != nil {
		t.Fatalf("run make tools: %v", err)
	}
	var schema struct{ Properties map[string]any }
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(schema.Properties)), cloudConfigKeys); diff != "" {
		t.Error(diff)
	}
}
