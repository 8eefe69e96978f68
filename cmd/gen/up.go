package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"muster/internal/backup"
	"muster/internal/generate"
	"muster/internal/kubeconfig"
	"muster/internal/osimage"
	"muster/internal/problem"
	"muster/internal/shell"
	"muster/internal/starter"
	"muster/internal/terminal"
	"muster/internal/vm"
	"muster/profiles"
)

// thisHost is replaced by tests.
var thisHost = vm.ThisHost()

func (o *options) up() *cobra.Command {
	var start vm.Start
	var memory, cpus, disk, forwards []string
	c := &cobra.Command{
		Use:   "up [-spec cluster.yaml] [-image FILE] [-forward 8080:30080]",
		Short: "Run the spec's nodes as virtual machines on this computer, until they are Ready",
		Long: `up renders the spec, fetches the profile's official image, boots each node under QEMU, and waits until all are Ready. It
needs no root. The machines have the spec's addresses in a network of their own, and go on when gen ends.

Run it again after gen down, or to start a node that you have added. It never replaces a disk, so a machine keeps the boot
config of its first start. -memory, -cpus and -forward are remembered. Sizes can be for a role or a node:

  gen up -memory 4G,worker=8G -cpus k8s-node1=4
  gen up -forward 8080:30080,8443:k8s-node1:443

Disks are in $MUSTER_STATE, else in ~/.local/state/muster.

Exit codes: 0 good, 1 the spec has problems or cannot run here, 2 wrong usage, 3 anything else.`,
		Args:              noArguments,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return o.offerSpec(c) },
		RunE: func(c *cobra.Command, _ []string) error {
			var errs [4]error
			start.Memory, errs[0] = vm.ParseSizes(memory)
			start.CPUs, errs[1] = vm.ParseCounts(cpus)
			start.Disk, errs[2] = vm.ParseSizes(disk)
			start.Forwards, errs[3] = vm.ParseForwards(forwards)
			for i, flag := range []string{"memory", "cpus", "disk", "forward"} {
				if errs[i] != nil {
					return wrongUsage("-%s: %v", flag, errs[i])
				}
			}
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop)
			err := o.bringUp(ctx, start, c.Flags().Changed("timeout"))
			if o.bar.clear(); err != nil && ctx.Err() != nil {
				return fmt.Errorf("interrupted. Machines that were started go on: %s continues, and %s stops them", o.command("up"),
					o.command("down"))
			}
			return err
		},
	}
	o.fileFlags(c)
	o.timeoutFlag(c)
	c.Flags().Lookup("timeout").Usage += "; three times as long under emulation"
	c.Flags().StringVar(&o.out, "out", usualOut, "folder to write")
	c.Flags().StringVar(&start.OwnImage, "image", "", "a qcow2 or raw cloud image for new machines (default: the profile's official one)")
	c.Flags().StringSliceVar(&memory, "memory", nil, "memory of each machine (default: control-plane=3G,worker=2G)")
	c.Flags().StringSliceVar(&cpus, "cpus", nil, "CPUs of each machine (default: 2; 1 for emulated workers if this computer has too few)")
	c.Flags().StringSliceVar(&disk, "disk", nil, "size to which each disk of a new machine can grow (default: 20G)")
	c.Flags().StringSliceVar(&forwards, "forward", nil, "TCP ports of 127.0.0.1 to forward: PORT:NODEPORT, PORT:NODE:PORT, "+
		"PORT:ADDRESS:PORT or none")
	return c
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
	if runtime.GOARCH == "arm64" {
		choices.Architecture = runtime.GOARCH
	}
	err := o.complete(&choices)
	if err == nil {
		err = writeNew(o.spec, []byte(starter.Spec(choices)))
	}
	if err == nil {
		o.say("wrote " + o.spec)
	}
	return err
}

