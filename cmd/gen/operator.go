package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/layout"
	"muster/internal/problem"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/client"
	"muster/internal/spec"
)

func (o *options) reopen() *cobra.Command {
	force := false
	c := &cobra.Command{
		Use:   "reopen -spec cluster.yaml NODE|POOL",
		Short: "Let a machine with the document of NODE join once more, after it was reinstalled",
		Long: `reopen lets a machine that was reinstalled join once more with its document. First it removes what the cluster still has
of the node: its tokens, its Node object and, for a control plane, its members of etcd and of the rendezvous' store. No
other node is touched. A node that is Ready is refused: switch the machine off first.

NODE is a name of the spec, or the name that a machine of a pool has in the cluster. POOL is a pool that was revoked:
machines can join with its document again.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the rendezvous refused or did not answer, or nobody knows the name.`,
		ValidArgsFunction: o.completeMachines,
		RunE: func(c *cobra.Command, args []string) error {
			node := func(api *client.Client, ctx context.Context, name string) error { return api.Reopen(ctx, name, force) }
			return o.operate(c.Context(), args, "reopened", node, (*client.Client).ReopenPool)
		},
	}
	o.clusterFlags(c)
	c.Flags().BoolVar(&force, "force", false, "take a node out of the cluster although it is Ready")
	return c
}

func (o *options) revoke() *cobra.Command {
	c := &cobra.Command{
		Use:   "revoke -spec cluster.yaml NODE|POOL",
		Short: "Take the credential of a node or pool back, when its document has leaked",
		Long: `revoke takes back the credential of one node or one pool: no machine joins with it any more, until gen reopen. A node
that has joined stays in the cluster until kubectl delete node; a control plane also leaves the store of the rendezvous.
No other node is touched.

A node or pool that has left the spec is still known by its name if a machine came with its document. Else name it by its
folder, as gen diff does: nodes/NODE or pools/POOL.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the rendezvous refused or did not answer, or nobody knows the name.`,
		ValidArgsFunction: o.completeMachines,
		RunE: func(c *cobra.Command, args []string) error {
			return o.operate(c.Context(), args, revoked, (*client.Client).RevokeNode, (*client.Client).RevokePool)
		},
	}
	o.clusterFlags(c)
	return c
}

// revoked is what gen revoke did.
const revoked = "revoked"

// operation is a call of the rendezvous about one node or one pool.
type operation func(api *client.Client, ctx context.Context, name string) error

// operate calls the rendezvous about one node or one pool.
func (o *options) operate(ctx context.Context, args []string, did string, node, pool operation) error {
	if len(args) != 1 {
		return wrongUsage("name one node or pool, not %d", len(args))
	}
	r, err := o.connect()
	if err != nil {
		return err
	}
	defer r.close()
	api, cluster := r.any, r.Cluster
	report, err := api.Status(ctx)
	if err != nil {
		return err
	}
	meant, err := subjectOf(args[0], cluster, report)
	if err != nil {
		return err
	}
	do := node
	if meant.pool {
		do = pool
	}
	if err := do(api, ctx, meant.name); err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: %s is %s\n", meant, did)
	if did == revoked && meant.isControlPlane(cluster) {
		fmt.Fprintf(o.stderr, "gen: take %s out of the spec and run gen before further machines boot: whoever has its key can still "+
			"answer them at its address\n", meant.name)
	}
	return nil
}

// subject is the node or pool that an operator means.
type subject struct {
	name string
	pool bool
}

func (s subject) String() string {
	if s.pool {
		return "pool " + s.name
	}
	return "node " + s.name
}

// isControlPlane reports whether the subject is a control plane of the spec.
func (s subject) isControlPlane(cluster *spec.Cluster) bool {
	return !s.pool && slices.ContainsFunc(cluster.ControlPlanes(), func(n *spec.Node) bool { return n.Name.V == s.name })
}

// subjectOf finds the node or pool that an operator means: by its folder in the output, or by a name that the spec or
// the rendezvous knows. The rendezvous would accept any other name too, and nothing would happen.
func subjectOf(argument string, cluster *spec.Cluster, report rendezvous.StatusReport) (subject, error) {
	for _, pool := range []bool{false, true} {
		if name, isFolder := strings.CutPrefix(argument, layout.Machine(pool, "")); isFolder {
			return subject{name, pool}, nil
		}
	}
	known := map[subject]bool{}
	for _, t := range cluster.Targets() {
		known[subject{t.Name.V, t.Pool != nil}] = true
	}
	for _, n := range report.Nodes {
		known[subject{n.Name, false}] = true
	}
	for _, p := range report.Pools {
		known[subject{p.Name, true}] = true
	}
	node, pool := subject{argument, false}, subject{argument, true}
	switch {
	case known[node] && known[pool]:
		return subject{}, fmt.Errorf("%s is the name of a node and of a pool: write %s or %s", argument,
			layout.Machine(false, argument), layout.Machine(true, argument))
	case known[node]:
		return node, nil
	case known[pool]:
		return pool, nil
	}
	var names []string
	for s := range known {
		names = append(names, s.name)
	}
	slices.Sort(names)
	meant := ""
	if near := problem.Nearest(argument, names); near != "" {
		meant = fmt.Sprintf(", did you mean %s?", near)
	}
	return subject{}, fmt.Errorf("neither the spec nor the rendezvous knows a node or pool %s%s (one that left the spec before "+
		"a machine came with its document: write %s or %s)",
		argument, meant, layout.Machine(false, argument), layout.Machine(true, argument))
}
