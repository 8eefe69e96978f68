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
	*request
	*cluster
	// all are the cluster's Nodes, and readings has one entry for each of them.
	all      session.Nodes
	readings []*nodeState
	// machines are those that this run may change.
	machines []*machine
	jobs     *jobBuilder
	// onlyUsers is true if the run leaves all else to a later one.
	onlyUsers bool
}

func newSurvey(asked *request, found *cluster, readings []*nodeState) *clusterState {
	return &clusterState{request: asked, cluster: found, all: session.NodesOf(readings), readings: readings,
		jobs: &jobBuilder{asked, found}}
}

// nodeState is the result of a look at a Node.
type nodeState struct {
	*session.Node
	// machine is nil if it was not compared. If the run was to change it, trouble says why.
	machine *machine
	trouble error
}

// machine is a Node that was compared with its plan.
type machine struct {
	*session.Node
	*change.Machine
	// firstBoot is nil if it has ended.
	firstBoot *firstBoot
	updates   updates
	// pods are those that a drain would move. They are read only if the taints alone show no other place for them.
	pods []kubeapi.Pod
	work
}

func machinesOf(readings []*nodeState) (compared []*machine) {
	for _, n := range readings {
		if n.machine != nil {
			compared = append(compared, n.machine)
		}
	}
	return compared
}

func (s *clusterState) comparedPlanes() []*machine {
	return pick.Where(machinesOf(s.readings), func(m *machine) bool { return m.IsControlPlane })
}

// founder returns the control plane whose first boot is nearest to that of the cluster.
func (s *clusterState) founder() *machine {
	planes := s.comparedPlanes()
	if i := slices.IndexFunc(planes, func(m *machine) bool { return m.Observed.Founded() }); i >= 0 {
		return planes[i]
	}
	return slices.MinFunc(planes, func(a, b *machine) int {
		return strings.Compare(a.Object.Metadata.CreationTimestamp, b.Object.Metadata.CreationTimestamp)
	})
}

// hasAllPlanes reports whether the run may change what all machines share.
func (s *clusterState) hasAllPlanes() bool {
	return !slices.ContainsFunc(s.readings, func(n *nodeState) bool {
		return n.IsControlPlane && n.trouble == nil && !slices.Contains(s.machines, n.machine)
	})
}

const needsAllPlanes = "that needs a run in which all control planes take part"

// lacks reports whether the binary of kubeadm or of the kubelet on the machine's disk has another version.
func (m *machine) lacks(program string, version kube.Version) bool {
	return session.ExtractVersion(m.Observed[program]) != version
}
