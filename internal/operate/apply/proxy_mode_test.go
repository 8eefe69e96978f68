package apply

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"muster/internal/decode"
	"muster/test/support/fake"
)

const withFirewall = "system: {firewall: ports}"

func inMode(mode string) string { return "kubernetes: {proxy: {mode: " + mode + "}}" }

// startInMode returns a cluster whose rules fail the test if ipvs ever runs without its firewall rules.
func startInMode(t *testing.T, mode string) *fakeCluster {
	c := start(t, withFirewall, inMode(mode))
	c.RunProxy()
	return c
}

func (c *fakeCluster) toMode(mode string, names ...string) string {
	c.T.Helper()
	return c.to(Config{Names: names}, withFirewall, inMode(mode))
}

// modes returns those of the ConfigMap, cp1, cp2 and w1.
func (c *fakeCluster) modes() string {
	text := c.ProxyMode() + ":"
	for _, name := range []string{"cp1", "cp2", "w1"} {
		text += " " + c.Machines[name].Answers["proxy_mode"]
	}
	return text
}

func (c *fakeCluster) endsInMode(mode string) {
	c.T.Helper()
	says(c.T, c.toMode(mode), "!not applied", succeeds)
	says(c.T, c.modes(), strings.ReplaceAll("M: M M M", "M", mode))
	c.agrees(withFirewall, inMode(mode))
}

// losesServicesIn cuts a machine off while it runs in a mode.
func (c *fakeCluster) losesServicesIn(mode, name string) {
	c.OnRequest = func(string) {
		answers := c.Machines[name].Answers
		delete(answers, "service")
		if answers["proxy_mode"] == mode {
			answers["service"] = "lost"
		}
	}
}

func TestProxyModeThereAndBack(t *testing.T) {
	c := startInMode(t, "ipvs")
	says(t, c.toMode("nftables"), `mode \(ipvs -> nftables\)`, "open ones may break", "!not applied|drain|127.0.0.1|conntrack", succeeds)
	says(t, c.Events, "^cp1 proxy nftables\ncp2 proxy nftables\nw1 proxy nftables\ncp1 .*firewall-table")
	c.agrees(withFirewall, inMode("nftables"))
	says(t, c.toMode("ipvs"), "add those of ipvs", "joins with an old boot config", "!not applied|NodePorts|conntrack", succeeds)
	says(t, c.Events, "w1 .*modules.*\ncp1 proxy ipvs\ncp2 proxy ipvs\nw1 proxy ipvs\n$")
	c.agrees(withFirewall, inMode("ipvs"))
}

func TestProxyModeWarnsOfNodePorts(t *testing.T) {
	const site = `{kubernetes: {virtualIP: 10.0.0.100,
	  networking: {podSubnet: "10.244.0.0/16,fd00:1::/56", serviceSubnet: "10.96.0.0/12,fd00:2::/112"}},
	  network: {interface: eth0, prefixLength: 24, ethernets: {eth1: {dhcp4: true}}}, worker: {network: {addresses: [10.9.0.3/24]}}}`
	const advice = `proxy: {mode: nftables, config: {nodePortAddresses: [0.0.0.0/0, "::/0"]}}`
	c := start(t, site, inMode("iptables"))
	said := c.to(Config{Common: dryRun}, site, inMode("nftables"))
	says(t, strings.ReplaceAll(said, advice, "ADVICE"), "the VIP 10.0.0.100, eth1 and 10.9.0.3; .* ADVICE", "at 127.0.0.1")
	says(t, c.to(Config{}, site, "kubernetes: {"+advice+"}"), "!the VIP", "at 127.0.0.1", succeeds)
}

func TestProxyModeRefusals(t *testing.T) {
	c := startInMode(t, "ipvs")
	says(t, c.toMode("nftables", "w1"), "w1 +refused: it would lose the modules and firewall rules of ipvs")
	says(t, c.to(Config{}, withFirewall, newer, inMode("nftables")), "refused: .*in a separate run")
	c.Machines["cp2"].Node.Status.NodeInfo.KernelVersion = "5.13.0"
	c.Machines["w1"].Node.Status.NodeInfo.KernelVersion = "5.4.0-200-generic"
	says(t, c.toMode("nftables", "cp1", "cp2"), "\n  w1 +refused: .*needs Linux 5.13", "!runs 5.13")
	c.Objects[kubeSystemAppsPath+"/daemonsets/calico-node"] = object{"metadata": object{"name": "calico-node"}}
	says(t, c.toMode("nftables"), "refused: .*Calico")
	says(t, c.modes(), "!nftables")
}

func TestProxyModeHasToBeWritten(t *testing.T) {
	c := startInMode(t, "nftables")
	says(t, c.to(Config{}, withFirewall), `refused: .*names no mode.*\{mode: nftables\}.*or mode: ipvs`)
	says(t, c.to(Config{}, withFirewall, "kubernetes: {proxy: {config: {mode: ipvs}}}"), succeeds)
}

