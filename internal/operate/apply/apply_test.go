package apply

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/rendezvous"
	"muster/test/support/fake"
)

const (
	newer     = "kubernetes: {version: v1.34.3}"
	newFlag   = `kubernetes: {scheduler: {extraArgs: {v: "4"}}}`
	newSysctl = `system: {sysctl: {vm.swappiness: "7"}}`
	newLogin  = "registries: {registry.example.com: {username: u, password: {text: only-for-tests}}}"
	onlyAlice = "users: [{name: admin, sshAuthorizedKeys: [" + alice + "]}]"
	runtime   = "/etc/containerd/config.toml"
	succeeds  = "error: <nil>"
)

func start(t *testing.T, patches ...string) *fakeCluster {
	t.Parallel()
	return newFake(t, specWith(t, patches...))
}

func (c *fakeCluster) to(config Config, patches ...string) string {
	c.T.Helper()
	config.Spec = specWith(c.T, patches...)
	return c.apply(c.T.Context(), config)
}

func (c *fakeCluster) agrees(patches ...string) {
	c.T.Helper()
	says(c.T, c.to(Config{}, patches...), "nothing to change", "!not applied", succeeds)
	says(c.T, c.Events, "^$")
}

// stopAt ends a run at an event.
func (c *fakeCluster) stopAt(event string, patches ...string) {
	c.T.Helper()
	ctx, cancel := context.WithCancel(c.T.Context())
	defer cancel()
	c.On(event, cancel)
	says(c.T, c.apply(ctx, Config{Spec: specWith(c.T, patches...)}), "context canceled")
}

func overwrite(names ...string) Config {
	return Config{UserChoices: change.UserChoices{Overwrite: names}}
}
func keep(names ...string) Config { return Config{UserChoices: change.UserChoices{Keep: names}} }

func TestUpgradeGoesInOrder(t *testing.T) {
	c := start(t)
	c.agrees()
	c.Machines["cp2"].Node.Spec.Unschedulable = true // somebody else's cordon
	says(t, c.to(Config{Common: dryRun}, newer), "etcd 3.5.21 -> 3.5.32", succeeds)
	says(t, c.Events, "^$")
	says(t, c.to(Config{Common: session.Config{Confirm: func(context.Context) error { return errors.New("no") }}}, newer), "error: no")
	says(t, c.Events, "^$")
	says(t, c.to(Config{}, newer), succeeds)
	says(t, c.Events, `^(.* download .*\n){3}backup
cp1 etcd .*
cp2 etcd .*
cp1 files kubeadm control-plane .apply v1.34.3.*
cp2 files kubeadm control-plane .node\].*
cp1 cordoned true
cp1 .* kubelet-config kubelet .*
cp1 cordoned false
cp2 .* kubelet-config kubelet .*
w1 cordoned true
w1 .* kubeadm kubelet-config kubelet .*node\].*
w1 cordoned false
$`)
	c.agrees(newer)
}

func TestStoppedRunsGoOn(t *testing.T) {
	c := start(t)
	events := ""
	for _, event := range []string{"download", "cp1 etcd", "cp1 .*control-plane", "cp1 .*kubelet", "w1 .*kubelet"} {
		c.stopAt(event, newer)
		events += c.Events
	}
	says(t, c.to(Config{}, newer), succeeds)
	says(t, events+c.Events, "!(?s)cp1 cordoned true.*cp1 cordoned true", "w1 cordoned false\n$")
	c.agrees(newer)
}

