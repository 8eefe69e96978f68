package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/operate"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/probe"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// runTestPods implements gen status -check -pods. It logs in to the Kubernetes API and runs the test pods.
func (cmd *statusCommand) runTestPods(ctx context.Context, r *operate.Cluster) ([]health.Finding, error) {
	ctx, stop := cancelOnSignal(ctx)
	defer stop()
	config := session.Config{User: session.NewUserName(), Timeout: 2 * session.DefaultTimeout, PollInterval: time.Second,
		Progress: io.Discard,
		Hints:    cmd.hints.format}
	hasLoggedIn := false
	config.Login = func(ctx context.Context) (kubeapi.ClientConfig, error) {
		access, err := r.Login(ctx, config.User, 0, func(error) {})
		hasLoggedIn = hasLoggedIn || err == nil
		return access, err
	}
	cmd.ui.info("starting test pods in " + r.DescribeLocation())
	findings, err := probe.Run(ctx, config, r.Cluster)
	if !hasLoggedIn || errors.Is(err, session.ErrAPIUnreachable) {
		// Ignore the error: access may never have been granted, and the next gen apply removes leftover bindings.
		_ = r.RevokeAccess(context.WithoutCancel(ctx), config.User)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if errors.Is(err, session.ErrAPIUnreachable) {
		err = errors.New("this computer does not reach the API at " + strings.Join(r.APIAddresses(), " or ") + "; open its port")
	}
	if err != nil {
		text := "the test with pods failed: " + strings.Join(strings.Fields(err.Error()), " ")
		findings = append(findings, health.Finding{Code: code.PodTestFailed, Level: health.SeverityBroken, Text: text})
	}
	return findings, nil
}
