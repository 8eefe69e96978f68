package generate

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/panics"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render/payload"
)

// WithScripts appends the bundle of scripts to a compressed rendezvous binary. Readers of gzip join its members (RFC 1952,
// 2.2), and Linux ignores what follows an executable.
func WithScripts(program []byte) ([]byte, error) {
	scripts, err := compressedBundle()
	if err != nil {
		return nil, err
	}
	return slices.Concat(program, scripts), nil
}

var compressedBundle = sync.OnceValues(func() ([]byte, error) {
	bundle, err := plan.NewScriptBundle()
	if err != nil {
		return nil, err
	}
	return payload.Gzip(bundle.Text), nil
})

// rendezvous prepares the service through which the machines join.
func (g *generator) rendezvous() (plan.Rendezvous, error) {
	bundle, err := g.options.Secrets()
	if err != nil {
		return plan.Rendezvous{}, err
	}
	scripts, err := plan.NewScriptBundle()
	if err != nil {
		return plan.Rendezvous{}, err
	}
	return plan.Rendezvous{Secrets: bundle, Program: g.program, Scripts: scripts}, nil
}

// measureAhead measures the control planes' programs on another core while the rules run. One program takes longer
// than the rules for a thousand nodes.
func (g *generator) measureAhead() {
	for _, t := range g.Cluster.ControlPlaneTargets() {
		go func() {
			defer panics.Catch()
			_, _ = g.program(t.Architecture.V) // a later call returns the error
		}()
	}
}

// hasPrograms returns the error for a program that is missing, which is no fault of the spec.
func (g *generator) hasPrograms() error {
	if g.Cluster.Spec.Kubernetes.DryRun.V {
		return nil
	}
	for _, t := range g.Cluster.ControlPlaneTargets() {
		if _, err := g.program(t.Architecture.V); err != nil {
			return err
		}
	}
	return nil
}

// program measures the rendezvous of an architecture, once in a run.
func (g *generator) program(architecture string) (node.Program, error) {
	g.measuring.Lock()
	defer g.measuring.Unlock()
	if p, ok := g.programs[architecture]; ok {
		return p, nil
	}
	compressed, err := g.options.Program(architecture)
	if err != nil {
		return node.Program{}, err
	}
	digest, size, err := payload.Measure(compressed, payload.ProgramLimit)
	if err != nil {
		return node.Program{}, fmt.Errorf("the rendezvous for %s: %w", architecture, err)
	}
	p := node.Program{Gzip: compressed, SHA256: digest, Size: size}
	g.programs[architecture] = p
	return p, nil
}

// addServedPrograms adds the programs that people serve for delivery: url, one for each architecture of the control
// planes.
func (g *generator) addServedPrograms() error {
	r := g.Cluster.Spec.Rendezvous
	if r.Delivery.V != "url" || g.Cluster.Spec.Kubernetes.DryRun.V {
		return nil
	}
	seen := map[string]bool{}
	for _, m := range g.Machines {
		architecture := m.Target.Architecture
		if !m.Target.IsControlPlane() || seen[architecture.V] {
			continue
		}
		seen[architecture.V] = true
		program, err := g.program(architecture.V)
		if err != nil {
			return err
		}
		plain, err := gunzip(program)
		if err != nil {
			return err
		}
		file, _ := r.Program(architecture.V, program.SHA256)
		g.add(file, plain)
		if r.SHA256.Set && !g.options.ProgramUnknown && program.SHA256 != r.SHA256.V {
			corrected := strings.Replace(file, r.SHA256.V, program.SHA256, 1)
			g.problems.Errorf(r.SHA256.At, "use "+program.SHA256+" or remove it, and serve "+corrected+" of the output directory",
				"the rendezvous binary that this gen carries for %s has another digest", architecture.V)
		}
	}
	return nil
}

func gunzip(p node.Program) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(p.Gzip))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