func TestRefusals(t *testing.T) {
	for name, test := range map[string]struct {
		before func(*fakeCluster)
		spec   string
		names  []string
		want   []string
	}{
		"together": {spec: "kubernetes: {version: v1.35.12, networking: {podSubnet: 10.9.0.0/16}}", before: func(c *fakeCluster) {
			c.Machines["w1"].Answers["cgroups"] = "tmpfs"
			c.Machines["w1"].Answers["free"] = "Avail\n12"
			c.Machines["cp1"].Answers["etcd-size"] = "500"
			c.Machines["cp1"].Answers["edited"] = "/etc/kubernetes/manifests/etcd.yaml"
			c.Machines["cp2"].Answers["etcd"] = ""
			c.Members = append(c.Members, object{"name": "zombie", "isLearner": true})
			c.AddPod("bare", "w1", "")
			c.AddPod("web", "w1", "ReplicaSet")
			c.Budget = true
			c.Machines["cp1"].Answers["missing_downloads"] = "lacks images 0\nlacks packages 1\nunknown packages 0\n"
		}, want: []string{"upgrade to 1.34 first", "podSubnet was", "cgroup v2", "12 MiB free", "etcd's 500 MiB",
			"-overwrite /etc/kubernetes/manifests/etcd.yaml", "etcd is not healthy", "is a learner", "etcd has the members",
			"bare has no controller", "disruption budget",
			`refused: .* lack the package kubeadm=1\.35\S+, the image registry\S+: copy`, `warning: .* gets the package kubelet=\S+\n`}},
		"downgrade":   {spec: "kubernetes: {version: v1.33.3}", want: []string{"downgrade"}},
		"encryption":  {spec: "kubernetes: {encryptSecrets: true}", want: []string{"refused: .*encryption-provider-config"}},
		"CNI":         {spec: "cni: {cilium: {}}", want: []string{"refused: the CNI plugin"}},
		"worker only": {spec: newer, names: []string{"w1"}, want: []string{"refused: the control plane gets"}},
		"misspelt":    {spec: newSysctl, names: []string{"w7"}, want: []string{"w7 is neither a node"}},
		"CPU manager": {spec: "kubernetes: {kubelet: {config: {cpuManagerPolicy: static, reservedSystemCPUs: '0'}}}",
			want: []string{"refused: .*cpuManagerPolicy"}},
		"plane is off": {spec: newSysctl, before: func(c *fakeCluster) { c.Machines["cp2"].Node.Status.Conditions = nil },
			want: []string{"cp2 +refused: .*not Ready"}},
		"skew": {spec: newer, before: func(c *fakeCluster) { c.Machines["w1"].Node.Status.NodeInfo.KubeletVersion = "v1.30.1" },
			want: []string{"too old"}},
		"encrypted by hand": {spec: newFlag, want: []string{"no Secret can be read"},
			before: func(c *fakeCluster) {
				c.Machines["cp1"].Put(change.APIServerManifest, "- --encryption-provider-config=/a")
			}},
		"other secrets": {spec: newSysctl, before: func(c *fakeCluster) { c.Machines["cp1"].Put(plan.CAFile, "other") },
			want: []string{"another cluster"}},
		"foreign file": {spec: "files: [{path: /etc/motd, contents: new}]",
			before: func(c *fakeCluster) { c.Machines["w1"].Put("/etc/motd", "old") },
			want:   []string{"Muster has not written it", "machine: old"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			if test.before != nil {
				test.before(c)
			}
			says(t, c.to(Config{Names: test.names}, test.spec), append(test.want, "!"+succeeds)...)
			says(t, c.Events, "^$")
			says(t, c.Public.String(), "!"+change.ClusterRecordName)
		})
	}
}

func TestFailureStopsAtOneMachine(t *testing.T) {
	c := start(t)
	c.Machines["w1"].FailsAt = "download"
	says(t, c.to(Config{}, newer), "w1: the step download failed")
	says(t, c.Events, `^(.* download .*\n)+$`)

	c.Machines["cp1"].FailsAt = "control-plane"
	says(t, c.to(Config{}, newFlag), "has rolled back the change")
	says(t, c.Events+c.KubeadmConfig(), "!cp2", "!scheduler")
	c.agrees()

	c.stopAt("cp1 control-plane", newFlag)
	says(t, c.KubeadmConfig(), "scheduler")
	c.Machines["cp1"].FailsAt = ""
	says(t, c.to(Config{}), succeeds)
	says(t, c.KubeadmConfig(), "!scheduler")

	c.On("cp1 control-plane", func() { c.Machines["cp1"].Answers["etcd"] = "" })
	says(t, c.to(Config{}, newFlag), "the run stops here")
	says(t, c.Events, "!cp2")
}

