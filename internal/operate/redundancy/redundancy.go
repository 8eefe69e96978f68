// Package redundancy finds out whether a cluster works without one of its control planes, for gen remove and gen drain.
// Start reading at ReadOthers.
package redundancy

import (
	"context"

	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// ReadOthers returns the other control planes that are healthy, and the voting members of etcd. A control plane under
// maintenance does not count as healthy, because it may go off at any time.
func ReadOthers(ctx context.Context, c *rolling.ControlPlane, leaving *session.Node) (healthy session.Nodes, voters []string, err error) {
	for _, n := range c.Nodes().ControlPlanes() {
		if n == leaving || c.RefreshNode(ctx, n) != nil || n.IsKubeletUnreachable() || n.IsUnderMaintenance() {
			continue
		}
		h, unreachable := c.ReadHealth(ctx, n, 10*c.PollInterval)
		if unreachable != nil || !h.APIIsReady || h.EtcdProblem != "" {
			continue
		}
		healthy = append(healthy, n)
		if len(voters) == 0 {
			voters = votingMemberNames(h.Members)
			err = h.MemberListErr
		}
	}
	return healthy, voters, err
}

func votingMemberNames(members []rolling.EtcdMember) (names []string) {
	for _, member := range members {
		if !member.IsLearner {
			names = append(names, member.Name)
		}
	}
	return names
}
