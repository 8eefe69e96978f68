//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The network installers of the profiles go on only with a disk that is blank and can be read. Their checks run here
// because this package has machines with disks.
func TestInstallersNeedABlankDisk(t *testing.T) {
	t.Parallel()
	const inUnit = `(?s)ExecStart=/bin/bash -c '(if ! head.*?; fi)'`
	const inScript = `(?s)(disk=\$\(readlink.*?)# The image's first MiB`
	for profile, check := range map[string]string{"debian12": inScript, "flatcar": inUnit, "fcos": inUnit} {
		text, err := os.ReadFile("../profiles/" + profile + "-containerd.yaml")
		must(t, err)
		found := regexp.MustCompile(check).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s has no check of the disk", profile)
		}
		commands := strings.NewReplacer("{disk}", "/dev/data", "$$", "$").Replace(string(found[1])) + "\necho installing"
		for _, c := range []struct{ prepare, first, want string }{
			{"true", "", "installing"},
			{withData, ": >/standin/failing", "nothing was written"},
			{withData, failsForWipefs, "nothing was written"},
		} {
			m := newMachine(t, []string{"prepare/mounts"}, "")
			disk := newFlakyDisk(t, newImage(t, c.prepare), filepath.Join(m.base, "standin/failing"))
			if out, _ := m.run(nil, "/bin/bash", "-ec", plug(t, disk.device)+"\n"+c.first+"\n"+commands); !strings.Contains(out, c.want) {
				t.Errorf("%s, after %q: %s", profile, c.first, out)
			}
		}
	}
}
