package operate

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/base/problem"
)

// checkCanChangeMembers returns an error if a reachable control plane runs a rendezvous that is too old to revoke,
// reopen or remove a node safely. Such a rendezvous neither protects the store's quorum, nor lifts the policy against
// a removed machine. Both came with StatusReport.GuardsQuorum, in release 87d275a7.
//
// It does not demand the newest rendezvous, nor an answer from every control plane, because a revocation is urgent.
func (c *Cluster) checkCanChangeMembers(ctx context.Context) error {
	reports, failures := c.queryAllStores(ctx)
	var outdated []controlPlaneClient
	var names []string
	for i, p := range c.clients {
		if failures[i] == nil && !reports[i].GuardsQuorum {
			outdated = append(outdated, p)
			names = append(names, p.String())
		}
	}
	switch len(outdated) {
	case 0:
		return nil
	case 1:
		return errors.New(c.rendezvousUpdateHint(outdated[0]))
	}
	return fmt.Errorf("%s\n  Also update %s", c.rendezvousUpdateHint(outdated[0]), problem.Names(names[1:]))
}

// rendezvousUpdateHint returns instructions for replacing an outdated rendezvous binary on a control plane. It also
// gives the manual way, because gen apply needs Kubernetes 1.31, and may refuse a damaged cluster.
func (c *Cluster) rendezvousUpdateHint(p controlPlaneClient) string {
	architecture, login := "amd64", "root"
	for _, t := range c.Targets() {
		if t.IsControlPlane() && (p.node == nil || t.Name.V == p.node.Name.V) {
			architecture = t.Architecture.V
			if len(t.Users.Items) > 0 {
				login = t.Users.Items[0].Name.V
			}
		}
	}
	return fmt.Sprintf(`%s runs the rendezvous of an earlier release, which cannot do this.
  Update it with %s. If that is not possible, copy the new binary; the cluster keeps running:
    %s rendezvous %s >rendezvous && scp rendezvous %s@%s:
    ssh %[5]s@%[6]s 'sudo install rendezvous $(ls /usr/local/bin/rendezvous /opt/bin/rendezvous 2>/dev/null) && `+
		`sudo systemctl restart muster-rendezvous'
  See docs/operate/upgrade.md, "Update the rendezvous"`, p, c.options.Hints.Quoted("apply"), c.options.Self, architecture, login, p.host)
}