func TestEditsStay(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Put(runtime, "edited")
	w1.Put(plan.ConfFile, w1.Files[plan.ConfFile].Text+"NO_PROXY=mine\nexport A=$B\n")
	w1.Answers[fake.KeysOf("admin")] += carol + "\n"
	c.SetKubeadmConfig(c.KubeadmConfig() + `scheduler: {extraArgs: [{name: v, value: "9"}, {name: mine, value: x}]}`)
	says(t, c.to(Config{}, newSysctl, onlyAlice), "remove SSH key .* bob of admin", succeeds)
	says(t, w1.Answers[fake.KeysOf("admin")], "alice", "!bob", "carol")
	says(t, w1.Files[runtime].Text+w1.Files[plan.ConfFile].Text, "^edited", "NO_PROXY=mine", `export A=\$B`)

	all := []string{newSysctl, onlyAlice, newLogin, newFlag}
	says(t, c.to(Config{}, all...), "w1 +refused: .*-overwrite "+runtime, "-keep kubeadm-config", "!only-for-tests")
	says(t, c.to(Config{UserChoices: change.UserChoices{Keep: []string{runtime}, Overwrite: []string{"kubeadm-config"}}}, all...), succeeds)
	says(t, w1.Files[runtime].Text+c.KubeadmConfig(), "^edited", "mine", `"4"`)
	says(t, c.Public.String(), "!only-for-tests")
	c.agrees(all...)
}

func TestRemovals(t *testing.T) {
	c := start(t, newSysctl, `files: [{path: /etc/ssh/sshd_config, contents: x}]
units: [{name: ssh.service, enabled: true},
  {name: mine.service, enabled: true, contents: "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n"}]`)
	c.Machines["w1"].Answers["packaged"] = "/etc/ssh/sshd_config\n"
	says(t, c.to(Config{}), "refused: .*an OS package needs")
	says(t, c.to(keep("/etc/ssh/sshd_config")), "not applied: the removal of vm.swappiness", succeeds)
	says(t, c.Events, `\[mine.service\]`, "!reboot")
	says(t, c.to(Config{Reboot: true}), succeeds)
	says(t, c.Events, "w1 cordoned true\nw1 reboot\nw1 cordoned false")
	c.agrees()
}

func TestLeftoversAreNamedUntilKept(t *testing.T) {
	c := start(t)
	const left = "{commands: {after: [date]}, system: {firewall: ports}}"
	for range 2 {
		says(t, c.to(Config{}, left), "not applied: commands", "not applied: firewall", succeeds)
		says(t, c.Events+c.Machines["w1"].Files[plan.NftablesFile].Text, "!firewall", "!policy drop")
	}
	says(t, c.to(keep("commands", "firewall"), left), succeeds)
	c.agrees(left)
	says(t, c.to(Config{}, left, newSysctl, "worker: {profile: ubuntu2404-containerd}"), "w1 +not applied: the whole spec")
	says(t, c.Events, "cp2", "!w1")
}

func TestMachineWithoutRecord(t *testing.T) {
	c := start(t, "files: [{path: /etc/old, contents: x}]")
	w1 := c.Machines["w1"]
	delete(w1.Files, change.RecordFile)
	w1.Put("/usr/local/lib/muster/muster.sh", "of an earlier release")
	says(t, c.to(Config{}, onlyAlice, newLogin), "refused: "+runtime, "!refused: .*muster.sh")
	says(t, c.to(overwrite(runtime), onlyAlice, newLogin), "not applied: the spec does not have the SSH key .* bob", succeeds)
	says(t, w1.Answers[fake.KeysOf("admin")]+w1.Look()["files"], "bob", "/etc/old", "!grant")
	says(t, c.to(overwrite("/home/admin/.ssh/authorized_keys"), onlyAlice, newLogin), succeeds)
	says(t, w1.Answers[fake.KeysOf("admin")], "alice", "!bob")
	c.agrees(onlyAlice, newLogin)
}

