package session

import (
	"slices"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// IsUnderMaintenance reports whether gen drain has taken the machine out of service, so that it may go off at any time.
func (n *Node) IsUnderMaintenance() bool {
	marks := n.Object.Metadata.Annotations
	return marks[rendezvous.MaintenanceAnnotation] != "" && n.Object.Spec.Unschedulable && marks[rendezvous.CordonAnnotation] == ""
}

// IsInService reports whether the Node is Ready, and is not under maintenance.
func (n *Node) IsInService() bool { return n.Object.IsReady() && !n.IsUnderMaintenance() }

// isProblemInService reports whether a finding has the level Broken, and is not about a machine under maintenance.
func (s *Session) isProblemInService(f health.Finding) bool {
	isExcused := func(n *Node) bool { return n.Name == f.Machine && n.IsUnderMaintenance() }
	return isBrokenFinding(f) && !slices.ContainsFunc(s.Nodes(), isExcused)
}
