package plan

import (
	"cmp"
	"path"

	"muster/internal/node"
)

// MemoryManagerDropIn is on machines whose kubelet has the static memory manager.
const MemoryManagerDropIn = node.UnitFolder + "kubelet.service.d/20-muster-memory.conf"

// planMemoryManager removes the static memory manager's state while no pod runs, as after a boot. The memory of a NUMA
// node can differ from boot to boot, and the kubelet does not start then (Kubernetes' issue 131253).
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