func TestBlockedDrainEndsTheRun(t *testing.T) {
	c := start(t)
	c.AddPod("web", "cp1", "ReplicaSet")
	c.On("backup", func() { c.Budget = true })
	says(t, c.to(Config{}, newer), "did not finish.*disruption budget")
	says(t, c.Events, "cp1 cordoned true\ncp1 cordoned false\n$")
}

func TestDrainLeavesAPodThatComesBack(t *testing.T) {
	c := start(t)
	c.AddPod("first", "cp1", "ReplicaSet")
	c.On("evict", func() { c.AddPod("second", "cp1", "ReplicaSet") })
	says(t, c.to(Config{}, newer), succeeds)
	says(t, c.Events, "evict first", "!evict second")
}

func TestNextRunBreaksNoFurtherMachine(t *testing.T) {
	c := start(t)
	c.AddPod("agent", "cp1", "DaemonSet")
	c.On("cp1", func() { delete(c.Objects, "/api/v1/namespaces/default/pods/agent") })
	for range 2 {
		says(t, c.to(Config{}, newSysctl), "not Ready again")
		says(t, c.Events, "!cp2")
	}
}

func TestFilesInUseStay(t *testing.T) {
	c := start(t, "kubernetes: {audit: Metadata}")
	cp1 := c.Machines["cp1"]
	cp1.Put(runtime, `root = "/data"`)
	config := overwrite(runtime)
	config.Names = []string{"cp1"}
	says(t, c.to(config, newLogin), "not applied: .*policy.yaml stays", "not applied: .*another root", succeeds)
	says(t, cp1.Look()["files"]+cp1.Files[runtime].Text, "audit/policy.yaml", "/data")
}

func TestRemovedUserIsNamedWhileTheyCanLogIn(t *testing.T) {
	c := start(t, "users: [{name: ops, sudo: ALL=(ALL) ALL, sshAuthorizedKeys: ["+bob+"]}]")
	c.Machines["cp1"].Answers[fake.KeysOf("ops")] += carol + "\n"
	delete(c.Machines["w1"].Files, change.RecordFile)
	says(t, c.to(overwrite("/etc/sudoers.d/muster-ops")), `w1 .*stop managing user ops \(the account stays\)`, succeeds)
	says(t, c.Machines["w1"].Look()["files"], "!muster-ops")
	says(t, c.to(Config{}), "cp1 +not applied: .*carol", "w1 +not applied: .*bob")
}

func TestPlanNamesAddedThresholds(t *testing.T) {
	const partial = "kubernetes: {kubelet: {config: {evictionHard: {memory.available: 1Gi}}}}"
	says(t, start(t).to(Config{Common: dryRun}, partial), "imagefs.available is below 15%")
}

func TestNewNodeBehindAProxy(t *testing.T) {
	const proxy = `system: {proxy: {http: "http://proxy:3128", "no": [10.0.0.0/24]}}`
	c := start(t, proxy)
	for address, want := range map[string]string{"10.0.0.9": "!kubeadm writes", "10.0.1.9": "kubeadm writes"} {
		more := strings.TrimSuffix(fake.BaseSpec, "]") + ", {name: w2, role: worker, address: " + address + "}]"
		says(t, c.to(Config{Common: dryRun}, more, proxy), want, succeeds)
	}
}

func TestNoControlPlaneChangesWithoutBackupAndHealth(t *testing.T) {
	c := start(t)
	c.BackupError = errors.New("the disk is full")
	says(t, c.to(Config{}, newFlag), "the disk is full")
	says(t, c.Events, "^backup\n$")
	c.BackupError = nil
	c.On("backup", func() { c.Machines["cp2"].Answers["etcd"] = "" })
	says(t, c.to(Config{}, newFlag), "it is not changed")
	says(t, c.Events, "^backup\n$")
}

