//go:build consumers

package golden_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"muster/test/support/consumer"
)

// The users, files, commands and units of both the spec and its snippets reach the disk, also when a power cut makes
// cloud-init or Ignition run again.
func TestSnippetsTakeEffect(t *testing.T) {
	result, _ := generated(t, "snippets")
	for _, m := range result.Machines {
		t.Run(m.Config.Name, func(t *testing.T) {
			t.Parallel()
			root, files := t.TempDir(), filesOf(result, m)
			want := map[string]string{"etc/site/greeting": "^Grüße\n$", "etc/site/licence": "^only-for-tests$",
				"etc/passwd": `(?s)\nops:.*\nauditor:`}
			if config := files["config.ign"]; config != nil {
				consumer.IgnitionApply(t, config, root)
				consumer.IgnitionApply(t, config, root)
				want["etc/systemd/system-preset/20-ignition.preset"] = "(?s)enable muster.target.*enable site.service"
			} else {
				consumer.CloudInitApply(t, files["user-data"], root)
				if err := os.Remove(root + "/etc/localtime"); err != nil {
					t.Fatal(err)
				}
				consumer.CloudInitApply(t, files["user-data"], root)
				if _, err := os.Lstat(root + "/etc/localtime"); err != nil {
					t.Errorf("the snippet's module has not run again: %v", err)
				}
				consumer.CloudInitCommands(t, root)
				want["etc/site/ran"] = "^site\n(role|pool)\n$"
				want["systemctl.log"] = "start --no-block.* muster.target\n$"
				for _, f := range m.Config.Files {
					if f.AfterSnippets {
						want[f.Path] = regexp.QuoteMeta(string(f.Contents))
					}
				}
			}
			for name, pattern := range want {
				if text, err := os.ReadFile(filepath.Join(root, name)); !regexp.MustCompile(pattern).Match(text) {
					t.Errorf("%s lacks %q (%v):\n%s", name, pattern, err, text)
				}
			}
		})
	}
}
