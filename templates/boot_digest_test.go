//go:build consumers

package templates

import (
	"regexp"
	"strings"
	"testing"
)

// The Node gets the digest of the record, and an API that refuses it does not stop the first boot.
func TestBootDigestNeverStopsTheBoot(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		m := newMachine(t, []string{"bootstrap/boot-digest", "bootstrap/finish"}, "RECORD_MARKS=(label:a taint:b:NoSchedule)")
		m.write("var/lib/muster/record", "disabled swap\n", 0o600)
		kubectl := "#!/bin/sh\necho \"$*\" >/var/lib/asked\n"
		if refuses {
			kubectl += "case $* in *annotate*) exit 1 ;; esac\n"
		}
		m.outside("bin/kubectl", kubectl)
		m.mustRun("bootstrap")
		asked := regexp.MustCompile(`kubelet.conf .* annotate node \S+ --overwrite muster-first-boot=label:a taint:b:NoSchedule ` +
			`muster-boot-config=[0-9a-f]{8}\n`)
		if !asked.MatchString(m.read("var/lib/asked")) || !m.exists("var/lib/muster/bootstrap.done") {
			t.Errorf("kubectl was asked %q, or the first boot has stopped", m.read("var/lib/asked"))
		}
		if said := m.readOutside("console"); strings.Contains(said, "got no annotation") != refuses {
			t.Errorf("the console says:\n%s", said)
		}
	}
}

func TestRestoredNodeKeepsTheNamesOfItsFirstLabels(t *testing.T) {
	m := newMachine(t, []string{"bootstrap/boot-digest"}, "RECORD_MARKS=(label:new)")
	m.write("var/lib/muster/record", "disabled swap\n", 0o600)
	m.outside("bin/kubectl", "#!/bin/sh\necho \"$*\" >/var/lib/asked; echo label:old")
	m.mustRun("bootstrap")
	if asked := m.read("var/lib/asked"); !strings.Contains(asked, " muster-first-boot=label:old muster-boot-config=") {
		t.Errorf("kubectl was asked %q", asked)
	}
}
