package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/status"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
	"muster/internal/rendezvous/backup"
)

// target says which cluster of the spec a run is about: the virtual machines of gen up, or the real ones.
type target struct {
	// local and real are the flags.
	local, real bool
	chosen      local.Target
	// cluster is the name in the spec, when that has been read.
	cluster string
	// changed names the cluster in the last line of a command that has changed it.
	changed string
	// readOnly is true if -secrets is a read-only credential, which suggested commands cannot use.
	readOnly bool
}

// connector chooses between the real cluster and the virtual machines of gen up, and connects to one of them.
type connector struct {
	proc    *process
	ui      *printer
	hints   *hinter
	files   *workspace
	timeout time.Duration
}

// connecting are the commands that have -local and -real.
var connecting = []string{"status", "kubeconfig", "backup", "restore", "reopen", "revoke", "apply", "remove"}

// clusterFlags are the flags of every command that talks to a running cluster.
func (cn *connector) clusterFlags(c *cobra.Command) {
	cn.files.specFlags(c)
	c.Flags().StringSliceVar(&cn.files.via, "via", nil, "reach the real control planes at this comma-separated list of HOST or HOST:PORT, "+
		"such as 127.0.0.1 for a forwarded port (default: the addresses of the spec)")
	if !slices.Contains(connecting, c.Name()) {
		return
	}
	c.Flags().BoolVar(&cn.files.target.local, "local", false,
		"act on the virtual machines of gen up; if the spec has any, this flag or -real is "+
			"required")
	c.Flags().BoolVar(&cn.files.target.real, "real", false, "act on the real cluster")
	c.PostRun = func(*cobra.Command, []string) {
		if cn.files.target.changed != "" {
			cn.ui.done("%s", cn.files.target.changed)
		}
	}
}

// namedTarget returns the cluster that the flags name.
func (cn *connector) namedTarget() (local.Target, error) {
	named := cn.files.target.real || len(cn.files.via) > 0
	switch {
	case cn.files.target.local && named:
		return local.Unnamed, wrongUsage(
			"-local is for the virtual machines, and -real and -via are for the real cluster: use only one of them")
	case cn.files.target.local:
		return local.Virtual, nil
	case named:
		return local.Real, nil
	}
	return local.Unnamed, nil
}

// choose reads the spec and its secrets, and decides which cluster the command is about. If that can be either, a flag
// has to name it. A command that was released without this rule passes the cluster that it took then as released, so
// scripts go on with a warning. Every other one passes local.Unnamed. The machines are nil for the real cluster.
func (cn *connector) choose(released local.Target) (*generate.Result, *vm.Cluster, error) {
	named, err := cn.namedTarget()
	if err != nil {
		return nil, nil, err
	}
	result, err := cn.files.reported(cn.files.project().Read)
	if err != nil {
		return nil, nil, err
	}
	bundle, err := cn.files.project().Bundle(result.Cluster)
	if err != nil {
		return nil, nil, err
	}
	machines, err := cn.machinesNamed(result.Cluster.Metadata.Name.V)
	if err != nil && named == local.Virtual {
		return nil, nil, err
	}
	if err != nil { // without a home folder there are none
		return result, nil, nil
	}
	cn.files.target.chosen, err = local.Choose(result.Cluster, bundle, machines, named)
	if errors.Is(err, local.ErrUnnamed) && released != local.Unnamed {
		cn.warnOfUnnamed(released)
		named = released
		cn.files.target.chosen, err = local.Choose(result.Cluster, bundle, machines, named)
	}
	if err != nil {
		return nil, nil, err
	}
	if cn.files.target.chosen == local.Virtual {
		if named == local.Unnamed {
			cn.ui.say("asking the virtual machines of gen up; -real means the real cluster")
		}
		return result, machines, nil
	}
	if named == local.Unnamed && released == local.Unnamed && cn.isSpecOf(machines) {
		return nil, nil, local.ErrUnnamed
	}
	if named == local.Unnamed && machines.Exists() {
		cn.ui.say("this is about the real cluster; -local means the virtual machines of gen up")
	}
	return result, nil, nil
}

// nameACluster follows local.ErrUnnamed.
const nameACluster = "add -real for the real cluster, or -local for the virtual machines"

func (cn *connector) warnOfUnnamed(taken local.Target) {
	goesOn := "this is about the virtual machines"
	if taken == local.Real {
		goesOn = "this is about the real cluster"
	}
	cn.ui.sayf("warning: %v: %s. Without either, %s", local.ErrUnnamed, nameACluster, goesOn)
}

// isSpecOf reports whether virtual machines of this name were made from this spec, whatever their secrets are. A further -spec
// may have given them secrets of their own.
func (cn *connector) isSpecOf(machines *vm.Cluster) bool {
	own := cn.proc.splitSpecs(cn.files.specList())
	return machines.Spec() != "" && slices.Contains(cn.proc.splitSpecs(machines.Spec()), own[len(own)-1])
}

