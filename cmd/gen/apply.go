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

	"muster/internal/base/fault"
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/provision/vm/local"
	"muster/internal/spec"
)

// applying are the flags of gen apply and gen remove.
type applying struct {
	apply.Config
	yes, noBackup              bool
	folder, kubeconfig, server string
	oldSecrets                 string
	maxUnavailable             string
	acceptUnknown              []string
	folderNamed                bool
	running                    local.Running
}

func (o *options) apply() *cobra.Command {
	var a applying
	c := &cobra.Command{
		Use:   "apply -spec cluster.yaml [-dry-run] [NODE|POOL|NODE=POOL ...]",
		Short: "Update a running cluster to match its spec: version, settings, keys, files and add-ons",
		Long: `apply compares the cluster and its machines with the spec, prints a plan, and asks for confirmation. It downloads what
the machines need, and takes a backup if the control plane or an add-on changes. Then it changes one machine first, and
the workers in batches if the change restarts nothing. If a change leaves a machine unhealthy, the machine rolls back
and the run stops. After a failure or Ctrl+C, run the same command to resume.

It needs no SSH: it reaches each machine through a temporary privileged pod. It never changes networks or existing
mounts, and never runs commands; the plan lists what is not applied. Manual edits (drift) are kept. If one conflicts
with a change, the run stops until you pass -overwrite or -keep for it.

  gen apply -dry-run
  gen apply
  gen apply -yes k8s-node1
  gen apply -patch -reboot -max-unavailable 10%

To change only some nodes or pools, pass their names. Use NODE=POOL if gen cannot determine the pool of a machine.

Exit codes: 0 the cluster matches the spec; 1 the spec has problems, -dry-run finds a difference, or a change is not
applied; 2 wrong usage; 3 a change is refused, a machine failed, or any other error.`,
		ValidArgsFunction: o.completeMachines,
		RunE: func(c *cobra.Command, args []string) error {
			var err error
			if a.MaxUnavailable, err = rolling.ParseLimit(a.maxUnavailable); err != nil {
				return wrongUsage("-max-unavailable: %v", err)
			}
			if c.Flags().Changed("between") && strings.TrimSpace(a.Between) == "" {
				return wrongUsage("-between needs a command")
			}
			if err := a.check(args); err != nil {
				return err
			}
			a.folderNamed = c.Flags().Changed("backup")
			ctx, stop := untilSignal(c.Context())
			defer stop()
			if c.Flags().Changed("old-secrets") {
				return o.rotateSecrets(ctx, c, a)
			}
			return o.applySpec(ctx, a)
		},
	}
	o.clusterFlags(c)
	flags := c.Flags()
	a.sharedFlags(flags, "how long a drain may be blocked, or a machine be unhealthy before it rolls back")
	flags.BoolVar(&a.Patch, "patch", false, "also install OS updates, after a drain")
	flags.BoolVar(&a.Reboot, "reboot", false, "drain and reboot the machines that need a reboot for a change or an update")
	flags.StringVar(&a.maxUnavailable, "max-unavailable", "1", "how many workers are drained or restart at a time, such as 3 or 10%")
	flags.StringVar(&a.Between, "between", "", "before each drain or restart, repeat this shell command until it succeeds")
	flags.BoolVar(&a.NoDrain, "no-drain", false, "leave pods on a machine that gets a new minor version or updates, or reboots")
	flags.StringArrayVar(&a.Overwrite, "overwrite", nil, "overwrite drift in this file, ConfigMap, add-on or CRD, or delete this "+
		"claim or Namespace that leaves a chart; can be repeated")
	flags.StringArrayVar(&a.Format, "format-disk", nil, "allow formatting a blank disk for the mount at this path; can be repeated")
	flags.StringArrayVar(&a.Keep, "keep", nil, "leave this file, or another item of the plan, unchanged; can be repeated")
	flags.StringVar(&a.kubeconfig, "kubeconfig", "", "use this kubeconfig, for a cluster with an old or no rendezvous")
	flags.StringVar(&a.oldSecrets, "old-secrets", "", `only rotate the cluster from this secrets file, or "lost", to that of -secrets`)
	return c
}

