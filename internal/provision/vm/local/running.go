package local

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/operate/apply"
	"muster/internal/operate/session"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// RunningCluster is the cluster that a command operates on: either the spec's real cluster, or its virtual cluster
// from gen up.
type RunningCluster struct {
	Project *project.Project
	// Machines is nil for the real cluster. Secrets are the virtual cluster's secrets.
	Machines *vm.Cluster
	Secrets  *secrets.Bundle
}

// Render renders the spec in memory. For the virtual cluster it uses that cluster's secrets, and edits the spec as Up
// does. The real cluster's storage and the host's proxy are included only if Up gave them to the machines. Render
// prints the settings that it omits, because no plan will show them.
func (r RunningCluster) Render(ctx context.Context, problems *problem.List) (*generate.Result, error) {
	if r.Machines == nil {
		return r.Project.RenderForRunningCluster(ctx, problems)
	}
	var notices problem.List
	virtual, err := renderOptionsForExistingVMs(r.Machines, r.Secrets, &notices)
	if err != nil {
		return nil, err
	}
	result, _, err := r.Project.RenderLocal(ctx, virtual, problems)
	for _, notice := range notices.Sorted() {
		r.Machines.Print(notice.Message)
	}
	if err != nil {
		return result, err
	}
	if file := r.Project.PrivateAddonSource(result); file != "" && !r.Machines.IsReadyForCredentials() {
		return result, fmt.Errorf("%s is private, and the pods of the virtual machines can still reach real servers: run %s first, "+
			"which isolates them", file, r.Machines.Command("up"))
	}
	if err := r.checkPrivateUnits(result); err != nil {
		return result, err
	}
	return result, checkHostNetworkAddons(r.Project, result, r.Machines)
}

// checkPrivateUnits is like checkPrivateCommands for existing machines, which run no new commands or snippets.
func (r RunningCluster) checkPrivateUnits(result *generate.Result) error {
	if r.Machines.AllowsRealNetwork() {
		return nil
	}
	privateSource := func(at decode.At, source string) string { return r.Project.PrivateSource(result, at, source) }
	for _, m := range result.Machines {
		var units spec.Target
		units.Units = m.Target.Units
		units.Files = m.Target.Files
		if file := vm.FindPrivateCommands(units, privateSource); file != "" && m.Target.Node != nil {
			return fmt.Errorf("%s is private, and %s would use it in a unit that can reach real servers, such as a VPN. Use a spec "+
				"without it, or run %s first, which also ends the isolation of pods", file, m.Target.Name.V,
				r.Machines.Command("up", "-real-network"))
		}
	}
	return nil
}

// BootDigests returns the digests of the spec's boot configs, by node or pool name. It prints nothing.
func (r RunningCluster) BootDigests(ctx context.Context) (map[string]string, error) {
	result, err := r.plan(ctx)
	if err != nil {
		return nil, err
	}
	digests := map[string]string{}
	for _, m := range result.Machines {
		digests[m.Target.Name.V] = m.BootDigest(result.Cluster)
	}
	return digests, nil
}

func (r RunningCluster) plan(ctx context.Context) (*generate.Result, error) {
	unsaid := new(problem.List)
	if r.Machines == nil {
		return r.Project.PlanForRunningCluster(ctx, unsaid)
	}
	virtual, err := renderOptionsForExistingVMs(r.Machines, r.Secrets, new(problem.List))
	if err != nil {
		return nil, err
	}
	virtual.PlanOnly = true
	result, _, err := r.Project.RenderLocal(ctx, virtual, unsaid)
	return result, err
}

// RecordApplied records for gen up which virtual machines match the whole spec after gen apply. It skips nodes that
// are not in the cluster, which have a warning but no change in the plan.
func (r RunningCluster) RecordApplied(ctx context.Context, run apply.Config, plan *session.Plan) error {
	if r.Machines == nil || run.Common.DryRun || run.NoSpec || len(plan.NotApplied) > 0 {
		return nil
	}
	return r.Machines.RecordApplied(ctx, vm.NewRequest(run.Spec, new(problem.List)), func(m vm.Machine) bool {
		about := func(line session.PlanLine) bool { return line.Machine == m.Name }
		chosen := len(run.Names) == 0 || slices.Contains(run.Names, m.Name)
		return chosen && (slices.ContainsFunc(plan.Changes, about) || !slices.ContainsFunc(plan.Warnings, about))
	})
}

// renderOptionsForExistingVMs returns options that repeat the spec edits with which the existing virtual machines were
// created.
func renderOptionsForExistingVMs(machines *vm.Cluster, own *secrets.Bundle, notices *problem.List) (project.LocalOptions, error) {
	made, err := machines.Machines()
	if err != nil {
		return project.LocalOptions{}, err
	}
	edit := func(cluster *spec.Cluster, _ *problem.List) {
		vm.AddClockSyncService(cluster)
		vm.AdaptDiskSelectors(cluster, notices)
		vm.AddProxyToSpec(cluster, made, vm.Proxy{})
		vm.MatchExistingStorage(cluster, made, notices)
		vm.WarnAboutUserCode(cluster, notices)
	}
	virtual := project.LocalOptions{Edit: edit, Secrets: func(*secrets.Bundle) (*secrets.Bundle, error) { return own, nil }}
	virtual.Emulated = func(*spec.Cluster) bool { return vm.HasEmulationSettings(made) }
	return virtual, nil
}
