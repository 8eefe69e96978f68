package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"muster/internal/base/terminal"
	"muster/internal/operate"
	"muster/internal/operate/journal"
	"muster/internal/operate/kubeapi"
)

type logsCommand struct{ journalFlags }

func newLogsCommand(s *services) *cobra.Command {
	cmd := &logsCommand{journalFlags{services: s}}
	c := &cobra.Command{
		Use:   "logs -spec cluster.yaml NODE [UNIT]",
		Short: "Print a machine's journal, without SSH",
		Long: `logs prints the journal of a systemd service on a machine, with times in UTC. Without UNIT it prints those of the
kubelet, the container runtime and Muster's own units.

It asks the machine's kubelet through the API, so it also works while the container runtime is down. If the kubelet
cannot answer, logs prints the command for the console or SSH. It needs the cluster's secrets, and Kubernetes 1.30 or
later. The output may contain secrets, which gen report removes.`,
		Args:              requireArgumentCount(1, 2, "a node, and optionally a unit"),
		ValidArgsFunction: s.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.addFlags(c, 100)
	return c
}

func (cmd *logsCommand) run(c *cobra.Command, args []string) error {
	request, err := cmd.parseFlags(c)
	if err != nil {
		return err
	}
	if len(args) > 1 {
		if request.Unit, err = journal.ParseUnit(args[1]); err != nil {
			return wrongUsage("%v", err)
		}
	}
	r, err := cmd.cluster.connect()
	if err != nil {
		return err
	}
	defer r.Close()
	entries, err := cmd.read(c.Context(), r, args[0], request)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(cmd.ui.stdout, journal.Format(entries)); err != nil {
		return err
	}
	switch {
	case len(entries) == 0 && request.Unit != "" && request.Since.IsZero():
		cmd.ui.infof("%s has no lines from %s.service: check the name. systemd's own lines about a service that has never logged "+
			"are only on the machine: %s", args[0], request.Unit, request.ManualCommand())
	case len(entries) == 0:
		cmd.ui.info("the journal has no such lines")
	case len(entries) >= journal.MaxLines:
		cmd.ui.warnf("older lines may be missing, because the kubelet sends at most %d", journal.MaxLines)
	}
	return nil
}

func (cmd *logsCommand) read(ctx context.Context, r *operate.Cluster, name string, request journal.Request) ([]journal.Entry, error) {
	ctx, stop := cancelOnSignal(ctx)
	defer stop()
	withManualCommand := func(err error) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return fmt.Errorf("cannot read the journal of %s: %w\nRun this on its console, or through SSH:\n  %s", name, err,
			request.ManualCommand())
	}
	cmd.ui.infof("reading the journal of %s in %s", name, r.DescribeLocation())
	defer cmd.logOut(ctx, r)
	api, err := cmd.logIn(ctx, r)
	if err != nil {
		return nil, withManualCommand(err)
	}
	nodes, err := kubeapi.List[kubeapi.Node](ctx, api, "/api/v1/nodes?resourceVersion=0")
	if err != nil {
		return nil, withManualCommand(err)
	}
	node, err := journal.FindNode(nodes, r.ExpectedStatus().Nodes, name)
	if errors.Is(err, journal.ErrNotJoined) {
		return nil, withManualCommand(err)
	}
	if err != nil {
		return nil, err
	}
	entries, err := journal.Read(ctx, api, node, request)
	if errors.Is(err, journal.ErrDisabled) && r.ServesJournals() {
		err = fmt.Errorf("%w; %s enables it once the machine is healthy", err, cmd.hints.command("apply"))
	}
	if err != nil {
		return nil, withManualCommand(errors.New(terminal.Masked(err.Error())))
	}
	return entries, nil
}
