package apply

import (
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/test/support/fake"
)

// The account owner had Bob's key and the group sudo before Muster. The spec lists these, Carol's key and the group adm.
func TestRemovedUserKeepsWhatTheyHadBefore(t *testing.T) {
	t.Parallel()
	users := func(more string) string {
		return "users: [{name: admin, sshAuthorizedKeys: [" + alice + "]}, " + more + "]"
	}
	const owner = "{name: owner, groups: [sudo, adm], sshAuthorizedKeys: [" + bob + ", " + carol + "]}"
	const files = "file /etc/hosts\n"
	for name, test := range map[string]struct{ atInstall, ledger string }{
		"listed for install.sh":       {owner, files + "group owner adm\nkey owner " + plan.ExtractPublicKey(carol) + "\n"},
		"added by gen apply":          {"", files},
		"drift that the spec adopted": {"{name: owner}", files},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, users(test.atInstall))
			w1 := c.Machines["w1"]
			w1.Put(change.InstallLedgerFile, test.ledger)
			if test.atInstall != owner {
				w1.Answers["groups:owner"] = "owner sudo"
				w1.Answers[fake.KeysOf("owner")] = bob + "\n"
			}
			says(t, c.to(Config{}, users(owner)), succeeds)
			c.agrees(users(owner))

			const staysKey = "w1 +not applied: the spec does not have the SSH key .*bob of owner"
			says(t, c.to(Config{}, users("")), staysKey, "w1 +warning: owner stays in the group sudo", "!stays in the group adm", succeeds)
			says(t, w1.Answers[fake.KeysOf("owner")], "bob", "!carol")
			says(t, w1.Answers["groups:owner"], "sudo", "!adm")
			other := c.Machines["cp1"] // which is not an installed machine
			says(t, other.Answers[fake.KeysOf("owner")]+other.Answers["groups:owner"], "!bob|carol|sudo|adm")

			says(t, c.to(Config{}, users("")), staysKey, succeeds)
			says(t, c.to(overwrite(strings.TrimPrefix(fake.KeysOf("owner"), "keys:owner:")), users("")), succeeds)
			says(t, w1.Answers[fake.KeysOf("owner")], "!bob")
			c.agrees(users(""))
		})
	}
}

// A leaked key is revoked by removing it from a user who stays, whoever has added it.
func TestRemovedKeyIsRevokedOnAnInstalledMachine(t *testing.T) {
	c := start(t, "users: [{name: admin, sshAuthorizedKeys: ["+alice+", "+bob+"]}]")
	c.Machines["w1"].Put(change.InstallLedgerFile, "file /etc/hosts\n")
	says(t, c.to(Config{}, "users: [{name: admin, sshAuthorizedKeys: ["+alice+"]}]"), succeeds)
	says(t, c.Machines["w1"].Answers[fake.KeysOf("admin")], "alice", "!bob")
}
