package local

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/secrets"
)

// RenderRunning renders in memory for virtual machines that exist, with their credentials and with Up's edits of the
// spec. They get the real cluster's storage and the host's proxy only if Up has given them these.
func RenderRunning(ctx context.Context, p *project.Project, running *operate.Cluster, problems *problem.List) (*generate.Result, error) {
	machines, err := vm.Find(running.Metadata.Name.V)
	if err != nil {
		return nil, err
	}
	made, err := machines.Machines()
	if err != nil {
		return nil, err
	}
	r := &run{Config: Config{Project: p, NoHostProxy: true}}
	for _, m := range made {
		r.RealStorage = r.RealStorage || len(m.RealStorage) > 0
		r.NoHostProxy = r.NoHostProxy && len(m.Proxy.Servers) == 0
	}
	virtual := project.Local{Edit: r.edit, Secrets: func(*secrets.Bundle) (*secrets.Bundle, error) { return running.Bundle(), nil }}
	result, _, err := r.Project.RenderLocal(ctx, virtual, problems)
	return result, err
}
