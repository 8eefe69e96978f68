package apply

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
	"muster/test/support/fake"
)

const (
	givesBack     = "refused: the spec gives back access"
	clusterRecord = kubeapi.KubeSystemPath + "/configmaps/" + change.ClusterRecordName
	firstHash     = "$5$onlyfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6"
	secondHash    = "$5$otherfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6"
)

func keyName(user, line string) string { return plan.SSHKeyFactName(user, strings.Trim(line, `"'`)) }

// adminWith returns the users of a spec. The admin has Alice's key, and the given keys and fields.
func adminWith(keys, fields string) string {
	return "users: [{name: admin, sshAuthorizedKeys: [" + alice + ", " + keys + "], " + fields + "}]"
}

var withBob, withoutBob = adminWith(bob, ""), adminWith("", "")

func (c *fakeCluster) recordData() object { return c.Objects[clusterRecord].(object)["data"].(object) }

// replace boots a blank machine, which knows nothing of earlier runs.
func (c *fakeCluster) replace(name string, patches ...string) {
	spec := specWith(c.T, patches...)
	i := slices.IndexFunc(spec.Machines, func(p plan.Machine) bool { return p.Config.Name == name })
	c.Machines[name] = fake.Boot(c.T, spec, spec.Machines[i])
}

func (c *fakeCluster) forgetRemovalsOnMachines() {
	for _, m := range c.Machines {
		lines := slices.Collect(strings.Lines(m.Files[change.RecordFile].Text))
		m.Put(change.RecordFile, strings.Join(pick.Where(lines, func(l string) bool { return !strings.Contains(l, " removed:") }), ""))
	}
}

// refusesBob demands that a spec is refused for Bob's key, and that the run changes nothing.
func (c *fakeCluster) refusesBob(config Config, patches ...string) {
	c.T.Helper()
	says(c.T, c.to(config, patches...), givesBack, "add -overwrite "+keyName("admin", bob)+"\n", "nothing was changed")
	says(c.T, c.Events, "^$")
}

func TestRemovedAccessNeedsItsName(t *testing.T) {
	t.Parallel()
	bare := strings.Trim(bob, `"'`)
	password := func(hash string) string { return adminWith("", "passwordHash: '"+hash+"'") }
	const ops = "files: [{path: /etc/sudoers.d/ops, mode: '0440', contents: \"%ops ALL=(ALL) ALL\\n\"}]\n"
	for name, test := range map[string]struct {
		before, after, stale string
		names                []string
	}{
		"key":              {before: withBob, after: withoutBob, names: []string{keyName("admin", bob)}},
		"key, new comment": {withBob, withoutBob, adminWith("'"+bare+" again'", ""), []string{keyName("admin", bob)}},
		"key, restricted":  {before: withBob, after: adminWith(`'from="10.0.0.1" `+bare+"'", ""), names: []string{keyName("admin", bob)}},
		"password":         {before: password(firstHash), after: withoutBob, names: []string{"password:admin"}},
		"former password":  {before: password(firstHash), after: password(secondHash), names: []string{"password:admin"}},
		"group":            {before: adminWith("", "groups: [adm]"), after: withoutBob, names: []string{"group:admin:adm"}},
		"sudo":             {before: adminWith("", "sudo: 'ALL=(ALL) NOPASSWD:ALL'"), after: withoutBob, names: []string{"sudo:admin"}},
		"sudo, narrowed": {before: adminWith("", "sudo: 'ALL=(ALL) NOPASSWD:ALL'"),
			after: adminWith("", "sudo: 'ALL=(ALL) NOPASSWD:/bin/ls'"), names: []string{"sudo:admin"}},
		"sudoers file": {before: ops + withoutBob, after: withoutBob, names: []string{"/etc/sudoers.d/ops"}},
		"kubeconfig":   {before: adminWith("", "kubeconfig: true"), after: withoutBob, names: []string{"kubeconfig:admin"}},
		"user": {before: "users: [{name: admin, sshAuthorizedKeys: [" + alice + "]}, {name: carol, sshAuthorizedKeys: [" + carol + "]}]",
			after: withoutBob, names: []string{keyName("carol", carol), "user:carol"}},
	} {
		t.Run(name, func(t *testing.T) {
			if test.stale == "" {
				test.stale = test.before
			}
			c := start(t, test.before)
			says(t, c.to(by("ann@laptop"), test.after), "!refused", succeeds)
			said := c.to(overwrite(test.names[1:]...), test.stale)
			says(t, said, givesBack, "removed by ann@laptop at 20", "add -overwrite "+test.names[0]+"\n", "nothing was changed")
			says(t, c.Events, "^$")
			says(t, said+c.Public.String()+c.Machines["w1"].Files[change.RecordFile].Text, "!HDwkfvP7F8x1")
			c.agrees(test.after)

			says(t, c.to(overwrite(test.names...), test.stale), "!refused|this reverts", succeeds)
			c.agrees(test.stale)
		})
	}
}

