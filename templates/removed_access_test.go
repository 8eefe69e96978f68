//go:build consumers

package templates

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
)

const (
	keptKey    = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA kept"
	removedKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB removed"
	limitedKey = `from="10.0.0.1",command="/bin/echo *" ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAICCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCC`
	allKeys    = keptKey + "\n" + removedKey + "\n" + limitedKey + "\n"
	formerHash = "$5$onlyfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6"
	formerRule = "ops ALL=(ALL) NOPASSWD:ALL\n"
	opsKeys    = "home/ops/.ssh/authorized_keys"
)

func opsKeyName(line string) string {
	key := strings.Fields(line[strings.Index(line, "AAAA"):])[0]
	return fmt.Sprintf("key:ops:%.4x", sha256.Sum256([]byte(key)))
}

// outdatedMachine has the user ops, of whose access gen apply has removed all but keptKey and the group adm.
func outdatedMachine(t *testing.T, step, conf string) *machine {
	m := newMachine(t, []string{step}, conf)
	workerMachine(m)
	m.write("etc/muster/rendezvous/config.json",
		"{\n  \"controlPlanes\": [\n    {\n      \"address\": \"10.0.0.1\"\n    }\n  ],\n  \"port\": 7443,\n  \"raftPort\": 7444\n}\n",
		0o644)
	m.write("etc/sudoers.d/muster-ops", formerRule, 0o440)
	m.write(opsKeys, allKeys, 0o600)
	m.mustShell("useradd --groups adm,staff --password '" + formerHash + "' ops && chown -R ops: /home/ops")
	m.outside("removed-access", fmt.Sprintf("%s unrestricted\n%s %s\npassword:ops %.4x\ngroup:ops:staff unrestricted\nsudo:ops %x\n"+
		"kubeconfig:ops unrestricted\n/etc/sudoers.d/team unrestricted\n", opsKeyName(removedKey), opsKeyName(limitedKey),
		`from="10.0.0.1",command="/bin/echo *"`, sha256.Sum256([]byte(formerHash)), sha256.Sum256([]byte(formerRule))))
	return m
}

func (m *machine) hasAccessOfOps(keys, groups, hash string, sudo bool) {
	m.t.Helper()
	got := m.mustShell("cat /" + opsKeys + "; id -nG ops; getent shadow ops | cut -d: -f2")
	if want := keys + groups + "\n" + hash + "\n"; got != want || m.exists("etc/sudoers.d/muster-ops") != sudo {
		m.t.Errorf("ops has\n%swant\n%sand sudo: %t", got, want, sudo)
	}
}

// The machine has no record, as on EC2.
func TestWorkerJoinsOnlyWithoutRemovedAccess(t *testing.T) {
	t.Parallel()
	m := outdatedMachine(t, "bootstrap/worker", "")
	m.outside("removed-access.code", "503")
	p := m.start(nil, "/bin/bash", runner, "bootstrap")
	p.waitFor(t, "waiting for the list of removed access: no list")
	m.outside("removed-access.code", "403")
	p.waitFor(t, "FAILED at try 1", "refuses the list of removed access (403)")
	if m.exists("var/lib/muster/join.started") {
		t.Error("the machine has begun to join without an answer")
	}
	must(t, os.Remove(m.base+"/standin/removed-access.code"))
	if out, err := p.wait(); err != nil || !m.exists("var/lib/muster/join.done") {
		t.Fatalf("%v\n%s", err, out)
	}
	m.hasAccessOfOps(keptKey+"\n", "ops adm", "*", false)
}

// After a power cut, cloud-init has added the keys once more.
func TestRemovedAccessAtEachBoot(t *testing.T) {
	t.Parallel()
	m := outdatedMachine(t, "bootstrap/access", "ROLE=control-plane KUBECONFIG_USERS=(ops)\n")
	for range 2 {
		if out := m.mustRun("bootstrap"); strings.Contains(out, "this failed") {
			t.Errorf("the step reports a failed command:\n%s", out)
		}
		if !m.runExists("muster/no-kubeconfig.ops") {
			t.Error("ops would get admin.conf")
		}
		m.hasAccessOfOps(keptKey+"\n", "ops adm", "*", false)
		m.write(opsKeys, allKeys, 0o600)
	}
}

func TestRemovedAccessLeavesTheRecord(t *testing.T) {
	t.Parallel()
	facts := fmt.Sprintf("RECORD_FACTS=('1 %s' '2 password:ops') RECORD_FILES=(/etc/sudoers.d/team)\n", opsKeyName(removedKey))
	m := outdatedMachine(t, "bootstrap/worker", facts)
	m.write("etc/sudoers.d/team", formerRule, 0o440)
	m.write("var/lib/muster/record", "1 "+opsKeyName(removedKey)+"\n2 password:ops\n3 /etc/sudoers.d/muster-ops\n4 /etc/sudoers.d/team\n"+
		"y user:ops\n", 0o600)
	m.mustRun("bootstrap")
	// The boot config has not added the other key and the group.
	m.hasAccessOfOps(keptKey+"\n"+limitedKey+"\n", "ops adm staff", "*", false)
	if got := m.read("var/lib/muster/record"); got != "y user:ops\ny outdated\n" || m.exists("etc/sudoers.d/team") {
		t.Errorf("the sudoers file is left, or the record is wrong:\n%s", got)
	}
}

func TestAccessOfOwnerAndCloudStays(t *testing.T) {
	t.Parallel()
	m := outdatedMachine(t, "bootstrap/worker", "")
	m.write("var/lib/muster/install/ledger", "key ops "+limitedKey[strings.Index(limitedKey, "AAAA"):]+"\n", 0o600)
	m.mustRun("bootstrap")
	m.hasAccessOfOps(keptKey+"\n"+removedKey+"\n", "ops adm staff", formerHash, false)

	m = outdatedMachine(t, "bootstrap/worker", "")
	m.write(opsKeys+".d/afterburn", removedKey+"\n", 0o644)
	m.mustRun("bootstrap")
	m.hasAccessOfOps(keptKey+"\n"+removedKey+"\n", "ops adm", "*", false)
}

func TestRemovedAccessWithEarlierRendezvous(t *testing.T) {
	t.Parallel()
	m := outdatedMachine(t, "bootstrap/worker", "")
	m.outside("removed-access.code", "404")
	if out := m.mustRun("bootstrap"); !strings.Contains(out, "warning: the rendezvous is older") || !m.exists("var/lib/muster/join.done") {
		t.Errorf("the machine has not joined, or gave no warning:\n%s", out)
	}
}

func TestRemovedAccessEndsEarly(t *testing.T) {
	t.Parallel()
	m := outdatedMachine(t, "prepare/access", "")
	m.mustShell("bash " + runner + " prepare; while [[ -e /etc/sudoers.d/muster-ops ]]; do sleep 0.1; done\n" +
		"flock /run/muster/access.lock true")
	m.hasAccessOfOps(keptKey+"\n", "ops adm", "*", false)
}
