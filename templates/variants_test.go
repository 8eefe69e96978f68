package templates

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestBothFormsAreTheSameToBash(t *testing.T) {
	t.Parallel()
	parsed := func(script []byte) string {
		bash := exec.Command("bash") // the script is too long for an argument
		bash.Stdin = strings.NewReader("all() {\n" + string(script) + "}\ndeclare -f all\n")
		out, err := bash.Output()
		must(t, err)
		return string(out)
	}
	for _, text := range [][]byte{script(t, stepNames()), RenewCertificatesScript()} {
		commented := VariantsOf(text).Commented
		if !bytes.Contains(commented, []byte("\n\n# load_conf FILE: ")) || !bytes.Contains(commented, []byte("\nload_conf() {\n  ")) {
			t.Errorf("comments or indentation are missing:\n%.2000s", commented)
		}
		if diff := cmp.Diff(parsed(text), parsed(commented)); diff != "" {
			t.Error(diff)
		}
		if !bytes.Equal(VariantsOf(commented).Compact, text) {
			t.Error("there is no way back to the compact form")
		}
		lines, err := LineOrigins(commented)
		must(t, err)
		for _, l := range lines {
			if strings.HasSuffix(l.Text, " ") || strings.ContainsFunc(l.Text, func(r rune) bool { return r < ' ' || r > '~' }) {
				t.Errorf("%s:%d would turn the script's block in user-data into a quoted string", l.File, l.Number)
			}
		}
	}
}

// A reviewer must never see our templates in the place of other code.
func TestEditedScriptHasOneForm(t *testing.T) {
	t.Parallel()
	edited := append(script(t, stepNames()), "reboot\n"...)
	if forms := VariantsOf(edited); !bytes.Equal(forms.Commented, edited) || !bytes.Equal(forms.Compact, edited) {
		t.Error("the edit is lost")
	}
}
