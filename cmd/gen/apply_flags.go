package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"muster/internal/base/code"
	"muster/internal/base/panics"
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/provision/vm"
	"muster/internal/provision/vm/local"
	"muster/internal/spec"
)

// applyFlags holds the flags and the setup code that gen apply and gen remove share.
type applyFlags struct {
	*services
	apply.Config
	yes, noBackup                  bool
	backupFlag, kubeconfig, server string
	acceptUnknown                  []string
	backupFlagSet                  bool
	running                        local.RunningCluster
	// backupWarnings has the warnings about the automatic backup, for the result of the run.
	backupWarnings []string
}

// addSharedFlags defines the flags of both gen apply and gen remove. timeout is the help text of -timeout.
func (a *applyFlags) addSharedFlags(flags *pflag.FlagSet, timeout string) {
	flags.BoolVar(&a.Common.DryRun, "dry-run", false, "only show the plan")
	flags.BoolVar(&a.yes, "yes", false, "do not ask")
	flags.StringArrayVar(&a.Evict, "evict", nil, "let a drain evict this pod without a controller, as NAMESPACE/NAME; can be repeated")
	flags.StringSliceVar(&a.AcceptDowntime, "accept-downtime", nil,
		"let these workloads or Services be down, each as KIND/NAMESPACE/NAME")
	flags.StringArrayVar(&a.acceptUnknown, "accept-unknown", nil,
		"continue if this check has no result: "+knownCheckNames()+"; can be repeated")
	flags.StringVar(&a.backupFlag, "backup", "", "the directory for the backup (default: in ~/.local/state/muster; none in CI)")
	flags.BoolVar(&a.noBackup, "no-backup", false, "skip the backup, because you already have one")
	flags.DurationVar(&a.Common.Timeout, "timeout", session.DefaultTimeout, timeout)
	flags.StringVar(&a.server, "server", "", "reach the API here (default: the endpoint and the control planes)")
}

func knownCheckNames() string {
	var names []string
	for _, check := range session.AllChecks {
		names = append(names, string(check))
	}
	return strings.Join(names, ", ")
}

func (a *applyFlags) validateFlags(c *cobra.Command, args []string) (err error) {
	a.backupFlagSet = c.Flags().Changed("backup")
	a.Assigned = map[string]string{}
	for _, arg := range args {
		if node, pool, assigns := strings.Cut(arg, "="); assigns {
			a.Assigned[node] = pool
		} else {
			a.Names = append(a.Names, arg)
		}
	}
	for _, name := range a.Keep {
		if slices.Contains(a.Overwrite, name) {
			return wrongUsage("%s is passed to both -keep and -overwrite: remove one of the flags", name)
		}
	}
	for _, value := range a.AcceptDowntime {
		if parts := strings.Split(value, "/"); len(parts) != 3 || slices.Contains(parts, "") {
			return wrongUsage("-accept-downtime: %q is not KIND/NAMESPACE/NAME, such as deployment/default/shop", value)
		}
	}
	for _, name := range a.acceptUnknown {
		if !slices.Contains(session.AllChecks, session.CheckName(name)) {
			return wrongUsage("-accept-unknown: there is no check %q; use one of %s", name, knownCheckNames())
		}
		a.Common.AcceptUnknown = append(a.Common.AcceptUnknown, session.CheckName(name))
	}
	if a.kubeconfig != "" { // -kubeconfig is for clusters that may have no rendezvous, and therefore no health report
		a.Common.AcceptUnknown = append(a.Common.AcceptUnknown, session.CheckHealth)
	}
	if a.server != "" {
		if _, a.server, err = operate.ParseHostPort(a.server, spec.DefaultBindPort); err != nil {
			return wrongUsage("-server: %v", err)
		}
	}
	switch {
	case a.backupFlagSet && a.backupFlag == "":
		return wrongUsage("-backup needs a directory")
	case a.Common.Timeout < 30*time.Second:
		return wrongUsage("-timeout must be at least 30s, or machines would roll back working changes")
	case !a.yes && !a.Common.DryRun && !term.IsTerminal(int(a.proc.stdin.Fd())):
		return wrongUsage("cannot ask for confirmation without a terminal: add -yes or -dry-run")
	}
	return nil
}

