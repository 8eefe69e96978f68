package apply

import (
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/fake"
)

const emptyPool = "pools: [{name: burst, role: worker, maxNodes: 2}]\n"

var poolSalt = []byte("only for tests")

// poolDropsBob reports whether the rendezvous would tell a new machine of the pool to drop Bob's key.
func (c *fakeCluster) poolDropsBob() bool {
	removed := rendezvous.RemovedAccess{Salt: poolSalt, Text: c.recordData()[rendezvous.RemovedAccessKey].(string)}
	machine := rendezvous.Identity{Name: "burst", Pool: &credential.Pool{}}
	return len(removed.Filter(machine, keyName("admin", bob)+" unrestricted")) > 0
}

func TestNewMachinesGetAccessBackOnlyByName(t *testing.T) {
	c := start(t, withBob)
	first := by("ann@laptop")
	first.Salt = poolSalt
	says(t, c.to(first, emptyPool+withoutBob), succeeds, "!first boot")
	if !c.poolDropsBob() {
		t.Fatal("a new machine keeps the removed key")
	}

	onlyInPool := strings.Replace(emptyPool, "}", ", "+withBob+"}", 1) + withoutBob
	says(t, c.to(Config{}, onlyInPool), "the first boot of pools/burst drops the SSH key .* removed by ann@laptop .*-overwrite "+
		keyName("admin", bob))
	if !c.poolDropsBob() {
		t.Fatal("the key is back without -overwrite")
	}
	says(t, c.to(overwrite(keyName("admin", bob)), onlyInPool), "let new machines have the SSH key .* again", succeeds)
	if c.poolDropsBob() {
		t.Error("a new machine drops the key that was added again")
	}
	c.agrees(onlyInPool)
	c.refusesBob(Config{}, emptyPool+withBob)
}

func TestRemovedKeyOnMachineWithoutRecord(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(by("ann@laptop"), withoutBob), succeeds)
	c.replace("w1", withBob)
	delete(c.Machines["w1"].Files, change.RecordFile)
	const keys = "/home/admin/.ssh/authorized_keys"
	says(t, c.to(Config{}, withoutBob), "w1 .*is back, although ann@laptop at .* removed it: add -overwrite "+keys)
	says(t, c.to(overwrite(keys), withoutBob), "!is back", succeeds)
	c.agrees(withoutBob)
}

func TestDisabledRootKeyIsNoAccess(t *testing.T) {
	const options = `no-port-forwarding,no-agent-forwarding,no-X11-forwarding,command="echo 'Please login as the user \"debian\" ` +
		`rather than the user \"root\".';echo;sleep 10;exit 142" `
	for line, want := range map[string]string{
		options + bob: "!not applied",
		strings.Replace(options, "exit 142", "sh", 1) + bob: "not applied: .* bob of root",
	} {
		t.Run(want, func(t *testing.T) {
			c := start(t, withoutBob)
			delete(c.Machines["w1"].Files, change.RecordFile)
			c.Machines["w1"].Answers[fake.KeysOf("root")] = line + "\n"
			says(t, c.to(Config{}, withoutBob), want, succeeds)
		})
	}
}

// The machine is as removed-access.sh leaves it.
func TestChangedAccessAfterTheFirstBootHasDroppedIt(t *testing.T) {
	before := adminWith("", "sudo: 'ALL=(ALL) ALL', passwordHash: '"+firstHash+"'")
	after := adminWith("", "sudo: 'ALL=(ALL) /bin/ls', passwordHash: '"+secondHash+"'")
	c := start(t, before)
	says(t, c.to(Config{}, after), succeeds)
	c.replace("w1", withoutBob)
	w1 := c.Machines["w1"]
	w1.Put(change.RecordFile, w1.Files[change.RecordFile].Text+"y outdated\n")
	says(t, c.to(Config{}, after), "w1 .*muster-admin", "w1 .*password", "!refused|not applied|outdated", succeeds)
	c.agrees(after)
}
