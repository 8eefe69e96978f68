//go:build consumers

package yamltext

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestPyYAML reads what Marshal writes with the YAML 1.1 reader of cloud-init, in build/chroot-debian12.
func TestPyYAML(t *testing.T) {
	text, err := Marshal(map[string]any{"strings": hostile, "keys": keyed(hostile),
		"numbers": []any{1, int64(-5), 1.5, 1e21, 100.0, true, nil}, "empty": []any{map[string]any{}, []any{}}})
	if err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs("../../../build/chroot-debian12")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("chroot", root, "python3", "-c", "import sys, json, yaml; "+
		"print(json.dumps(yaml.safe_load(sys.stdin.buffer.read())))")
	cmd.Stdin = bytes.NewReader(text)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("PyYAML (run make tools): %v\n%s", err, text)
	}
	var got struct {
		Strings []string
		Keys    map[string]string
		Numbers []any
	}
	if err := json.Unmarshal(out, &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(hostile, got.Strings); diff != "" {
		t.Errorf("strings (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(keyed(hostile), got.Keys); diff != "" {
		t.Errorf("keys (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]any{1.0, -5.0, 1.5, 1e21, 100.0, true, nil}, got.Numbers); diff != "" {
		t.Errorf("numbers (-want +got):\n%s", diff)
	}
}

func keyed(texts []string) map[string]string {
	out := map[string]string{}
	for _, t := range texts {
		out[t] = t
	}
	return out
}
