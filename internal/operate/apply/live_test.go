package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/test/support/fake"
)

// These tests are about what machines and Nodes have, whatever their records say.

func TestReadingConfirmsNoJob(t *testing.T) {
	for name, test := range map[string]struct {
		config Config
		spec   string
	}{
		"no":      {Config{Common: session.Config{Confirm: func(context.Context) error { return errors.New("no") }}}, newSysctl},
		"refused": {Config{}, "kubernetes: {version: v1.33.3}"},
		"nothing": {Config{}, "{}"},
		"dry run": {Config{Common: dryRun}, "{}"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			w1 := c.Machines["w1"]
			w1.State = fake.Unconfirmed
			c.to(test.config, test.spec)
			says(t, w1.State, "!^done")
		})
	}
}

const marked = "worker: {labels: {zone: b}, taints: [{key: gpu, effect: NoSchedule}]}"

func TestRestoredNodeGetsItsLabelsAndTaintsAgain(t *testing.T) {
	const first = "worker: {labels: {zone: a, old: x}}"
	c := start(t, first)
	w1 := c.Machines["w1"]
	for _, spec := range []string{marked, first} { // the second backup has the Node's annotation
		restore := w1.BackUpNode()
		says(t, c.to(Config{}, spec), succeeds)
		want := w1.Marks()
		restore()
		says(t, c.to(Config{}, spec), "w1 +Node: .*label zone", "!warning", succeeds)
		if w1.Marks() != want {
			t.Errorf("the Node has %s, want %s", w1.Marks(), want)
		}
		c.agrees(spec)
	}
}

func TestNodeOfAnEarlierMachineOrRelease(t *testing.T) {
	for name, history := range map[string]func(*fake.Machine){
		"replaced since the backup": func(m *fake.Machine) {
			m.Node.Metadata.CreationTimestamp = time.Unix(1000, 0).UTC().Format(time.RFC3339)
			m.Answers["kubeadm-began"] = "2000\n"
		},
		"no record": func(m *fake.Machine) { delete(m.Files, change.RecordFile) },
	} {
		t.Run(name, func(t *testing.T) {
			const startup = "{controlPlane: {taints: null}, worker: {taints: [{key: gpu, effect: NoSchedule}, " +
				"{key: node.cilium.io/agent-not-ready, effect: NoExecute}]}}"
			c := start(t, marked, startup)
			for _, m := range c.Machines {
				m.Node.Metadata.Labels = nil
				m.Node.Spec.Taints = nil
				history(m)
			}
			says(t, c.to(Config{}, marked, startup), "cp1, cp2 +warning: the taint node-role", "!agent-not-ready", succeeds)
			says(t, c.Machines["w1"].Marks()+c.Machines["cp1"].Marks(), "zone:b", "gpu", "!control-plane")
		})
	}
}

// That happens to a worker that has joined after the backup, and after kubectl delete node.
func TestNodeThatItsKubeletRegistersAgainGetsItsLabels(t *testing.T) {
	const restricted = "worker: {labels: {zone: a, topology.kubernetes.io/rack: r1}}"
	c := start(t, restricted)
	w1 := c.Machines["w1"]
	want := w1.Marks()
	for _, m := range []*fake.Machine{w1, c.Machines["cp2"]} {
		m.Answers["kubeadm-ended"] = "1000\n"
		m.RegisterAgain(2000)
	}
	says(t, c.to(Config{}, restricted), "w1 +Node: .*label node-role.kubernetes.io/worker", "!w1 +warning", succeeds)
	if w1.Marks() != want {
		t.Errorf("the Node has %s, want %s", w1.Marks(), want)
	}
	says(t, c.Machines["cp2"].Marks(), "node-role.kubernetes.io/control-plane:", "!worker")
	c.agrees(restricted)

	delete(w1.Node.Metadata.Labels, "node-role.kubernetes.io/worker")
	says(t, c.to(Config{}, restricted), "nothing to change")
}

func TestMachineOfAPoolThatRegistersAgainGetsThePoolsLabel(t *testing.T) {
	const pool = "pools: [{name: p1, role: worker, maxNodes: 2}]"
	c := start(t, pool)
	p1 := c.Machines["p1"]
	p1.Answers["kubeadm-ended"] = "1000\n"
	p1.RegisterAgain(2000)
	says(t, c.to(Config{}, pool), succeeds)
	says(t, p1.Marks(), "muster-pool:p1")
	c.agrees(pool)
}

func TestRoleThatWasRemovedByHandStaysAway(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Answers["kubeadm-ended"] = "1000\n"
	w1.Node.Metadata.CreationTimestamp = time.Unix(999, 0).UTC().Format(time.RFC3339)
	w1.Node.Metadata.Labels = nil
	c.agrees()
}

func TestWorkerKeepsItsRoleWhenTheLabelLeavesTheSpec(t *testing.T) {
	c := start(t, `worker: {labels: {node-role.kubernetes.io/worker: "true"}}`)
	says(t, c.to(Config{}), succeeds)
	says(t, c.Machines["w1"].Marks(), "node-role.kubernetes.io/worker:]")
	c.agrees()
}

