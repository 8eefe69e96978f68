package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/download/osimage"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/project"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
	"muster/internal/spec/starter"
	"muster/profiles"
)

// thisHost is replaced by tests.
var thisHost = vm.ThisHost()

// upFlags are the flags of gen up.
type upFlags struct {
	local.Config
	memory, cpus, disk, forwards []string
}

func (f *upFlags) parse() (err error) {
	f.Start.Memory, err = vm.ParseSizes(f.memory)
	if err != nil {
		return wrongUsage("-memory: %v", err)
	}
	f.Start.CPUs, err = vm.ParseCounts(f.cpus)
	if err != nil {
		return wrongUsage("-cpus: %v", err)
	}
	f.Start.Disk, err = vm.ParseSizes(f.disk)
	if err != nil {
		return wrongUsage("-disk: %v", err)
	}
	f.Start.Forwards, err = vm.ParseForwards(f.forwards)
	if err != nil {
		return wrongUsage("-forward: %v", err)
	}
	if f.Signer != "" && f.Backup == "" {
		return wrongUsage("-signer is for -restore")
	}
	return nil
}

func (o *options) up() *cobra.Command {
	var flags upFlags
	c := &cobra.Command{
		Use:   "up [-spec cluster.yaml] [-image FILE] [-forward 8080:30080]",
		Short: "Start the cluster in virtual machines on this computer",
		Long: `up renders the spec, downloads the profile's cloud image, boots each node in QEMU, and waits until all are Ready. It does
not need root. The machines use the spec's IP addresses in a private network, and keep running after gen exits.

They form a separate cluster, with secrets derived from the real ones, and out/ does not change. backup.command and
network mounts are omitted unless you pass -real-storage. -restore creates the machines from a backup of the real cluster.

Run up again after gen down, or after adding a node. It never replaces a disk, so each machine keeps its original boot
config. -memory, -cpus and -forward are remembered. Sizes can apply to a role or a node:

  gen up -memory 4G,worker=8G -cpus k8s-node1=4
  gen up -forward 8080:30080,8443:k8s-node1:443

Before it creates a machine, up runs the checks of gen check -online, and stops if the machine is certain to fail.

Disks and boot configs are stored in $MUSTER_STATE, by default ~/.local/state/muster. gen clusters shows their size.

Exit codes: 0 success, 1 the spec is invalid or cannot run here, 2 invalid usage, 3 any other failure.`,
		Args:              noArguments,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return o.offerSpec(c) },
		RunE: func(c *cobra.Command, _ []string) error {
			if err := flags.parse(); err != nil {
				return err
			}
			ctx, stop := untilSignal(c.Context())
			defer stop()
			o.target.chosen = local.Virtual
			cache, errCache := o.downloads() // machines that exist need none
			if errCache == nil {
				defer cache.Close()
			}
			flags.Start.Image = func(ctx context.Context, p *profiles.Profile, architecture, own string) (osimage.Image, error) {
				if errCache != nil {
					return osimage.Image{}, errCache
				}
				return osimage.Get(ctx, cache, p, architecture, own)
			}
			ready, err := local.Up(ctx, o.upConfig(flags.Config, c.Flags().Changed("timeout")))
			o.bar.clear()
			if err != nil && ctx.Err() != nil {
				return fmt.Errorf("interrupted. Started machines keep running: %s resumes, and %s stops them", o.command("up"),
					o.command("down"))
			}
			if err != nil {
				return err
			}
			o.tellReady(ready)
			return o.printResult(object{"cluster": ready.Name, "nodes": ready.Nodes, "kubeconfig": ready.Kubeconfig,
				"context": ready.Saved.Context})
		},
	}
	o.specFlags(c)
	o.timeoutFlag(c)
	c.Flags().Lookup("timeout").Usage += "; three times as long under emulation"
	c.Flags().StringVar(&o.out, "out", usualOut, "the real cluster's output directory, which is only read")
	c.Flags().StringVar(&flags.Start.OwnImage, "image", "",
		"a qcow2 or raw cloud image for new machines (default: the profile's official one)")
	c.Flags().StringSliceVar(&flags.memory, "memory", nil, "memory of each machine (default: control-plane=3G,worker=2G)")
	c.Flags().StringSliceVar(&flags.cpus, "cpus", nil,
		"CPUs of each machine (default: 2; 1 for emulated machines if this computer has too few)")
	c.Flags().StringSliceVar(&flags.disk, "disk", nil, "size to which each disk of a new machine can grow (default: 20G)")
	c.Flags().StringSliceVar(&flags.forwards, "forward", nil, "TCP ports of 127.0.0.1 to forward: PORT:NODEPORT, PORT:NODE:PORT, "+
		"PORT:ADDRESS:PORT or none")
	c.Flags().BoolVar(&flags.RealStorage, "real-storage", false, "let new machines run backup.command and mount the spec's servers")
	c.Flags().StringVar(&flags.Backup, "restore", "", "create the cluster from this backup, with new CAs")
	c.Flags().BoolVar(&flags.NoHostProxy, "no-host-proxy", false, "do not pass HTTP_PROXY, HTTPS_PROXY and NO_PROXY on to new machines")
	o.askBeforeUp(c, &flags.Config)
	signerFlag(c, &flags.Signer)
	return c
}

