package project

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// RenderForRunningCluster renders in memory for a cluster that exists. It needs that cluster's secrets, and no output folder.
func (p *Project) RenderForRunningCluster(ctx context.Context, problems *problem.List) (*generate.Result, error) {
	result, err := p.render(ctx, p.loadExistingSecrets, generate.Options{Program: p.RendezvousBinary}, problems)
	p.hidePrivateValues(result)
	return result, p.failOnProblems(problems, err)
}

// PlanForRunningCluster is RenderForRunningCluster without the boot configs. The Result has only the plans of the machines.
func (p *Project) PlanForRunningCluster(ctx context.Context, problems *problem.List) (*generate.Result, error) {
	result, err := p.render(ctx, p.loadExistingSecrets, generate.Options{Program: p.RendezvousBinary, PlanOnly: true}, problems)
	return result, p.failOnProblems(problems, err)
}
