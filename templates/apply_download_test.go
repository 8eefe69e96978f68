//go:build consumers

package templates

import (
	"crypto/sha256"
	"fmt"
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

func TestDownloadHasNoURLInItsArguments(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "apply_download", fmt.Sprintf(`POLL=0 urls=(file:///root/only-for-tests) url_digests=(%x)
curl() { echo "$*" >>/root/arguments; /usr/bin/curl "$@"; }`, sha256.Sum256([]byte("text"))))
	m.write("root/only-for-tests", "text", 0o600)
	state := m.outcome(startJob)
	if arguments := m.read("root/arguments"); state != "done" || arguments == "" || strings.Contains(arguments, "only-for-tests") {
		t.Errorf("%s, with curl %s", state, arguments)
	}
}
