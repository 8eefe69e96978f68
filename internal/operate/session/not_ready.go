package session

import (
	"fmt"

	"muster/internal/rendezvous/health"
)

// ReadyCondition returns the Node's condition Ready, which says why the Node is NotReady.
func (n *Node) ReadyCondition() health.ReadyCondition {
	ready := n.Object.Status.Conditions.Find("Ready")
	return health.ReadyCondition{Status: ready.Status, Message: ready.Message}
}

// IsRuntimeDown reports whether the kubelet says that its container runtime fails. No pod starts on such a machine.
func (n *Node) IsRuntimeDown() bool { return n.ReadyCondition().Fault() == health.FaultRuntime }

// NotReadyError returns a Permanent error with the reason why a Node is NotReady, and the next steps.
func (s *Session) NotReadyError(n *Node) error {
	logsCommand := ""
	if ExtractVersion(n.Object.Status.NodeInfo.KubeletVersion).HasLogQuery() {
		logsCommand = s.Hints.Quoted("logs", n.Name)
	}
	ready := n.ReadyCondition()
	return Permanent(fmt.Errorf("it is not Ready: %s; %s", ready.Cause(), ready.Advice(n.Name, logsCommand)))
}