// connect returns the cluster that a command is about. It opens no connection yet.
func (cn *connector) connect(released local.Target) (*operate.Cluster, error) {
	result, machines, err := cn.choose(released)
	if errors.Is(err, local.ErrUnnamed) {
		return nil, wrongUsage("%v: %s", err, nameACluster)
	}
	if err != nil {
		return nil, err
	}
	r, err := cn.connectTo(result, machines)
	if err != nil || machines == nil {
		return r, err
	}
	local.WarnIfShared(machines)
	return r, nil
}

// connectToChange is connect for a command whose last line names the cluster.
func (cn *connector) connectToChange(released local.Target) (*operate.Cluster, error) {
	r, err := cn.connect(released)
	if err == nil {
		cn.files.target.changed = "done in " + r.Place()
	}
	return r, err
}

// withOwner adds to the error of a backup that does not open that it belongs to the spec's other cluster, if it does.
func (cn *connector) withOwner(r *operate.Cluster, path string, failure error) error {
	bundle, err := cn.files.project().Bundle(r.Cluster)
	if err != nil || !errors.Is(failure, backup.ErrOtherKey) {
		return failure
	}
	switch local.OwnerOf(path, r.Cluster, bundle) {
	case local.Virtual:
		return fmt.Errorf("%s is a backup of the virtual machines of gen up, not of the real cluster: %s recreates them from it", path,
			cn.hints.command("up", "-restore", path))
	case local.Real:
		if cn.files.target.chosen != local.Virtual {
			return fmt.Errorf("%s is encrypted for %s: remove -old-secrets", path, cn.files.secretsFile())
		}
		return fmt.Errorf("%s is a backup of the real cluster, and not of the virtual machines of gen up: %s checks it", path,
			cn.hints.command("backup", "-check", path, "-real"))
	}
	return failure
}

// connectTo returns the cluster of the virtual machines, or the real one if they are nil.
func (cn *connector) connectTo(result *generate.Result, machines *vm.Cluster) (*operate.Cluster, error) {
	bundle, err := cn.files.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	if machines != nil {
		return local.Connect(result.Cluster, bundle, machines, cn.operating())
	}
	r, err := operate.Connect(result.Cluster, bundle, cn.operating())
	if errors.Is(err, operate.ErrAddress) {
		return nil, wrongUsage("-via: %v", err)
	}
	return r, err
}

// running returns what a connected cluster is rendered from.
func (cn *connector) running(r *operate.Cluster) (running local.Running, err error) {
	running = local.Running{Project: cn.files.project(), Secrets: r.Bundle()}
	if r.IsLocal() {
		running.Machines, err = cn.machinesNamed(r.Metadata.Name.V)
	}
	return running, err
}

func (cn *connector) operating() operate.Options {
	return operate.Options{Via: cn.files.via, Self: self(), Hints: cn.hints.format, Secrets: cn.files.secretsFile(),
		By: apply.WhoApplies(), Now: cn.proc.now}
}

// waiting shows machines on standard output, unless that is for JSON.
func (cn *connector) waiting() operate.Waiting {
	watch := &status.Watch{Out: cn.ui.stdout}
	if cn.ui.format == "json" {
		watch.Out = cn.ui.stderr
	}
	watch.Size = terminal.Size(watch.Out)
	return operate.Waiting{Watch: watch, Timeout: cn.timeout}
}

// connectOld returns the same cluster with the secrets that it had before a rotation.
func (cn *connector) connectOld(r *operate.Cluster, file string) (*operate.Cluster, error) {
	file = cn.proc.path(file)
	bundle, err := cn.files.project().OldSecrets(file)
	if err != nil {
		return nil, err
	}
	if bundle.Fingerprint() == r.Bundle().Fingerprint() {
		return nil, wrongUsage("-old-secrets and %s have the same secrets: pass the new file as -secrets. To create one:\n  %s",
			cn.files.secretsFile(), cn.hints.command("secrets", "-next", "new.secrets"))
	}
	options := cn.operating()
	options.Secrets = file
	return operate.Connect(r.Cluster, bundle, options)
}

func (cn *connector) timeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&cn.timeout, "timeout", usualTimeout, "give up after this time without any change, such as 90s or 1h; 0 is never")
}

func (cn *connector) machinesNamed(name string) (*vm.Cluster, error) {
	machines, err := vm.Find(name)
	if err != nil {
		return nil, err
	}
	machines.Say = cn.ui.say
	machines.Command = cn.hints.format
	return machines, nil
}

// ownMachines reads the spec without its warnings, and returns its virtual machines and the fingerprint of its secrets.
func (cn *connector) ownMachines() (machines *vm.Cluster, secrets string, err error) {
	cn.files.reportedOnce = true
	result, err := cn.files.reported(cn.files.project().Read)
	if err != nil {
		return nil, "", err
	}
	bundle, err := cn.files.project().Bundle(result.Cluster)
	if err != nil {
		return nil, "", err
	}
	machines, err = cn.machinesNamed(result.Cluster.Metadata.Name.V)
	if err != nil {
		return nil, "", err
	}
	return machines, bundle.Fingerprint(), machines.Load(bundle.Fingerprint())
}
