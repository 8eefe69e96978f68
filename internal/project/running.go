package project

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// RenderForRunningCluster renders the boot configs of an existing cluster in memory. It needs the cluster's secrets,
// but no output directory.
func (p *Project) RenderForRunningCluster(ctx context.Context, problems *problem.List) (*generate.Result, error) {
	result, err := p.render(ctx, p.loadExistingSecrets, generate.Options{Program: p.RendezvousBinary}, problems)
	p.hidePrivateValues(result)
	return result, p.failOnProblems(problems, err)
}

// PlanForRunningCluster is like RenderForRunningCluster, but returns only the machines' plans, without boot configs.
func (p *Project) PlanForRunningCluster(ctx context.Context, problems *problem.List) (*generate.Result, error) {
	result, err := p.render(ctx, p.loadExistingSecrets, generate.Options{Program: p.RendezvousBinary, PlanOnly: true}, problems)
	return result, p.failOnProblems(problems, err)
}
