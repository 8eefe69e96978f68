package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"muster/internal/generate"
	"muster/test/support/fake"
)

const alice, bob, carol = fake.Alice, fake.Bob, fake.Carol

var must, says, specWith = fake.Must, fake.Says, fake.SpecWith

// fakeCluster runs this package's commands.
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

// remove plays the rendezvous too.
func (c *fakeCluster) remove(ctx context.Context, config Config, asked Removal) string {
	c.T.Helper()
	asked.Reopen = func(context.Context) error { return c.Reopen(asked.Node) }
	asked.Revoke = func(context.Context) error { return c.Revoke(asked.Node) }
	asked.Revoked = asked.Revoked || slices.Contains(c.Revoked, asked.Node)
	asked.IsControlPlane = strings.HasPrefix(asked.Node, "cp")
	asked.Known = asked.Known || asked.Revoked
	if asked.CheckStore == nil {
		asked.CheckStore = context.Cause
	}
	return c.serve(ctx, config, func(ctx context.Context, config Config) (*Plan, error) {
		plan, _, err := Remove(ctx, config, asked)
		return plan, err
	})
}

func (c *fakeCluster) serve(ctx context.Context, config Config, command func(context.Context, Config) (*Plan, error)) string {
	c.T.Helper()
	config.User = NewUser()
	config.Login = c.Login
	config.Backup = c.Backup
	config.Timeout = cmp.Or(config.Timeout, 30*fake.Second)
	config.Pause = fake.Second
	config.Progress = cmp.Or(config.Progress, io.Discard)
	if c.Transcript != nil {
		config.Progress = io.MultiWriter(config.Progress, c.Transcript)
	}
	config.Show = func(*Plan) {}
	if config.Confirm == nil {
		config.Confirm = context.Cause
	}
	c.Begin(fake.Run{User: config.User})
	defer c.End()
	shown, err := command(ctx, config)
	said := fmt.Sprintf("%verror: %v", shown, err)
	if c.Transcript != nil {
		c.Transcript.Section("==> result\n" + said)
	}
	return said
}
