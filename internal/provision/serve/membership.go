package serve

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/operate/status"
	"muster/internal/provision/serve/installer"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// removeFromCluster removes a node from the cluster before its disk is overwritten, because the rendezvous would
// otherwise reject the new installation. It refuses to erase a control plane that may still be an etcd member, because
// its disk may be the only way to regain quorum.
func (s *Server) removeFromCluster(ctx context.Context, m *trackedMachine, d installer.Decision) *installer.Refusal {
	s.mu.Lock()
	before := *m.installRecord
	s.mu.Unlock()
	if before.ReinstallID == "" || (before.InstallStarted && before.PreviousNodeRemoved) {
		return nil
	}
	view := s.Cluster.Look(ctx)
	refusal := s.checkDiskOfOtherControlPlane(m, d, view)
	if refusal != nil {
		return refusal
	}
	node := findRendezvousNode(view, m.name)
	isControlPlane := m.Target.IsControlPlane() || before.ControlPlaneMember || isControlPlaneMember(node)
	hasSystem := s.newInstallJob(m, before).IsNodeInstalledOn(m.name, d.Disk)
	if view.Failure != nil && before.mayBeControlPlane() && hasSystem {
		isControlPlane = true
	}
	wasIn := node.Closed || node.Machine != ""
	var err error
	switch {
	case view.Failure != nil:
		err = fmt.Errorf("the cluster does not answer: %w", view.Failure)
	case wasIn && node.Revoked: // reopening the node would undo the revocation
		err = fmt.Errorf("the credential of %s is revoked", m.name)
	case wasIn:
		_, err = s.Cluster.Reopen(ctx, m.name, true)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m.leftCluster = err == nil
	switch {
	case err == nil && wasIn:
		s.noticef("%s is taken out of the cluster, and may join again", m.name)
	case err == nil:
	case isControlPlane && s.reinstallsAllControlPlanes(view, !m.Installed && !m.Joined && !hasSystem):
	case isControlPlane && d.Erases:
		return &installer.Refusal{
			Cause: fmt.Sprintf("its disk is not erased, because %s may still be a member of etcd: %v", m.name, err),
			Fix: fmt.Sprintf("stop gen serve, and let the control planes start from their disks. When the cluster answers, run "+
				"%s, and then this command again. Only to give up the cluster with all its data, name every "+
				"control plane with -reinstall", s.Hints.Quoted("reopen", "-force", m.name)),
		}
	case wasIn || before.Installed || before.InstallStarted:
		s.noticef("%s cannot join again until %s succeeds: %v", m.name, s.Hints.Quoted("reopen", m.name), err)
	}
	return nil
}

// reinstallsAllControlPlanes reports whether -reinstall lists every control plane that may hold the cluster's data, so
// that there is no quorum to protect. isNew is true if the disk has never had an installation of this cluster. The
// caller holds the lock.
func (s *Server) reinstallsAllControlPlanes(view status.ClusterView, isNew bool) bool {
	controlPlanes := s.controlPlanes()
	for _, other := range controlPlanes {
		named := slices.Contains(s.Reinstall, other.name)
		switch {
		case other.isReinstalled() && other.PreviousNodeRemoved && other.Joined:
			return false // the control planes are replaced one by one, so the cluster survives
		case named:
		case isNew && other.WrittenDigest != "" && !other.Joined:
			// During the first installation, the other control plane is waiting for this one, and has no data yet.
		default:
			return false
		}
	}
	return !slices.ContainsFunc(view.Nodes, func(n rendezvous.Node) bool {
		inSpec := slices.ContainsFunc(controlPlanes, func(p *trackedMachine) bool { return p.name == n.Name })
		return isControlPlaneMember(n) && !inSpec
	})
}

func isControlPlaneMember(n rendezvous.Node) bool {
	return n.Role == credential.ControlPlane && n.Closed && !n.Revoked
}

// recordControlPlaneMembers records which nodes are control planes, for use when the cluster has lost quorum and
// cannot be asked. It includes nodes that were removed from the spec. The caller holds the lock.
func (s *Server) recordControlPlaneMembers(view status.ClusterView) {
	if view.Failure != nil {
		return
	}
	changed := false
	for key, r := range s.records {
		name, _, _ := strings.Cut(key, " ")
		member := isControlPlaneMember(findRendezvousNode(view, name))
		mayJoin := slices.ContainsFunc(s.controlPlanes(), func(controlPlane *trackedMachine) bool { return controlPlane.name == name })
		notControlPlane := !member && !mayJoin
		changed = changed || r.ControlPlaneMember != member || r.NotControlPlane != notControlPlane
		r.ControlPlaneMember = member
		r.NotControlPlane = notControlPlane
	}
	if !changed {
		return
	}
	err := s.saveRecords()
	if err != nil {
		s.noticef("gen cannot note which nodes are control planes: %v", err)
	}
}

// possibleControlPlaneNames returns the cluster's control planes. If the cluster is unreachable, it returns every node
// that may be one. The caller holds the lock.
func (s *Server) possibleControlPlaneNames(view status.ClusterView) (names []string) {
	for _, n := range view.Nodes {
		if isControlPlaneMember(n) {
			names = append(names, n.Name)
		}
	}
	if view.Failure == nil {
		return names
	}
	for key, r := range s.records {
		if r.mayBeControlPlane() {
			name, _, _ := strings.Cut(key, " ")
			names = append(names, name)
		}
	}
	for _, controlPlane := range s.controlPlanes() {
		names = append(names, controlPlane.name)
	}
	return names
}

// checkDiskOfOtherControlPlane refuses to erase a disk that holds a control plane with a different name, which happens
// after a node is renamed or two MAC addresses are swapped. That control plane would not be removed from the cluster.
func (s *Server) checkDiskOfOtherControlPlane(m *trackedMachine, d installer.Decision, view status.ClusterView) *installer.Refusal {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !d.Erases || s.reinstallsAllControlPlanes(view, false) {
		return nil
	}
	job := s.newInstallJob(m, *m.installRecord)
	for _, name := range s.possibleControlPlaneNames(view) {
		moved := slices.ContainsFunc(s.machines,
			func(other *trackedMachine) bool { return other.name == name && other.WrittenDigest != "" })
		if name == m.name || moved || !job.IsNodeInstalledOn(name, d.Disk) {
			continue
		}
		return &installer.Refusal{
			Cause: fmt.Sprintf("%s is not erased, because it has the system of the control plane %s, which may still be a member of etcd",
				d.Disk, name),
			Fix: fmt.Sprintf("check the mac of %s. If this machine is to stop being %s, remove that node first, "+
				"as docs/operate/nodes.md says "+
				`under "Remove a control plane"; if %[2]s runs on another machine now, fill this disk with zeros from a live system`,
				m.name, name),
		}
	}
	return nil
}

func (s *Server) controlPlanes() []*trackedMachine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(m *trackedMachine) bool { return !m.Target.IsControlPlane() })
}

// warnAboutControlPlaneReinstall explains the effect of -reinstall on the cluster, before any machine is erased. The
// caller holds the lock.
func (s *Server) warnAboutControlPlaneReinstall() {
	controlPlanes := s.controlPlanes()
	requested := slices.DeleteFunc(slices.Clone(controlPlanes), func(m *trackedMachine) bool { return m.ReinstallID == "" })
	for _, m := range requested {
		if mount := m.etcdMountPoint(); mount != "" {
			s.noticef("-reinstall does not erase the mount %s of %s, and kubeadm refuses the old etcd data on it: "+
				`see docs/boot/bare-metal.md, "Reinstall a node that has data disks"`, mount, m.name)
		}
	}
	switch {
	case len(requested) == 0, len(requested) == len(controlPlanes):
	case len(controlPlanes) == 2:
		s.noticef("one of two control planes has no quorum: if %s is in the cluster, run %s just before you "+
			"restart it, or its disk is not erased", requested[0].name, s.Hints.Quoted("reopen", "-force", requested[0].name))
	case len(requested) > 1:
		s.noticef("restart one control plane at a time, and wait until it is Ready: without quorum none is erased")
	}
}
