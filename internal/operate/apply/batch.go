package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limit is how many workers may be drained or restart something at a time. The zero value is one.
type Limit struct {
	number    int
	isPercent bool
}

// ParseLimit reads a number, or a percentage of the cluster's workers.
func ParseLimit(text string) (Limit, error) {
	digits, isPercent := strings.CutSuffix(text, "%")
	number, err := strconv.Atoi(digits)
	if err != nil || number < 1 || (isPercent && number > 100) {
		return Limit{}, errors.New("write a number of workers such as 3, or a percentage from 1% to 100%")
	}
	return Limit{number, isPercent}, nil
}

// of rounds down, as Kubernetes does for the maxUnavailable of a Deployment.
func (l Limit) of(workers int) int {
	if l.isPercent {
		return max(1, workers*l.number/100)
	}
	return max(1, l.number)
}

// largestBatch is the size up to which the batches of a change without restarts grow. A benchmark lowers it.
var largestBatch = 64

// kind says which machines can be in one batch. The kinds take their turns in this order.
type kind int

const (
	controlPlane kind = iota
	quietWorker
	disturbedWorker
)

// batch is machines that change at the same time.
type batch struct {
	machines []*machine
	kind     kind
	// disturbs is true if they are drained, or restart something.
	disturbs bool
	// resumes is true if an earlier run has stopped at them.
	resumes bool
}

// batches divides the machines of a phase. The first one goes alone, and so does each control plane. Those at which an
// earlier run has stopped come first.
func (r *run) batches(machines []*machine, disturbs func(*machine) bool, workersFirst bool) (all []batch) {
	var singles []batch
	for _, m := range machines {
		singles = append(singles, batchOf(m, disturbs(m)))
	}
	slices.SortStableFunc(singles, func(a, b batch) int { return cmp.Compare(a.turn(workersFirst), b.turn(workersFirst)) })
	limit := r.MaxUnavailable.of(len(r.all) - len(r.planes()))
	room, nextQuiet := 0, 1
	for _, single := range singles {
		if last := len(all) - 1; room > 0 && r.mayJoin(all[last], single) {
			all[last].machines = append(all[last].machines, single.machines...)
			room--
			continue
		}
		size := 1
		if single.kind == quietWorker {
			size = nextQuiet
			nextQuiet = min(2*nextQuiet, largestBatch)
		} else if single.kind == disturbedWorker && len(all) > 0 {
			size = limit
		}
		all = append(all, single)
		room = size - 1
	}
	return all
}

func batchOf(m *machine, disturbs bool) batch {
	b := batch{machines: []*machine{m}, kind: quietWorker, disturbs: disturbs, resumes: m.isUnfinished()}
	if m.isPlane {
		b.kind = controlPlane
	} else if disturbs {
		b.kind = disturbedWorker
	}
	return b
}

func (b batch) turn(workersFirst bool) int {
	const kinds = int(disturbedWorker) + 1
	turn := int(b.kind)
	if workersFirst && b.kind == controlPlane {
		turn = kinds
	}
	if !b.resumes {
		turn += kinds + 1
	}
	return turn
}

// mayJoin keeps a batch from draining all the nodes that could take its pods.
func (r *run) mayJoin(b, single batch) bool {
	if b.kind != single.kind || b.resumes != single.resumes {
		return false
	}
	joined := slices.Concat(b.machines, single.machines)
	return !slices.ContainsFunc(joined, func(m *machine) bool { return m.drains && !r.hasOtherSchedulableNode(m, joined...) })
}

// inBatches goes from one batch to the next, and starts none after a failure.
func (r *run) inBatches(all []batch, do func(context.Context, []*machine) error) func(context.Context) error {
	return func(ctx context.Context) error {
		total, done := 0, 0
		for _, b := range all {
			total += len(b.machines)
		}
		begin := time.Now()
		for i, b := range all {
			if err := r.changeBatch(ctx, b, do); err != nil {
				return err
			}
			done += len(b.machines)
			if len(all) > 2 && done < total {
				r.say("  %d of %d machines%s", done, total, timeLeft(begin, i+1, len(all)))
			}
		}
		return nil
	}
}

func (r *run) changeBatch(ctx context.Context, b batch, do func(context.Context, []*machine) error) error {
	machines := where(b.machines, isPresent)
	if len(machines) == 0 {
		return nil
	}
	if b.disturbs {
		if err := r.awaitBetween(ctx, machines); err != nil {
			return err
		}
	}
	r.choosePeers(machines)
	if len(machines) > mostShown {
		r.say("  %s", namesOf(machines))
		defer hush(machines)()
		begin := time.Now()
		defer r.every(ctx, 30*r.Pause, func() {
			r.say("  still at these %d machines (%.0f s)", len(machines), time.Since(begin).Seconds())
		})()
	}
	return do(ctx, machines)
}

func isPresent(m *machine) bool { return !m.gone }

func always(*machine) bool { return true }
