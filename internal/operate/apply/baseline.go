package apply

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"muster/internal/operate/apply/change"
)

// baselineMark is on a Node from before its change until it has passed the gate. The next run begins with that
// machine, and holds it to the same baseline. Otherwise each run would break one more.
const baselineMark = "muster-apply-baseline"

// baseline is what worked on a machine before its change.
type baseline struct {
	Daemons []string `json:"daemonSets"`
	// PodNetwork is true if a pod with an IP address of its own has started. That is tried only if the job may cut pods off.
	PodNetwork bool `json:"podNetwork"`
	// Service is true if that pod has reached the Service kubernetes, and Peer is the node on which it has reached a pod.
	Service bool   `json:"service"`
	Peer    string `json:"peer"`
	// Servers are the API's addresses that gen has reached.
	Servers []string `json:"servers"`
}

func (m *machine) isUnfinished() bool {
	return m.node.Metadata.Annotations[baselineMark] != "" || m.isCordoned()
}

func (m *machine) readBaseline() error {
	mark := m.node.Metadata.Annotations[baselineMark]
	if mark == "" {
		return nil
	}
	if err := json.Unmarshal([]byte(mark), &m.before); err != nil {
		return fmt.Errorf("%s has an unfinished change, and the note of what worked before is damaged (%w): if the node works, run "+
			"kubectl annotate node %[1]s %[3]s-", m.name, err, baselineMark)
	}
	return nil
}

func (r *run) takeBaseline(ctx context.Context, m *machine) error {
	daemons, err := r.daemonsOn(ctx, m)
	if err != nil {
		return err
	}
	m.before.Daemons = append(change.Without(m.before.Daemons, daemons), daemons...)
	if m.isPlane {
		m.before.Servers = r.api.Reachable(ctx)
	}
	if m.mayCutPods() || m.before.PodNetwork {
		r.notePodNetwork(ctx, m)
	}
	text, err := json.Marshal(m.before)
	if err != nil {
		return err
	}
	return r.markNode(ctx, m, string(text))
}

// markNode removes the mark if the value is nil.
func (r *run) markNode(ctx context.Context, m *machine, value any) error {
	return r.api.Patch(ctx, m.path(), object{"metadata": object{"annotations": object{baselineMark: value}}})
}

func (r *run) hasItsDaemons(ctx context.Context, m *machine) error {
	now, err := r.daemonsOn(ctx, m)
	if missing := change.Without(m.before.Daemons, now); err == nil && len(missing) > 0 {
		return m.lost("the pod of " + strings.Join(missing, ", ") + " is not Ready again")
	}
	return err
}

// lost says that a part of the baseline no longer works.
func (m *machine) lost(what string) error {
	return fmt.Errorf("%s\n  if that is as intended, run: kubectl annotate node %s %s-", what, m.name, baselineMark)
}

func (r *run) hasItsBaseline(ctx context.Context, m *machine) error {
	if err := r.hasItsDaemons(ctx, m); err != nil {
		return err
	}
	return r.hasItsPodNetwork(ctx, m)
}

// confirm lets a machine keep its change if all of its baseline still works.
func (r *run) confirm(ctx context.Context, m *machine) error {
	if len(m.before.Servers) > 0 { // another API server would still reach its kubelet
		if lost := change.Without(m.before.Servers, r.api.Reachable(ctx)); len(lost) > 0 {
			return fmt.Errorf("this computer no longer reaches %s", strings.Join(lost, ", "))
		}
	}
	if err := r.hasItsBaseline(ctx, m); err != nil {
		return err
	}
	pod, err := r.startPod(ctx, m, false)
	if err != nil {
		return err
	}
	_, err = r.exec(ctx, pod, "confirm_job", nil)
	return errors.Join(err, r.dropPod(ctx, pod))
}
