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

// Machine is implemented by *Node, and by any type that embeds *Node.
type Machine interface{ AsNode() *Node }

// AsNode implements Machine.
func (n *Node) AsNode() *Node { return n }

// NodesOf returns the Node of each machine.
func NodesOf[M Machine](machines []M) (nodes Nodes) {
	for _, n := range machines {
		nodes = append(nodes, n.AsNode())
	}
	return nodes
}

// StillInCluster returns the machines that have not left the cluster during the run.
func StillInCluster[M Machine](machines []M) []M {
	return pick.Where(machines, func(n M) bool { return !n.AsNode().gone.Load() })
}

// JoinNames formats the names of machines as a list for a message.
func JoinNames[M Machine](machines []M) string {
	var names []string
	for _, n := range machines {
		names = append(names, n.AsNode().Name)
	}
	return problem.Names(names)
}

// Sequentially returns a function that calls do for each machine in turn, and stops at the first failure. ErrNodeGone
// does not count as a failure.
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

// InParallel returns a function that calls do for up to 16 machines at a time, and returns all failures.
func InParallel[M Machine](do func(context.Context, M) error) func(context.Context, []M) error {
	return inParallelUpTo(16, do)
}

// InParallelUnlimited is like InParallel, but calls do for all machines at the same time.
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
