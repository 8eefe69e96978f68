package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/base/durable"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/operate"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/report"
	"muster/internal/operate/status"
)

type reportCommand struct{ journalFlags }

func newReportCommand(s *services) *cobra.Command {
	cmd := &reportCommand{journalFlags{services: s}}
	c := &cobra.Command{
		Use:   "report -spec cluster.yaml [NODE...]",
		Short: "Collect the status, events and journals for a colleague",
		Long: `report writes a new archive with mode 0600 into the current directory, and prints its name. The archive has the
cluster's status, the versions and conditions of its Nodes, its recent events, and the output of gen logs for all
machines, or for the named ones.

It removes keys, tokens and passwords, the values of the cluster's Secrets, and the spec's secret and private values.
Names and IP addresses stay.

A machine that does not answer is listed in the archive and in a warning. If the API is down, the archive has only the
status. Neither changes the exit code.`,
		ValidArgsFunction: s.files.completeMachines,
		RunE:              cmd.run,
	}
	cmd.addFlags(c, 500)
	return c
}

func (cmd *reportCommand) run(c *cobra.Command, args []string) error {
	journalRequest, err := cmd.parseFlags(c)
	if err != nil {
		return err
	}
	result, machines, err := cmd.cluster.chooseCluster()
	if err != nil {
		return err
	}
	r, err := cmd.cluster.connectTo(result, machines)
	if err != nil {
		return err
	}
	defer r.Close()
	secrets, err := cmd.listSecrets(r, result)
	if err != nil {
		return err
	}
	ctx, stop := cancelOnSignal(c.Context())
	defer stop()
	cmd.ui.info("collecting a report from " + r.DescribeLocation())
	defer cmd.logOut(ctx, r)
	name := r.Metadata.Name.V + "-report-" + journalRequest.Now.UTC().Format("20060102-150405")
	title := fmt.Sprintf("Cluster %s, whose spec has Kubernetes %s; gen %s", r.Metadata.Name.V, r.Spec.Kubernetes.Version.V,
		c.Root().Version)
	collected, err := report.Collect(ctx, report.Request{
		Name:      name,
		Title:     title,
		Machines:  args,
		SpecNodes: r.ExpectedStatus().Nodes,
		Journal:   journalRequest,
		Secrets:   secrets,
		Status:    func(ctx context.Context) string { return formatStatusForReport(ctx, r) },
		Connect:   func(ctx context.Context) (*kubeapi.Client, error) { return cmd.logIn(ctx, r) },
		Progress:  cmd.newProgress(),
	})
	cmd.ui.bar.clear()
	if err != nil {
		return err
	}
	return cmd.write(name+".tar.gz", collected)
}

// listSecrets returns the values from the spec and the secrets file that a report must not have.
func (cmd *reportCommand) listSecrets(r *operate.Cluster, result *generate.Result) ([]string, error) {
	secrets, err := redact.SpecSecrets(result.Cluster, result.Input.ReadFile)
	if err != nil {
		return nil, fmt.Errorf("a secret file of the spec is needed, to remove its contents from the report: %w", err)
	}
	for _, value := range cmd.files.project().SpecLayers().PrivateValues(result) {
		secrets = append(secrets, redact.LikelySecrets("", value)...)
	}
	for _, seed := range r.Bundle().SeedTexts() {
		secrets = append(secrets, string(seed.Reveal()))
	}
	return secrets, nil
}

// newProgress returns a function that draws a bar on a terminal, and prints a line every few seconds elsewhere.
func (cmd *reportCommand) newProgress() func(done, all int) {
	if cmd.ui.size != nil {
		return cmd.ui.bar.of("journals")
	}
	printed := time.Now()
	return func(done, all int) {
		if time.Since(printed) >= logEvery {
			printed = time.Now()
			cmd.ui.infof("journals: %d of %d machines", done, all)
		}
	}
}

func (cmd *reportCommand) write(file string, collected report.Report) error {
	err := durable.Create(cmd.proc.path(file), collected.Archive)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already: run the same command again", file)
	}
	if err != nil {
		return err
	}
	var gaps []status.Problem
	for _, gap := range collected.Gaps {
		gaps = append(gaps, status.Problem{Machine: gap.Part, Text: gap.Reason})
	}
	for _, line := range status.FormatProblems(gaps) {
		cmd.ui.warnf("the report lacks %s", line)
	}
	_, err = fmt.Fprintln(cmd.ui.stdout, file)
	return err
}

// formatStatusForReport returns the tables of gen status, and the lines of gen status -check.
func formatStatusForReport(ctx context.Context, r *operate.Cluster) string {
	view := r.ReadStatusWithChecks(ctx, r.ReadStatusInParallel)
	expected := r.ExpectedStatus()
	var text strings.Builder
	if err := r.AddNodeMetadata(ctx, &view); err != nil {
		fmt.Fprintf(&text, "Muster's annotations on the Nodes were not read: %v\n", err)
	}
	if view.Failure == nil {
		_ = view.WithoutDepartedMachines(expected).WriteTable(&text) // a strings.Builder never fails
	} else {
		text.WriteString(view.Summary() + "\n")
	}
	text.WriteString("\n" + view.FormatHealthTable() + "\n")
	for _, line := range status.FormatProblems(view.Problems(expected)) {
		text.WriteString("problem: " + line + "\n")
	}
	for _, line := range status.FormatProblems(view.Notes()) {
		text.WriteString("note: " + line + "\n")
	}
	return text.String()
}
