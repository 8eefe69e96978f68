package plan

import (
	"cmp"
	"path"

	"muster/internal/node"
)

// MemoryManagerDropIn is the path of the kubelet drop-in for machines that use the static memory manager.
const MemoryManagerDropIn = node.UnitFolder + "kubelet.service.d/20-muster-memory.conf"

// planMemoryManager deletes the static memory manager's state file if the kubelet starts while no pod runs, as after a
// boot. A NUMA node's memory size can differ between boots, and the kubelet then fails to start (Kubernetes issue
// 131253).
func (m *machine) planMemoryManager() {
	policy := m.Cluster.KubeletSetting(m.Target, "memoryManagerPolicy")
	if policy.V != "Static" {
		return
	}
	root, _ := m.Kubernetes.Kubelet.ExtraArgs.Get("root-dir")
	state := path.Join(cmp.Or(root.V, "/var/lib/kubelet"), "memory_manager_state")
	m.addUnit(node.Unit{Name: "kubelet.service", At: policy.At, DropIns: []node.DropIn{{Name: path.Base(MemoryManagerDropIn),
		Contents: "[Service]\nEnvironment=" + unitQuote("MUSTER_MEMORY_STATE="+state) + "\n" +
			`ExecStartPre=-/bin/sh -c 'grep -qs /kubepods /proc/[0-9]*/cgroup || rm -f "$$MUSTER_MEMORY_STATE"'` + "\n"}}})
}
