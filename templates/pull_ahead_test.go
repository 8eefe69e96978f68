//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// playedPuller has the image a, cannot pull b, and needs for ever for d.
const playedPuller = `#!/bin/bash
case "${*: -2}" in
inspect*" a") ;;
inspect*) exit 1 ;;
"pull d") echo d >>/standin/pulled; exec sleep 1000 ;;
pull*) echo "${*: -1}" >>/standin/pulled; [[ ${*: -1} != b ]] ;;
esac`

// The machine pulls the images that it lacks, and the first boot waits for none of them.
func TestPullAhead(t *testing.T) {
	t.Parallel()
	for program, conf := range map[string]string{"crictl": "", "docker": dockerConf} {
		m := newMachine(t, []string{"prepare/pull-ahead"}, conf+"NEEDED_IMAGES=(a b c d)\n")
		m.write("usr/local/sbin/"+program, playedPuller, 0o755)
		out, err := m.run(nil, "/bin/bash", "-c", "/bin/bash $1 prepare | cat && until grep -qs d /standin/pulled; do sleep 0.05; done",
			"pull", runner)
		if got := m.readOutside("pulled"); err != nil || strings.Contains(out, "FAILED") || got != "b\nc\nd\n" {
			t.Errorf("%s has pulled %q: %v\n%s", program, got, err, out)
		}
	}
}
