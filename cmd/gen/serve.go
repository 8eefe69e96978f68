package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/download/debian"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/provision/serve"
	"muster/internal/rendezvous/backup"
)

type serveCommand struct {
	*services
	server serve.Command
	from   string
	// backupDir is the value of -backup.
	backupDir string
}

func newServeCommand(s *services) *cobra.Command {
	cmd := &serveCommand{services: s}
	cmd.server.Archive = debian.Archive{AptDir: debian.AptConfigDir, TemplatePath: debian.AptTemplatePath}
	c := &cobra.Command{
		Use:   "serve -spec cluster.yaml [-reinstall NODE] [-keep]",
		Short: "Install blank machines by PXE network boot",
		Long: `serve renders the spec, downloads the OS images, and installs nodes that boot from the network. It works alongside your
DHCP server. It identifies a node by its mac, and installs to its only blank disk, or to the disk that the spec selects.
The terminal and a web page on 127.0.0.1 show progress. serve exits when every node is Ready, and is safe to restart.

Run it with sudo, on Linux. It needs root only to open UDP ports 67 and 69, and then runs as your user.
Use sudo -E to preserve variables such as MUSTER_SECRETS and HTTPS_PROXY.

If the spec has pxe.serveURL, your own PXE servers chain-load serve, also across routers. It then needs no root.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 stopped before the cluster was Ready, or any other failure.`,
		Args: rejectArguments,
		RunE: cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	f := c.Flags()
	f.StringVar(&cmd.files.out, "out", defaultOutDir, "output directory"+outDefaultUsage)
	f.StringVar(&cmd.server.Interface, "interface", "", "answer on this interface (default: the one in the network of the nodes)")
	f.Uint16Var(&cmd.server.Port, "port", serve.DefaultPort, "TCP port for the machines, and of the page on 127.0.0.1")
	f.StringSliceVar(&cmd.server.Reinstall, "reinstall", nil,
		"erase and install these comma-separated nodes when they boot from the network")
	f.StringVar(&cmd.backupDir, "backup", "", "with -reinstall, first save a backup of the cluster in this directory")
	f.BoolVar(&cmd.server.NoBackup, "no-backup", false, "let -reinstall erase all control planes without a backup")
	f.StringSliceVar(&cmd.server.Pools, "pool", nil, "boot machines with this MAC prefix as members of the pool NAME; implies -keep")
	f.BoolVar(&cmd.server.KeepServing, "keep", false, "keep serving after the cluster is Ready")
	f.StringVar(&cmd.server.Image, "image", "", "install this qcow2 or raw image instead of the profile's official one")
	f.StringVar(&cmd.from, "from", "", "read all downloads from this directory instead of the network")
	f.StringVar(&cmd.server.Archive.Mirror, "mirror", "", "URL of the Debian mirror with the installer (default: that of apt)")
	f.StringVar(&cmd.server.Archive.Keyring, "keyring", "", "file with the keys of a mirror that signs its own index")
	return c
}

func (cmd *serveCommand) run(c *cobra.Command, _ []string) error {
	user, err := serve.SwitchToSudoUser()
	if err != nil {
		return err
	}
	err = cmd.runInstallServer(c.Context(), &cmd.server, cmd.from)
	if user != "" && errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; gen serve works as %s, who ran sudo (without SUDO_UID it stays root)", err, user)
	}
	return err
}