func TestAccessThatWasNeverRemovedNeedsNoName(t *testing.T) {
	t.Parallel()
	bare := strings.Trim(bob, `"'`)
	restricted := adminWith(`'from="10.0.0.1" `+bare+"'", "")
	password := func(hash string) string { return adminWith("", "passwordHash: '"+hash+"'") }
	for name, specs := range map[string][]string{
		"another key":          {withBob, withoutBob, adminWith(carol, "")},
		"a comment goes back":  {withBob, adminWith("'"+bare+" again'", ""), withBob},
		"restricted once more": {restricted, withBob, restricted},
		"a new password":       {password(firstHash), withoutBob, password(secondHash)},
		"added and removed":    {withoutBob, withBob, withoutBob},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, specs[0])
			for _, spec := range specs[1:] {
				says(t, c.to(Config{}, spec), "!refused", succeeds)
			}
		})
	}
}

func TestRemovalOutlastsTheHistory(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(Config{}, withoutBob), succeeds)
	c.forgetRemovalsOnMachines()
	c.recordData()["record"] = "" // an earlier release, too, rewrites only this key
	c.refusesBob(Config{}, withBob)
}

func TestRemovalProtectsNewAndReplacedMachines(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(Config{}, withoutBob), succeeds)
	more := fake.NodesNamed("cp1 cp2 w1 w2")
	for _, name := range []string{"w1", "w2"} {
		c.replace(name, withoutBob, more)
		c.refusesBob(Config{Names: []string{name}}, withBob, more)
	}
}

func TestRemovalSurvivesTheRestoreOfAnOlderBackup(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(Config{}, withoutBob), succeeds)
	delete(c.Objects, clusterRecord)
	c.replace("cp1", withoutBob)
	c.replace("cp2", withoutBob)
	c.refusesBob(Config{}, withBob)
}

func TestRemovalSurvivesOtherSecrets(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(Config{Salt: []byte("old")}, withoutBob), succeeds)
	c.refusesBob(Config{Salt: []byte("rotated")}, withBob)
}

func TestRemovalStopsAStaleSpecThatChangesOnlyUsers(t *testing.T) {
	c := start(t, withBob, fake.NodesNamed("cp1 cp2 cp3 w1"))
	says(t, c.to(Config{}, withoutBob, fake.NodesNamed("cp1 cp2 cp3 w1")), succeeds)
	c.Machines["cp3"].SwitchOff()
	c.refusesBob(Config{}, withBob, newFlag, fake.NodesNamed("cp1 cp2 cp3 w1"))
}

func TestRemovalAppliesToItsOwnScope(t *testing.T) {
	onWorkers, onPlanes := withoutBob+"\nworker: {"+withBob+"}", withoutBob+"\ncontrolPlane: {"+withBob+"}"
	c := start(t, onWorkers)
	says(t, c.to(Config{Names: []string{"w1"}}, onPlanes), succeeds)
	says(t, c.to(Config{}, onPlanes), "!refused", succeeds)
	c.replace("w1", onPlanes)
	c.refusesBob(Config{}, withBob)
}

func TestGrantToSomeMachinesKeepsTheOthersProtected(t *testing.T) {
	onPlanes := withoutBob + "\ncontrolPlane: {" + withBob + "}"
	c := start(t, withBob)
	says(t, c.to(Config{}, withoutBob), succeeds)
	says(t, c.to(overwrite(keyName("admin", bob)), onPlanes), succeeds)
	c.replace("cp2", withoutBob)
	says(t, c.to(Config{}, onPlanes), "!refused", succeeds)
	c.replace("w1", onPlanes)
	c.refusesBob(Config{}, withBob)
}

func TestRemovalInTheHistoryOfAnEarlierRelease(t *testing.T) {
	c := start(t, withBob)
	says(t, c.to(Config{}, withoutBob), succeeds)
	c.forgetRemovalsOnMachines()
	c.Objects[clusterRecord].(object)["data"] = object{
		"record": strings.ReplaceAll(c.recordData()["record"].(string), "listsAccess: true", "")}
	c.refusesBob(Config{}, withBob)
	c.refusesBob(Config{}, adminWith("'"+strings.Trim(bob, `"'`)+" again'", ""))

	h := &historyChecker{&planDraft{clusterState: newClusterState(&runRequest{}, newClusterWideState(), nil)}}
	must(t, yaml.Unmarshal([]byte(c.recordData()["record"].(string)), &h.record))
	for i := range maxRecordedRuns + 5 {
		h.recordRun(change.PastRun{}, []valueChange{{subject: "a", was: fmt.Sprint(i), is: "new"}})
	}
	trimmed, err := yaml.Marshal(h.record)
	must(t, err)
	c.recordData()["record"] = string(trimmed)
	c.refusesBob(Config{}, withBob)

	says(t, c.to(overwrite(keyName("admin", bob)), withBob), succeeds)
	c.agrees(withBob)
}

func TestRemovedKeyOfAUserWithAKubeconfigIsWarnedOf(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{"kubeconfig: true": "cp1, cp2 +warning: .*When a colleague leaves", "": "!warning"} {
		c := newFake(t, specWith(t, adminWith(bob, settings)))
		says(t, c.to(Config{}, adminWith("", settings)), want, succeeds)
	}
}
