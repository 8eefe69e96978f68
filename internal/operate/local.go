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

// LocalVMs is the virtual machines of gen up. This computer reaches them at forwarded ports, and can see their consoles.
type LocalVMs interface {
	// API and Rendezvous return HOST:PORT. The latter is empty for a node that has no port.
	API() string
	Rendezvous(node string) string
	// Started is the zero time if a node is off.
	Started(node string) time.Time
	// Doing is the step on a node's console, and a failure with "; what to do: ". Both may be empty.
	Doing(node string) (step, failure string)
	// Paused is an error with "; what to do: " for a node that is on and does not run.
	Paused(node string) error
}

// errNoControlPlaneAnswers replaces the error of a forwarded port, which takes each connection and closes it if the guest does not.
var errNoControlPlaneAnswers = errors.New("no control plane answers yet")

// addLocalVMState adds to a view what this computer knows better than the cluster.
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
		case n.Closed && n.Error == "" && n.Since.Before(local.Started(n.Name)): // the step is one of its first boot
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

// isNoResponseError reports whether a call failed without an answer, and not for example at a certificate.
func isNoResponseError(err error) bool {
	var network net.Error
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		(errors.As(err, &network) && network.Timeout())
}

// WaitForLocalCluster waits until every virtual machine is Ready, and returns an entry for kubectl. For a minute after a
// restart Kubernetes still says what a node was before, so a node counts only if its kubelet has reported since its
// start.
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
