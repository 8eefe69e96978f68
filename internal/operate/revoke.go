package operate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/outdir/layout"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
)

// Reopen lets a machine join once more with the user-data of a node, or makes a revoked pool's valid again. force takes a
// node out of the cluster although it is Ready.
func (c *Cluster) Reopen(ctx context.Context, name string, force bool) (Subject, error) {
	meant, _, err := c.find(ctx, name)
	switch {
	case err != nil:
		return meant, err
	case meant.Pool:
		return meant, c.any.ReopenPool(ctx, meant.Name)
	}
	return meant, c.any.Reopen(ctx, meant.Name, force)
}

// Revoke revokes the credential of a node or a pool. all has the folders of all that are revoked now.
func (c *Cluster) Revoke(ctx context.Context, name string) (meant Subject, all []string, err error) {
	meant, report, err := c.find(ctx, name)
	if err != nil {
		return meant, nil, err
	}
	all = append(revokedIn(report), meant.Folder())
	if meant.Pool {
		return meant, all, c.any.RevokePool(ctx, meant.Name)
	}
	if err := c.checkQuorum(ctx, meant.Name, report); err != nil {
		return meant, nil, err
	}
	return meant, all, c.any.RevokeNode(ctx, meant.Name)
}

func revokedIn(report rendezvous.StatusReport) (folders []string) {
	for _, n := range report.Nodes {
		if n.Revoked && credential.CheckName(n.Name) == nil { // the names go into the spec
			folders = append(folders, layout.MachineDir(false, n.Name))
		}
	}
	for _, p := range report.Pools {
		if p.Revoked && credential.CheckName(p.Name) == nil {
			folders = append(folders, layout.MachineDir(true, p.Name))
		}
	}
	return folders
}

func (c *Cluster) find(ctx context.Context, name string) (Subject, rendezvous.StatusReport, error) {
	report, err := c.readStore(ctx)
	if err != nil {
		return Subject{}, report, err
	}
	meant, err := subjectOf(name, c.Cluster, report)
	return meant, report, err
}

// Subject is the node or pool that an operator means.
type Subject struct {
	Name string
	Pool bool
}

func (s Subject) String() string {
	if s.Pool {
		return "pool " + s.Name
	}
	return "node " + s.Name
}

// Folder is the subject's name in the output and in spec.revoked.
func (s Subject) Folder() string { return layout.MachineDir(s.Pool, s.Name) }

// IsControlPlane reports whether the subject is a control plane of the spec.
func (s Subject) IsControlPlane(cluster *spec.Cluster) bool {
	return !s.Pool && slices.ContainsFunc(cluster.ControlPlanes(), func(n *spec.Node) bool { return n.Name.V == s.Name })
}

// subjectOf finds the node or pool that an operator means: by its folder in the output, or by a name that the spec or
// the rendezvous knows. The rendezvous would accept any other name too, and nothing would happen.
func subjectOf(argument string, cluster *spec.Cluster, report rendezvous.StatusReport) (Subject, error) {
	for _, pool := range []bool{false, true} {
		if name, isFolder := strings.CutPrefix(argument, layout.MachineDir(pool, "")); isFolder {
			return Subject{name, pool}, nil
		}
	}
	known := map[Subject]bool{}
	for _, t := range cluster.Targets() {
		known[Subject{t.Name.V, t.Pool != nil}] = true
	}
	for _, n := range report.Nodes {
		known[Subject{n.Name, false}] = true
	}
	for _, p := range report.Pools {
		known[Subject{p.Name, true}] = true
	}
	node, pool := Subject{argument, false}, Subject{argument, true}
	switch {
	case known[node] && known[pool]:
		return Subject{}, fmt.Errorf("%s is the name of a node and of a pool: use %s or %s", argument,
			layout.MachineDir(false, argument), layout.MachineDir(true, argument))
	case known[node]:
		return node, nil
	case known[pool]:
		return pool, nil
	}
	var names []string
	for s := range known {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	meant := ""
	if near := problem.Nearest(argument, names); near != "" {
		meant = fmt.Sprintf(", did you mean %s?", near)
	}
	return Subject{}, fmt.Errorf("neither the spec nor the rendezvous knows a node or pool %s%s (if it was removed from the spec before a "+
		"machine booted with it, use %s or %s)", argument, meant, layout.MachineDir(false, argument), layout.MachineDir(true, argument))
}
