package apply

import (
	"regexp"
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/plan"
)

const withoutTable = "system: {firewall: disabled}"

func (c *fakeCluster) hasTable(name string) bool {
	_, has := c.Machines[name].Files[plan.NftablesFile]
	return has
}

func TestDefaultTableComesAndGoes(t *testing.T) {
	for _, profile := range []string{"profile: debian12-containerd", "profile: el9-containerd"} {
		t.Run(profile, func(t *testing.T) {
			c := start(t, profile, withoutTable)
			c.Machines["w1"].Answers["nft"] = "missing\n"
			says(t, c.to(Config{}, profile), "w1 +firewall: .*install nftables, close 10250/tcp 8472/udp to public",
				"!not applied", succeeds)
			says(t, c.Events, "w1 files download", "w1 files packages firewall-table health confirm", "cp1 files firewall-table",
				"!kubelet", "!cordoned")
			c.agrees(profile)

			says(t, c.to(Config{}, profile, withoutTable), "firewall: remove "+plan.NftablesFile+", stop closing",
				"!not applied", succeeds)
			if c.hasTable("w1") {
				t.Error("the table is still there")
			}
			c.agrees(profile, withoutTable)
		})
	}
}

func TestTableLeavesAMachineWithoutARecord(t *testing.T) {
	c := start(t)
	delete(c.Machines["w1"].Files, change.RecordFile)
	says(t, c.to(Config{}, withoutTable), "!not applied", succeeds)
	for file := range c.Machines["w1"].Files {
		if strings.Contains(file, "firewall") {
			t.Errorf("%s is still there", file)
		}
	}
}

func TestTableWaitsForNftOnAPreinstalledImage(t *testing.T) {
	const preinstalled = "packages: {preinstalled: true}"
	c := start(t, preinstalled, withoutTable)
	c.Machines["w1"].Answers["nft"] = "missing\n"
	says(t, c.to(Config{}, preinstalled), "w1 +not applied: firewall.*lacks nft")
	if c.hasTable("w1") || !c.hasTable("cp1") {
		t.Error("only the machines with nft should have the table")
	}
	delete(c.Machines["w1"].Answers, "nft")
	says(t, c.to(Config{}, preinstalled), "!not applied", succeeds)
	c.agrees(preinstalled)
}

func TestTableIsRefusedIfItBlocksSomething(t *testing.T) {
	const trusted = `system: {firewallTrusted: [203.0.113.0/24, "2001:db8::/64"]}`
	for name, c := range map[string]struct {
		prepare func(*fakeCluster)
		refusal string
	}{
		"a Node's address": {
			func(c *fakeCluster) { c.Machines["w1"].Node.Status.Addresses[0].Address = "203.0.113.7" },
			"w1 +refused: .*block its IP address 203.0.113.7",
		},
		"a tunnel's address": {
			func(c *fakeCluster) {
				c.Machines["w1"].Node.Metadata.Annotations = map[string]string{"projectcalico.org/IPv4Address": "203.0.113.7/24"}
			},
			"w1 +refused: .*block its IP address 203.0.113.7",
		},
		"a monitoring server": {
			func(c *fakeCluster) {
				c.Machines["w1"].Answers["connections"] = "0 0 [::ffff:10.0.0.21]:10250 [::ffff:203.0.113.9]:40000\n" +
					"0 0 [2001:db8::21]:10250 [2001:db8::9]:40000\n"
			},
			"w1 +refused: .*2001:db8::9 to port 10250.*203.0.113.9 to port 10250",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := start(t, withoutTable)
			c.prepare(cluster)
			says(t, cluster.to(Config{}), c.refusal)
			says(t, cluster.Events, "^$")
			accepted := overwrite("firewall")
			accepted.Common = dryRun
			says(t, cluster.to(accepted), "!refused")
			says(t, cluster.to(Config{}, trusted), "!refused", "!warning", succeeds)
		})
	}
}

func TestLocalAndPrivateClientsAreNoReasonToRefuse(t *testing.T) {
	c := start(t, withoutTable)
	c.Machines["cp1"].Answers["connections"] = `0 0 127.0.0.1:2379 127.0.0.1:40000
0 0 198.51.100.1:2379 198.51.100.1:40000
0 0 [::ffff:10.0.0.11]:10250 [::ffff:192.168.1.1]:40000
0 0 [fe80::1]%eth0:10250 [fe80::2]:40000
`
	says(t, c.to(Config{}), "!refused", succeeds)
}

