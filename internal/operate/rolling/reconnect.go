package rolling

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// reconnectSeconds is how long nodes may miss API updates after a control plane component has restarted. The VIP moves
// in the first seconds, and client-go needs up to 45 more seconds to notice its dead connection. Until then,
// kube-proxy keeps sending requests to terminated pods.
// The wait is fixed, because the API does not show whether the watches of kube-proxy or a CNI plugin are alive.
const reconnectSeconds = 60

// AwaitReconnects waits until no control plane component has restarted within reconnectSeconds. Call it before any
// step that stops pods. It queries the control planes, because an earlier run or a certificate renewal may have
// restarted them.
func (c *ControlPlane) AwaitReconnects(ctx context.Context) error {
	c.callMutex.Lock()
	defer c.callMutex.Unlock()
	for _, n := range c.Nodes().ControlPlanes() {
		if n.IsKubeletUnreachable() {
			continue
		}
		cause := "the control plane on " + n.Name + " has just started"
		age, err := c.secondsSinceLastStart(ctx, n)
		if err != nil {
			cause = fmt.Sprintf("%s may have restarted (%s)", n.Name, session.WithoutAdvice(err))
		}
		if err := c.SleepForReconnects(ctx, age, cause); err != nil {
			return err
		}
	}
	return nil
}

// secondsSinceLastStart returns the seconds since a control plane component last started on n, capped at
// reconnectSeconds.
func (c *ControlPlane) secondsSinceLastStart(ctx context.Context, n *session.Node) (int, error) {
	seen, err := c.Call(ctx, n, 10*c.PollInterval, "plane_ages", nil)
	if err != nil {
		return 0, err
	}
	youngest := reconnectSeconds
	for word := range strings.FieldsSeq(seen["ages"]) {
		age, err := strconv.Atoi(word)
		if err != nil {
			return 0, err
		}
		youngest = min(youngest, age)
	}
	return youngest, nil
}

// SleepForReconnects sleeps until reconnectSeconds have passed since a change of the control plane, which happened
// secondsAgo.
func (c *ControlPlane) SleepForReconnects(ctx context.Context, secondsAgo int, cause string) error {
	left := reconnectSeconds - secondsAgo
	if left <= 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	c.Progressf("  waiting %d s for the nodes to reconnect to the API, because %s", left, cause)
	return kubeapi.Sleep(ctx, time.Duration(left)*c.Second)
}