func (o *options) tellReady(ready local.Ready) {
	text := fmt.Sprintf("%s is Ready: %s. Try it:\n", ready.Name, number(ready.Nodes, "node"))
	if ready.KubectlNode != "" {
		text += fmt.Sprintf("  %s -- %s get nodes\nOr on this computer, with a kubectl for %s:\n", o.command("ssh", ready.KubectlNode),
			ready.Kubectl, ready.Version)
	}
	o.say(text + "  " + kubectlFor(ready.Kubeconfig, ready.Saved) + " get nodes")
}

// fitToHost gives the spec of a single machine this computer's architecture, because that spec is made for gen up.
func (o *options) fitToHost(c *starter.Choices) {
	native := *c
	native.Architecture = "arm64"
	if thisHost.Architecture != native.Architecture || c.Architecture != "" || c.Platform != "" || !native.HasPackages() {
		return
	}
	if !c.Single {
		o.say("the spec is for amd64; to run gen up on this computer, set architecture: arm64")
		return
	}
	*c = native
	o.say("the spec is for arm64, as this computer is; gen init -arch amd64 writes one for other machines")
}

// offerSpec finds the spec. If there is none, it offers on a terminal to write one.
func (o *options) offerSpec(c *cobra.Command) error {
	missing := o.findSpec(c)
	if missing == nil || otherEnding(o.spec) != "" || !terminal.Shows(os.Stdin) || !terminal.Shows(o.stderr) {
		return missing
	}
	fmt.Fprintf(o.stderr, "There is no %s here. Write one for a cluster of one machine? [Y/n] ", o.spec)
	line := make([]byte, 256) // a terminal gives one line
	n, _ := os.Stdin.Read(line)
	if answer := strings.ToLower(strings.TrimSpace(string(line[:n]))); n == 0 || !strings.HasPrefix("yes", answer) {
		return missing
	}
	choices := starter.Choices{Single: true}
	if err := o.complete(&choices); err != nil {
		return err
	}
	if err := writeNew(o.spec, []byte(starter.Spec(choices))); err != nil {
		return err
	}
	o.say("wrote " + o.spec)
	return nil
}

// upConfig adds this computer and the messages to the flags.
func (o *options) upConfig(config local.Config, timeoutNamed bool) local.Config {
	config.Project = o.project()
	config.Options = o.operating()
	config.Find = o.machinesNamed
	config.Start.Host = thisHost
	config.Start.Spec = o.specList() // it is only for messages
	config.Report = func(render func(*problem.List) (*generate.Result, error)) (*generate.Result, error) {
		result, err := o.reported(render)
		o.reportedOnce = true
		return result, err
	}
	config.NewSecrets = func(kept project.Kept) {
		o.tellSecrets(kept)
		o.tellUnignored(kept.Unignored)
	}
	config.Stored = func(result *generate.Result, folder string) {
		o.bar.clear()
		there := *o
		there.out = folder
		there.tellUploads(result)
	}
	config.Waiting = func(emulated bool) operate.Waiting {
		waiting := o.waiting()
		waiting.Emulated = emulated
		if emulated && !timeoutNamed {
			waiting.Timeout *= 3
		}
		return waiting
	}
	return config
}

func (o *options) say(text string) {
	o.bar.clear()
	fmt.Fprintf(o.stderr, "gen: %s\n", text)
}

func (o *options) machinesNamed(name string) (*vm.Cluster, error) {
	machines, err := vm.Find(name)
	if err != nil {
		return nil, err
	}
	machines.Say = o.say
	machines.Command = o.command
	return machines, nil
}

// ownMachines reads the spec without its warnings, and returns its virtual machines and the fingerprint of its secrets.
func (o *options) ownMachines() (machines *vm.Cluster, secrets string, err error) {
	o.reportedOnce = true
	o.format = "text"
	result, err := o.reported(o.project().Read)
	if err != nil {
		return nil, "", err
	}
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, "", err
	}
	machines, err = o.machinesNamed(result.Cluster.Metadata.Name.V)
	if err != nil {
		return nil, "", err
	}
	return machines, bundle.Fingerprint(), machines.Load(bundle.Fingerprint())
}

