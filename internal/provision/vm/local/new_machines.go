package local

import (
	"context"
	"net/netip"
	"slices"

	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/provision/vm"
	"muster/profiles"
)

// NewMachines describes the machines that Up is about to make.
type NewMachines struct {
	Result *generate.Result
	// File is the name of the spec in problems.
	File     string
	Machines []online.BootingMachine
	// Relays lead from the proxies in the boot configs to those of this computer.
	Relays map[netip.AddrPort]string
}

// checkNewMachines calls Ask, unless all machines exist. These have fetched what they need, or go on trying by themselves.
func (r *upRun) checkNewMachines(ctx context.Context, rendered renderedSpec) error {
	made := r.existingMachines()
	fresh := NewMachines{Result: rendered.result, File: rendered.file, Relays: r.Start.Proxy.Relays}
	for _, m := range rendered.result.Machines {
		t := m.Target
		if t.Node == nil || slices.ContainsFunc(made, func(other vm.Machine) bool { return other.Name == t.Name.V }) {
			continue
		}
		// A new machine gets the image of one that exists, which may have come from -image. And the machines that exist
		// must start whatever a new one lacks. A profile of the user's may name any image.
		own := r.Start.UserImage != "" || len(made) > 0 || profiles.IsPath(t.Profile.V)
		fresh.Machines = append(fresh.Machines, online.BootingMachine{Machine: m, CustomImage: own})
	}
	if r.CheckNewMachines == nil || len(fresh.Machines) == 0 {
		return nil
	}
	return r.CheckNewMachines(ctx, fresh)
}
