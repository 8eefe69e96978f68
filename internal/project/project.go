// Package project is a spec, its secrets and its output folder. It has the guards that keep these three together, so
// every command that renders, writes the output folder or needs the secrets goes through it. It prints nothing.
package project

import (
	"context"
	"errors"
	"time"

	"muster/internal/diff"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/problem"
	"muster/internal/version"
)

// Names that have a meaning where a file is expected.
const (
	StandardInput = "-"
	UsualSpec     = "cluster.yaml"
)

// ErrProblems means that the list of problems has an error, or with Strict a warning. Nothing was written.
var ErrProblems = errors.New("the spec has problems")

// UsageError means that the names in a Project do not make sense together.
type UsageError string

func (e UsageError) Error() string { return string(e) }

// Project names the files of one cluster. Its methods add the faults of the spec to a list of problems, and return an
// error for everything else. Together with an error they return the spec as far as it was read, so that the caller
// can quote its lines. They must not be called from several goroutines at once.
type Project struct {
	// Spec is the spec's file, or StandardInput.
	Spec string
	// Secrets is the file of the secrets. If it is empty, they are next to the spec.
	Secrets string
	// Out is the output folder.
	Out string
	// Strict makes warnings count as errors.
	Strict bool
	// Release is that of the running gen.
	Release version.Release
	Now     func() time.Time
	// Program returns the rendezvous for an architecture as a gzip stream, or binaries.ErrNotBuilt.
	Program func(architecture string) ([]byte, error)
	// Progress may be nil. Several goroutines call it with what is counted, how many are done, and how many there are.
	Progress func(stage string, done, all int)
}

// Rendered is a spec with its boot configs, which are only in memory.
type Rendered struct {
	*generate.Result
	// Finished is true if an earlier run was killed while it wrote the output folder, and this one completed that.
	Finished bool
}

// Read returns the validated spec with its defaults, and renders nothing.
func (p *Project) Read(problems *problem.List) (*generate.Result, error) {
	result, err := generate.Read(p.Spec, problems)
	return result, p.verdict(problems, err)
}

// Check renders to find all problems. It works without the secrets, so the credentials in its result may be worthless.
func (p *Project) Check(ctx context.Context, problems *problem.List) (r Rendered, err error) {
	r.Result, err = p.render(ctx, generate.Options{Secrets: p.secretsToCheck, Program: p.programToLookAt}, problems)
	return r, p.verdict(problems, err)
}

// Preview renders what Write would write, for a look at the output folder.
func (p *Project) Preview(ctx context.Context, problems *problem.List) (r Rendered, err error) {
	if r.Finished, err = p.finish(); err != nil {
		return r, err
	}
	r.Result, err = p.render(ctx, generate.Options{Secrets: p.secretsOfFolder, Program: p.programToLookAt}, problems)
	return r, p.verdict(problems, err)
}

// Compare says what writing the result of Preview would change. Like Write, it refuses the folder of another cluster.
func (p *Project) Compare(result *generate.Result) (*diff.Report, error) {
	if _, err := p.sameCluster(result); err != nil {
		return nil, err
	}
	return diff.Of(p.Out, result.Tree, result.Machines, *p.origin(result))
}

func (p *Project) render(ctx context.Context, options generate.Options, problems *problem.List) (*generate.Result, error) {
	options.Context, options.Now, options.ProgramUnknown, options.Progress = ctx, p.Now(), p.lacksProgram(), p.stage("boot configs")
	return generate.FromFile(p.Spec, options, problems)
}

// verdict returns err, or else ErrProblems if the problems end the run.
func (p *Project) verdict(problems *problem.List, err error) error {
	if err == nil && (problems.Failed() || p.Strict && problems.Count(problem.Warning) > 0) {
		return ErrProblems
	}
	return err
}

func (p *Project) stage(name string) func(done, all int) {
	return func(done, all int) {
		if p.Progress != nil {
			p.Progress(name, done, all)
		}
	}
}

// finish puts the remaining files in place if an earlier run was killed while it did that. It needs no spec.
func (p *Project) finish() (bool, error) {
	if p.Out == "" {
		return false, nil
	}
	finished, err := outdir.Finish(p.Out)
	return finished && err == nil, err
}

// origin is what the boot configs are made from.
func (p *Project) origin(r *generate.Result) *outdir.Origin {
	return &outdir.Origin{Gen: p.Release, SpecSHA256: r.SpecSHA256}
}
