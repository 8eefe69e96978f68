package generate

import (
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/generate/netboot"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/iso"
	"muster/templates"
)

// documents encodes every machine, and adds the boot medium and the readable files.
func (g *generator) documents() error {
	encoded, err := g.encode()
	if err != nil {
		return err
	}
	var large oversizes
	boot := netboot.New(g.Cluster.Spec.PXE, encodeAs, g.problems)
	for i := range g.Machines {
		g.Machines[i] = encoded[i].machine
		m := g.Machines[i]
		doc := encoded[i].doc
		err := encoded[i].err
		if err != nil {
			if !g.blame(err) {
				return fmt.Errorf("the boot config of %s: %w", m.Config.Name, err)
			}
			continue
		}
		large.check(g.Cluster, m, encoded[i].size, encoded[i].lacksFolder)
		g.Tree = append(g.Tree, encoded[i].files...)
		if err := boot.Add(m, doc); err != nil {
			return fmt.Errorf("the network boot of %s: %w", m.Config.Name, err)
		}
	}
	large.report(g.Cluster, g.problems)
	g.addFetchedFiles()
	g.reportWorkersFetchingScripts()
	if err := g.addServedPrograms(); err != nil {
		return fmt.Errorf("the rendezvous binary to be served: %w", err)
	}
	served, err := boot.Files()
	if err != nil {
		return fmt.Errorf("the files of the network boot: %w", err)
	}
	for _, f := range served {
		g.add(path.Join(layout.PXEDir, f.Name), f.Data)
	}
	return g.addSiteFiles()
}

// addSiteFiles adds the configuration with which a site's own PXE servers chain-load gen serve.
func (g *generator) addSiteFiles() error {
	token := redact.Mark
	if !g.options.Redacted {
		token = g.Input.Rendezvous.Secrets.SiteURLToken(g.Cluster.Metadata.Name.V)
	}
	files, err := netboot.SiteFiles(g.Cluster.Spec.PXE, token, g.Machines)
	if err != nil {
		return fmt.Errorf("the configuration for your PXE servers: %w", err)
	}
	for _, f := range files {
		g.add(path.Join(layout.PXESiteDir, f.Name), f.Data)
	}
	return nil
}

// encoded is the result for one machine.
type encoded struct {
	// machine is the planned one, or its copy that fetches files.
	machine plan.Machine
	// doc is empty once files has it, unless the network boot needs it.
	doc render.Document
	// size is that of the boot config in bytes.
	size int
	// lacksFolder is true if the machine has to fetch files, and the spec does not say from where.
	lacksFolder bool
	// files are in the machine's folder.
	files []outdir.File
	err   error
}

// encode encodes all machines on all cores. Machines do not depend on each other, and each has its own error.
func (g *generator) encode() ([]encoded, error) {
	ctx := g.options.Context
	if ctx == nil {
		ctx = context.Background()
	}
	out := make([]encoded, len(g.Machines))
	var done atomic.Int64
	var all errgroup.Group
	all.SetLimit(runtime.GOMAXPROCS(0))
	for i, m := range g.Machines {
		if ctx.Err() != nil {
			break
		}
		all.Go(func() error {
			defer panics.Catch()
			out[i] = g.encodeOne(m)
			if g.options.Progress != nil {
				g.options.Progress(int(done.Add(1)), len(out))
			}
			return nil
		})
	}
	_ = all.Wait()
	return out, ctx.Err()
}

// encodeOne encodes a machine, and makes the files of its folder.
func (g *generator) encodeOne(m plan.Machine) encoded {
	e := g.encodeWithinSizeLimit(m)
	if e.err != nil {
		return e
	}
	e.files, e.err = g.filesOf(e.machine, e.doc)
	if !g.Cluster.Spec.PXE.BaseURL.Set {
		e.doc = render.Document{}
	}
	return e
}

// filesOf returns the document, its medium, and every file of the machine as text, so that people can review a change.
func (g *generator) filesOf(m plan.Machine, doc render.Document) ([]outdir.File, error) {
	var all []outdir.File
	add := func(name string, pieces ...[]byte) {
		all = append(all, outdir.File{Path: m.Folder() + "/" + name, Pieces: pieces})
	}
	for _, f := range doc.Files {
		add(f.Name, doc.Shared(f.Data)...)
	}
	if m.Profile.Format.V == render.CloudInit && !m.Config.Pool {
		seed, err := g.seed(m, doc)
		if err != nil {
			return nil, fmt.Errorf("the seed: %w", err)
		}
		add(layout.SeedISO, doc.Shared(seed...)...)
	}
	if m.Installation != nil {
		script, err := installScript(m)
		if err != nil {
			return nil, err
		}
		add(layout.InstallScript, script)
	}
	if text := describeOSDisk(m); text != nil {
		add(layout.OSDisk, text)
	}
	for _, f := range m.Config.Files {
		add(layout.Embedded(f.Path), f.Contents)
	}
	for _, u := range m.Config.Units {
		for _, f := range u.Files() {
			add(layout.Embedded(f.Path), f.Contents)
		}
	}
	return all, nil
}

// installScript encodes a machine that is already installed.
func installScript(m plan.Machine) ([]byte, error) {
	code, err := templates.InstallScriptCode()
	if err != nil {
		return nil, err
	}
	return render.EncodeInstallScript(code, m.Config.Carried(), *m.Installation)
}

// encodeAs encodes a configuration in the format of a machine's profile.
func encodeAs(m plan.Machine, cfg node.Config) (render.Document, error) {
	butane := render.Butane{Variant: m.Profile.Butane.Variant.V, Version: m.Profile.Butane.Version.V}
	return render.Encode(m.Profile.Format.V, butane, cfg.Carried())
}

func (g *generator) add(name string, pieces ...[]byte) {
	g.Tree = append(g.Tree, outdir.File{Path: name, Pieces: pieces})
}

// blame adds an encoder's complaints to the problems, at the lines of the spec that caused them.
func (g *generator) blame(err error) bool {
	var rejected *render.Refused
	if !errors.As(err, &rejected) {
		return false
	}
	for _, p := range rejected.Problems {
		g.problems.Add(p)
	}
	return true
}

// seed returns the NoCloud medium of a node that boots with cloud-init.
func (r *Result) seed(m plan.Machine, doc render.Document) ([][]byte, error) {
	var files []iso.File
	for _, f := range doc.Files {
		files = append(files, iso.File{Name: f.Name, Mode: 0o600, Data: f.Data})
	}
	if m.Target.IsControlPlane() && r.Cluster.Spec.Rendezvous.Delivery.V == "media" && !r.Cluster.Spec.Kubernetes.DryRun.V {
		program, err := r.Input.Rendezvous.Program(m.Target.Architecture.V)
		if err != nil {
			return nil, err
		}
		files = append(files, iso.File{Name: plan.MediumProgram(m.Target.Architecture.V), Mode: 0o644, Data: program.Gzip})
	}
	return iso.Image("cidata", files), nil
}