func (cmd *serveCommand) runInstallServer(ctx context.Context, run *serve.Command, from string) (err error) {
	ctx, stop := cancelOnSignal(ctx)
	defer stop()
	run.Archive.Cache, err = newDownloadCache(cmd.services)
	if err != nil {
		return err
	}
	defer run.Archive.Cache.Close()
	run.Archive.Cache.OfflineDir = cmd.proc.path(from)
	run.Archive.Keyring = cmd.proc.path(run.Archive.Keyring)
	run.Image = cmd.proc.path(run.Image)
	run.Project = cmd.files.project()
	run.OutDir = cmd.files.out
	run.Now = cmd.proc.now
	run.Hints = cmd.hints.format
	run.Render = cmd.writeOutputForServe
	run.Connect = cmd.connect
	run.Report = cmd.files.readAndReportProblems
	run.OnListening = func(link serve.Link, page string) {
		cmd.ui.bar.clear()
		cmd.ui.infof("answering on %s. Let the machines boot from the network, and watch them at %s", link, page)
	}
	table := cmd.ui.stdout
	if cmd.ui.resultAsJSON {
		table = cmd.ui.stderr
	}
	screen := &serve.StatusPrinter{LiveText: terminal.LiveText{Out: table, Size: terminal.Size(table)}, Now: cmd.proc.now}
	run.Show = screen.Show
	err = run.Run(ctx)
	cmd.ui.bar.clear()
	return cmd.reportServeResult(err)
}

// connect connects to the real cluster, and lets the server fetch the backup of -backup from it.
func (cmd *serveCommand) connect(result *generate.Result) (*operate.Cluster, error) {
	cmd.hints.serveIsChainLoaded = result.Cluster.Spec.PXE.ServeURL.Set
	r, err := cmd.cluster.connectTo(result, nil)
	if err != nil || cmd.backupDir == "" {
		return r, err
	}
	cmd.server.Backup = func(ctx context.Context) error {
		b, err := r.FetchBackup(ctx, cmd.proc.path(cmd.backupDir)+string(os.PathSeparator), false)
		if err != nil {
			return err
		}
		cmd.cluster.reportFetchedBackup(ctx, r, &b)
		return nil
	}
	return r, nil
}

func (cmd *serveCommand) writeOutputForServe(ctx context.Context, restore backup.RestoreMarker) (*generate.Result, error) {
	if restore.SHA256 != "" {
		cmd.ui.infof("%s has the boot configs of a restore that is not finished, so control planes wait for its backup: "+
			"keep gen restore running. To give the restore up, stop gen serve and run %s", cmd.files.out, cmd.hints.command("render"))
		return cmd.writer.writeRestore(ctx, &restore, nil)
	}
	result, _, err := cmd.writer.write(ctx)
	if err != nil {
		return nil, err
	}
	if len(result.Uploads()) > 0 {
		cmd.ui.info("gen serve does not serve these URLs; machines do not need them if you remove delivery: url and platform from the spec")
	}
	return result, nil
}

func (cmd *serveCommand) reportServeResult(err error) error {
	var stopped serve.StoppedError
	switch {
	case err == nil:
		cmd.ui.successf("every node is Ready")
		cmd.ui.suggestNext("to get a kubeconfig, run", cmd.hints.command("kubeconfig"))
		cmd.ui.successf("done in the real cluster %s", cmd.files.target.cluster)
		return cmd.ui.printResult(jsonObject{"cluster": cmd.files.target.cluster, "stopped": false, "pending": []string{}})
	case errors.Is(err, serve.ErrNotRoot):
		return fmt.Errorf("%w; run the command as root:\n  sudo %s", err, currentCommandLine())
	case !errors.As(err, &stopped):
		return err
	}
	if stopped.Pending != nil {
		cmd.ui.info("not reinstalled yet: " + strings.Join(stopped.Pending, ", ") + ". The same command erases no finished node again")
	}
	if err := cmd.ui.printResult(jsonObject{"cluster": cmd.files.target.cluster, "stopped": true,
		"pending": emptyIfNil(stopped.Pending)}); err != nil {
		return err
	}
	if stopped.KeepServing {
		return nil
	}
	return fmt.Errorf("%w; run the same command to resume", err)
}

// currentCommandLine returns the command line of this run with the full path of gen, because sudo does not search the
// user's PATH.
func currentCommandLine() string {
	line, _ := os.Executable() // does not fail on Linux
	line = shell.QuoteIfNeeded(line)
	for _, argument := range os.Args[1:] {
		line += " " + shell.QuoteIfNeeded(argument)
	}
	return line
}
