package project

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muster/internal/base/problem"
)

func TestOnlyTheListOfRevokedChanges(t *testing.T) {
	const rest = "  # the system\n  profile: p\n"
	for name, c := range map[string]struct{ text, list, want string }{
		"new":           {"spec: # all\n" + rest, "nodes/a", "spec: # all\n  revoked:\n    - nodes/a\n" + rest},
		"the last goes": {"spec:\n  revoked:\n    - nodes/a\n" + rest, "", "spec:\n" + rest},
		"comments": {"spec:\n  revoked:\n  - nodes/a # lost\n  # leaked\n  - nodes/b\n  - nodes/c\n" + rest, "nodes/a nodes/b pools/d",
			"spec:\n  revoked:\n  - nodes/a # lost\n  # leaked\n  - nodes/b\n  - pools/d\n" + rest},
		"one line": {"spec:\n" + rest + "  revoked: [nodes/a]", "nodes/a nodes/b",
			"spec:\n" + rest + "  revoked:\n    - nodes/a\n    - nodes/b\n"},
		"one line with a comment": {"spec:\n  revoked: [nodes/a]  # why\n" + rest, "nodes/a nodes/b",
			"spec:\n  revoked: # why\n    - nodes/a\n    - nodes/b\n" + rest},
		"Windows":            {"spec:\r\n    profile: p\r\n", "nodes/a", "spec:\r\n    revoked:\r\n      - nodes/a\r\n    profile: p\r\n"},
		"JSON":               {`{"spec": {"profile": "p"}}`, "nodes/a", ""},
		"brackets, 2 lines":  {"spec:\n  revoked: [nodes/a,\n    nodes/b]\n" + rest, "nodes/a", ""},
		"no block":           {"metadata: {name: a}\n", "nodes/a", ""},
		"a text would alter": {"spec:\n  a: |\n    no line feed", "nodes/a", ""},
	} {
		got, ok := replaceRevokedList(c.text, strings.Fields(c.list), false)
		if ok != (c.want != "") || (ok && got != c.want) {
			t.Errorf("%s: %v\n%s", name, ok, got)
		}
	}
}

// A base may be shared with other clusters, and a later file may be one that git does not get.
func TestRevokedGoesIntoTheFileThatNamesTheCluster(t *testing.T) {
	const base = "apiVersion: muster/v1\nkind: Cluster\nspec:\n  profile: debian12-containerd\n  revoked: [nodes/a]\n"
	const own = "metadata: {name: k8s}\nspec:\n  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]\n"
	t.Chdir(t.TempDir())
	for file, text := range map[string]string{"base.yaml": base, "real.yaml": own, "last.yaml": "spec:\n  platform: metal\n"} {
		if err := os.WriteFile(file, []byte(text), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("real.yaml", "own.yaml"); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ add, remove, want string }{
		{add: "pools/b", want: "revoked:\n    - nodes/a\n    - pools/b\n"}, {remove: "nodes/a pools/b", want: "revoked: []\n"},
	} {
		p := Project{Bases: []string{"base.yaml", "own.yaml"}, Spec: "last.yaml", Now: time.Now}
		var problems problem.List
		read, err := p.SpecLayers().ReadSpec(&problems)
		if err != nil || problems.Failed() {
			t.Fatal(err, problems.Sorted())
		}
		file, err := p.UpdateRevokedList(read.Cluster, strings.Fields(step.add), strings.Fields(step.remove))
		text, _ := os.ReadFile("real.yaml")
		if err != nil || filepath.Base(file) != "own.yaml" || !strings.Contains(string(text), step.want) {
			t.Errorf("%s, %v:\n%s", file, err, text)
		}
	}
	if info, err := os.Stat("real.yaml"); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("the file is %v, %v", info, err)
	}
}
