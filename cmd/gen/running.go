package main

import (
	"errors"

	"github.com/spf13/cobra"

	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/status"
	"muster/internal/terminal"
	"muster/internal/vm"
)

// clusterFlags are the flags of every command that talks to a running cluster.
func (o *options) clusterFlags(c *cobra.Command) {
	o.specFlags(c)
	c.Flags().StringSliceVar(&o.via, "via", nil, "reach the control planes at this comma-separated list of HOST or HOST:PORT, "+
		"such as 127.0.0.1 for a forwarded port (default: those of gen up, else those of the spec)")
}

// connect reads the spec and its secrets. It opens no connection yet.
func (o *options) connect() (*operate.Cluster, error) {
	result, err := o.reported(o.project().Read)
	if err != nil {
		return nil, err
	}
	return o.connectTo(result, o.localMachines(result))
}

// localMachines returns the cluster's virtual machines if they run, and -via names no others. Real machines may have
// the same spec, so it says which are meant.
func (o *options) localMachines(result *generate.Result) operate.Local {
	if len(o.via) > 0 {
		return nil
	}
	machines, secrets, err := o.machinesOf(result)
	if err != nil { // without a home folder there are none, and connectTo reports missing secrets
		return nil
	}
	switch err := machines.Load(secrets); {
	case errors.Is(err, vm.ErrOtherSecrets):
	case err != nil:
		o.say("warning: " + err.Error())
	case machines.Reachable():
		o.say("asking the virtual machines of gen up; -via names other machines")
		return machines
	case machines.Exists():
		o.say("asking at the spec's addresses, because the virtual machines are down; " + o.command("up") + " starts them")
	}
	return nil
}

func (o *options) connectTo(result *generate.Result, local operate.Local) (*operate.Cluster, error) {
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	r, err := operate.Connect(result.Cluster, bundle, operate.Options{Via: o.via, Local: local, Self: self(), Command: o.command,
		Secrets: o.secretsFile(), Now: o.now})
	if errors.Is(err, operate.ErrAddress) {
		return nil, wrongUsage("-via: %v", err)
	}
	return r, err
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
