package project

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// SecretsFile returns the bundle's file: next to the spec, unless the flag names another. For a spec from standard
// input it is next to where cluster.yaml would be.
func (p *Project) SecretsFile() string {
	if p.Secrets != "" {
		return p.Secrets
	}
	file := p.Spec
	if file == StandardInput {
		file = UsualSpec
	}
	for _, suffix := range []string{".yaml", ".yml"} {
		if name, found := strings.CutSuffix(file, suffix); found {
			return name + ".secrets"
		}
	}
	return file + ".secrets"
}

// noBundle reports whether the bundle has no file yet. A bundle that cannot be read at the moment, for example on a
// disk that is not mounted, is an error.
func (p *Project) noBundle() (bool, error) {
	file := p.SecretsFile()
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if _, err := os.Lstat(file); err == nil {
		return false, fmt.Errorf("%s is a symlink that leads nowhere: bring back what it leads to; for a new cluster name the "+
			"file itself with -secrets", file)
	}
	return true, nil
}

// secretsToKeep is for Write. It never replaces one: new credentials
// would give the documents to another cluster, and no running machine would talk to it. A fresh bundle is not in a
// file yet. keep writes it when the documents have no errors.
func (p *Project) secretsToKeep() (bundle *secrets.Bundle, fresh bool, err error) {
	if p.Secrets == "" && IsOpenFile(p.Spec) {
		return nil, false, fmt.Errorf("the secrets bundle cannot be kept beside %s: name a file with -secrets", p.Spec)
	}
	none, err := p.noBundle()
	if none {
		err = p.canHaveNew()
	}
	if err != nil {
		return nil, false, err
	}
	return secrets.LoadOrNew(p.SecretsFile(), rand.Reader, p.Now())
}

// canHaveNew refuses to make a new bundle if Write would later refuse the folder, if the folder would contain the
// bundle, or if the folder has documents that were made with another bundle.
func (p *Project) canHaveNew() error {
	if _, inside := generate.InFolder(p.Spec, p.Out); inside {
		return p.holdsSpec()
	}
	if _, inside := generate.InFolder(p.SecretsFile(), p.Out); inside {
		return fmt.Errorf("the secrets bundle cannot be kept in %s, which is for documents: name a file elsewhere with -secrets", p.Out)
	}
	switch _, err := outdir.Read(p.Out); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return p.bundleGone()
}

// keep writes a fresh bundle to its file.
func (p *Project) keep(bundle *secrets.Bundle) error {
	file := p.SecretsFile()
	err := bundle.Create(file)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s was made by another run meanwhile: run gen again", file)
	}
	return err
}

// IsOpenFile reports whether a name is a file that this process has open, such as a shell's <(…). Nothing can be
// written next to it.
func IsOpenFile(name string) bool {
	return name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/proc/")
}

// secretsToCheck is for commands that only read the spec. If this user can read no bundle, the public one is enough to
// check the documents' form.
func (p *Project) secretsToCheck() (*secrets.Bundle, error) {
	bundle, err := secrets.Load(p.SecretsFile())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return secrets.Test(), nil
	}
	return bundle, err
}

// secretsOfFolder is for commands that read the output folder. With a bundle other than that of its documents,
// every credential would seem to change.
func (p *Project) secretsOfFolder() (*secrets.Bundle, error) {
	none, err := p.noBundle()
	if err != nil {
		return nil, err
	}
	if !none {
		return secrets.Load(p.SecretsFile())
	}
	if _, err := outdir.Read(p.Out); err == nil {
		return nil, p.bundleGone()
	}
	return secrets.Test(), nil
}

// bundleGone is the error if documents exist and their bundle does not.
func (p *Project) bundleGone() error {
	return fmt.Errorf("%s is not there, and the documents in %s were made with a secrets bundle: bring it back, or name it with "+
		"-secrets; for a new cluster choose another -out, or move %s elsewhere",
		p.SecretsFile(), p.Out, p.Out)
}

// Bundle returns the secrets of a cluster that exists. It never makes any.
func (p *Project) Bundle(*spec.Cluster) (*secrets.Bundle, error) {
	bundle, err := secrets.Load(p.SecretsFile())
	if err != nil {
		return nil, fmt.Errorf("the secrets bundle that the cluster was made with is needed: %w", err)
	}
	return bundle, nil
}
