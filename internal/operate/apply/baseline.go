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
	// PodNetwork is true if a pod with an IP address of its own has started. That is tried only before the runtime restarts.
	PodNetwork bool `json:"podNetwork"`
	// Servers are the API's addresses that gen has reached.
	Servers []string `json:"servers"`
}

func (m *machine) isUnfinished() bool {
	return m.node.Metadata.Annotations[baselineMark] != "" || m.isCordoned()
}

func (m *machine) readBaseline() {
	_ = json.Unmarshal([]byte(m.node.Metadata.Annotations[baselineMark]), &m.before) // most Nodes have none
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
	if m.restartsRuntime() && !m.before.PodNetwork {
		m.before.PodNetwork = r.inNewPod(ctx, m, true, ":") == nil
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
		return fmt.Errorf("the pod of %s is not Ready again; if that is as intended, run: kubectl annotate node %s %s-",
			strings.Join(missing, ", "), m.name, baselineMark)
	}
	return err
}

// confirm lets a machine keep its change if all of its baseline still works.
func (r *run) confirm(ctx context.Context, m *machine) error {
	if len(m.before.Servers) > 0 { // another API server would still reach its kubelet
		if lost := change.Without(m.before.Servers, r.api.Reachable(ctx)); len(lost) > 0 {
			return fmt.Errorf("this computer no longer reaches %s", strings.Join(lost, ", "))
		}
	}
	if err := r.hasItsDaemons(ctx, m); err != nil {
		return err
	}
	return r.inNewPod(ctx, m, m.before.PodNetwork, "confirm_job")
}

func (r *run) inNewPod(ctx context.Context, m *machine, podNetwork bool, line string) error {
	pod, err := r.startPod(ctx, m, podNetwork)
	if err != nil {
		return err
	}
	_, err = r.exec(ctx, pod, line, nil)
	return errors.Join(err, r.dropPod(ctx, pod))
}
