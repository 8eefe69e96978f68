package apply

import (
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// clusterState is what a run has found in the cluster.
type clusterState struct {
	*runRequest
	*clusterWideState
	// allNodes are the cluster's Nodes, and readings has one entry for each of them.
	allNodes   session.Nodes
	nodeStates []*nodeState
	// machines are those that this run may change.
	machines []*comparedMachine
	jobs     *jobBuilder
	// onlyUsers is true if the run leaves all else to a later one.
	onlyUsers bool
}

func newClusterState(asked *runRequest, found *clusterWideState, nodeStates []*nodeState) *clusterState {
	return &clusterState{runRequest: asked, clusterWideState: found, allNodes: session.NodesOf(nodeStates), nodeStates: nodeStates,
		jobs: &jobBuilder{asked, found}}
}

// nodeState is the result of a look at a Node.
type nodeState struct {
	*session.Node
	// machine is nil if it was not compared. If the run was to change it, trouble says why.
	machine *comparedMachine
	err     error
}

// comparedMachine is a Node that was compared with its plan.
type comparedMachine struct {
	*session.Node
	*change.MachineDiff
	// firstBoot is nil if it has ended.
	firstBoot *unfinishedFirstBoot
	updates   osUpdates
	// pods are those that a drain would move. They are read only if the taints alone show no other place for them.
	pods []kubeapi.Pod
	machineWork
}

func comparedMachines(nodeStates []*nodeState) (compared []*comparedMachine) {
	for _, n := range nodeStates {
		if n.machine != nil {
			compared = append(compared, n.machine)
		}
	}
	return compared
}

func (s *clusterState) comparedControlPlanes() []*comparedMachine {
	return pick.Where(comparedMachines(s.nodeStates), func(m *comparedMachine) bool { return m.IsControlPlane })
}

// founder returns the control plane whose first boot is nearest to that of the cluster.
func (s *clusterState) founder() *comparedMachine {
	controlPlanes := s.comparedControlPlanes()
	if i := slices.IndexFunc(controlPlanes, func(m *comparedMachine) bool { return m.Observed.RanKubeadmInit() }); i >= 0 {
		return controlPlanes[i]
	}
	return slices.MinFunc(controlPlanes, func(a, b *comparedMachine) int {
		return strings.Compare(a.Object.Metadata.CreationTimestamp, b.Object.Metadata.CreationTimestamp)
	})
}

// hasAllControlPlanes reports whether the run may change what all machines share.
func (s *clusterState) hasAllControlPlanes() bool {
	return !slices.ContainsFunc(s.nodeStates, func(n *nodeState) bool {
		return n.IsControlPlane && n.err == nil && !slices.Contains(s.machines, n.machine)
	})
}

const needsAllControlPlanesHint = "that needs a run in which all control planes take part"

// lacksBinaryVersion reports whether the binary of kubeadm or of the kubelet on the machine's disk has another version.
func (m *comparedMachine) lacksBinaryVersion(program string, version kube.Version) bool {
	return session.ExtractVersion(m.Observed[program]) != version
}
