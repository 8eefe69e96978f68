package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/base/urltext"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/project"
)

// selection is what identifies the cluster of a run. Suggested commands repeat it.
type selection struct {
	spec, out, secrets string
	bases              []string // the files that spec is merged into
	specNamed          bool     // by the flag
	via                []string
	target             target
}

// workspace finds and reads the spec, the secrets and the output directory of a run, and prints the spec's problems.
type workspace struct {
	*selection
	proc  *process
	ui    *printer
	hints *hinter

	specFlagValues     []string
	strict             bool
	reveal, publicSpec bool
	outUnnamed         bool // the command has an output directory, and no flag names it
	outOnlyRead        bool // the command does not write that directory
	reportedOnce       bool // warnings about the spec are not printed again
	opened             *project.Project
}

// project is the cluster that the flags name.
func (ws *workspace) project() *project.Project {
	if ws.opened == nil {
		ws.opened = &project.Project{Spec: ws.spec, Bases: ws.bases, Secrets: ws.secrets, Out: ws.out, Strict: ws.strict,
			Release: ws.proc.release,
			Now:     ws.proc.now, Program: ws.proc.program, Progress: func(stage string, done, all int) { ws.ui.bar.of(stage)(done, all) },
			SecretsOfVariable: ws.proc.path(ws.proc.getenv(project.SecretsVariable)), Reveal: ws.reveal, PublicSpec: ws.publicSpec,
			Dir: ws.proc.dir, Stdin: ws.proc.stdin, Hints: ws.hints.format, NoteCluster: ws.noteCluster}
		if ws.outUnnamed {
			ws.findOut(ws.opened)
		}
	}
	return ws.opened
}

// secretsFile is what messages call the secrets.
func (ws *workspace) secretsFile() string { return ws.project().SecretsName() }

// specFlags are the flags of every command that reports on a spec.
func (ws *workspace) specFlags(c *cobra.Command) {
	ws.fileFlags(c)
	c.Flags().BoolVar(&ws.strict, "strict", false, "treat warnings as errors")
	ws.ui.formatFlag(c)
}

// fileFlags name the spec and its secrets.
func (ws *workspace) fileFlags(c *cobra.Command) {
	ws.specFlag(c)
	c.Flags().StringVar(&ws.secrets, "secrets", "", secretsUsage)
}

func (ws *workspace) specFlag(c *cobra.Command) {
	c.Flags().StringArrayVar(&ws.specFlagValues, "spec", nil, "the cluster spec, - for standard input; repeat it to merge files "+
		"(default: $"+specVariable+", else "+usualSpec+")")
	_ = c.MarkFlagFilename("spec", "yaml", "yml") // the flag is defined above
}

// readsPipe reports whether a hint would need the user's own command. Hints that nobody needs are then left out.
func (ws *workspace) readsPipe() bool {
	return slices.ContainsFunc(ws.specFiles(), isPipe) || isPipe(ws.project().SecretsFile())
}

func (ws *workspace) noteCluster(result *generate.Result) {
	if result.Cluster != nil {
		ws.target.cluster = result.Cluster.Metadata.Name.V
	}
}

// finished says if the work of a killed run was completed, and returns the result.
func (ws *workspace) finished(r project.Rendered) *generate.Result {
	if r.Finished {
		ws.ui.bar.clear()
		ws.ui.sayf("an earlier run was killed while it wrote %s: the files that it had not put in place "+
			"yet now are", ws.out)
	}
	return r.Result
}

// hinter returns a function that prints a hint about a spec, without private values and credentials in URLs.
func (ws *workspace) hinter(r *generate.Result) func(format string, args ...any) {
	private := ws.project().Layers().PrivateValues(r)
	return func(format string, args ...any) {
		ws.ui.say(urltext.Hide(private.Hide(fmt.Sprintf(format, args...))))
	}
}

// template is the command with which Helm shows the images of a chart.
func (ws *workspace) template(chart plan.Addon, machines []plan.Machine) string {
	i := slices.IndexFunc(machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() })
	local := func(file string) string {
		return shell.Word(filepath.Join(ws.renderedOut(), machines[i].Folder(), layout.Embedded(file)))
	}
	source := shell.Word(chart.URL)
	if chart.Chart.Known() {
		source = chart.ForHelm()
	} else if chart.URL == "" {
		source = local(chart.File)
	}
	values := ""
	if chart.Values != "" {
		values = " --values " + local(chart.Values)
	}
	return "helm template " + chart.Name + " " + source + values + " | grep image:"
}