// machinesToStop returns the machines of the cluster with a name, or else those of the spec.
func (o *options) machinesToStop(name string) (machines *vm.Cluster, secrets string, err error) {
	if name == "" {
		machines, secrets, err = o.ownMachines()
		if err != nil && machines == nil {
			o.say("without a spec and its secrets, " + self() + " down -cluster NAME stops the machines")
		}
		return machines, secrets, err
	}
	machines, err = o.machinesNamed(name)
	if err != nil {
		return nil, "", err
	}
	o.setSpec(splitSpecs(cmp.Or(machines.Spec(), "FILE"))) // for hints: the spec in this folder may be another cluster's
	o.specNamed = true
	return machines, "", nil
}

func (o *options) down() *cobra.Command {
	var stop vm.Stop
	var name string
	c := &cobra.Command{
		Use:   "down [-spec cluster.yaml] [-delete] [NODE...]",
		Short: "Shut down the virtual machines of gen up, or delete them",
		Long: `down shuts down the virtual machines of gen up, or only the given ones. gen up starts them again.

With -delete it powers them off and deletes their disks. The spec, the secrets, out/ and downloaded images stay.

If the spec is invalid, or the spec or secrets file is missing, select the cluster with -cluster.`,
		ValidArgsFunction: o.completeMachines,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("cluster") && name == "" { // as from a variable that is not set
				return wrongUsage("-cluster names no cluster")
			}
			if name != "" && (c.Flags().Changed("spec") || c.Flags().Changed("secrets")) {
				return wrongUsage("name a spec or a cluster, not both")
			}
			if name != "" {
				return nil
			}
			if err := o.findSpec(c); err != nil {
				return wrongUsage("there is no %s here: add -spec FILE or -cluster NAME", o.spec)
			}
			return nil
		},
		RunE: func(c *cobra.Command, nodes []string) error {
			o.target.chosen = local.Virtual
			machines, secrets, err := o.machinesToStop(name)
			if err != nil {
				return err
			}
			stop.Secrets = secrets
			stop.Nodes = nodes
			nodes, left, err := machines.Down(c.Context(), stop)
			if err != nil {
				return err
			}
			which := fmt.Sprintf("%s among the virtual machines of %s", problem.Names(nodes), machines.Name)
			switch {
			case len(nodes) == 0:
				o.say(machines.Name + " has no virtual machines on this computer")
			case !stop.Delete:
				o.say(fmt.Sprintf("powered off %s; %s starts them", which, o.command("up")))
			case left:
				o.say(fmt.Sprintf("deleted %s. If one had joined, %s lets it join again, while a control plane runs", which,
					o.command("reopen", "NODE")))
			default:
				o.say("deleted " + which)
			}
			return o.printResult(object{"cluster": machines.Name, "machines": orEmpty(nodes), "deleted": stop.Delete})
		},
	}
	o.fileFlags(c)
	o.formatFlag(c)
	c.Flags().BoolVar(&stop.Delete, "delete", false, "delete the machines with their disks")
	c.Flags().StringVar(&name, "cluster", "", "the cluster's metadata.name, in place of a spec")
	c.Flags().DurationVar(&stop.Patience, "timeout", vm.UsualPatience, "cut the power of machines that still run after this time")
	return c
}

func (o *options) ssh() *cobra.Command {
	return o.aboutMachine(&cobra.Command{
		Use:   "ssh [-spec cluster.yaml] [USER@]NODE [-- COMMAND...]",
		Short: "Log in to a virtual machine of gen up",
		Long: `ssh logs in to a virtual machine of gen up, as the spec's first user who has an SSH key. What follows -- goes to ssh: its
options, and then a command. The exit code is that of ssh.

  gen ssh k8s-node1
  gen ssh k8s-master -- -i ~/.ssh/other sudo journalctl -u kubelet`,
		Args: arguments(1, 1<<20, "a node"),
	}, func(machines *vm.Cluster, args []string) error { return machines.SSH(args[0], args[1:]) })
}

func (o *options) console() *cobra.Command {
	return o.aboutMachine(&cobra.Command{
		Use:   "console [-spec cluster.yaml] NODE",
		Short: "Show the serial console of a virtual machine of gen up",
		Long: `console connects the terminal to the serial console of a virtual machine of gen up. Press Ctrl+] to exit.
If the output is a pipe, or the machine is off, it prints the console log since the last start.`,
		Args: arguments(1, 1, "one node"),
	}, func(machines *vm.Cluster, args []string) error { return machines.Console(args[0], os.Stdin, o.stdout) })
}

func (o *options) aboutMachine(c *cobra.Command, do func(*vm.Cluster, []string) error) *cobra.Command {
	o.fileFlags(c)
	c.ValidArgsFunction = o.completeMachines
	c.RunE = func(_ *cobra.Command, args []string) error {
		machines, _, err := o.ownMachines()
		if err != nil {
			return err
		}
		return do(machines, args)
	}
	return c
}
