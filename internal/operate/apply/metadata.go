package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
)

// checkMetadataBlock handles machines whose pods lose their access to the metadata service because of the default.
// Programs ask that service when they start, so no health check of this run would notice the loss.
func (in *preflight) checkMetadataBlock(ctx context.Context) error {
	byDefault := func(m *comparedMachine) bool {
		return m.Firewall().GainsMetadataBlock() && !m.Plan.Target.System.PodMetadataAccess.Set
	}
	if !slices.ContainsFunc(in.machines, byDefault) {
		return nil
	}
	type csiDriver struct{ Metadata kubeapi.Metadata }
	drivers, err := kubeapi.List[csiDriver](ctx, in.API, "/apis/storage.k8s.io/v1/csidrivers")
	if err != nil {
		return fmt.Errorf("cannot list the CSI drivers, which may need the metadata service: %w", err)
	}
	drivers = pick.Where(drivers, func(d csiDriver) bool { return plan.NamesCloudCSIDriver(d.Metadata.Name) })
	if len(drivers) > 0 {
		in.plan.Refusals.Addf(code.FirewallBlocksTraffic, "", "pods would lose the metadata service, which the CSI driver %s may need: "+
			"set system.podMetadataAccess to blocked if its pods use hostNetwork, or else to allowed", drivers[0].Metadata.Name)
		return nil
	}
	in.plan.Warnings.Add(code.FirewallBlocksTraffic, "", "pods without hostNetwork lose the metadata service, and with it the "+
		"instance's role or service account; if one needs that, set system.podMetadataAccess to allowed")
	return nil
}