// prepareRun renders the spec, builds the apply.Config, and prints which cluster the run targets. It returns that
// description of the cluster as place.
func (a *applyFlags) prepareRun(ctx context.Context, r *operate.Cluster) (config apply.Config, place string, err error) {
	if err := a.renderForApply(ctx, r); err != nil {
		return config, "", err
	}
	if config, err = a.buildApplyConfig(r); err != nil {
		return config, "", err
	}
	place = r.DescribeLocation()
	if a.server != "" {
		place += ", through the API at " + a.server
	}
	a.ui.info("looking in " + place)
	return config, place, nil
}

// describeRun returns the command as gen status shows it. It has only the given flags, because others may hold secrets.
func describeRun(c *cobra.Command, names []string, flags ...string) string {
	words := []string{c.CommandPath()}
	for _, name := range flags {
		switch value := c.Flags().Lookup(name).Value.String(); value {
		case "false":
		case "true":
			words = append(words, "-"+name)
		default:
			words = append(words, "-"+name+"="+value)
		}
	}
	return strings.Join(append(words, names...), " ")
}

// printPlanResult prints the result of a run, if the user has asked for JSON.
func (a *applyFlags) printPlanResult(plan *session.Plan) error {
	plan.RunWarnings.Add(code.BackupWarning, "", a.backupWarnings...)
	return a.ui.printResult(plan)
}

// checkRunWarnings fails a finished run that had a warning, if -strict is set.
func (a *applyFlags) checkRunWarnings(plan *session.Plan) error {
	if !a.files.strict || len(plan.RunWarnings) == 0 {
		return nil
	}
	a.ui.warnf("the run has finished, but -strict treats its warnings as errors")
	return errProblems
}

// revokeAccessIfAPIUnreachable revokes the run's temporary access through the rendezvous if err shows that the
// Kubernetes API was unreachable. In that case the run could not revoke the access itself.
func (a *applyFlags) revokeAccessIfAPIUnreachable(ctx context.Context, r *operate.Cluster, config apply.Config, err error) error {
	if errors.Is(err, session.ErrAPIUnreachable) && a.kubeconfig == "" {
		return errors.Join(err, r.RevokeAccess(context.WithoutCancel(ctx), config.Common.User))
	}
	return err
}

func (a *applyFlags) renderForApply(ctx context.Context, r *operate.Cluster) (err error) {
	a.files.warningsReported = true
	if a.running, err = a.cluster.renderInputsForCluster(r); err != nil {
		return err
	}
	a.Spec, err = a.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result,
		error) {
		return a.running.Render(ctx, problems)
	})
	return err
}

// backupDir returns the directory for the automatic backup. The default is in the state directory, away from the
// secrets file that decrypts the backup.
func (a *applyFlags) backupDir(cluster string) (string, error) {
	switch {
	case a.backupFlagSet:
		return a.proc.path(a.backupFlag), nil
	case a.running.Machines != nil:
		return a.running.Machines.BackupsDir(), nil
	case a.proc.hasTemporaryHome():
		return "", wrongUsage("the backup would be lost with this CI job or container: add -backup with a directory that outlives " +
			"it, or -no-backup if you already have a backup")
	}
	dir, err := vm.RealBackupsDir(cluster)
	if err != nil {
		return "", wrongUsage("the backup has no default directory (%v): add -backup DIRECTORY", err)
	}
	return dir, nil
}