// sharedFlags gets the help of -timeout.
func (a *applying) sharedFlags(flags *pflag.FlagSet, timeout string) {
	flags.BoolVar(&a.Common.DryRun, "dry-run", false, "only show the plan")
	flags.BoolVar(&a.yes, "yes", false, "do not ask")
	flags.StringArrayVar(&a.Evict, "evict", nil, "let a drain evict this pod without a controller, as NAMESPACE/NAME; can be repeated")
	flags.StringArrayVar(&a.acceptUnknown, "accept-unknown", nil, "continue if this check has no result: "+checkNames()+"; can be repeated")
	flags.StringVar(&a.folder, "backup", ".", "the directory for the backup; gen up's clusters use a separate one")
	flags.BoolVar(&a.noBackup, "no-backup", false, "skip the backup, because you already have one")
	flags.DurationVar(&a.Common.Timeout, "timeout", session.UsualTimeout, timeout)
	flags.StringVar(&a.server, "server", "", "reach the API here (default: the endpoint and the control planes)")
}

func checkNames() string {
	var names []string
	for _, check := range session.Checks {
		names = append(names, string(check))
	}
	return strings.Join(names, ", ")
}

func (a *applying) check(args []string) (err error) {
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
	for _, name := range a.acceptUnknown {
		if !slices.Contains(session.Checks, session.Check(name)) {
			return wrongUsage("-accept-unknown: there is no check %q; use one of %s", name, checkNames())
		}
		a.Common.AcceptUnknown = append(a.Common.AcceptUnknown, session.Check(name))
	}
	if a.kubeconfig != "" { // it is for a cluster that may have no rendezvous, which makes the health report
		a.Common.AcceptUnknown = append(a.Common.AcceptUnknown, session.CheckHealth)
	}
	if a.server != "" {
		if _, a.server, err = operate.WithPort(a.server, spec.DefaultBindPort); err != nil {
			return wrongUsage("-server: %v", err)
		}
	}
	switch {
	case a.folder == "":
		return wrongUsage("-backup needs a directory")
	case a.Common.Timeout < 30*time.Second:
		return wrongUsage("-timeout must be at least 30s, or machines would roll back working changes")
	case !a.yes && !a.Common.DryRun && !term.IsTerminal(int(os.Stdin.Fd())):
		return wrongUsage("cannot ask for confirmation without a terminal: add -yes or -dry-run")
	}
	return nil
}

func (o *options) applySpec(ctx context.Context, a applying) error {
	r, err := o.connect(local.Unnamed)
	if err != nil {
		return err
	}
	defer r.Close()
	config, place, err := o.prepareRun(ctx, r, &a)
	if err != nil {
		return err
	}
	if a.kubeconfig == "" || len(r.Spec.Pools.Items) > 0 {
		o.addEnrolled(ctx, r, &config)
	}
	plan, err := apply.Run(ctx, config)
	if plan == nil {
		return a.withoutPlan(ctx, r, config, err)
	}
	if err := errors.Join(err, o.printResult(plan)); err != nil {
		return fmt.Errorf("%w\ngen: stopped in %s", err, place)
	}
	if err := a.running.NoteApplied(ctx, config, plan); err != nil {
		o.say(fmt.Sprintf("warning: gen up will keep reporting that the boot configs have changed: %v", err))
	}
	if !a.Common.DryRun && len(plan.Changes) > 0 {
		if !r.IsLocal() {
			o.say("machines that boot later need boot configs of this spec, which " + o.command("render") + " writes")
		}
		fmt.Fprint(o.stderr, plan.Leftovers())
		if len(plan.RebootsDue) > 0 {
			o.say("a reboot is due on " + problem.Names(plan.RebootsDue) + ": run " + o.command("apply", "-reboot"))
		}
		o.say("done in " + place)
	}
	if len(plan.NotApplied) > 0 || (a.Common.DryRun && !plan.Agrees) {
		return errProblems
	}
	return nil
}

// prepareRun also says which cluster the run is about, and returns these words.
func (o *options) prepareRun(ctx context.Context, r *operate.Cluster, a *applying) (config apply.Config, place string, err error) {
	if err := o.renderForApply(ctx, r, a); err != nil {
		return config, "", err
	}
	if config, err = o.applyConfig(r, *a); err != nil {
		return config, "", err
	}
	place = r.Place()
	if a.server != "" {
		place += ", through the API at " + a.server
	}
	o.say("looking in " + place)
	return config, place, nil
}

