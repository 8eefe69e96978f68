package diff_test

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/inspect/diff"
	"muster/internal/plan"
)

func TestWarningOfScriptsThatTheRendezvousMayLack(t *testing.T) {
	with := func(index string) []diff.Member {
		files := map[string][]byte{plan.FetchIndex: []byte(index)}
		read := func(name string) ([]byte, error) { return files[name], nil }
		return []diff.Member{{Name: "cp", Files: []string{plan.InitFile}, Read: read}, {Name: "p", Pool: true, Read: read}}
	}
	for name, c := range map[string]struct {
		before, now []diff.Member
		warns       bool
	}{
		"was complete":  {with(""), with("aa 1\n"), true},
		"another gen":   {with("bb 1\n"), with("aa 1\n"), true},
		"other steps":   {with("aa 1\ncc 0+1\n"), with("aa 1\ndd 0+2\n"), false},
		"with filesURL": {with("aa 1\n"), with(""), false},
		"a new cluster": {nil, with("aa 1\n"), false},
	} {
		if got := diff.ScriptBundleWarnings(c.before, c.now, nil); strings.Contains(fmt.Sprint(got), "machines of p fetch") != c.warns {
			t.Errorf("%s: %q", name, got)
		}
	}
}
