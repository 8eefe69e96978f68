package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/generate"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

const alice, bob, carol = fake.Alice, fake.Bob, fake.Carol

var must, says, specWith = fake.Must, fake.Says, fake.SpecWith

var dryRun, patient = session.Config{DryRun: true}, session.Config{Timeout: time.Minute}

func requestFor(t testing.TB, config Config) *runRequest {
	r, err := newRunRequest(config)
	must(t, err)
	return r
}

func builderFor(t testing.TB, config Config) *jobBuilder {
	return &jobBuilder{requestFor(t, config), newClusterWideState()}
}

// fakeCluster runs gen apply and gen remove.
type fakeCluster struct{ *fake.Cluster }

func newFake(t testing.TB, spec *generate.Result) *fakeCluster {
	c := &fakeCluster{fake.New(t, spec)}
	if *transcripts != "" {
		c.recordInto(*transcripts)
	}
	return c
}

// apply returns the plan and the error as text, and demands that the run cleans up.
func (c *fakeCluster) apply(ctx context.Context, config Config) string {
	c.T.Helper()
	return c.serve(ctx, config, Run)
}

type fakeRendezvous struct {
	cluster *fake.Cluster
	node    string
}

func (r fakeRendezvous) CheckStore(context.Context) error { return r.cluster.CheckStore(r.node) }
func (r fakeRendezvous) Reopen(context.Context) error     { return r.cluster.Reopen(r.node) }
func (r fakeRendezvous) Revoke(context.Context) error     { return r.cluster.Revoke(r.node) }

// remove plays the rendezvous too.
func (c *fakeCluster) remove(ctx context.Context, config Config, asked remove.Request) string {
	c.T.Helper()
	asked.Revoked = asked.Revoked || slices.Contains(c.Revoked, asked.Node)
	asked.IsControlPlane = strings.HasPrefix(asked.Node, "cp")
	asked.HasRecord = asked.HasRecord || asked.Revoked
	if asked.Rendezvous == nil {
		asked.Rendezvous = fakeRendezvous{c.Cluster, asked.Node}
	}
	config.Names = []string{asked.Node} // these two are for the rules
	config.NoDrain = asked.Force
	return c.serve(ctx, config, func(ctx context.Context, config Config) (*session.Plan, error) {
		run := remove.Config{Common: config.Common, Spec: config.Spec, Evict: config.Evict, Backup: config.Backup}
		plan, _, err := remove.Run(ctx, run, asked)
		return plan, err
	})
}

func (c *fakeCluster) serve(ctx context.Context, config Config, command func(context.Context, Config) (*session.Plan, error)) string {
	c.T.Helper()
	config.Common.User = session.NewUserName()
	config.Common.Login = c.Login
	config.Backup = c.Backup
	config.Common.Second = cmp.Or(config.Common.Second, fake.Second)
	config.Common.Timeout = cmp.Or(config.Common.Timeout, 30*config.Common.Second)
	config.Common.PollInterval = cmp.Or(config.Common.PollInterval, config.Common.Second)
	config.Common.Progress = cmp.Or(config.Common.Progress, io.Discard)
	if c.Transcript != nil {
		config.Common.Progress = io.MultiWriter(config.Common.Progress, c.Transcript)
	}
	config.Common.Show = func(plan *session.Plan) { c.Show(plan.String()) }
	config.Common.Overview = c.Overview
	if config.Common.Findings == nil {
		config.Common.Findings = c.Findings
	}
	if config.Common.Confirm == nil {
		config.Common.Confirm = context.Cause
	}
	c.Begin(fake.Run{User: config.Common.User, DryRun: config.Common.DryRun, MaxUnavailable: config.MaxUnavailable.WorkerCount(c.Workers()),
		EndsPods: config.NoDrain, NamesMachines: config.Names != nil, Second: config.Common.Second})
	defer c.End()
	shown, err := command(ctx, config)
	if err == nil {
		c.Succeeded()
	}
	said := fmt.Sprintf("%verror: %v", shown, err)
	if c.Transcript != nil {
		c.Transcript.Section("==> result\n" + said)
	}
	return said
}
