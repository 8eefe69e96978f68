package apply

import (
	"testing"

	"muster/templates"
)

func TestRunningNodesGetTheirNamesPinned(t *testing.T) {
	const pool = "pools: [{name: burst, role: worker, maxNodes: 3}]"
	c := start(t, pool)
	for _, m := range c.Machines {
		delete(m.Files, templates.NodeNameDropIn)
	}
	says(t, c.to(Config{}, pool), "pin the node's name", "!not applied|drain|restarts", succeeds)
	for name, m := range c.Machines {
		says(t, m.Job.Text("node")+": "+m.Job.Text("steps"), "^"+name+": apply_node-name apply_files apply_health$")
	}
	c.agrees(pool)
}

// With earlier releases, this flag was the way to pin a name.
func TestFlagWithTheOwnNameNeedsNoNewMachine(t *testing.T) {
	const nodes = "nodes: [{name: cp1, role: control-plane, address: 10.0.0.1"
	const without, with = nodes + "}]", nodes + ", kubernetes: {kubelet: {extraArgs: {hostname-override: cp1}}}}]"
	c := start(t, with)
	says(t, c.to(Config{}, without), "kubelet: remove --hostname-override", "!not applied", succeeds)
	c.Machines["cp1"].SetFlags(nil, "--hostname-override=cp1") // as the drop-in does
	c.agrees(without)
	says(t, c.to(Config{}, with), "kubelet: add --hostname-override", "!not applied", succeeds)
}
