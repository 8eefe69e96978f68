package health

import (
	"slices"
	"strings"
)

// NodeFault is the reason why a Node is NotReady. It determines which commands can still work on the machine.
type NodeFault string

const (
	// FaultSilent means that the kubelet has stopped reporting. Nothing reaches the machine through the API.
	FaultSilent NodeFault = "silent"
	// FaultRuntime means that the container runtime fails. The kubelet serves the journal, but starts no pod.
	FaultRuntime NodeFault = "runtime"
	// FaultCNI means that the CNI plugin is not ready. Pods in the host network, such as gen's, still start.
	FaultCNI   NodeFault = "cni"
	FaultOther NodeFault = "other"
)

// runtimeErrors are the messages with which the kubelet stops starting pods. Source: runtimeErrors in
// pkg/kubelet/runtime.go of Kubernetes 1.37. The list omits "status check may not have completed yet", which each
// kubelet may report just after its start.
var runtimeErrors = []string{"container runtime is down", "container runtime not ready", "PLEG is not healthy: pleg was last seen"}

// ReadyCondition is the condition Ready of a Node.
type ReadyCondition struct{ Status, Message string }

// Fault returns why the Node is NotReady, or "" if it is Ready.
func (r ReadyCondition) Fault() NodeFault {
	switch {
	case r.Status == "True":
		return ""
	case r.Status != "False":
		return FaultSilent
	case slices.ContainsFunc(runtimeErrors, func(text string) bool { return strings.Contains(r.Message, text) }):
		return FaultRuntime
	case strings.Contains(r.Message, "NetworkReady=false"):
		return FaultCNI
	}
	return FaultOther
}

// Cause returns the reason why the Node is NotReady, as a clause for a message.
func (r ReadyCondition) Cause() string {
	switch fault := r.Fault(); {
	case fault == FaultSilent:
		return "its kubelet is silent"
	case fault == FaultCNI:
		_, detail, _ := strings.Cut(r.Message, "message:")
		return strings.TrimSuffix("its CNI plugin is not ready: "+truncateMessage(detail), ": ")
	case r.Message == "":
		return "its kubelet gives no reason"
	}
	return truncateMessage(strings.Trim(r.Message, "[]"))
}

// Advice returns the next steps for a NotReady node. logsCommand is the command that prints the machine's journal, or
// "" if its kubelet has no log query.
func (r ReadyCondition) Advice(node, logsCommand string) string {
	if r.Fault() == FaultSilent {
		return "power it on, or see journalctl -u kubelet there"
	}
	if logsCommand == "" {
		logsCommand = "journalctl there"
	}
	switch r.Fault() {
	case FaultRuntime:
		return "no pod can start there: see " + logsCommand + ", and restart the runtime or the machine through its console or SSH"
	case FaultCNI:
		return "see kubectl get pods -A --field-selector spec.nodeName=" + node + ", and " + logsCommand
	}
	return "see " + logsCommand
}
