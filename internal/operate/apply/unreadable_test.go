package apply

import (
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/remove"
	"muster/internal/operate/rolling"
	"muster/internal/plan"
	"muster/internal/rendezvous/config"
	"muster/test/support/fake"
)

func TestUnreadableMembersOfEtcdStopARemoval(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3")
	c := start(t, all)
	c.Machines["cp3"].SwitchOff()
	c.Members = nil
	says(t, c.removes(remove.Request{Node: "cp2"}, all), "refused: etcd does not list its members.*quorum")
	says(t, c.Events, "^$")
}

func TestUnreadableMembersOfEtcdProveNoRemoval(t *testing.T) {
	c := start(t)
	c.On("retire", func() { c.Members = nil })
	says(t, c.removes(remove.Request{Node: "cp2"}), "error: .*etcd does not list its members")
}

func TestUnreadableRecordIsNotTakenForNone(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	for _, text := range []string{"\x00\x00\x00", w1.Files[change.RecordFile].Text + "%zz /etc/a\n"} {
		w1.Put(change.RecordFile, text)
		says(t, c.to(Config{Common: dryRun}), "w1.*record is damaged: delete it")
	}
	delete(w1.Files, change.RecordFile)
	says(t, c.to(Config{}), "!damaged", succeeds)
}

func TestUnreadableBaselineIsNotTakenForNone(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Node.Metadata.Annotations = map[string]string{rolling.BaselineAnnotation: `{"daemonSets": [`}
	says(t, c.to(Config{}, newSysctl), "error: w1 has an unfinished change.*kubectl annotate node w1 muster-apply-baseline-")
	says(t, c.Events, "^$")
}

func TestUnreadableVersionIsNotTakenForAnOldOne(t *testing.T) {
	c := start(t)
	c.Machines["cp1"].Answers["image:kube-apiserver"] = "example.com/kube-apiserver:mine"
	says(t, c.to(Config{Common: dryRun}), "cp1 +refused: .*:mine. names no version", "!1.31 or later")
}

func TestUnreadableConfigOfTheRuntimeIsNamed(t *testing.T) {
	const file = "/etc/containerd/config.toml"
	c := start(t)
	c.Machines["w1"].Put(file, "root = '/data")
	says(t, c.to(overwrite(file)), "w1 +warning: .*config.toml cannot be parsed")
}

func TestUnreadableRevocationsAreNamed(t *testing.T) {
	c := start(t, "revoked: [nodes/w7, nodes/w8]")
	c.Machines["cp1"].Put(config.RevokedPath, "{")
	says(t, c.to(overwrite(config.RevokedPath), "revoked: [nodes/w7]"), "cp1 +warning: .* is damaged")
}

func TestUnreadableCNIPluginIsNamed(t *testing.T) {
	c := start(t)
	says(t, c.to(Config{Common: dryRun}), "!cannot tell")
	delete(c.Machines["cp1"].Files, plan.InitFile)
	says(t, c.to(Config{Common: dryRun}), "warning: .*kubeadm-init.yaml is missing, so gen cannot tell .* CNI plugin")
}
