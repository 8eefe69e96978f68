//go:build linux

package serve

import (
	"path/filepath"
	"strings"
	"testing"

	"muster/test/released"
)

// releasedSite returns a site with the state of a release, and its machines by the names of their nodes.
func releasedSite(t *testing.T, change ...func(*Options)) (*site, map[string]*blankMachine) {
	t.Helper()
	folder := filepath.Join(released.Unpack(t), "a035e59e/serve")
	s := siteOf(t, string(readFile(t, filepath.Join(folder, "spec.yaml"))))
	s.StateDir = filepath.Join(folder, "state")
	must(t, s.start(change...))
	machines := map[string]*blankMachine{}
	for name, ip := range map[string]string{
		"joined": "127.0.0.2", "installed": "127.0.0.3", "half": "127.0.0.4", "requested": "127.0.0.5", "rewritten": "127.0.0.6",
	} {
		machines[name] = s.machine(ip)
		machines[name].head = readFile(t, filepath.Join(folder, "disks", name))
	}
	return s, machines
}

func TestReleasedStateErasesNothing(t *testing.T) {
	s, machines := releasedSite(t)
	for _, name := range []string{"joined", "installed", "requested"} {
		if !s.bootsDisk(machines[name].ip) {
			t.Errorf("%s gets the installer", name)
		}
		if s.machine(machines[name].ip).write() == nil {
			t.Errorf("a blank machine with the MAC address of %s gets its user-data", name)
		}
	}
	for _, name := range []string{"joined", "installed", "requested", "rewritten"} {
		_, answer := machines[name].report()
		if !strings.Contains(answer, "\nrestart\n") {
			t.Errorf("the disk of %s is not taken for installed: %.200s", name, answer)
		}
	}
	if s.bootsDisk(machines["half"].ip) {
		t.Error("a machine is sent to its half-written disk")
	}
	must(t, machines["half"].install())
	if s.cluster.reopened != nil {
		t.Errorf("taken out of the cluster: %q", s.cluster.reopened)
	}
}

func TestReleasedRequestsGoOn(t *testing.T) {
	_, machines := releasedSite(t, reinstall("requested", "rewritten"))
	_, answer := machines["rewritten"].report()
	has(t, answer, "\nrestart\n")
	must(t, machines["requested"].install())
}
