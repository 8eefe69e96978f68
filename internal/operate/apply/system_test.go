package apply

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

const (
	withDocker = "profile: debian12-docker"
	withCRIO   = "profile: debian12-crio"
)

// variablesFor returns what the worker's job would get.
func (c *fakeCluster) variablesFor(patches ...string) string {
	r := builderFor(c.T, Config{Spec: specWith(c.T, patches...)})
	compared, err := change.Compare(r.desiredStateFor("w1", false), c.Machines["w1"].Look(), "amd64", change.UserChoices{})
	must(c.T, err)
	return fmt.Sprint(r.machineJob(&comparedMachine{Node: &session.Node{Name: "w1"}, MachineDiff: compared}).Variables)
}

func TestFirewalld(t *testing.T) {
	const before = "{profile: el9-containerd, system: {firewall: ports, firewallPorts: [30080/tcp]}}"
	const after = "system: {firewallPorts: [81/udp]}"
	c := start(t, before)
	says(t, c.variablesFor(before, after),
		`rules_closed:.port=30080/tcp. rules_opened:.port=81/udp. rules_overlapped:.port=30000-32767/tcp\]`)
	says(t, c.to(Config{}, before, after), "firewall: add 81/udp, remove 30080/tcp", succeeds)
	says(t, c.Events, "w1 files firewalld health confirm", "!cordoned")
	c.agrees(before, after)
	says(t, c.to(Config{}, "profile: el9-containerd"), "not applied: firewall")
	says(t, c.Events, "!firewalld") // it would close all ports of a firewall that stays on
}

func TestOffload(t *testing.T) {
	c := start(t)
	says(t, c.to(Config{}, "system: {offload: [{interfaces: [eth0], features: {tso: false}}]}"), "!not applied", succeeds)
	says(t, c.Events, "w1 files offload health confirm")
	says(t, c.to(Config{}), "not applied: the removal of tso of eth0")
}

func TestKernelArgumentsComeOnlyWithAReboot(t *testing.T) {
	const arguments = "system: {kernelArguments: [hugepages=2]}"
	c := start(t, "system: {kernelArguments: [hugepages=1]}")
	says(t, c.variablesFor(arguments), "arguments_added:.hugepages=2. arguments_dropped:.hugepages=1")
	says(t, c.to(Config{}, arguments, newSysctl), "not applied: .*kernelArguments.*-reboot", succeeds)
	says(t, c.Events+fmt.Sprint(c.Machines["w1"].Files), "!files.* kernel-arguments", "!hugepages=2")

	c.Machines["cp1"].Answers["cmdline"] = "quiet hugepages=1"
	says(t, c.to(Config{Reboot: true}, arguments, newSysctl), "error: cp1: the kernel runs without hugepages=2")
	says(t, c.Events, "!cp2")
	says(t, c.to(Config{Reboot: true}, arguments, newSysctl), "warning: the kernel runs without", succeeds)
	says(t, c.Events, "w1 cordoned true\nw1 .*kernel-arguments.*\nw1 reboot\nw1 cordoned false")
	c.agrees(arguments, newSysctl)
}

func TestDockerRestartsOnlyAfterADrain(t *testing.T) {
	const debug = "docker: {daemon: {debug: true}}"
	c := start(t, withDocker)
	says(t, c.to(Config{}, withDocker, newLogin), "!not applied", succeeds)
	says(t, c.Events, "w1 files cri-dockerd kubelet health confirm", "!cordoned")
	says(t, c.to(Config{}, withDocker, debug), succeeds)
	says(t, c.Events, "w1 cordoned true\nw1 .*runtime.*confirm.*\nw1 cordoned false")
	c.agrees(withDocker, debug)

	c.Machines["cp1"].Node.Spec.Unschedulable = true
	c.Machines["cp2"].Node.Spec.Unschedulable = true
	says(t, c.to(Config{}, withDocker), "w1 +refused: .*-no-drain")
	says(t, c.to(Config{NoDrain: true}, withDocker), succeeds)
}

func TestDockerWaitsForTheOtherControlPlanes(t *testing.T) {
	c := start(t, withDocker)
	c.On("cp1 cordoned", func() { c.Machines["cp2"].Answers["etcd"] = "" })
	says(t, c.to(Config{}, withDocker, "docker: {daemon: {debug: true}}"), "etcd is not healthy")
	says(t, c.Events, "!runtime")
}

