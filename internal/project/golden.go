package project

import (
	"context"
	"sync"

	"muster/internal/generate"
	"muster/internal/golden"
	"muster/internal/problem"
)

// Golden returns the golden files of the spec. It looks at neither the secrets nor the output folder.
func (p *Project) Golden(ctx context.Context, problems *problem.List) (files golden.Files, result *generate.Result, err error) {
	program := sync.OnceValues(standIn)
	options := golden.Options(func(string) ([]byte, error) { return program() })
	options.Context, options.Now, options.Progress = ctx, p.Now(), p.stage("boot configs")
	result, err = generate.FromFile(p.Spec, options, problems)
	if err = p.verdict(problems, err); err == nil {
		files, err = golden.Of(result)
	}
	return files, result, err
}
