package session

import (
	"context"
	"errors"
	"fmt"
	"math"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
)

// Machine is a *Node, or an operation's own type that embeds one.
type Machine interface{ AsNode() *Node }

// AsNode makes a Node a Machine.
func (n *Node) AsNode() *Node { return n }

// NodesOf returns the Nodes of machines.
func NodesOf[M Machine](machines []M) (nodes Nodes) {
	for _, n := range machines {
		nodes = append(nodes, n.AsNode())
	}
	return nodes
}

// StillInCluster leaves out the machines that have left the cluster during the run.
func StillInCluster[M Machine](machines []M) []M {
	return pick.Where(machines, func(n M) bool { return !n.AsNode().gone.Load() })
}

// JoinNames lists machines in a message.
func JoinNames[M Machine](machines []M) string {
	var names []string
	for _, n := range machines {
		names = append(names, n.AsNode().Name)
	}
	return problem.Names(names)
}

// Sequentially goes from one machine to the next, and stops at the first failure.
func Sequentially[M Machine](do func(context.Context, M) error) func(context.Context, []M) error {
	return func(ctx context.Context, machines []M) error {
		for _, n := range machines {
			if err := do(ctx, n); err != nil && !errors.Is(err, ErrNodeGone) {
				return fmt.Errorf("%s: %w", n.AsNode().Name, err)
			}
		}
		return nil
	}
}

// InParallel works on some machines at a time, and returns all failures.
func InParallel[M Machine](do func(context.Context, M) error) func(context.Context, []M) error {
	return inParallelUpTo(16, do)
}

// InParallelUnlimited works on all machines of a batch at a time.
func InParallelUnlimited[M Machine](do func(context.Context, M) error) func(context.Context, []M) error {
	return inParallelUpTo(math.MaxInt32, do)
}

func inParallelUpTo[M Machine](limit int, do func(context.Context, M) error) func(context.Context, []M) error {
	return func(ctx context.Context, machines []M) error {
		failures := make([]error, len(machines))
		var group errgroup.Group
		group.SetLimit(min(limit, len(machines)))
		for i := range machines {
			group.Go(func() error {
				defer panics.Catch()
				failures[i] = Sequentially(do)(ctx, machines[i:i+1])
				return nil
			})
		}
		_ = group.Wait() // errors are in failures
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return errors.Join(failures...)
	}
}
