// Package project manages a spec, its secrets and its output directory, and checks that the three belong together.
// Every command that renders, writes the output directory or needs the secrets uses this package. It prints nothing.
// Start reading at Project and Project.Write.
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

// File names with a special meaning.
const (
	StandardInput = "-"
	DefaultSpec   = "cluster.yaml"
)

// ErrProblems means that the problem list contains an error, or a warning while Strict is set. Nothing was written.
var ErrProblems = errors.New("the spec has problems")

// UsageError reports an invalid combination of file names in a Project.
type UsageError string

func (e UsageError) Error() string { return string(e) }

// Project holds the paths of one cluster's spec, secrets and output directory. Its methods add mistakes in the spec to
// a problem list, and return an error for other failures. Even with an error, they return the partially read spec, so
// the caller can quote its lines. A Project is not safe for concurrent use.
type Project struct {
	// Dir is the directory that contains the default output directory. If it is empty, the working directory is used.
	// The caller resolves all other paths.
	Dir string
	// Stdin is read when a file name is StandardInput.
	Stdin *os.File
	// Spec is the path of the last spec file, or StandardInput.
	Spec string
	// Bases are the earlier spec files, in merge order. Spec overrides them. Only Spec determines the default secrets
	// file.
	Bases []string
	// Secrets is the path of the secrets file or of a pipe, or StandardInput. If it is empty, SecretsFromEnv is used,
	// which holds the value of SecretsEnvVar. If both are empty, the secrets file is next to the spec.
	Secrets, SecretsFromEnv string
	// Out is the output directory.
	Out string
	// Strict makes warnings count as errors.
	Strict bool
	// PublicSpec allows golden files to show the text of private spec files.
	PublicSpec bool
	// Reveal lets messages, gen diff and gen explain print private inputs.
	Reveal bool
	// Against is the git commit whose golden files describe the running cluster. If it is empty, the golden files on
	// disk are used.
	Against string
	// Release is the version of the running gen.
	Release version.Release
	Now     func() time.Time
	// RendezvousBinary returns the gzip-compressed rendezvous binary for an architecture, or binaries.ErrNotBuilt.
	RendezvousBinary func(architecture string) ([]byte, error)
	// Hints formats the commands that messages suggest.
	Hints hint.Formatter
	// OnSpecRendered is called with the rendered spec before the comparison with earlier output, so Hints can learn
	// the cluster's name. It may be nil.
	OnSpecRendered func(*generate.Result)
	// OnIgnored is called after an attempt to make git ignore credentials. It may be nil.
	OnIgnored func(IgnoreEdit)
	// Progress receives the name of a stage, and the numbers of finished and total items. It is called concurrently,
	// and may be nil.
	Progress func(stage string, done, all int)

	loaded *loadedSecrets
	layers *generate.Layers
	// cachedPrivacy is created on first use, because it runs git.
	cachedPrivacy *privacyClassifier
	// oldPrivateWords are the private words in the previous output, which messages must hide. Write sets this field.
	oldPrivateWords redact.PrivateWords
}

// RenderResult holds a spec and its boot configs in memory.
type RenderResult struct {
	*generate.Result
	// RecoveredWrite is true if this run has completed the write of an earlier run that was killed.
	RecoveredWrite bool
	// WithoutSecrets is true if the secrets were unavailable, so the credentials in the boot configs are not valid.
	WithoutSecrets bool
}

// Read returns the validated spec with its defaults applied. It renders nothing.
func (p *Project) Read(problems *problem.List) (*generate.Result, error) {
	if err := p.checkInputNames(); err != nil {
		return nil, err
	}
	result, err := p.SpecLayers().ReadSpec(problems)
	return result, p.failOnProblems(problems, err)
}

// Check renders the spec to find all problems. It works without the secrets and the spec's secret files, as in a fresh
// clone, so its boot configs must not be written. If the spec has a fingerprint, any available secrets must match it,
// and an explicitly given secrets file must exist.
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

// Preview renders the same files as Write, but only in memory, for a comparison with the output directory.
func (p *Project) Preview(ctx context.Context, problems *problem.List) (r RenderResult, err error) {
	if r.RecoveredWrite, err = p.finishInterruptedWrite(); err != nil {
		return r, err
	}
	r.Result, err = p.render(ctx, p.secretsForPreview, generate.Options{Program: p.binaryForPreview}, problems)
	return p.finishReadOnly(r, problems, err)
}

// finishReadOnly does the final checks of Check and Preview. It fails if the spec has a fingerprint, and an explicitly
// given secrets file is unavailable.
func (p *Project) finishReadOnly(r RenderResult, problems *problem.List, err error) (RenderResult, error) {
	r.WithoutSecrets = p.lacksSecrets()
	if err == nil && r.WithoutSecrets && p.secretsSource() != "" {
		err = p.requireSecrets(r.Cluster)
	}
	return r, p.failOnProblems(problems, err)
}

// Compare reports how writing the result of Preview would change the output directory. Like Write, it fails if the
// directory belongs to another cluster, or if the spec's secrets are missing.
func (p *Project) Compare(ctx context.Context, result *generate.Result) (*diff.Report, error) {
	if p.lacksSecrets() {
		if err := p.requireSecrets(result.Cluster); err != nil {
			return nil, err
		}
	}
	manifest, err := p.checkSameCluster(result)
	if err != nil {
		return nil, err
	}
	return p.diffWithOutput(ctx, result, manifest)
}

// render runs all generator stages with the secrets that bundle returns. It fails if the secrets do not match the
// spec's fingerprint.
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

// failOnProblems returns err if it is not nil. Otherwise it returns ErrProblems if problems contains an error, or a
// warning while Strict is set.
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

// finishInterruptedWrite moves the remaining files into place if an earlier run was killed while it wrote the output
// directory. It needs no spec.
func (p *Project) finishInterruptedWrite() (bool, error) {
	if p.Out == "" {
		return false, nil
	}
	finished, err := outdir.Finish(p.Out)
	return finished && err == nil, err
}

// manifestOrigin returns the manifest's record of the gen release and the spec that produced the boot configs.
func (p *Project) manifestOrigin(r *generate.Result) *outdir.Origin {
	return &outdir.Origin{Gen: p.Release, SpecSHA256: r.SpecSHA256, SpecFileSHA256: r.SpecFileSHA256, SpecFiles: p.specFilesForManifest()}
}