func TestKeptLabelsStay(t *testing.T) {
	c := start(t)
	restore := c.Machines["w1"].BackUpNode()
	says(t, c.to(Config{}, marked), succeeds)
	restore()
	says(t, c.to(keep("Node"), marked), "keep as it is: label zone", succeeds)
	c.agrees(marked)
	says(t, c.Machines["w1"].Marks(), "!zone")
}

// Each edit is named and stays, until -overwrite takes it back.
func TestEditsAreNamed(t *testing.T) {
	const (
		token = "/etc/team/token"
		keys  = "/home/admin/.ssh/authorized_keys"
		spec  = `{files: [{path: ` + token + `, mode: "0600", contents: x}], units: [{name: ssh.service, enabled: true}],
kubernetes: {kubelet: {extraArgs: {v: "3"}}},
users: [{name: admin, groups: [adm], passwordHash: "$5$onlyfortests$HDwkfvP7F8x1.n5XryIG6UadhWdV1m6nlQNk6mVjsS6",
  sshAuthorizedKeys: [` + alice + `]}]}`
	)
	answer := func(name, text string) func(*fake.Machine) { return func(m *fake.Machine) { m.Answers[name] = text } }
	file := func(text, access string) func(*fake.Machine) {
		return func(m *fake.Machine) { m.Files[token] = fake.File{Text: text, Access: access} }
	}
	for name, test := range map[string]struct {
		edit        func(*fake.Machine)
		want, place string
	}{
		"text":        {file("y", "600:root:root"), "was edited", token},
		"mode":        {file("x", "666:root:root"), "the mode 666 instead of 600", token},
		"owner":       {file("x", "600:root:adm"), "the owner root:adm", token},
		"deleted":     {func(m *fake.Machine) { delete(m.Files, token) }, "was deleted", token},
		"removed key": {answer(fake.KeysOf("admin"), ""), "alice of admin was removed", keys},
		"added key":   {answer(fake.KeysOf("admin"), alice+"\n"+carol+"\n"), "carol of admin was added", keys},
		"key options": {answer(fake.KeysOf("admin"), "no-pty "+alice+"\n"), "alice of admin was edited", keys},
		"group":       {answer("groups:admin", "admin"), "out of the group adm", "/etc/group"},
		"password":    {answer("password:admin", "12345678"), "the password of admin", "/etc/shadow"},
		"user":        {func(m *fake.Machine) { delete(m.Answers, "groups:admin") }, "admin was deleted", "/etc/passwd"},
		"unit":        {answer("unit:ssh.service", "masked\n"), "ssh.service was masked", "ssh.service"},
		"flag":        {func(m *fake.Machine) { m.SetFlags([]string{"--v"}, "--v=9") }, "--v in", fake.FlagsFile},
		"label":       {func(m *fake.Machine) { m.Node.Metadata.Labels["zone"] = "c" }, "the label zone", "Node"},
		"taint":       {func(m *fake.Machine) { m.Node.Spec.Taints = nil }, "the taint gpu", "Node"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, spec, marked)
			test.edit(c.Machines["w1"])
			says(t, c.to(Config{}, spec, marked), "w1 +warning: .*"+test.want+".*-overwrite "+test.place, "nothing to change", succeeds)
			says(t, c.to(overwrite(test.place), spec, marked), "!cp1", succeeds)
			says(t, c.to(Config{}, spec, marked), "nothing to change", "!warning")
		})
	}
}

func TestEditOfNodeConfIsNamed(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Put(plan.ConfFile, w1.Files[plan.ConfFile].Text+"HTTP_PROXY=http://u:only-for-tests@mine\n")
	says(t, c.to(Config{Common: dryRun}), "w1 +warning: HTTP_PROXY in /etc/muster/node.conf", "!only-for-tests")
}

func TestUnreadKeysAreNotGone(t *testing.T) {
	c := start(t)
	answers := c.Machines["w1"].Answers
	keys, unread := answers[fake.KeysOf("admin")], strings.Replace(fake.KeysOf("admin"), "keys", "unread", 1)
	delete(answers, fake.KeysOf("admin"))
	answers[unread] = "Permission denied\n"
	says(t, c.to(Config{}, onlyAlice), "w1 +not applied: the SSH keys of admin, .*Permission denied", "!gone already", succeeds)
	delete(answers, unread)
	answers[fake.KeysOf("admin")] = keys
	says(t, c.to(Config{}, onlyAlice), "w1 +users: remove SSH key .*bob", succeeds)
	says(t, answers[fake.KeysOf("admin")], "alice", "!bob")
}

