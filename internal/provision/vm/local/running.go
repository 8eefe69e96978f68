package local

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// RenderRunning renders in memory for virtual machines that exist, with their own secrets and with Up's edits of the
// spec. They get the real cluster's storage and the host's proxy only as Up has given them these. It says what it
// leaves out, because no plan will show that.
func RenderRunning(ctx context.Context, p *project.Project, machines *vm.Cluster, own *secrets.Bundle,
	problems *problem.List) (*generate.Result, error) {
	var notices problem.List
	virtual, err := asRunning(machines, own, &notices)
	if err != nil {
		return nil, err
	}
	result, _, err := p.RenderLocal(ctx, virtual, problems)
	for _, notice := range notices.Sorted() {
		machines.Say(notice.Message)
	}
	return result, err
}

// PlanRunning is RenderRunning without the boot configs, and says nothing.
func PlanRunning(ctx context.Context, p *project.Project, machines *vm.Cluster, own *secrets.Bundle,
	problems *problem.List) (*generate.Result, error) {
	virtual, err := asRunning(machines, own, new(problem.List))
	if err != nil {
		return nil, err
	}
	virtual.PlanOnly = true
	result, _, err := p.RenderLocal(ctx, virtual, problems)
	return result, err
}

// asRunning returns how the spec was changed for the virtual machines that exist.
func asRunning(machines *vm.Cluster, own *secrets.Bundle, notices *problem.List) (project.Local, error) {
	made, err := machines.Machines()
	if err != nil {
		return project.Local{}, err
	}
	edit := func(cluster *spec.Cluster, _ *problem.List) {
		vm.FollowHostClock(cluster)
		vm.PassProxyOn(cluster, made, vm.Proxy{})
		vm.KeepStorage(cluster, made, notices)
		vm.NoticeOwnCode(cluster, notices)
	}
	virtual := project.Local{Edit: edit, Secrets: func(*secrets.Bundle) (*secrets.Bundle, error) { return own, nil }}
	virtual.Emulated = func(*spec.Cluster) bool { return vm.MadeForEmulation(made) }
	return virtual, nil
}
