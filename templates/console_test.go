//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// Flatcar names the screen last, so /dev/console is not its serial line. A container sees consoles that it does not have.
func TestEveryConsoleGetsALineOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/commands-before"}, "COMMANDS_BEFORE=(:)\n")
	out, err := m.run(nil, "/bin/bash", "-ec", `mkdir -p /sys/class/tty/console
		echo hvc0 ttyS0 tty0 >/sys/class/tty/console/active
		touch /dev/ttyS0 /dev/tty0
		bash "$0" prepare
		cmp /dev/ttyS0 /dev/console
		[[ ! -s /dev/tty0 && ! -e /dev/hvc0 ]]`, runner)
	if err != nil || !strings.Contains(m.readOutside("console"), ": done (") {
		t.Errorf("%v:\n%s", err, out)
	}
}