func TestWhatBelongsToOthersStays(t *testing.T) {
	c := start(t)
	must(t, json.Unmarshal([]byte(`{"spec": {"unschedulable": true},
		"metadata": {"annotations": {"`+rendezvous.CordonAnnotation+`": "true"},
"managedFields": [{"manager": "kubectl", "fieldsV1": {"f:spec": {"f:unschedulable": {}}}}]}}`), &c.Machines["w1"].Node))
	for _, name := range []string{"muster:alice", "muster:gen-apply-ci", "muster:gen-apply-deaddead"} {
		c.Objects["/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/"+name] = object{"metadata": object{"name": name}}
	}
	c.agrees()
	says(t, fmt.Sprint(c.Objects), "muster:alice", "gen-apply-ci", "!deaddead")
}

// Defaults that depend on the version must not keep the plainest spec from an upgrade without a way out.
func TestEachMinorVersionOfAPlainSpec(t *testing.T) {
	t.Parallel()
	versions := []string{"v1.31.14", "v1.32.10", "v1.33.4", "v1.34.13", "v1.35.11", "v1.36.7", "v1.37.3"}
	for profile, first := range map[string]int{"debian12": 0, "ubuntu2404": 0, "el9": 0, "flatcar": 3} {
		at := func(i int) string {
			return "{profile: " + profile + "-containerd, kubernetes: {version: " + versions[i] + "}}"
		}
		for i := first + 1; i < len(versions); i++ {
			c := newFake(t, specWith(t, at(i-1)))
			shown := c.compare(specWith(t, at(i))).String()
			if advice := regexp.MustCompile(`set (proxy: \S+ \S+) under`).FindStringSubmatch(shown); advice != nil {
				says(t, at(i), `v1\.35`)
				shown = c.compare(specWith(t, at(i), "kubernetes: {"+advice[1]+"}")).String()
			}
			says(t, at(i)+shown, "kubelet "+versions[i], "!refused|not applied")
		}
	}
}

func TestOnlyMachineIsNotDrained(t *testing.T) {
	const single = "nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]"
	c := start(t, single)
	says(t, c.to(Config{}, single, newer), "it is not drained", succeeds)
	says(t, c.Events, "!cordoned")
}

func TestPoolsAndAbsentMachines(t *testing.T) {
	const pools = "{pools: [{name: p1, role: worker, maxNodes: 2}, {name: p2, role: worker, maxNodes: 2}]}"
	const shared = "kubernetes: {patches: {KubeletConfiguration: {containerLogMaxFiles: 7}}}"
	c := start(t, pools)
	delete(c.Machines["p2"].Files, change.RecordFile)
	c.Machines["w1"].Node.Status.Conditions[0].Status = "Unknown"
	c.On("cp1", func() { delete(c.Machines, "p1") })
	says(t, c.to(Config{}, pools, shared), "w1 +not applied", "p2=POOL", succeeds)
	c.Machines["w1"].Node.Status.Conditions[0].Status = "True"
	says(t, c.to(Config{Assigned: map[string]string{"p2": "p2"}}, pools, shared), succeeds)
	says(t, c.Events, "^p2 .*kubelet-config.*\nw1 .*kubelet-config.*\n$")
	c.agrees(pools, shared)
}

// A machine that has just died is still Ready, and would hold up the run.
func TestRunReadsNoWorkerThatItWasNotAskedToChange(t *testing.T) {
	const pool = "pools: [{name: p1, role: worker, maxNodes: 2}]"
	c := start(t, pool)
	c.Public.Reset()
	says(t, c.to(Config{Names: []string{"cp1"}, Pools: map[string]string{"p1": "p1"}}, pool, newSysctl), succeeds)
	says(t, c.Public.String(), "nodeName:cp1", "!nodeName:(w1|p1)")
}

