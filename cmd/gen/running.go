package main

import (
	"errors"
	"fmt"
	"slices"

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

// target says which cluster of the spec a run is about: the virtual machines of gen up, or the real ones. Copies of the
// options share it.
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

// connecting are the commands that have -local and -real.
var connecting = []string{"status", "kubeconfig", "backup", "restore", "reopen", "revoke", "apply", "remove"}

// clusterFlags are the flags of every command that talks to a running cluster.
func (o *options) clusterFlags(c *cobra.Command) {
	o.specFlags(c)
	c.Flags().StringSliceVar(&o.via, "via", nil, "reach the real control planes at this comma-separated list of HOST or HOST:PORT, "+
		"such as 127.0.0.1 for a forwarded port (default: the addresses of the spec)")
	if !slices.Contains(connecting, c.Name()) {
		return
	}
	c.Flags().BoolVar(&o.target.local, "local", false, "act on the virtual machines of gen up; if the spec has any, this flag or -real is "+
		"required")
	c.Flags().BoolVar(&o.target.real, "real", false, "act on the real cluster")
	c.PostRun = func(*cobra.Command, []string) {
		if o.target.changed != "" {
			o.say(o.target.changed)
		}
	}
}

func (o *options) noteCluster(result *generate.Result) {
	if o.target != nil && result.Cluster != nil {
		o.target.cluster = result.Cluster.Metadata.Name.V
	}
}

// targetFlag returns the flag with which another command means the same cluster as this run, or "" if it needs none.
func (o *options) targetFlag(words []string) string {
	t := o.target
	switch {
	case t == nil || len(words) == 0 || !slices.Contains(connecting, words[0]) || slices.Contains(words, "-real") || len(o.via) > 0:
		return ""
	case t.chosen == local.Virtual:
		return "-local"
	case t.real || local.HasMachines(t.cluster):
		return "-real"
	}
	return ""
}

// namedTarget returns the cluster that the flags name.
func (o *options) namedTarget() (local.Target, error) {
	named := o.target.real || len(o.via) > 0
	switch {
	case o.target.local && named:
		return local.Unnamed, wrongUsage(
			"-local is for the virtual machines, and -real and -via are for the real cluster: use only one of them")
	case o.target.local:
		return local.Virtual, nil
	case named:
		return local.Real, nil
	}
	return local.Unnamed, nil
}

// choose reads the spec and its secrets, and decides which cluster the command is about. If that can be either, a flag
// has to name it. A command that was released without this rule passes the cluster that it took then as released, so
// scripts go on with a warning. Every other one passes local.Unnamed. The machines are nil for the real cluster.
func (o *options) choose(released local.Target) (*generate.Result, *vm.Cluster, error) {
	named, err := o.namedTarget()
	if err != nil {
		return nil, nil, err
	}
	result, err := o.reported(o.project().Read)
	if err != nil {
		return nil, nil, err
	}
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, nil, err
	}
	machines, err := o.machinesNamed(result.Cluster.Metadata.Name.V)
	if err != nil && named == local.Virtual {
		return nil, nil, err
	}
	if err != nil { // without a home folder there are none
		return result, nil, nil
	}
	o.target.chosen, err = local.Choose(result.Cluster, bundle, machines, named)
	if errors.Is(err, local.ErrUnnamed) && released != local.Unnamed {
		o.warnOfUnnamed(released)
		named = released
		o.target.chosen, err = local.Choose(result.Cluster, bundle, machines, named)
	}
	if err != nil {
		return nil, nil, err
	}
	if o.target.chosen == local.Virtual {
		if named == local.Unnamed {
			o.say("asking the virtual machines of gen up; -real means the real cluster")
		}
		return result, machines, nil
	}
	if named == local.Unnamed && released == local.Unnamed && o.isSpecOf(machines) {
		return nil, nil, local.ErrUnnamed
	}
	if named == local.Unnamed && machines.Exists() {
		o.say("this is about the real cluster; -local means the virtual machines of gen up")
	}
	return result, nil, nil
}

// nameACluster follows local.ErrUnnamed.
const nameACluster = "add -real for the real cluster, or -local for the virtual machines"

func (o *options) warnOfUnnamed(taken local.Target) {
	goesOn := "this is about the virtual machines"
	if taken == local.Real {
		goesOn = "this is about the real cluster"
	}
	o.say(fmt.Sprintf("warning: %v: %s. Without either, %s", local.ErrUnnamed, nameACluster, goesOn))
}

// isSpecOf reports whether virtual machines of this name were made from this spec, whatever their secrets are. A further -spec
// may have given them secrets of their own.
func (o *options) isSpecOf(machines *vm.Cluster) bool {
	own := splitSpecs(o.specList())
	return machines.Spec() != "" && slices.Contains(splitSpecs(machines.Spec()), own[len(own)-1])
}

