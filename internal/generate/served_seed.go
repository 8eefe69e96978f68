package generate

import (
	"slices"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// MachineFile returns a file in the folder of a machine, or the zero value.
func (r *Result) MachineFile(m plan.Machine, name string) outdir.File {
	path := m.Folder() + "/" + name
	i := slices.IndexFunc(r.Tree, func(f outdir.File) bool { return f.Path == path })
	if i < 0 {
		return outdir.File{}
	}
	return r.Tree[i]
}

// ServedSeedISO returns the seed ISO that gen serve writes for a node with cloud-init. It is that of the output folder,
// unless the node has no network block: gen serve knows that the NIC with the node's MAC address has the cable.
func (r *Result) ServedSeedISO(m plan.Machine) (outdir.File, error) {
	seed := r.MachineFile(m, layout.SeedISO)
	if m.Config.Network != nil {
		return seed, nil
	}
	doc, err := encodeAs(m, m.WithDHCPByMAC())
	if err != nil {
		return outdir.File{}, err
	}
	seed.Pieces, err = r.seed(m, doc)
	return seed, err
}
