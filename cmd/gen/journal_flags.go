package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/operate/journal"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/spec"
)

// journalFlags holds the flags and the login that gen logs and gen report share.
type journalFlags struct {
	*services
	since, server string
	lines         int
	// user is the run's Kubernetes user.
	user        string
	hasLoggedIn atomic.Bool
}

func (j *journalFlags) addFlags(c *cobra.Command, defaultLines int) {
	j.cluster.addClusterFlags(c)
	c.Flags().StringVar(&j.since, "since", "", `all lines since this time, such as 10m, "2 hours ago", yesterday, or 13:00 in UTC`)
	c.Flags().IntVar(&j.lines, "n", defaultLines, "only this many of the newest lines, for each of the kubelet, the runtime and Muster")
	c.Flags().StringVar(&j.server, "server", "", "reach the API here (default: the endpoint and the control planes)")
}

// parseFlags validates the flags, and returns the request that they describe.
func (j *journalFlags) parseFlags(c *cobra.Command) (request journal.Request, err error) {
	request = journal.Request{Lines: j.lines, Now: j.proc.now()}
	if j.lines < 1 || j.lines > journal.MaxLines {
		return request, wrongUsage("-n must be from 1 to %d, which is the kubelet's limit", journal.MaxLines)
	}
	if j.server != "" {
		if _, j.server, err = operate.ParseHostPort(j.server, spec.DefaultBindPort); err != nil {
			return request, wrongUsage("-server: %v", err)
		}
	}
	if !c.Flags().Changed("since") {
		return request, nil
	}
	if request.Since, err = journal.ParseSince(j.since, request.Now); err != nil {
		return request, wrongUsage("-since: %v", err)
	}
	if request.Since.After(request.Now) {
		return request, wrongUsage("-since: %s is in the future; times are in UTC, where it is %s now", j.since,
			request.Now.UTC().Format(time.DateTime))
	}
	if !c.Flags().Changed("n") {
		request.Lines = journal.MaxLines
	}
	return request, nil
}

// apiRetryTimeout is short, because these commands are used when the cluster is broken.
const apiRetryTimeout = 5 * time.Second

// logIn returns a client for the Kubernetes API. The caller must call logOut, even if logIn fails.
func (j *journalFlags) logIn(ctx context.Context, r *operate.Cluster) (*kubeapi.Client, error) {
	j.user = session.NewUserName()
	return kubeapi.New(ctx, func(ctx context.Context) (kubeapi.ClientConfig, error) {
		access, err := r.Login(ctx, j.user, 0, func(error) {})
		j.hasLoggedIn.CompareAndSwap(false, err == nil)
		if j.server != "" {
			access.Servers = []string{j.server}
		}
		return access, err
	}, apiRetryTimeout, time.Second/4)
}

// logOut deletes the run's ClusterRoleBinding, also after Ctrl+C.
func (j *journalFlags) logOut(ctx context.Context, r *operate.Cluster) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*apiRetryTimeout)
	defer cancel()
	// After a failed login, the binding may not exist, and nobody has a certificate for it.
	if err := r.RevokeAccess(ctx, j.user); err != nil && j.hasLoggedIn.Load() {
		j.ui.warnf("this run's ClusterRoleBinding stays until %s removes it: %v", j.hints.command("apply"), err)
	}
}