func TestCRIO(t *testing.T) {
	const mirror = "crio: {registryMirrors: ['https://m.example.com']}"
	c := start(t, withCRIO)
	c.Machines["w1"].Node.Status.NodeInfo.ContainerRuntimeVersion = "cri-o://1.33.2"
	c.Machines["cp1"].Node.Status.NodeInfo.ContainerRuntimeVersion = "cri-o://1.35.0"
	says(t, c.to(Config{}, withCRIO, mirror, newLogin), "!not applied", succeeds)
	says(t, c.Events, "w1 files runtime health confirm", "!cordoned")
	says(t, c.to(keep("cri-o"), withCRIO, newer), "!install cri-o", succeeds)
	says(t, c.to(Config{}, withCRIO, newer), `install cri-o=1\.34\.\*`, succeeds)
	says(t, c.Events, "^w1 files download .*\nw1 cordoned true\nw1 files crio runtime health confirm .*\nw1 cordoned false\n$")
}

// Only the step crio can undo that package, so the step packages must not get it.
func TestPinnedCRIOIsNoOrdinaryPackage(t *testing.T) {
	c := start(t, withCRIO)
	says(t, c.variablesFor(withCRIO, "packages: {extra: [cri-o=1.33.5-1.1, tree]}"), ` packages:\[tree\]`)
}

func TestRuntimeKeepsItsStorage(t *testing.T) {
	t.Parallel()
	for profile, setting := range map[string]string{
		withDocker: "docker: {daemon: {data-root: /data}}", withCRIO: "crio: {config: {crio: {root: /data}}}",
	} {
		c := newFake(t, specWith(t, profile))
		says(t, c.to(Config{}, profile, setting), "not applied: .*another root", succeeds)
		says(t, c.Events, "!runtime|packages")
	}
}

func TestWhatNoUndoWouldMendIsLeft(t *testing.T) {
	t.Parallel()
	const flannel, tunnel = "cni: {flannel: {version: v0.28.5}}", "system: {firewallPorts: [4789/udp]}"
	for _, c := range []struct{ both, was, is, want string }{
		{"", "", "system: {kernelArguments: [net.ifnames=0]}", "not applied: .*without its NICs"},
		{"", "system: {kernelArguments: [rootwait]}", "", "not applied: .*or its disk"},
		{"system: {firewall: ports}", tunnel, flannel, "refused: the firewall would close 4789/udp before"},
		{"{profile: el9-containerd, system: {firewall: ports}}", tunnel, flannel, "refused: the firewall would close 4789/udp before"},
		{withCRIO, "files: [{path: /etc/crio/crio.conf.d/30.conf, contents: ''}]", "", "not applied: .*where CRI-O stores"},
		{withCRIO, "", "files: [{path: /etc/containers/storage.conf, contents: ''}]", "not applied: .*storage.conf"},
	} {
		says(t, newFake(t, specWith(t, c.both, c.was)).compare(specWith(t, c.both, c.is)).String(), c.want)
	}
}

func TestEditOfTheImagesTimeServiceStays(t *testing.T) {
	const config, servers = "/etc/chrony/chrony.conf", "system: {ntp: {servers: [b.example.com]}}"
	c := start(t, "system: {ntp: {servers: [a.example.com]}}")
	for name, edit := range map[string]string{"cp1": "", "w1": "allow all\n"} {
		m := c.Machines[name]
		digest, _, _ := strings.Cut(m.Describe([]string{"/etc/muster/time/chrony.conf"}), ":")
		m.Put(change.TimeServersFile, digest+"  -\n")
		m.Put(config, m.Files["/etc/muster/time/chrony.conf"].Text+edit)
	}
	says(t, c.to(Config{}, servers), "\n  w1 +refused: .*-overwrite "+config)
	says(t, c.variablesFor(servers), "also_kept:[^]]*"+config)
	says(t, c.to(overwrite(config), servers), succeeds)
}

func TestAddonWaitsForItsDaemonSet(t *testing.T) {
	const flannel = "cni: {flannel: {version: v0.28.5}}"
	c := start(t)
	set := func(generation, available int) {
		c.Objects[kubeapi.DaemonSetsPath+"/flannel"] = object{"metadata": object{"name": "flannel", "generation": generation},
			"status": object{
				"observedGeneration": generation, "desiredNumberScheduled": 3, "updatedNumberScheduled": 3, "numberAvailable": available}}
	}
	set(1, 3)
	c.On("addons", func() { set(2, 2) })
	for range 2 {
		says(t, c.to(Config{}, flannel), "error: .*flannel are not Ready")
	}
	c.On("addons", func() { set(3, 3) })
	says(t, c.to(Config{}), "install the add-on", succeeds)
	c.On("addons", func() { set(4, 3) })
	says(t, c.to(Config{}, flannel), succeeds)
}
