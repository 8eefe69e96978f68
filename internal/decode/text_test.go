package decode_test

import (
	"fmt"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// TestText: a text prints as it was written, even if it cannot be parsed.
func TestText(t *testing.T) {
	var f struct {
		decode.At
		Right decode.Value[decode.Text[time.Duration]] `yaml:"right" example:"15m"`
		Wrong decode.Value[decode.Text[time.Duration]] `yaml:"wrong" example:"15m"`
		None  decode.Value[decode.Text[time.Duration]] `yaml:"none" example:"15m"`
	}
	var problems problem.List
	decode.Into(&f, []byte("right: 90s\nwrong: soon\n"), &problems)
	if all := problems.Sorted(); len(all) > 0 {
		t.Errorf("the reader complains about what rules judge: %v", all)
	}
	if v := f.Right.V; v.Parsed != 90*time.Second || v.Err != nil || fmt.Sprint(v) != "90s" || !f.Right.Set {
		t.Errorf("90s is read as %#v", f.Right)
	}
	if v := f.Wrong.V; v.Parsed != 0 || v.Err == nil || fmt.Sprint(v) != "soon" || !f.Wrong.Set {
		t.Errorf("soon is read as %#v", f.Wrong)
	}
	if f.None.V.Err != nil || f.None.Set {
		t.Errorf("what is not there is read as %#v", f.None)
	}
	found := map[string]any{}
	decode.Walk(&f, func(p decode.Part) bool {
		if value, set := p.Scalar(); set {
			found[p.At.Path] = value
		}
		return true
	})
	if len(found) != 2 || found["right"] != "90s" || found["wrong"] != "soon" {
		t.Errorf("a walk finds %v", found)
	}
}
