//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// Flatcar names the screen last, so /dev/console is not its serial line. A container sees consoles that it does not have.
const severalConsoles = `mkdir -p /sys/class/tty/console
	echo hvc0 ttyS0 tty0 >/sys/class/tty/console/active
	touch /dev/ttyS0 /dev/tty0
`

const eachHasItOnce = `
	cmp /dev/ttyS0 /dev/console && [[ -s /dev/ttyS0 && ! -s /dev/tty0 && ! -e /dev/hvc0 ]]`

func TestEveryConsoleGetsALineOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/commands-before"}, "COMMANDS_BEFORE=(:)\n")
	out, err := m.run(nil, "/bin/bash", "-ec", severalConsoles+`bash "$0" prepare`+eachHasItOnce, runner)
	if err != nil || !strings.Contains(m.readOutside("console"), ": done (") {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestEveryConsoleShowsTheFetch(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, filesURL)
	fetching(m)
	m.mustShell(severalConsoles + "bash " + runner + " || exit" + eachHasItOnce)
}

func TestEveryConsoleShowsMissingNICs(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "NICS=(ens18)\n")
	m.write("srv/nics.sh", string(MissingNICsScript()), 0o644)
	m.mustShell(severalConsoles + `MUSTER_MINUTE=0.1 timeout 60 bash /srv/nics.sh &
		while [[ ! -s /dev/console ]] && kill -0 $!; do sleep 0.05; done
		ip link add ens18 type veth
		wait $!` + eachHasItOnce)
}

// Only the lines for people are copied, and nothing follows the journal after the step.
func TestEveryConsoleShowsTheRendezvous(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.write("srv/step.sh", string(embedded("scripts/lib.sh"))+"step() { :; }\nshows() { :; }\n"+
		string(embedded("scripts/bootstrap/control-plane.sh")), 0o644)
	m.write("etc/systemd/system/"+rendezvousUnit, "[Unit]\nDefaultDependencies=no\n[Service]\nStandardOutput=journal\n"+
		"ExecStart=/bin/sh -c 'echo a log line; echo muster: rendezvous: of the service; sleep 600'\n", 0o644)
	said := m.underSystemd("mount -t tmpfs none /sys/class\n" + severalConsoles + `systemctl start muster-rendezvous
		. /srv/step.sh
		log=/run/step.log
		printf '%s\n' 'a line of kubeadm' 'muster: rendezvous: of a command' >$log
		timeout 60 sh -c 'until grep -q service /dev/ttyS0; do sleep 0.1; done' &
		relay_rendezvous $!
		echo "[$(sort /dev/ttyS0)]"`)
	wantTexts(t, said, "[muster: rendezvous: of a command\nmuster: rendezvous: of the service]")
}
