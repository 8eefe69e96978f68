package apply

import (
	"fmt"
	"maps"

	"muster/internal/base/code"
	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
)

// checkReservedMemory warns that the static memory manager prevents the kubelet from starting after reservedMemory has
// changed. It does not refuse the run, because the user may already have deleted the manager's state file.
func (c *planChecker) checkReservedMemory(m *comparedMachine, has, next decode.Free) {
	staysStatic := has.Text("memoryManagerPolicy") == "Static" && next.Text("memoryManagerPolicy") == "Static"
	if staysStatic && !maps.Equal(reservedMemory(has), reservedMemory(next)) {
		c.plan.Warnings.Addf(code.ComponentSettingRejected, m.Name,
			"the kubelet does not start with another reservedMemory, unless you first drain the machine and "+
				"delete memory_manager_state in the kubelet's directory, by default /var/lib/kubelet; then run %s",
			c.Common.Hints.Command("apply", m.Name))
	}
}

// reservedMemory returns the reserved bytes for each NUMA node and resource. The amounts are parsed, because kubeadm
// may write them in another unit.
func reservedMemory(config decode.Free) map[string]float64 {
	amounts := map[string]float64{}
	entries, _ := decode.Inside(config.V, "reservedMemory").([]any)
	for _, entry := range entries {
		node := firstNumber(fmt.Sprint(decode.Inside(entry, "numaNode")))
		limits, _ := decode.Inside(entry, "limits").(object)
		for resource, amount := range limits {
			amounts[fmt.Sprint(node, " ", resource)] = kubeapi.ParseQuantity(fmt.Sprint(amount), 0)
		}
	}
	return amounts
}
