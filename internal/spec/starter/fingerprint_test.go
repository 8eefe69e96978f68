package starter_test

import (
	"regexp"
	"strings"
	"testing"

	"muster/internal/spec/starter"
	"muster/profiles"
)

func TestFillIn(t *testing.T) {
	const fingerprint = "3f9a:12bc:77d0:e1f4:08c5"
	choices := choose(t, profiles.Recommended)
	text := starter.RenderSpec(choices)
	choices.Single = true
	blank := regexp.MustCompile(`# secretsFingerprint:.*`).FindString(text)
	without := strings.Replace(text, blank, "", 1)
	for name, c := range map[string]struct {
		text  string
		fills bool
	}{
		"as written":         {text, true},
		"one machine":        {starter.RenderSpec(choices), true},
		"saved on Windows":   {"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), true},
		"a part of a spec":   {"spec:\n    " + blank + "\n    platform: metal\n", true},
		"no blank":           {without, false},
		"moved to the top":   {blank + "\n" + without, false},
		"commented out":      {strings.Replace(text, blank, "# "+blank, 1), false},
		"indented otherwise": {"spec:\n    platform: metal\n  " + blank + "\n", false},
		"in a file's text":   {without + "  files:\n    - path: /a\n      contents: |\n        " + blank + "\n", false},
		"pasted already":     {text + "  secretsFingerprint: " + fingerprint + "\n", false},
	} {
		want := c.text
		if c.fills {
			want = strings.Replace(c.text, blank, "secretsFingerprint: "+fingerprint+
				"  # public; commit it to prevent an accidental second cluster", 1)
		}
		if got := starter.SetFingerprint([]byte(c.text), fingerprint); string(got) != want {
			t.Errorf("%s: filled in it is\n%s", name, got)
		}
	}
}

func TestAnyCommentedEmptyKeyIsFilledIn(t *testing.T) {
	const fingerprint = "3f9a:12bc:77d0:e1f4:08c5"
	for line, fills := range map[string]bool{
		"  # secretsFingerprint: # gen prints it with new secrets": true,
		"  # secretsFingerprint:":                                  true,
		"  #secretsFingerprint:  ":                                 true,
		`  # secretsFingerprint: ""`:                               true,
		"#   secretsFingerprint:":                                  true,
		"#  secretsFingerprint:":                                   true,
		"  # secretsFingerprint: 0000:12bc:77d0:e1f4:08c5":         false,
		"  # secretsFingerprint: " + fingerprint:                   true,
		"  # secretsFingerprint: ask Alice":                        false,
		"  # we use no secretsFingerprint:":                        false,
	} {
		text := "# secretsFingerprint:\nspec:\n" + line + "\n  platform: metal\n"
		got := string(starter.SetFingerprint([]byte(text), fingerprint))
		if strings.Contains(got, "spec:\n  secretsFingerprint: "+fingerprint) != fills || (got != text) != fills {
			t.Errorf("%q becomes\n%s", line, got)
		}
	}
}

func TestAddFingerprint(t *testing.T) {
	const fingerprint = "3f9a:12bc:77d0:e1f4:08c5"
	const line = "secretsFingerprint: " + fingerprint + "  # public; commit it to prevent an accidental second cluster"
	for text, want := range map[string]string{
		"spec: # ours\n    platform: metal":                   "spec: # ours\n    " + line + "\n    platform: metal\n",
		"spec:\r\n  platform: metal\r\n":                      "spec:\r\n  " + line + "\r\n  platform: metal\r\n",
		"spec:\n  platform: metal\n  # secretsFingerprint:\n": "spec:\n  platform: metal\n  " + line + "\n",
		"metadata: {name: k8s}\n":                             "metadata: {name: k8s}\nspec:\n  " + line + "\n",
		`{"spec": {"platform": "metal"}}`: `{"spec": {"secretsFingerprint": "` + fingerprint +
			`", "platform": "metal"}}` + "\n",
		"{metadata: {name: k8s}}\n": "{metadata: {name: k8s}}\n",
	} {
		if got := string(starter.AddFingerprint([]byte(text), fingerprint)); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
