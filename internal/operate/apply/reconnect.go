package apply

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"muster/internal/operate/apply/kubeapi"
)

// reconnectSeconds is how long nodes may miss changes after a part of the control plane has started. The VIP moves in
// the first seconds, and client-go takes up to 45 more to notice that its connection is dead. Until then kube-proxy
// sends requests to pods that have ended.
const reconnectSeconds = 60

// awaitReconnects comes before anything that ends pods. It asks the control planes, because an earlier run or a renewal
// of certificates may have restarted them.
func (r *run) awaitReconnects(ctx context.Context) error {
	r.planeCheck.Lock() // the machines of a batch share the control planes' pods
	defer r.planeCheck.Unlock()
	for _, m := range r.planes() {
		if m.kubeletIsSilent() {
			continue
		}
		cause := "the control plane on " + m.name + " has just started"
		age, err := r.planeAge(ctx, m)
		if err != nil {
			cause = fmt.Sprintf("%s may have restarted (%s)", m.name, withoutAdvice(err))
		}
		if err := r.waitOutReconnects(ctx, age, cause); err != nil {
			return err
		}
	}
	return nil
}

// planeAge returns the seconds since the last start of a control plane's program, and reconnectSeconds at most.
func (r *run) planeAge(ctx context.Context, m *machine) (int, error) {
	seen, err := r.call(ctx, m, 10*r.Pause, "plane_ages", nil)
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

func (r *run) waitOutReconnects(ctx context.Context, secondsAgo int, cause string) error {
	left := reconnectSeconds - secondsAgo
	if left <= 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.say("  waiting %d s for the nodes to reconnect to the API, because %s", left, cause)
	return kubeapi.Sleep(ctx, time.Duration(left)*r.Pause)
}
