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

// NewMachines describes the machines that Up is about to create.
type NewMachines struct {
	Result *generate.Result
	// File is the spec's file name, for use in problems.
	File     string
	Machines []online.BootingMachine
	// Relays maps the proxy addresses in the boot configs to the host's proxies.
	Relays map[netip.AddrPort]string
}

// checkNewMachines calls UpConfig.CheckNewMachines, unless all machines already exist. Existing machines need no
// check, because they have finished their downloads, or retry them automatically.
func (r *upRun) checkNewMachines(ctx context.Context, rendered renderedSpec) error {
	made := r.existingMachines()
	fresh := NewMachines{Result: rendered.result, File: rendered.file, Relays: r.Start.Proxy.Relays}
	for _, m := range rendered.result.Machines {
		t := m.Target
		if t.Node == nil || slices.ContainsFunc(made, func(other vm.Machine) bool { return other.Name == t.Name.V }) {
			continue
		}
		// The image counts as custom if -image is set, or if the profile is the user's. It also counts as custom if
		// machines already exist, for two reasons. A new machine reuses their image, which may have come from -image.
		// And they must start even if a download for the new machine is unavailable.
		own := r.Start.UserImage != "" || len(made) > 0 || profiles.IsPath(t.Profile.V)
		fresh.Machines = append(fresh.Machines, online.BootingMachine{Machine: m, CustomImage: own})
	}
	if r.CheckNewMachines == nil || len(fresh.Machines) == 0 {
		return nil
	}
	return r.CheckNewMachines(ctx, fresh)
}
