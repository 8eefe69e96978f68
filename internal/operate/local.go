package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"muster/internal/operate/kubeconfig"
	"muster/internal/operate/status"
)

// LocalVMs represents the virtual machines of gen up. This computer reaches them through forwarded ports, and can read
// their consoles.
type LocalVMs interface {
	// API and Rendezvous return a forwarded HOST:PORT. Rendezvous returns "" for a node without a forwarded port.
	API() string
	Rendezvous(node string) string
	// Started returns when a node was powered on, or the zero time if the node is off.
	Started(node string) time.Time
	// Doing returns the current step on a node's console, and a failure message that contains "; what to do: ". Both
	// may be empty.
	Doing(node string) (step, failure string)
	// Paused returns an error if a node is powered on but paused. The message contains "; what to do: ".
	Paused(node string) error
}

// errNoControlPlaneAnswers replaces the misleading error from a forwarded port. Such a port accepts every connection,
// and closes it if the guest is not listening.
var errNoControlPlaneAnswers = errors.New("no control plane answers yet")

// addLocalVMState updates a status view with the power state and console output of the local virtual machines.
func (c *Cluster) addLocalVMState(view *status.ClusterView, answers []healthResponse) {
	local, closed := c.options.Local, 0
	for _, a := range answers {
		if isNoResponseError(a.err) {
			closed++
			view.Silent[a.String()] = "connection refused"
			if local.Started(a.String()).IsZero() {
				view.Silent[a.String()] = "it is powered off"
			}
		}
	}
	if view.Failure != nil && closed == len(answers) {
		view.Failure = errNoControlPlaneAnswers
	}
	for i, n := range view.Nodes {
		switch {
		case !slices.Contains(c.nodeNames(), n.Name):
		case local.Started(n.Name).IsZero():
			view.Nodes[i].Step, view.Nodes[i].Error = "off", "it is powered off; what to do: "+c.options.Hints.Command("up")+" starts it"
			for _, h := range view.ControlPlanes {
				delete(h.Ready, n.Name)
			}
		case n.Step == status.StepNoContact:
			step, failure := local.Doing(n.Name)
			view.Nodes[i].Step, view.Nodes[i].Error = cmp.Or(step, "booting"), cmp.Or(n.Error, failure)
		case n.Closed && n.Error == "" && n.Since.Before(local.Started(n.Name)): // the recorded step is from the first boot
			view.Nodes[i].Step, view.Nodes[i].Since = "restarted", local.Started(n.Name)
		}
	}
	c.addPausedVMs(view)
}

func (c *Cluster) addPausedVMs(view *status.ClusterView) {
	for _, name := range c.nodeNames() {
		paused := c.options.Local.Paused(name)
		if paused == nil {
			continue
		}
		if view.Silent[name] != "" {
			view.Silent[name] = "it is paused"
		}
		if view.Silent[name] != "" && view.Failure != nil {
			view.Failure = paused
		}
		for _, h := range view.ControlPlanes {
			delete(h.Ready, name)
		}
		for i, n := range view.Nodes {
			if n.Name == name {
				view.Nodes[i].Step, view.Nodes[i].Error = "paused", paused.Error()
			}
		}
	}
}

// isNoResponseError reports whether a request was disconnected or timed out without a response. It is false for other
// failures, such as a certificate error.
func isNoResponseError(err error) bool {
	var network net.Error
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		(errors.As(err, &network) && network.Timeout())
}

// WaitForLocalCluster waits until every virtual machine is Ready, and returns a kubeconfig entry. For a minute after a
// restart, Kubernetes still reports a Node's old status. A Node therefore counts as Ready only if its kubelet has
// reported since the machine started.
func (c *Cluster) WaitForLocalCluster(ctx context.Context, w WaitOptions, user string) (entry kubeconfig.Entry, err error) {
	names, local := c.nodeNames(), c.options.Local
	_, err = c.watchUntilReady(ctx, w, names, func(machines []status.MachineProgress) error {
		if i := slices.IndexFunc(names, func(name string) bool { return local.Started(name).IsZero() }); i >= 0 {
			return fmt.Errorf("%s has gone off: %s shows its last lines, and %s starts it again", names[i],
				c.options.Hints.Command("console", names[i]), c.options.Hints.Command("up"))
		}
		for _, name := range names {
			if err := local.Paused(name); err != nil {
				return err
			}
		}
		if !slices.ContainsFunc(machines, func(m status.MachineProgress) bool { return m.Ready }) {
			return nil
		}
		var failure error
		var reported map[string]time.Time
		if entry.Server.Address == "" {
			var signed kubeconfig.Entry
			if signed, _, failure = c.IssueKubeconfig(ctx, user, ""); failure == nil {
				entry = signed
			}
		}
		if failure == nil {
			reported, failure = entry.ReadyNodes(ctx)
		}
		for i, m := range machines {
			if m.Ready && !reported[m.Name].After(local.Started(m.Name)) {
				machines[i] = status.MachineProgress{Name: m.Name, Role: m.Role, Step: "starting", WaitsFor: "its kubelet",
					Advice: "see its console"}
				if failure != nil {
					machines[i].WaitsFor, machines[i].Advice = "the API server",
						"see "+c.options.Hints.Command("kubeconfig")+" for the cause"
				}
			}
		}
		return nil
	}, func([]healthResponse) error { return nil })
	return entry, err
}