func TestMetadataBlockArrives(t *testing.T) {
	const cloud = "platform: gce"
	c := start(t, cloud, "system: {podMetadataAccess: allowed}")
	install := func(driver string) {
		c.Objects["/apis/storage.k8s.io/v1/csidrivers/"+driver] = object{"metadata": object{"name": driver}}
	}
	install("driver.longhorn.io")
	says(t, c.to(Config{Common: dryRun}, cloud), "w1 +firewall: .*block pods from the metadata service",
		"warning: pods without", "!refused")

	install("pd.csi.storage.gke.io")
	says(t, c.to(Config{}, cloud), "refused: .*pd.csi.storage.gke.io")
	says(t, c.Events, "^$")

	const blocked = "system: {podMetadataAccess: blocked}"
	says(t, c.to(Config{}, cloud, blocked), "!warning", succeeds)
	says(t, c.Events, "w1 files firewall-table health confirm")
	c.agrees(cloud)
}

func TestLostTableIsLoadedAgain(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Answers["firewall"] = "lost\n"
	w1.Answers["connections"] = "0 0 10.0.0.21:10250 203.0.113.9:40000\n"
	says(t, c.to(Config{}), "w1 +refused: .*203.0.113.9 to port 10250")
	says(t, c.Events, "^$")

	says(t, c.to(overwrite("firewall")), "w1 +firewall: load "+plan.NftablesFile+" again", "!warning", succeeds)
	says(t, c.Events, "w1 files firewall-table health confirm", "!cp1 files", "!cordoned")
	if w1.Job.Text("table_was_lost") == "" {
		t.Error("a rollback of this job would keep the table")
	}
	says(t, w1.Files[change.RecordFile].Text, "!lost")
	c.agrees()

	w1.Answers["firewall"] = "lost\n"
	says(t, c.to(overwrite("firewall")), "firewall: load", "!this reverts", succeeds)
}

// The step would remove the firewall of a machine that lacks the file.
func TestLostTableWithoutItsFileNeedsOverwrite(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["firewall"] = "lost\n"
	delete(c.Machines["w1"].Files, plan.NftablesFile)
	says(t, c.to(Config{}), "w1 +warning: .*does not restore them", "add -overwrite "+plan.NftablesFile)
	says(t, c.Events, "^$")
	says(t, c.to(overwrite(plan.NftablesFile)), "!warning", succeeds)
	c.agrees()
}

var firewallFactsLine = regexp.MustCompile(`(?m)^.* ` + plan.FirewallFactsKey + `\n`)

// Released versions have stored no firewall facts.
func TestRecordWithoutFirewallFactsGivesTheSamePlan(t *testing.T) {
	const ports = "system: {firewall: ports}"
	for name, c := range map[string]struct {
		from, to []string
		says     string
	}{
		"the filter stays":  {nil, []string{"system: {firewallTrusted: [203.0.113.0/24]}"}, "!close 10250"},
		"the filter leaves": {nil, []string{withoutTable}, "stop closing"},
		"to ports":          {nil, []string{ports}, "not applied: firewall"},
		"another port":      {[]string{ports}, []string{ports, "system: {firewallPorts: [80/tcp]}"}, "!not applied"},
		"the block stays":   {[]string{"platform: gce"}, []string{"platform: gce", withoutTable}, "!metadata service"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := start(t, c.from...)
			want := cluster.to(Config{Common: dryRun}, c.to...)
			says(t, want, c.says)
			for _, m := range cluster.Machines {
				record := m.Files[change.RecordFile].Text
				says(t, record, firewallFactsLine.String())
				m.Put(change.RecordFile, firewallFactsLine.ReplaceAllString(record, ""))
			}
			cluster.agrees(c.from...)
			if got := cluster.to(Config{Common: dryRun}, c.to...); got != want {
				t.Errorf("the plan is\n%s\nand with the facts\n%s", got, want)
			}
		})
	}
}

func TestRecordFollowsTheTable(t *testing.T) {
	c := start(t)
	facts := func() string {
		return change.ParseRecord(c.Machines["w1"].Files[change.RecordFile].Text)[plan.FirewallFactsKey]
	}
	says(t, facts(), "^port-filter$")
	says(t, c.to(Config{}, "system: {firewall: ports}", newSysctl), "not applied: firewall", succeeds)
	says(t, facts(), "^port-filter$")
	says(t, c.to(Config{}, "system: {podMetadataAccess: blocked}"), succeeds)
	says(t, facts(), "^port-filter,metadata-block$")
	says(t, c.to(Config{}, withoutTable), succeeds)
	says(t, facts(), "^$")
}