// These files are read only at a start, so a fault in them would show at the next reboot of each machine.
func TestReaderOfAFileRestarts(t *testing.T) {
	t.Parallel()
	const providers = `kubernetes: {kubelet: {extraArgs: {image-credential-provider-config: /etc/providers.yaml,
  image-credential-provider-bin-dir: /opt/providers}}}`
	dropIn := func(unit, line string) string {
		return fmt.Sprintf(`units: [{name: %s, dropIns: [{name: team.conf, contents: "[Service]\n%s\n"}]}]`, unit, line)
	}
	for _, test := range []struct{ both, live, file, want string }{
		{providers, "", "/opt/providers/team", "files kubelet-flags kubelet health confirm"},
		{"kubernetes: {kubelet: {config: {resolvConf: /etc/pods.resolv}}}", "", "/etc/pods.resolv", " kubelet "},
		{dropIn("kubelet.service", "EnvironmentFile=-/etc/team.env"), "", "/etc/team.env", " kubelet "},
		{dropIn("containerd.service", "EnvironmentFile=-/etc/team.env"), "", "/etc/team.env", "files runtime health confirm"},
		{dropIn("containerd.service", "EnvironmentFile=-/etc/team.env"), "EnvironmentFile=/etc/team.env", "/etc/team.env",
			"runtime kubelet"},
		{"containerd: {config: {imports: [/etc/team/*.toml]}}", "", "/etc/team/a.toml", " runtime "},
		{"", "ExecStartPre=/opt/prepare.sh", "/opt/prepare.sh", " kubelet "},
		{"", "", "/usr/lib/systemd/system/kubelet.service.d/team.conf", " kubelet "},
		{"", "Environment=PATH=/opt/tools\n# /opt/tools/a", "/opt/tools/a", "!kubelet|runtime"},
	} {
		with := func(text string) string { return fmt.Sprintf("files: [{path: %s, contents: '# %s'}]", test.file, text) }
		c := newFake(t, specWith(t, test.both, with("first")))
		c.Machines["w1"].Answers["service:kubelet.service"] = test.live
		for _, spec := range []string{with("second"), ""} {
			says(t, c.to(Config{Names: []string{"w1"}}, test.both, spec), succeeds)
			says(t, test.file+": "+c.Events, test.want)
		}
	}
}

func TestFileThatAUnitNeedsStays(t *testing.T) {
	const unit = `units: [{name: disk.service, enabled: true,
  contents: "[Service]\nExecStart=/bin/sh /opt/disk.sh\n[Install]\nRequiredBy=kubelet.service\n"}]`
	c := start(t, unit, "files: [{path: /opt/disk.sh, contents: x}]")
	says(t, c.to(Config{}, unit), "refused: /opt/disk.sh .*disk.service names it")
	says(t, c.to(Config{}), succeeds)
}

func TestNamedMachineThatIsNotReadyGetsItsJob(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Node.Status.Conditions = kubeapi.Conditions{{Type: "Ready", Status: "False"}}
	says(t, c.to(Config{}, newSysctl), "w1 +not applied: .*run gen apply w1", succeeds)
	c.On("w1 ", func() { w1.Node.Status.Conditions[0].Status = "True" })
	says(t, c.to(Config{Names: []string{"w1"}}, newSysctl), succeeds)
	c.agrees(newSysctl)
}

func TestRemovalBringsBackWhatTheSystemHad(t *testing.T) {
	const pam, motd = "/etc/pam.d/common-password", "/etc/motd"
	c := start(t, "files: [{path: "+pam+", contents: x}, {path: /etc/new, contents: x}]")
	w1 := c.Machines["w1"]
	w1.Put(motd, "the system's")
	says(t, c.to(overwrite(motd), "files: [{path: "+motd+", contents: x}]"), "restore the original "+pam, "remove /etc/new", succeeds)
	says(t, c.to(Config{}), succeeds)
	says(t, w1.Files[pam].Text+", "+w1.Files[motd].Text+", "+w1.Files["/etc/new"].Access, "^the image's, the system's, $")
	c.agrees()
}

func TestUnknownOriginalNeedsAChoice(t *testing.T) {
	files := []string{"/etc/pam.d/common-password", "/etc/apt/sources.list.d/debian.sources", "/opt/site"}
	c := start(t, newLogin, "kubernetes: {audit: Metadata}", "system: {modules: [dummy]}",
		"files: [{path: "+strings.Join(files, ", contents: x}, {path: ")+", contents: x}]")
	for _, m := range c.Machines {
		clear(m.Originals)
	}
	shown := c.to(Config{})
	for _, file := range files {
		says(t, shown, "refused: "+file+" was removed from the spec and would be deleted")
	}
	says(t, c.to(overwrite(files...)), succeeds)
}

// The manual's steps for stolen secrets give only the control planes new files.
func TestWorkerOfEarlierSecrets(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Put(plan.CAFile, "of the stolen secrets")
	says(t, c.to(Config{}, onlyAlice), "!not applied", succeeds)
	says(t, w1.Answers[fake.KeysOf("admin")], "!bob")
	w1.Put(plan.ConfFile, w1.Files[plan.ConfFile].Text+"CLUSTER=other\n")
	says(t, c.to(Config{}, onlyAlice), "w1 +not applied: .*another cluster")
}

func TestMachineIsReadAgainAfterAJob(t *testing.T) {
	c := start(t)
	c.Machines["w1"].State = fake.Unconfirmed
	says(t, c.to(Config{Common: dryRun}), "w1 .*another gen apply is running a job on it")
	says(t, c.to(Config{}), succeeds, "nothing to change")
	says(t, c.Machines["w1"].State, "^undone")
}