// addEnrolled goes on without an answer, because gen apply also works without the rendezvous.
func (o *options) addEnrolled(ctx context.Context, r *operate.Cluster, config *apply.Config) {
	enrolled, err := r.Enrolled(ctx)
	if err != nil && len(r.Spec.Pools.Items) > 0 {
		o.say("the rendezvous does not report the machines' pools, so gen uses the records on the machines")
	}
	config.Pools = enrolled.Pools
	config.Revoked = enrolled.Revoked
	config.Unadmitted = enrolled.Unadmitted
	config.Admit = r.Admit
}

// withoutPlan ends the rights of a run that could not reach the API to end them itself.
func (a *applying) withoutPlan(ctx context.Context, r *operate.Cluster, config apply.Config, err error) error {
	if errors.Is(err, session.ErrNoAPI) && a.kubeconfig == "" {
		return errors.Join(err, r.RevokeAccess(context.WithoutCancel(ctx), config.Common.User))
	}
	return err
}

func (o *options) renderForApply(ctx context.Context, r *operate.Cluster, a *applying) (err error) {
	o.reportedOnce = true
	if a.running, err = o.running(r); err != nil {
		return err
	}
	a.Spec, err = o.reported(func(problems *problem.List) (*generate.Result, error) { return a.running.Render(ctx, problems) })
	return err
}

// backupFolder keeps a rehearsal's backup from becoming the newest one among those of the real cluster.
func (a *applying) backupFolder() string {
	if a.running.Machines != nil && !a.folderNamed {
		return a.running.Machines.Backups()
	}
	return a.folder
}

func (o *options) applyConfig(r *operate.Cluster, a applying) (apply.Config, error) {
	for node, pool := range a.Assigned {
		if !slices.ContainsFunc(r.Spec.Pools.Items, func(p spec.Pool) bool { return p.Name.V == pool }) {
			return a.Config, wrongUsage("%s=%s: the spec has no such pool", node, pool)
		}
	}
	if r.IsLocal() && a.kubeconfig+a.server != "" {
		return a.Config, wrongUsage("-kubeconfig and -server are for the real cluster")
	}
	a.Common.User = session.NewUser()
	a.By = apply.WhoApplies()
	a.Release = o.release
	a.Common.Pause = time.Second
	a.Salt = r.Salt()
	a.Common.Progress = o.stderr
	a.Common.Findings = r.Findings
	a.Common.Overview = r.Overview
	a.Common.Login = func(ctx context.Context) (kubeapi.Access, error) { return o.login(ctx, r, a) }
	a.Common.Show = func(plan *session.Plan) {
		if o.resultAsJSON {
			fmt.Fprint(o.stderr, plan)
		} else {
			fmt.Fprint(o.stdout, plan)
		}
	}
	a.Common.Confirm = o.askToGoOn
	if a.yes {
		a.Common.Confirm = context.Cause
	}
	if !a.noBackup {
		a.Backup = func(ctx context.Context) error {
			b, err := r.FetchBackup(ctx, a.backupFolder()+string(os.PathSeparator), false)
			if err != nil {
				return fmt.Errorf("%w\nIf you already have a backup, add -no-backup", err)
			}
			o.describeFetched(ctx, r, &b)
			return nil
		}
	}
	return a.Config, nil
}

func (o *options) login(ctx context.Context, r *operate.Cluster, a applying) (access kubeapi.Access, err error) {
	if a.kubeconfig != "" {
		access, err = kubeapi.FromKubeconfig(a.kubeconfig, r.APIAddresses())
		access.UserAgent = r.UserAgent()
	} else {
		var once sync.Once
		waiting := func(cause error) { once.Do(func() { o.say("waiting for the API: " + cause.Error()) }) }
		access, err = r.Login(ctx, a.Common.User, 2*a.Common.Timeout, waiting)
	}
	if a.server != "" {
		access.Servers = []string{a.server}
	}
	return access, err
}

// askToGoOn does not wait for ever, because the plan gets old, and the run holds up renewals of certificates.
func (o *options) askToGoOn(ctx context.Context) error {
	fmt.Fprint(o.stderr, "Continue? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		defer fault.Catch()
		line, _ := bufio.NewReader(os.Stdin).ReadString('\n') // the end of the input is no yes
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-ctx.Done():
	case <-time.After(15 * time.Minute):
	}
	return errors.New("nothing was changed, because the plan was not confirmed")
}