func TestProxyModeIsUndoneByTheFirstNode(t *testing.T) {
	for cause, fail := range map[string]func(*fakeCluster){
		"no longer reaches the Service": func(c *fakeCluster) { c.losesServicesIn("nftables", "cp1") },
		"runs in ipvs mode, although":   func(c *fakeCluster) { c.Machines["cp1"].Answers["proxy_mode"] = "ipvs" },
		"does not keep running: E0101 err=< no nft >": func(c *fakeCluster) {
			const pod = fake.ProxyPods + "cp1"
			c.Objects[pod+"/log"] = []byte("I0101 starting\nE0101 err=<\n\tno nft\n >\n")
			status := object{"conditions": nil, "containerStatuses": []object{{"restartCount": 2}}}
			c.Objects[pod] = decode.Patch(c.Objects[pod], object{"status": status})
		},
	} {
		t.Run(cause, func(t *testing.T) {
			c := startInMode(t, "ipvs")
			c.On("cp1 proxy nftables", func() { fail(c) })
			says(t, c.toMode("nftables"), "cp1: the step kube-proxy failed: .*"+cause, "works in ipvs mode again")
			says(t, c.Events+c.modes(), "!cp2|w1|files", "ipvs: ipvs ipvs ipvs")
			c.agrees(withFirewall, inMode("ipvs"))
		})
	}
}

func TestProxyModeFailsOnALaterNode(t *testing.T) {
	c := startInMode(t, "ipvs")
	says(t, c.toMode("nftables", "cp1", "cp2"), "w1 +warning: it is not in this run", succeeds)
	c.losesServicesIn("nftables", "w1")
	for range 2 {
		says(t, c.toMode("nftables"), "w1: .*no longer reaches the Service", "apply the old proxy.mode")
	}
	c.endsInMode("ipvs")
}

func TestProxyModeFailsAfterAReboot(t *testing.T) {
	c := startInMode(t, "ipvs")
	c.Machines["w1"].Answers["reboot"] = "a new kernel\n"
	c.On("w1 reboot", func() { c.losesServicesIn("nftables", "w1") })
	says(t, c.to(Config{Reboot: true}, withFirewall, inMode("nftables")), "later runs stop at w1")
	says(t, c.toMode("ipvs"), succeeds)
	says(t, c.Events, "^w1 proxy ipvs\n(w1 .*\n)+cp1 files")
	c.agrees(withFirewall, inMode("ipvs"))
}

func TestProxyModeWithANodeLeftBehind(t *testing.T) {
	c := startInMode(t, "ipvs")
	c.Machines["w1"].SwitchOff()
	says(t, c.toMode("nftables"), "w1 +not applied")
	says(t, c.modes(), "nftables: nftables nftables ipvs")
	says(t, c.to(Config{Common: dryRun}, withFirewall, newer, inMode("nftables")), "!refused")
	c.Machines["w1"].SwitchOn()
	says(t, c.to(Config{}, withFirewall, newer, inMode("nftables")), "w1 +refused: .*an upgrade would change")
	says(t, c.toMode("iptables"), "w1 +refused: .*ipvs mode, whose rules would stay")
	says(t, c.toMode("nftables", "w1"), succeeds)
	c.endsInMode("iptables")
}

func TestProxyModeAfterAKill(t *testing.T) {
	for _, way := range [][2]string{{"ipvs", "nftables"}, {"nftables", "ipvs"}} {
		for _, event := range []string{"cp1 proxy", "cp2 proxy", "cp2 .*files"} {
			for _, last := range way {
				t.Run(fmt.Sprint(way, event, " ", last), func(t *testing.T) {
					c := startInMode(t, way[0])
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					c.On(event, func() {
						c.Kill()
						cancel()
					})
					says(t, c.apply(ctx, Config{Spec: specWith(t, withFirewall, inMode(way[1]))}), "!"+succeeds)
					if last == way[0] && strings.HasSuffix(event, "proxy") { // people have had a reason to stop it
						c.losesServicesIn(way[1], event[:3])
					}
					c.endsInMode(last)
				})
			}
		}
	}
}

func TestProxyModeAfterAKillOnTheWayBack(t *testing.T) {
	c := startInMode(t, "iptables")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.On("cp1 proxy", func() {
		c.Machines["cp1"].Answers["service"] = "lost"
		c.OnRequest = func(place string) {
			if c.ProxyMode() == "iptables" && strings.HasSuffix(place, "/pods") {
				c.Kill()
				cancel()
			}
		}
	})
	c.apply(ctx, Config{Spec: specWith(t, withFirewall, inMode("nftables"))})
	says(t, c.modes(), "iptables: nftables iptables iptables")
	c.losesServicesIn("nftables", "cp1")
	c.endsInMode("iptables")
}

// No record names these machines. w1 is like one that has joined with an old boot config.
func TestProxyModeOfAnEditedConfigMap(t *testing.T) {
	for _, mode := range []string{"ipvs", "iptables"} {
		t.Run(mode, func(t *testing.T) {
			c := startInMode(t, mode)
			c.editMap(newClusterWideState().proxy, object{"mode": "nftables"})
			c.StartProxy("w1")
			before := fmt.Sprint(c.Objects[fake.ProxyPods+"w1"])
			c.endsInMode("nftables")
			if fmt.Sprint(c.Objects[fake.ProxyPods+"w1"]) != before {
				t.Error("kube-proxy has restarted without need")
			}
		})
	}
}

func TestProxyModeURL(t *testing.T) {
	for written, want := range map[[2]string]string{{"0.0.0.0", ""}: "127.0.0.1:10249", {"", "0.0.0.0"}: "127.0.0.1:10249",
		{"", "[::]:9000"}: "127.0.0.1:9000", {"", "127.0.0.2:1"}: "127.0.0.2:1", {"::", ""}: "[::1]:10249"} {
		if got := proxyModeURL(object{"bindAddress": written[0], "metricsBindAddress": written[1]}); got != "http://"+want+"/proxyMode" {
			t.Errorf("%q gives %s", written, got)
		}
	}
}
