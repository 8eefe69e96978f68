//go:build consumers

package templates

import (
	"testing"

	"muster/internal/backup"
)

func TestCommandsKnowOfARestore(t *testing.T) {
	t.Parallel()
	for _, want := range []string{"", "true"} {
		m := newMachine(t, []string{"bootstrap/commands-after"}, `COMMANDS_AFTER=('printf %s "$MUSTER_RESTORED" >/seen')`+"\n")
		if want != "" {
			m.write(backup.MarkPath, "{}", 0o600)
		}
		if m.mustRun("bootstrap"); m.read("seen") != want {
			t.Errorf("MUSTER_RESTORED is %q, want %q", m.read("seen"), want)
		}
	}
}
