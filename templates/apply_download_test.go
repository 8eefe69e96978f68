//go:build consumers

package templates

import (
	"strings"
	"testing"
)

func TestJobNamesAllGapsOfAMirror(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "apply_download", `POLL=0 RUNTIME=docker images=(lost-image) urls=(lost-file lost-too) url_digests=(1 2)
fetch() { echo "no $1"; false; echo "it goes on"; }
docker() { echo "no ${*: -1}"; false; }`)
	state := m.outcome(startJob)
	log := m.read("var/lib/muster/apply/log")
	if state != "undone download" || strings.Count(log, "no lost-") != 3 || strings.Contains(log, "it goes on") {
		t.Errorf("%s\n%s", state, log)
	}
}
