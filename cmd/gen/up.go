package main

import (
	"context"
	"fmt"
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

// upFlags are the flags of gen up.
type upFlags struct {
	local.UpConfig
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

type upCommand struct {
	*services
	flags         upFlags
	noOnlineCheck bool
}

func newUpCommand(s *services) *cobra.Command {
	cmd := &upCommand{services: s}
	c := &cobra.Command{
		Use:   "up [-spec cluster.yaml] [-image FILE] [-forward 8080:30080]",
		Short: "Start the cluster in virtual machines on this computer",
		Long: `up renders the spec, downloads the profile's cloud image, boots each node in QEMU, and waits until all are Ready. It does
not need root. The machines use the spec's IP addresses in a private network, and keep running after gen exits.

They form a separate cluster, with secrets derived from the real ones, and out/ does not change. backup.command and
network mounts are omitted unless you pass -real-storage. -restore creates the machines from a backup of the real cluster.
After a restore, or with add-on values from a private file, pods reach nothing outside the cluster until you pass -real-network.
Machines with commands, units or snippets from a private file need that flag too.

Run up again after gen down, or after adding a node. It never replaces a disk, so each machine keeps its original boot
config. -memory, -cpus and -forward are remembered. Sizes can apply to a role or a node:

  gen up -memory 4G,worker=8G -cpus k8s-node1=4
  gen up -forward 8080:30080,8443:k8s-node1:443

Before it creates a machine, up runs the checks of gen check -online, and stops if the machine is certain to fail.

Disks and boot configs are stored in $MUSTER_STATE, by default ~/.local/state/muster. gen clusters shows their size.

Exit codes: 0 success, 1 the spec is invalid or cannot run here, 2 invalid usage, 3 any other failure.`,
		Args:              rejectArguments,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return cmd.findOrCreateSpec(c) },
		RunE:              cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	cmd.cluster.addTimeoutFlag(c)
	c.Flags().Lookup("timeout").Usage += "; three times as long under emulation"
	c.Flags().StringVar(&cmd.files.out, "out", defaultOutDir, "the real cluster's output directory, which is only read")
	c.Flags().StringVar(&cmd.flags.Start.UserImage, "image", "",
		"a qcow2 or raw cloud image for new machines (default: the profile's official one)")
	c.Flags().StringSliceVar(&cmd.flags.memory, "memory", nil, "memory of each machine (default: control-plane=3G,worker=2G)")
	c.Flags().StringSliceVar(&cmd.flags.cpus, "cpus", nil,
		"CPUs of each machine (default: 2; 1 for emulated machines if this computer has too few)")
	c.Flags().StringSliceVar(&cmd.flags.disk, "disk", nil, "size to which each disk of a new machine can grow (default: 20G)")
	c.Flags().StringSliceVar(&cmd.flags.forwards, "forward", nil, "TCP ports of 127.0.0.1 to forward: PORT:NODEPORT, PORT:NODE:PORT, "+
		"PORT:ADDRESS:PORT or none")
	c.Flags().BoolVar(&cmd.flags.RealStorage, "real-storage", false, "let new machines run backup.command and mount the spec's servers")
	c.Flags().BoolVar(&cmd.flags.Start.RealNetwork, "real-network", false,
		"let pods and commands reach real servers, although they have a backup's Secrets or private values")
	c.Flags().BoolVar(&cmd.flags.Start.RealHostNetwork, "real-host-network", false,
		"let only hostNetwork pods reach real servers, although they have such credentials")
	c.Flags().StringVar(&cmd.flags.Backup, "restore", "", "create the cluster from this backup, with new CAs")
	c.Flags().BoolVar(&cmd.flags.NoHostProxy, "no-host-proxy", false, "do not pass HTTP_PROXY, HTTPS_PROXY and NO_PROXY on to new machines")
	c.Flags().BoolVar(&cmd.noOnlineCheck, "no-online-check", false, "create machines without checking their downloads first")
	addSignerFlag(c, &cmd.flags.Signer)
	return c
}

func (cmd *upCommand) run(c *cobra.Command, _ []string) error {
	if err := cmd.flags.parse(); err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	cmd.files.target.chosen = local.Virtual
	cache, errCache := newDownloadCache(cmd.services) // the error matters only if an image is needed for a new machine
	if errCache == nil {
		defer cache.Close()
	}
	cmd.flags.Start.FetchImage = func(ctx context.Context, p *profiles.Profile, architecture, own string) (osimage.Image, error) {
		if errCache != nil {
			return osimage.Image{}, errCache
		}
		return osimage.Get(ctx, cache, p, architecture, own)
	}
	ready, err := local.Up(ctx, cmd.buildUpConfig(cmd.flags.UpConfig, c.Flags().Changed("timeout")))
	cmd.ui.bar.clear()
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("interrupted. Started machines keep running: %s resumes, and %s stops them", cmd.hints.command("up"),
			cmd.hints.command("down"))
	}
	if err != nil {
		return err
	}
	cmd.reportReady(ready)
	return cmd.ui.printResult(jsonObject{"cluster": ready.Name, "nodes": ready.Nodes, "kubeconfig": ready.Kubeconfig,
		"context": ready.Saved.Context})
}

func (cmd *upCommand) reportReady(ready local.UpResult) {
	cmd.ui.successf("%s is Ready: %s", ready.Name, pluralize(ready.Nodes, "node"))
	local := cmd.proc.kubectlCommandLine(ready.Kubeconfig, ready.Saved) + " get nodes"
	if ready.KubectlNode == "" {
		cmd.ui.suggestNext("to try it, run", local)
		return
	}
	cmd.ui.infof("on this computer, use a kubectl for %s:\n  %s", ready.Version, local)
	cmd.ui.suggestNext("to try it, run", cmd.hints.command("ssh", ready.KubectlNode)+" -- "+ready.Kubectl+" get nodes")
}

// findOrCreateSpec finds the spec. If there is none and gen runs on a terminal, it offers to write a single-node spec.
func (cmd *upCommand) findOrCreateSpec(c *cobra.Command) error {
	missing := cmd.files.findSpec(c)
	if missing == nil || findWithOtherYAMLExtension(cmd.files.spec) != "" || !terminal.Shows(cmd.proc.stdin) ||
		!terminal.Shows(cmd.ui.stderr) {
		return missing
	}
	fmt.Fprintf(cmd.ui.details, "There is no %s here. Write one for a cluster of one machine? [Y/n] ", cmd.files.spec)
	line := make([]byte, 256) // a read from a terminal returns one line
	n, _ := cmd.proc.stdin.Read(line)
	if answer := strings.ToLower(strings.TrimSpace(string(line[:n]))); n == 0 || !strings.HasPrefix("yes", answer) {
		return missing
	}
	choices := starter.Options{Single: true}
	if err := (&initCommand{services: cmd.services}).complete(&choices); err != nil {
		return err
	}
	if err := writeNew(cmd.files.spec, []byte(starter.RenderSpec(choices))); err != nil {
		return err
	}
	cmd.ui.info("wrote " + cmd.files.spec)
	return nil
}

// buildUpConfig completes the configuration from the flags with the project, the host, and the callbacks that print
// messages.
func (cmd *upCommand) buildUpConfig(config local.UpConfig, timeoutNamed bool) local.UpConfig {
	config.Project = cmd.files.project()
	config.Options = cmd.cluster.operateOptions()
	config.CheckNewMachines = cmd.checkDownloadsBeforeBoot
	config.Backup = cmd.proc.path(config.Backup)
	config.Start.UserImage = cmd.proc.path(config.Start.UserImage)
	config.FindCluster = cmd.cluster.findVMCluster
	config.Start.Host = cmd.proc.host
	config.Start.Spec = cmd.files.absoluteSpecList() // used only in messages
	config.Report = func(render func(*problem.List) (*generate.Result, error)) (*generate.Result, error) {
		result, err := cmd.files.readSpecAndReportProblems(render)
		cmd.files.warningsReported = true
		return result, err
	}
	config.OnNewSecrets = func(kept project.SecretsInfo) {
		cmd.files.reportSecrets(kept)
		cmd.ui.warnUnignoredCredentials(kept.Unignored)
	}
	config.OnBootConfigsWritten = func(result *generate.Result, dir string) {
		cmd.ui.bar.clear()
		cmd.writer.reportUploads(result, dir)
	}
	config.WaitOptions = func(emulated bool) operate.WaitOptions {
		waiting := cmd.cluster.waitOptions()
		waiting.Emulated = emulated
		if emulated && !timeoutNamed {
			waiting.Timeout *= 3
		}
		return waiting
	}
	return config
}
