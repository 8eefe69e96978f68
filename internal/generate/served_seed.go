package generate

import (
	"slices"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// MachineFile returns a generated file from a machine's output directory, or the zero value if the file does not
// exist.
func (r *Result) MachineFile(m plan.Machine, name string) outdir.File {
	path := m.Folder() + "/" + name
	i := slices.IndexFunc(r.Tree, func(f outdir.File) bool { return f.Path == path })
	if i < 0 {
		return outdir.File{}
	}
	return r.Tree[i]
}

// ServedSeedISO returns the seed ISO that gen serve writes for a cloud-init node. If the node has a network block,
// this is the seed ISO in the output directory. Otherwise the ISO enables DHCP on the NIC with the node's MAC address,
// which gen serve knows to be connected.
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