func (o *options) bringUp(ctx context.Context, start vm.Start, timeoutNamed bool) error {
	var result *generate.Result
	var err error
	if mark := o.project().Mark(); mark != (backup.Mark{}) { // gen restore waits for these machines
		result, err = o.writeRestore(ctx, &mark, nil)
	} else {
		result, _, err = o.write(ctx)
	}
	if err != nil {
		return err
	}
	var wish *vm.Wish
	if _, err := o.reported(func(problems *problem.List) (*generate.Result, error) {
		wish = vm.Fit(result, problems)
		return result, nil
	}); err != nil {
		return err
	}
	machines, secrets, err := o.machinesOf(result)
	if err != nil {
		return err
	}
	start.Host, start.Secrets = thisHost, secrets
	start.Spec, _ = filepath.Abs(o.spec) // it is only for messages
	start.Image = func(ctx context.Context, p *profiles.Profile, architecture, own string) (osimage.Image, error) {
		cache, err := o.downloads()
		if err != nil {
			return osimage.Image{}, err
		}
		return osimage.Get(ctx, cache, p, architecture, own)
	}
	emulated, err := machines.Up(ctx, wish, start)
	if err != nil {
		return err
	}
	if emulated && !timeoutNamed {
		o.timeout *= 3
	}
	r, err := o.connectTo(result, machines)
	if err != nil {
		return err
	}
	defer r.Close()
	entry, err := r.WaitUsable(ctx, o.waiting(), "local")
	if err != nil {
		return fmt.Errorf("%w\nThe machines go on: %s shows one, and %s stops them", err, o.command("console", "NODE"), o.command("down"))
	}
	if _, err := kubeconfig.Save(machines.Kubeconfig(), entry, false); err != nil {
		return err
	}
	o.say(fmt.Sprintf("%s is Ready: %s. Try it:\n  kubectl --kubeconfig %s get nodes", machines.Name,
		number(len(result.Cluster.Spec.Nodes.Items), "node"), shell.Word(machines.Kubeconfig())))
	return nil
}

func (o *options) say(text string) {
	o.bar.clear()
	fmt.Fprintf(o.stderr, "gen: %s\n", text)
}

func (o *options) machinesNamed(name string) (*vm.Cluster, error) {
	machines, err := vm.Find(name)
	if err == nil {
		machines.Say, machines.Command = o.say, o.command
	}
	return machines, err
}

// machinesOf returns the virtual machines that have the spec's name, and the fingerprint that they must have.
func (o *options) machinesOf(result *generate.Result) (*vm.Cluster, string, error) {
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, "", err
	}
	machines, err := o.machinesNamed(result.Cluster.Metadata.Name.V)
	return machines, bundle.Fingerprint(), err
}

// ownMachines reads the spec without its warnings, and returns its virtual machines.
func (o *options) ownMachines() (machines *vm.Cluster, secrets string, err error) {
	o.reportedOnce, o.format = true, "text"
	result, err := o.reported(o.project().Read)
	if err == nil {
		machines, secrets, err = o.machinesOf(result)
	}
	if err == nil {
		err = machines.Load(secrets)
	}
	return machines, secrets, err
}

func (o *options) down() *cobra.Command {
	var stop vm.Stop
	var name string
	c := &cobra.Command{
		Use:   "down [-spec cluster.yaml] [-delete] [NODE...]",
		Short: "Shut down the virtual machines of gen up, or delete them",
		Long: `down shuts down the virtual machines of gen up, all or those that you name. gen up brings them back.

With -delete it cuts their power and deletes their disks. The spec, the secrets, out/ and downloaded images stay.

If the spec has errors, or it or its secrets are gone, name the cluster with -cluster.`,
		ValidArgsFunction: o.completeMachines,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if name != "" && c.Flags().Changed("spec") {
				return wrongUsage("name a spec or a cluster, not both")
			} else if name != "" {
				return nil
			}
			if err := o.findSpec(c); err != nil {
				return wrongUsage("there is no %s here: write -spec FILE, or -cluster NAME", o.spec)
			}
			return nil
		},
		RunE: func(c *cobra.Command, nodes []string) (err error) {
			var machines *vm.Cluster
			if stop.Nodes = nodes; name != "" {
				machines, err = o.machinesNamed(name)
			} else if machines, stop.Secrets, err = o.ownMachines(); err != nil && machines == nil {
				o.say("without a spec and its secrets, " + self() + " down -cluster NAME stops the machines")
			}
			if err != nil {
				return err
			}
			nodes, left, err := machines.Down(c.Context(), stop)
			switch {
			case err != nil:
			case len(nodes) == 0:
				o.say(machines.Name + " has no virtual machines on this computer")
			case !stop.Delete:
				o.say(fmt.Sprintf("switched off %s; %s brings %s back", problem.Names(nodes), o.command("up"), machines.Name))
			case left:
				o.say(fmt.Sprintf("deleted %s. If one had joined, run %s before you make it anew", problem.Names(nodes),
					o.command("reopen", "NODE")))
			default:
				o.say("deleted " + problem.Names(nodes))
			}
			return err
		},
	}
	o.fileFlags(c)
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
  gen ssh k8s-master -- -i ~/.ssh/other sudo crictl ps`,
		Args: arguments(1, 1<<20, "a node"),
	}, func(machines *vm.Cluster, args []string) error { return machines.SSH(args[0], args[1:]) })
}

func (o *options) console() *cobra.Command {
	return o.aboutMachine(&cobra.Command{
		Use:   "console [-spec cluster.yaml] NODE",
		Short: "Show the serial console of a virtual machine of gen up",
		Long: `console connects the terminal to the serial console of a virtual machine of gen up. Ctrl+] leaves it. Into a pipe, or if
the machine is off, it prints what the console has shown since the machine's last start.`,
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