func (a *applyFlags) buildApplyConfig(r *operate.Cluster) (apply.Config, error) {
	for node, pool := range a.Assigned {
		if !slices.ContainsFunc(r.Spec.Pools.Items, func(p spec.Pool) bool { return p.Name.V == pool }) {
			return a.Config, wrongUsage("%s=%s: the spec has no such pool", node, pool)
		}
	}
	if r.IsLocal() && a.kubeconfig+a.server != "" {
		return a.Config, wrongUsage("-kubeconfig and -server are for the real cluster")
	}
	a.Common.User = session.NewUserName()
	a.Common.By = apply.CurrentUserAtHost()
	a.Common.Strict = a.files.strict
	a.Release = a.proc.release
	a.Common.PollInterval = time.Second
	a.Salt = r.DigestSalt()
	a.Common.Hints = a.hints.format
	a.Common.Progress = a.ui.details
	a.Common.Findings = r.Findings
	a.Common.Overview = r.Overview
	a.Common.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) { return a.login(ctx, r, a.kubeconfig) }
	a.Common.Show = func(plan *session.Plan) {
		if a.ui.resultAsJSON {
			fmt.Fprint(a.ui.details, plan)
		} else {
			fmt.Fprint(a.ui.listing, plan)
		}
	}
	a.Common.Confirm = a.confirmPlan
	if a.yes {
		a.Common.Confirm = context.Cause
	}
	if a.noBackup {
		return a.Config, nil
	}
	dir, err := a.backupDir(r.Metadata.Name.V)
	a.Common.BackupRefusal = err
	a.Backup = func(ctx context.Context) error {
		b, err := r.FetchBackup(ctx, dir+string(os.PathSeparator), false)
		if err != nil {
			return fmt.Errorf("%w\nIf you already have a backup, add -no-backup", err)
		}
		a.reportBackup(ctx, r, &b)
		a.backupWarnings = b.Warnings
		return nil
	}
	return a.Config, nil
}

// reportBackup prints a summary of the automatic backup. The default directory gets no warning, although it is below the
// secrets file's directory if that is the home directory.
func (a *applyFlags) reportBackup(ctx context.Context, r *operate.Cluster, b *operate.Backup) {
	if a.backupFlagSet || r.IsLocal() {
		a.cluster.reportFetchedBackup(ctx, r, b)
		return
	}
	a.ui.printBackupSummary("wrote "+b.Path, *b)
	a.ui.info("when the cluster works as expected, delete this backup or move it off this computer")
}

// login returns credentials for the Kubernetes API from the kubeconfig file, or from the cluster's secrets if
// kubeconfig is empty.
func (a *applyFlags) login(ctx context.Context, r *operate.Cluster, kubeconfig string) (access kubeapi.ClientConfig, err error) {
	if kubeconfig != "" {
		access, err = kubeapi.FromKubeconfig(a.proc.path(kubeconfig), r.APIAddresses())
		access.UserAgent = r.UserAgent()
	} else {
		var once sync.Once
		waiting := func(cause error) { once.Do(func() { a.ui.info("waiting for the API: " + cause.Error()) }) }
		access, err = r.Login(ctx, a.Common.User, 2*a.Common.Timeout, waiting)
	}
	if a.server != "" {
		access.Servers = []string{a.server}
	}
	return access, err
}

// confirmTimeout ends an unanswered prompt. The plan becomes stale, and a waiting run holds the Lease, which blocks
// other runs and certificate renewals.
const confirmTimeout = 5 * time.Minute

// confirmPlan asks the user to confirm the plan.
func (a *applyFlags) confirmPlan(ctx context.Context) error {
	fmt.Fprint(a.ui.stderr, "Continue? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		defer panics.Catch()
		line, _ := bufio.NewReader(a.proc.stdin).ReadString('\n') // EOF counts as "no"
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	case <-time.After(confirmTimeout):
		return fmt.Errorf("nothing was changed, because the plan was not confirmed within %.0f minutes: run the same command again",
			confirmTimeout.Minutes())
	}
	return errors.New("nothing was changed, because the plan was not confirmed")
}