func TestLease(t *testing.T) {
	c := start(t)
	take := func(seconds int) {
		c.Objects[fake.Lease] = object{"metadata": object{"resourceVersion": "theirs"},
			"spec": object{"holderIdentity": "cp1", "leaseDurationSeconds": seconds, "renewTime": time.Now()}}
	}
	take(1800)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.OnRequest = func(string) {
		if c.Requests.Load() > 100 {
			cancel()
		}
	}
	says(t, c.apply(ctx, Config{Spec: specWith(t, newSysctl)}), "context canceled")
	says(t, c.Events+fmt.Sprint(c.Objects[fake.Lease]), "^map.*cp1")

	take(3)
	c.On("cp1", func() { take(3) })
	says(t, c.to(Config{}, newSysctl), "lost the Lease")
	says(t, c.Events, "cp1", "!cp2")
}

// Each machine goes through a chain of specs, and has the files and keys of a first boot after each one.
func TestFilesAreThoseOfAFirstBoot(t *testing.T) {
	choices := []string{newFlag, newSysctl, newLogin, onlyAlice, `system: {sysctl: {vm.max_map_count: "NUMBER"}}`,
		"system: {modules: [dummy], hosts: [{address: 10.1.1.NUMBER, names: [nas]}]}", "system: {firewallPorts: [80NUMBER/tcp]}",
		`{system: {proxy: {http: "http://u:only-for-tests@proxy:NUMBER"}}, check: {accept: [spec.system.proxy]}}`,
		"kubernetes: {renewCertificates: false}", "backup: {keep: 0}",
		"kubernetes: {audit: Request, podSecurity: baseline}", "kubernetes: {kubelet: {maxPods: NUMBER}}", "packages: {extra: [tree]}",
		"kubernetes: {kubelet: {config: {containerLogMaxFiles: NUMBER}}}", "worker: {labels: {a: bNUMBER, node-role.kubernetes.io/db: ''}}",
		`files: [{path: /etc/NUMBER, contents: "it's $X"}, {path: /etc/b, mode: "0600", owner: admin, contents: xNUMBER}]`,
		"system: {kernelArguments: [hugepages=NUMBER]}", "system: {offload: [{interfaces: [ethNUMBER], features: {tso: false}}]}",
		"registries: {docker.io: {mirrors: ['https://mNUMBER.example.com']}}", "manifests: [./addon.yaml]",
		`units: [{name: a.service, contents: "[Service]\nExecStart=/bin/sleep NUMBER\n"}]`,
		"users: [{name: admin, sudo: ALL=(ALL) ALL, sshAuthorizedKeys: [" + carol + "NUMBER]}]"}
	const firewall = "system: {firewall: ports}"
	c := start(t, firewall)
	random := rand.New(rand.NewPCG(1, 2))
	for range 10 {
		patches := []string{firewall}
		for _, choice := range pick.Where(choices, func(string) bool { return random.IntN(2) == 0 }) {
			patches = append(patches, strings.ReplaceAll(choice, "NUMBER", fmt.Sprint(20+random.IntN(70))))
		}
		config := overwrite(keyName("admin", alice), keyName("admin", bob), keyName("admin", carol), "sudo:admin")
		config.Reboot = true
		says(t, c.to(config, patches...), "!not applied", succeeds)
		for name, fresh := range newFake(t, specWith(t, patches...)).Machines {
			m := c.Machines[name]
			fresh.Files[change.RecordFile] = m.Files[change.RecordFile]
			keys := func(m *fake.Machine) []string { return slices.Sorted(strings.Lines(m.Answers[fake.KeysOf("admin")])) }
			if diff := cmp.Diff(fresh.Files, m.Files) + cmp.Diff(keys(fresh), keys(m)); diff != "" {
				t.Fatalf("%s with %q:\n%s", name, patches, diff)
			}
		}
		c.agrees(patches...)
	}
}
