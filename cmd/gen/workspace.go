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

// clusterSelection holds the flags that identify the cluster of a run. Suggested commands repeat these flags.
type clusterSelection struct {
	spec, out, secrets string
	bases              []string // the earlier -spec files, which spec overrides
	specFlagSet        bool     // true if -spec was given
	outFlagSet         bool     // true if -out was given for the boot configs
	via                []string
	target             clusterTarget
}

// workspace finds and reads the spec, the secrets and the output directory of a run, and prints the spec's problems.
type workspace struct {
	*clusterSelection
	proc  *processEnv
	ui    *printer
	hints *hintFormatter

	specFlagValues     []string
	strict             bool
	reveal, publicSpec bool
	hasOutFlag         bool // the command has an -out flag for the boot configs
	warningsReported   bool // suppresses repeated warnings about the spec
	problemsAsJSON     bool // the list of problems is the result of the command
	cachedProject      *project.Project
}

// project returns the Project that the flags select. It is created on first use.
func (ws *workspace) project() *project.Project {
	if ws.cachedProject == nil {
		ws.cachedProject = &project.Project{Spec: ws.spec, Bases: ws.bases, Secrets: ws.secrets, Out: ws.out, Strict: ws.strict,
			Release: ws.proc.release,
			Now:     ws.proc.now, RendezvousBinary: ws.proc.rendezvousBinary,
			Progress:       func(stage string, done, all int) { ws.ui.bar.of(stage)(done, all) },
			SecretsFromEnv: ws.proc.path(ws.proc.getenv(project.SecretsEnvVar)), Reveal: ws.reveal, PublicSpec: ws.publicSpec,
			Dir: ws.proc.dir, Stdin: ws.proc.stdin, Hints: ws.hints.format, OnSpecRendered: ws.recordClusterName,
			OnIgnored: ws.ui.reportIgnoreEdit}
		if !ws.outFlagSet && ws.out != "" {
			ws.chooseDefaultOutDir(ws.cachedProject)
		}
	}
	return ws.cachedProject
}

// secretsDisplayName returns the name of the secrets file for use in messages.
func (ws *workspace) secretsDisplayName() string { return ws.project().SecretsDisplayName() }

// addSpecCommandFlags adds the flags of every command that reports a spec's problems: -spec, -secrets, -strict and
// -json.
func (ws *workspace) addSpecCommandFlags(c *cobra.Command) {
	ws.addSpecAndSecretsFlags(c)
	c.Flags().BoolVar(&ws.strict, "strict", false, "treat warnings as errors")
	ws.ui.addJSONFlag(c)
}

func (ws *workspace) addSpecAndSecretsFlags(c *cobra.Command) {
	ws.addSpecFlag(c)
	c.Flags().StringVar(&ws.secrets, "secrets", "", secretsUsage)
}

func (ws *workspace) addSpecFlag(c *cobra.Command) {
	c.Flags().StringArrayVar(&ws.specFlagValues, "spec", nil, "the cluster spec, - for standard input; repeat it to merge files "+
		"(default: $"+specEnvVar+", else "+defaultSpec+")")
	_ = c.MarkFlagFilename("spec", "yaml", "yml") // cannot fail: the flag is defined above
}

// hasPipedInput reports whether the spec or the secrets come from a pipe. Callers then omit optional hints, because a
// suggested command cannot reproduce the pipe.
func (ws *workspace) hasPipedInput() bool {
	return slices.ContainsFunc(ws.specFiles(), isPipe) || isPipe(ws.project().SecretsFile())
}

func (ws *workspace) recordClusterName(result *generate.Result) {
	if result.Cluster != nil {
		ws.target.cluster = result.Cluster.Metadata.Name.V
	}
}

// reportRecoveredWrite prints a note if this run has completed the write of an earlier run that was killed. It returns
// r.Result.
func (ws *workspace) reportRecoveredWrite(r project.RenderResult) *generate.Result {
	if r.RecoveredWrite {
		ws.ui.bar.clear()
		ws.ui.infof("an earlier run was killed while it wrote %s: the files that it had not put in place "+
			"yet now are", ws.out)
	}
	return r.Result
}

// newRedactingPrintf returns a function that prints a message with the spec's private values and URL credentials
// hidden.
func (ws *workspace) newRedactingPrintf(r *generate.Result) func(format string, args ...any) {
	private := ws.project().SpecLayers().PrivateValues(r)
	return func(format string, args ...any) {
		ws.ui.info(urltext.Hide(private.Hide(fmt.Sprintf(format, args...))))
	}
}

// helmTemplateCommand returns the shell command that lists the container images of a chart.
func (ws *workspace) helmTemplateCommand(chart plan.Addon, machines []plan.Machine) string {
	i := slices.IndexFunc(machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() })
	local := func(file string) string {
		return shell.QuoteIfNeeded(filepath.Join(ws.defaultRenderDir(), machines[i].Folder(), layout.Embedded(file)))
	}
	source := shell.QuoteIfNeeded(chart.URL)
	if chart.Chart.Known() {
		source = chart.HelmArguments()
	} else if chart.URL == "" {
		source = local(chart.File)
	}
	values := ""
	if chart.Values != "" {
		values = " --values " + local(chart.Values)
	}
	return "helm template " + chart.Name + " " + source + values + " | grep image:"
}