// connect returns the cluster that a command is about. It opens no connection yet.
func (o *options) connect(released local.Target) (*operate.Cluster, error) {
	result, machines, err := o.choose(released)
	if errors.Is(err, local.ErrUnnamed) {
		return nil, wrongUsage("%v: %s", err, nameACluster)
	}
	if err != nil {
		return nil, err
	}
	r, err := o.connectTo(result, machines)
	if err != nil || machines == nil {
		return r, err
	}
	local.WarnIfShared(machines)
	return r, nil
}

// connectToChange is connect for a command whose last line names the cluster.
func (o *options) connectToChange(released local.Target) (*operate.Cluster, error) {
	r, err := o.connect(released)
	if err == nil {
		o.target.changed = "done in " + r.Place()
	}
	return r, err
}

// connectToRestore returns the real cluster. The virtual machines are restored by gen up, which makes them.
func (o *options) connectToRestore(file, signer string) (*operate.Cluster, error) {
	result, machines, err := o.choose(local.Unnamed)
	if errors.Is(err, local.ErrUnnamed) || machines != nil {
		words := []string{file}
		if o.out != usualOut {
			words = append(words, "-out", o.out)
		}
		if signer != "" {
			words = append(words, "-signer", signer)
		}
		return nil, wrongUsage("%s restores new virtual machines, and %s the real cluster",
			o.command(slices.Concat([]string{"up", "-restore"}, words)...),
			o.command(slices.Concat([]string{"restore"}, words, []string{"-real"})...))
	}
	if err != nil {
		return nil, err
	}
	r, err := o.connectTo(result, nil)
	if err == nil {
		o.target.changed = "done in " + r.Place()
	}
	return r, err
}

// openKeys returns a cluster that is only good for opening its backups, so its machines need not exist.
func (o *options) openKeys() (*operate.Cluster, error) {
	result, machines, err := o.choose(local.Real)
	if err != nil {
		return nil, err
	}
	if machines == nil {
		return o.connectTo(result, nil)
	}
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	return operate.Connect(result.Cluster, local.Secrets(machines, bundle), o.operating())
}

// withOwner adds to the error of a backup that does not open that it belongs to the spec's other cluster, if it does.
func (o *options) withOwner(r *operate.Cluster, path string, failure error) error {
	bundle, err := o.project().Bundle(r.Cluster)
	if err != nil || !errors.Is(failure, backup.ErrOtherKey) {
		return failure
	}
	switch local.OwnerOf(path, r.Cluster, bundle) {
	case local.Virtual:
		return fmt.Errorf("%s is a backup of the virtual machines of gen up, not of the real cluster: %s recreates them from it", path,
			o.command("up", "-restore", path))
	case local.Real:
		if o.target.chosen != local.Virtual {
			return fmt.Errorf("%s is encrypted for %s: remove -old-secrets", path, o.secretsFile())
		}
		return fmt.Errorf("%s is a backup of the real cluster, and not of the virtual machines of gen up: %s checks it", path,
			o.command("backup", "-check", path, "-real"))
	}
	return failure
}

// connectTo returns the cluster of the virtual machines, or the real one if they are nil.
func (o *options) connectTo(result *generate.Result, machines *vm.Cluster) (*operate.Cluster, error) {
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	if machines != nil {
		return local.Connect(result.Cluster, bundle, machines, o.operating())
	}
	r, err := operate.Connect(result.Cluster, bundle, o.operating())
	if errors.Is(err, operate.ErrAddress) {
		return nil, wrongUsage("-via: %v", err)
	}
	return r, err
}

// running returns what a connected cluster is rendered from.
func (o *options) running(r *operate.Cluster) (running local.Running, err error) {
	running = local.Running{Project: o.project(), Secrets: r.Bundle()}
	if r.IsLocal() {
		running.Machines, err = o.machinesNamed(r.Metadata.Name.V)
	}
	return running, err
}

func (o *options) operating() operate.Options {
	return operate.Options{Via: o.via, Self: self(), Command: o.command, Secrets: o.secretsFile(), By: apply.WhoApplies(), Now: o.now}
}

// waiting shows machines on standard output, unless that is for JSON.
func (o *options) waiting() operate.Waiting {
	watch := &status.Watch{Out: o.stdout, Fit: o.fitting}
	if o.format == "json" {
		watch.Out = o.stderr
	}
	watch.Size = terminal.Size(watch.Out)
	return operate.Waiting{Watch: watch, Timeout: o.timeout}
}
