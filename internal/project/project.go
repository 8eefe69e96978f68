// Package project is a spec, its secrets and its output folder. It has the guards that keep these three together, so
// every command that renders, writes the output folder or needs the secrets goes through it. It prints nothing.
package project

import (
	"context"
	"errors"
	"os"
	"time"

	"muster/internal/base/hint"
	"muster/internal/base/problem"
	"muster/internal/base/version"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
	"muster/internal/secrets"
)

// Names that have a meaning where a file is expected.
const (
	StandardInput = "-"
	DefaultSpec   = "cluster.yaml"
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
	// Dir is the directory in which gen runs, where the default output directory is. If it is empty, that is the working
	// directory. The caller resolves the other paths.
	Dir string
	// Stdin is read for the name StandardInput.
	Stdin *os.File
	// Spec is the spec's file, or StandardInput.
	Spec string
	// Bases are the files that Spec is merged into, the widest first. The usual secrets are those of Spec alone.
	Bases []string
	// Secrets is the file of the secrets, a pipe or StandardInput. If it is empty, SecretsFromEnv counts, which is
	// the value of SecretsEnvVar. Without both the secrets are next to the spec.
	Secrets, SecretsFromEnv string
	// Out is the output folder.
	Out string
	// OtherOut is a second folder with boot configs of this cluster, or "". It is only read.
	OtherOut string
	// Strict makes warnings count as errors.
	Strict bool
	// PublicSpec lets golden files show the files of the spec that are private.
	PublicSpec bool
	// Reveal lets messages, gen diff and gen explain print private inputs.
	Reveal bool
	// Against is the git commit whose golden files describe the cluster that runs. If it is empty, those in the folder do.
	Against string
	// Release is that of the running gen.
	Release version.Release
	Now     func() time.Time
	// RendezvousBinary returns the rendezvous for an architecture as a gzip stream, or binaries.ErrNotBuilt.
	RendezvousBinary func(architecture string) ([]byte, error)
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// OnSpecRendered gets the rendered spec before it is compared with earlier output, so that Hints knows the cluster.
	// It may be nil.
	OnSpecRendered func(*generate.Result)
	// Progress may be nil. Several goroutines call it with what is counted, how many are done, and how many there are.
	Progress func(stage string, done, all int)

	loaded *loadedSecrets
	layers *generate.Layers
	// cachedPrivacy caches git's answers.
	cachedPrivacy *privacyClassifier
	// oldPrivateWords were private in the output folder that Write has compared with.
	oldPrivateWords redact.PrivateWords
}

// RenderResult is a spec with its boot configs, which are only in memory.
type RenderResult struct {
	*generate.Result
	// RecoveredWrite is true if an earlier run was killed while it wrote the output folder, and this one completed that.
	RecoveredWrite bool
	// WithoutSecrets is true if the secrets were not at hand, so the credentials in the boot configs are worthless.
	WithoutSecrets bool
}

// Read returns the validated spec with its defaults, and renders nothing.
func (p *Project) Read(problems *problem.List) (*generate.Result, error) {
	if err := p.checkInputNames(); err != nil {
		return nil, err
	}
	result, err := p.SpecLayers().ReadSpec(problems)
	return result, p.failOnProblems(problems, err)
}

// Check renders to find all problems. It works without the secrets and the spec's secret files, as in a fresh
// clone, so its boot configs must not be written. If the spec has a fingerprint, secrets that are there must have
// it, and those that are named must be there.
func (p *Project) Check(ctx context.Context, problems *problem.List) (r RenderResult, err error) {
	if err := p.checkInputNames(); err != nil {
		return r, err
	}
	privacy := p.privacyClassifier()
	options := generate.Options{Program: p.binaryForPreview, SecretFilesOptional: true, KeptOut: privacy.reasonIfKnownPrivate}
	r.Result, err = p.render(ctx, p.secretsForCheck, options, problems)
	privacy.reportFirstError(problems)
	return p.finishReadOnly(r, problems, err)
}

// Preview renders what Write would write, for a look at the output folder.
func (p *Project) Preview(ctx context.Context, problems *problem.List) (r RenderResult, err error) {
	if r.RecoveredWrite, err = p.finishInterruptedWrite(); err != nil {
		return r, err
	}
	r.Result, err = p.render(ctx, p.secretsForPreview, generate.Options{Program: p.binaryForPreview}, problems)
	return p.finishReadOnly(r, problems, err)
}

// finishReadOnly ends a run that writes nothing.
func (p *Project) finishReadOnly(r RenderResult, problems *problem.List, err error) (RenderResult, error) {
	r.WithoutSecrets = p.lacksSecrets()
	if err == nil && r.WithoutSecrets && p.secretsSource() != "" {
		err = p.requireSecrets(r.Cluster)
	}
	return r, p.failOnProblems(problems, err)
}

// Compare says what writing the result of Preview would change. It refuses what Write would refuse: the folder of
// another cluster, and a spec whose secrets are missing.
func (p *Project) Compare(ctx context.Context, result *generate.Result) (*diff.Report, error) {
	if p.lacksSecrets() {
		if err := p.requireSecrets(result.Cluster); err != nil {
			return nil, err
		}
	}
	if _, err := p.checkSameCluster(result); err != nil {
		return nil, err
	}
	return p.diffWithOutput(ctx, result)
}

// render runs all stages with the secrets that bundle returns, and refuses others than the spec names.
func (p *Project) render(ctx context.Context, bundle func(context.Context) (*secrets.Bundle, error), options generate.Options,
	problems *problem.List) (*generate.Result, error) {
	if err := p.checkInputNames(); err != nil {
		return nil, err
	}
	options.Secrets = func() (*secrets.Bundle, error) { return bundle(ctx) }
	options.Context = ctx
	options.Now = p.Now()
	options.ProgramUnknown = p.lacksRendezvousBinary()
	options.Progress = p.progressFunc("boot configs")
	result, err := p.SpecLayers().Render(options, problems)
	if err != nil {
		return result, err
	}
	return result, p.checkFingerprint(result.Cluster)
}

// failOnProblems returns err, or else ErrProblems if the problems end the run.
func (p *Project) failOnProblems(problems *problem.List, err error) error {
	if err == nil && (problems.Failed() || (p.Strict && problems.Count(problem.Warning) > 0)) {
		return ErrProblems
	}
	return err
}

func (p *Project) progressFunc(name string) func(done, all int) {
	return func(done, all int) {
		if p.Progress != nil {
			p.Progress(name, done, all)
		}
	}
}

// finishInterruptedWrite puts the remaining files in place if an earlier run was killed while it did that. It needs no spec.
func (p *Project) finishInterruptedWrite() (bool, error) {
	if p.Out == "" {
		return false, nil
	}
	finished, err := outdir.Finish(p.Out)
	return finished && err == nil, err
}

// manifestOrigin is what the boot configs are made from.
func (p *Project) manifestOrigin(r *generate.Result) *outdir.Origin {
	return &outdir.Origin{Gen: p.Release, SpecSHA256: r.SpecSHA256, SpecFileSHA256: r.SpecFileSHA256, SpecFiles: p.specFilesForManifest()}
}
