package spec

import (
	"os/exec"
	"testing"
)

func TestDiskBytes(t *testing.T) {
	for text, want := range map[string]int64{"500G": 5e11, "1.1T": 11e11, "1.5Gi": 3 << 29, "0G": 0, "100": 0, "1TB": 0, "999999999Ti": 0} {
		if got := ParseDiskSize(text); got != want {
			t.Errorf("%s is %d", text, got)
		}
	}
}

// The installer matches in Go, and the first boot in bash.
func TestModelsMatchAlikeInBash(t *testing.T) {
	const kind = `transport: sata, rotational: false, model: "WDC  WD10 (v1.0+)"`
	for model, want := range map[string]bool{"*": true, "wdc*": true, "WDC_WD10 (v1.0+)": true, "*10*": true,
		"WDC": false, "WD10*": false, "W.C*": false, "*sata*": false} {
		match := DiskSelector{Model: Value[string]{V: model}}.Matcher()
		inBash := exec.Command("bash", "-c", `[[ ${0,,} =~ $1 ]]`, kind, match.Kind).Run() == nil
		if inGo := match.Matches(1, kind); inGo != want || inBash != want {
			t.Errorf("%s: %t in Go, and %t in bash", model, inGo, inBash)
		}
	}
}
