package local

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/project"
	"muster/internal/secrets"
)

// RenderRunning renders in memory for virtual machines that exist, with their credentials and with Up's edits of the spec.
func RenderRunning(ctx context.Context, config Config, running *operate.Cluster, problems *problem.List) (*generate.Result, error) {
	r := &run{Config: config}
	virtual := project.Local{Edit: r.edit, Secrets: func(*secrets.Bundle) (*secrets.Bundle, error) { return running.Bundle(), nil }}
	result, _, err := r.Project.RenderLocal(ctx, virtual, problems)
	return result, err
}
