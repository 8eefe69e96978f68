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

// The owner has restricted a key before the spec lists it. Only -overwrite lifts the restriction.
func TestOwnersKeyKeepsItsOptions(t *testing.T) {
	t.Parallel()
	users := func(keys string) string { return "users: [{name: admin, sshAuthorizedKeys: [" + alice + keys + "]}]" }
	const restricted = "no-port-forwarding " + bob
	file := strings.TrimPrefix(fake.KeysOf("admin"), "keys:admin:")
	for name, test := range map[string]struct {
		config          Config
		key, says, want string
	}{
		"refused":          {Config{}, bob, "w1 +refused: .*bob of admin has options on the machine", restricted},
		"kept":             {keep(file), bob, succeeds, restricted},
		"overwritten":      {overwrite(file), bob, succeeds, bob},
		"the same options": {Config{}, restricted + "@laptop", succeeds, restricted + "@laptop"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, users(""))
			w1 := c.Machines["w1"]
			w1.Put(change.InstallLedgerFile, "file /etc/hosts\n")
			w1.Answers[fake.KeysOf("admin")] = alice + "\n" + restricted + "\n"
			says(t, c.to(test.config, users(", "+test.key)), test.says)
			if got, want := w1.Answers[fake.KeysOf("admin")], alice+"\n"+test.want+"\n"; got != want {
				t.Errorf("the keys are %q, want %q", got, want)
			}
		})
	}
}

// The spec changes its own options, and restricts a key that the owner has left unrestricted.
func TestSpecSetsKeyOptions(t *testing.T) {
	c := start(t, "users: [{name: admin, sshAuthorizedKeys: [no-pty "+alice+"]}]")
	w1 := c.Machines["w1"]
	w1.Put(change.InstallLedgerFile, "file /etc/hosts\n")
	w1.Answers[fake.KeysOf("admin")] += bob + "\n"
	says(t, c.to(Config{}, "users: [{name: admin, sshAuthorizedKeys: [restrict "+alice+", restrict "+bob+"]}]"), succeeds)
	says(t, w1.Answers[fake.KeysOf("admin")], "restrict .*alice", "restrict .*bob", "!no-pty")
}
