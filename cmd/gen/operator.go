package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/provision/vm/local"
)

func (o *options) reopen() *cobra.Command {
	force := false
	c := &cobra.Command{
		Use:   "reopen -spec cluster.yaml NODE|POOL",
		Short: "Let a machine with the boot config of NODE join again, after it was reinstalled",
		Long: `reopen lets a machine that was reinstalled join once more with its boot config. First it removes what the cluster still has
of the node: its tokens, its Node object and, for a control plane, its members of etcd and of the rendezvous' store. No
other node is touched. Switch the machine off first: a node that is still Ready after 70 seconds is refused.

NODE is a name of the spec, or the name that a machine of a pool has in the cluster. POOL is a pool that was revoked:
machines can join with its boot config again. In a restored cluster, reopen also admits a control plane that is added later.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the rendezvous refused or did not answer, or nobody knows the name.`,
		ValidArgsFunction: o.completeMachines,
		RunE: func(c *cobra.Command, args []string) error {
			return o.about(args, local.Virtual, func(r *operate.Cluster) error {
				if !force {
					err := r.AwaitNotReady(c.Context(), args[0], func(limit time.Duration) {
						o.say(fmt.Sprintf("waiting up to %s for %s to be NotReady; its machine has to be off", limit, args[0]))
					})
					if err != nil {
						return err
					}
				}
				meant, err := r.Reopen(c.Context(), args[0], force)
				if err != nil {
					return err
				}
				fmt.Fprintf(o.stderr, "gen: %s is reopened\n", meant)
				if !r.IsLocal() {
					o.say("boot it with a new boot config from " + o.command("render") + ": an old one brings back what has left the spec")
				}
				o.listRevoked(r, nil, []string{meant.Folder()})
				return o.printChange(r, object{"reopened": meant.Name})
			})
		},
	}
	o.clusterFlags(c)
	c.Flags().BoolVar(&force, "force", false, "take a node out of the cluster although it is Ready")
	return c
}

func (o *options) revoke() *cobra.Command {
	c := &cobra.Command{
		Use:   "revoke -spec cluster.yaml NODE|POOL",
		Short: "Revoke the credential of a node or pool whose boot config has leaked",
		Long: `revoke invalidates the credential of one node or one pool: no machine joins with it any more, until gen reopen. A node
that has joined stays in the cluster until gen remove; a control plane also leaves the store of the rendezvous.
No other node is touched. A control plane that the store needs for its quorum is refused: revoke those that are off first.

It writes all revoked names into the spec, under revoked, so that a restore or a new store refuses them too. gen reopen
takes a name out again. With -local the spec stays as it is.

A node or pool that has left the spec is still known by its name if a machine came with its boot config. Else name it by its
folder, as gen diff does: nodes/NODE or pools/POOL.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 the rendezvous refused or did not answer, or nobody knows the name.`,
		ValidArgsFunction: o.completeMachines,
		RunE: func(c *cobra.Command, args []string) error {
			return o.about(args, local.Unnamed, func(r *operate.Cluster) error {
				meant, all, err := r.Revoke(c.Context(), args[0])
				if err != nil {
					return err
				}
				fmt.Fprintf(o.stderr, "gen: %s is revoked\n", meant)
				o.listRevoked(r, all, nil)
				if meant.IsControlPlane(r.Cluster) {
					fmt.Fprintf(o.stderr, "gen: take %s out of the spec and run %s before further machines boot: whoever has its key "+
						"can still answer them at its address\n", meant.Name, o.command("render"))
				}
				return o.printChange(r, object{"revoked": meant.Name})
			})
		},
	}
	o.clusterFlags(c)
	return c
}

// listRevoked keeps the spec's list in step with the real cluster. The cluster is changed already, so a failure is a warning.
func (o *options) listRevoked(r *operate.Cluster, add, remove []string) {
	if r.IsLocal() {
		return
	}
	file, err := o.project().ListRevoked(r.Cluster, add, remove)
	if err != nil {
		fmt.Fprintf(o.stderr, "gen: warning: %v, because a restore goes by that list\n", err)
	} else if file != "" {
		fmt.Fprintf(o.stderr, "gen: %s has a new list under revoked: commit it, because a restore goes by that list\n", file)
	}
}

// about connects for a command about one node or one pool.
func (o *options) about(args []string, usual local.Target, do func(*operate.Cluster) error) error {
	if len(args) == 0 {
		return wrongUsage("name a node or pool")
	}
	if len(args) > 1 {
		return wrongUsage("name one node or pool, not %d", len(args))
	}
	r, err := o.connectToChange(usual)
	if err != nil {
		return err
	}
	defer r.Close()
	return do(r)
}

// printChange prints the result of a command that has changed a cluster, and says in it which cluster that is.
func (o *options) printChange(r *operate.Cluster, result object) error {
	result["cluster"] = r.Metadata.Name.V
	result["local"] = r.IsLocal()
	return o.printResult(result)
}
