package generate

import (
	"muster/internal/base/problem"
	"muster/internal/generate/netboot"
	"muster/internal/plan"
)

// RenderNetbootFiles returns the files that gen serve provides under the base URL for a machine that boots through
// iPXE.
func RenderNetbootFiles(m plan.Machine, base string, problems *problem.List) (netboot.MachineFiles, error) {
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return netboot.MachineFiles{}, err
	}
	return netboot.ForMachine(m, doc, base, encodeAs, problems)
}
