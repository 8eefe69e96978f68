package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"muster/internal/debian"
	"muster/internal/generate"
	"muster/internal/problem"
	"muster/internal/serve"
	"muster/internal/shell"
	"muster/internal/terminal"
	"muster/internal/vm"
)

// serving are the flags of gen serve.
type serving struct {
	serve.Options
	archive    debian.Archive
	link, from string
	port       uint16
}

func (o *options) serve() *cobra.Command {
	var flags serving
	c := &cobra.Command{
		Use:   "serve -spec cluster.yaml [-reinstall NODE] [-keep]",
		Short: "Install blank machines over the network, and follow them until the cluster is Ready",
		Long: `serve renders the spec, fetches the systems, and answers the nodes that boot from the network, next to your router's DHCP
server. It knows a node by its mac, and installs its one blank disk, or the one that its disk names. A table and a page on
127.0.0.1 show how far each machine is. It ends when every node is Ready, and can be stopped and started again at any time.

Run it with sudo, on Linux. It needs root only to open UDP ports 67 and 69, and does all else as you. sudo drops variables
such as MUSTER_SECRETS and HTTPS_PROXY, and sudo -E keeps them.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 stopped before the cluster was Ready, or anything else.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			user, err := serve.ActAsUser()
			if err == nil {
				err = o.install(c.Context(), flags)
			}
			if user != "" && errors.Is(err, fs.ErrPermission) {
				err = fmt.Errorf("%w; gen serve works as %s, who ran sudo (without SUDO_UID it stays root)", err, user)
			}
			return err
		},
	}
	o.clusterFlags(c)
	f := c.Flags()
	f.StringVar(&o.out, "out", usualOut, "folder to write")
	f.StringVar(&flags.link, "interface", "", "answer on this interface (default: the one in the network of the nodes)")
	f.Uint16Var(&flags.port, "port", 7480, "TCP port for the machines, and of the page on 127.0.0.1")
	f.StringSliceVar(&flags.Reinstall, "reinstall", nil, "erase and install these comma-separated nodes when they boot from the network")
	f.StringSliceVar(&flags.Pools, "pool", nil, "NAME=PREFIX: boot machines whose MAC address begins so as that pool; implies -keep")
	f.BoolVar(&flags.Keep, "keep", false, "go on when the cluster is Ready")
	f.StringVar(&flags.Image, "image", "", "write this qcow2 or raw image in place of the profile's official one")
	f.StringVar(&flags.from, "from", "", "take all downloads from this folder, in place of the network")
	f.StringVar(&flags.archive.Mirror, "mirror", debian.UsualMirror, "the mirror of Debian that has the installer's parts and iPXE")
	f.StringVar(&flags.archive.Keyring, "keyring", "", "file with the keys of a mirror that signs its own index")
	return c
}

func (o *options) install(ctx context.Context, flags serving) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	if flags.port == 0 {
		return wrongUsage("-port is a number from 1 to 65535")
	}
	result, _, err := o.write(ctx)
	if err != nil {
		return err
	}
	if len(result.Uploads()) > 0 {
		o.say("gen serve does not answer at these URLs; machines need none if you leave delivery: url and platform out of the spec")
	}
	flags.Result, flags.Out, flags.Now = result, o.out, o.now
	if flags.Bundle, err = o.project().Bundle(result.Cluster); err != nil {
		return err
	}
	if flags.Link, err = serve.FindLink(flags.link, flags.port, result.Cluster); err != nil {
		return err
	}
	cluster, err := o.connectTo(result, nil)
	if err != nil {
		return err
	}
	defer cluster.Close()
	state, err := vm.Find(result.Cluster.Metadata.Name.V)
	if err != nil {
		return err
	}
	flags.Cluster, flags.State = cluster, state.Folder
	ports, err := serve.Open(flags.Link)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("only root may open the ports of DHCP and TFTP (%v): write sudo %s", err, again())
	}
	if err != nil {
		return err
	}
	defer ports.Close()
	var server *serve.Server
	if _, err := o.aside().reported(func(problems *problem.List) (_ *generate.Result, err error) {
		problems.File = o.spec
		server, err = serve.New(flags.Options, problems)
		return result, err
	}); err != nil {
		return err
	}
	if flags.archive.Cache, err = o.downloads(); err != nil {
		return err
	}
	flags.archive.Cache.From = flags.from
	err = server.Fetch(ctx, &flags.archive)
	if o.bar.clear(); ctx.Err() != nil {
		return errors.New("interrupted; the next gen serve goes on with the downloads")
	} else if err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: answering on %s. Let the machines boot from the network, and watch them at http://%s\n", flags.Link,
		ports.Page.Addr())
	screen := &serve.Screen{Live: terminal.Live{Out: o.stdout, Size: terminal.Size(o.stdout)}, Fit: o.fitting, Now: o.now}
	switch err := server.Run(ctx, ports, screen.Show); {
	case err == nil:
		fmt.Fprintf(o.stderr, "gen: every node is Ready. This gives you kubectl:\n  %s\n", o.command("kubeconfig"))
	case !errors.Is(err, context.Canceled):
		return err
	case !server.Keep:
		return errors.New("stopped before the cluster was Ready; the next gen serve goes on from here")
	}
	return nil
}

// again is this command, with the path of gen, which sudo does not look for in the user's PATH.
func again() string {
	line, _ := os.Executable() // on Linux it is known
	line = shell.Word(line)
	for _, argument := range os.Args[1:] {
		line += " " + shell.Word(argument)
	}
	return line
}
