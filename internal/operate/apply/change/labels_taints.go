package change

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

// A Node is in etcd, and a machine's record on its disk, so a restore takes only one of them back. A Node therefore has
// its own copy of the labels and taints that it was given. While the two agree, whatever else the Node has is an edit
// by hand. Otherwise it gets those of the spec again.
const (
	// AppliedAnnotation has the copy.
	AppliedAnnotation = "muster-applied"
	// FirstBootAnnotation has the names of the labels and taints that the Node was made with. Earlier releases, and
	// machines without a record, write none.
	FirstBootAnnotation = "muster-first-boot"
	// nodeCopyKey says in a record whether the Node was given a copy. Records of earlier releases lack it.
	nodeCopyKey = "nodeCopy"
	// nodeCopyMissing is its value while the Node has only the labels and taints of the first boot.
	nodeCopyMissing, nodeCopyWritten = "none", "given"
	// formerLabelsAndTaintsKey has the labels and taints that have left the spec, and that a restore may bring back.
	formerLabelsAndTaintsKey = "nodeFormer"
	// observedNodeKey has the Node among the answers of a machine.
	observedNodeKey = "node"
)

// AddNode lets Compare see the labels and taints that the machine's Node has.
func (s ObservedState) AddNode(node kubeapi.Node) error {
	text, err := json.Marshal(node)
	s[observedNodeKey] = string(text)
	return err
}

func isLabelOrTaintKey(key string) bool {
	return strings.HasPrefix(key, "label:") || strings.HasPrefix(key, "taint:")
}

// startupTaintPattern matches taints that a controller removes when it is ready, such as node.cilium.io/agent-not-ready.
var startupTaintPattern = regexp.MustCompile(`^taint:.*(not-?ready|uninitialized|unregistered|startup)`)

func isStartupTaint(key string) bool { return startupTaintPattern.MatchString(key) }

// kubeadmLabelAndTaintKeys are those that kubeadm's manual tells people to remove from a control plane that is to run pods.
var kubeadmLabelAndTaintKeys = []string{"taint:node-role.kubernetes.io/control-plane:NoSchedule",
	"label:node.kubernetes.io/exclude-from-external-load-balancers"}

// LabelsAndTaintsJSON returns the labels and taints of a record, as the value of AppliedAnnotation.
func (r Record) LabelsAndTaintsJSON() string {
	marks := maps.Clone(r)
	maps.DeleteFunc(marks, func(key, value string) bool { return !isLabelOrTaintKey(key) || value == "" })
	text, _ := json.Marshal(marks) // strings always encode
	return string(text)
}

func (m *MachineDiff) loadLabelsAndTaints() error {
	if m.Observed[observedNodeKey] == "" {
		return nil
	}
	var node kubeapi.Node
	if err := json.Unmarshal([]byte(m.Observed[observedNodeKey]), &node); err != nil {
		return err
	}
	m.liveLabelsAndTaints = Record{}
	for key, value := range node.Metadata.Labels {
		m.liveLabelsAndTaints["label:"+key] = "=" + value
	}
	for _, t := range node.Spec.Taints {
		m.liveLabelsAndTaints["taint:"+t.Key+":"+t.Effect] = "=" + t.Value
	}
	m.rebaseLabelsAndTaints(node)
	m.addDesiredJoinLabels(node)
	return nil
}

// rebaseLabelsAndTaints makes the Node's own labels and taints the base, if it is not the one that the record describes.
func (m *MachineDiff) rebaseLabelsAndTaints(node kubeapi.Node) {
	given := node.Metadata.Annotations[AppliedAnnotation]
	isOfFirstBoot := !m.isNodeOlderThanMachine(node) && !m.wasNodeRegisteredAgain(node)
	if given == m.LastApplied.LabelsAndTaintsJSON() || (given == "" && m.LastApplied[nodeCopyKey] == nodeCopyMissing && isOfFirstBoot) {
		return
	}
	isRestored := given != "" || m.LastApplied[nodeCopyKey] == nodeCopyWritten
	var copied Record
	_ = json.Unmarshal([]byte(given), &copied) // most Nodes have none, and a damaged copy only leaves old labels in place
	former := strings.Fields(m.LastApplied[formerLabelsAndTaintsKey])
	if given == "" && m.isNodeOlderThanMachine(node) {
		former = append(former, strings.Fields(node.Metadata.Annotations[FirstBootAnnotation])...)
	}
	for _, key := range append(sortedKeys(m.LastApplied, m.Desired, copied), former...) {
		wasRemoved := m.liveLabelsAndTaints[key] == "" &&
			(isStartupTaint(key) || (!isRestored && slices.Contains(kubeadmLabelAndTaintKeys, key)))
		if isLabelOrTaintKey(key) && !wasRemoved {
			m.LastApplied[key] = m.liveLabelsAndTaints[key]
		}
	}
	if !isRestored {
		delete(m.LastApplied, nodeCopyKey)
	}
}

// addDesiredJoinLabels is for the labels that kubeadm and the rendezvous set once, and that no spec has to name. They become
// a part of the record only when the Node has lost them, or the spec had a value of its own.
func (m *MachineDiff) addDesiredJoinLabels(node kubeapi.Node) {
	labels := map[string]string{rendezvous.WorkerLabel: ""}
	if m.Plan.Target.IsControlPlane() {
		labels = map[string]string{kubeapi.ControlPlaneLabel: ""}
	} else if m.Plan.Config.Pool {
		labels[rendezvous.PoolLabel] = m.Plan.Config.Name
	}
	hasLostThem := node.Metadata.Annotations[AppliedAnnotation] == "" && m.wasNodeRegisteredAgain(node)
	for name, value := range labels {
		key := "label:" + name
		if (hasLostThem && m.liveLabelsAndTaints[key] == "") || m.LastApplied[key] != "" {
			m.Desired[key] = cmp.Or(m.Desired[key], "="+value)
		}
	}
}

// maxClockSkew is how far the clocks of a machine and an API server may differ.
const maxClockSkew = 5 * time.Second

// isNodeOlderThanMachine is true after a restore, for a machine that has replaced another one since the backup.
func (m *MachineDiff) isNodeOlderThanMachine(node kubeapi.Node) bool {
	return m.nodeCreationDelay(node, "kubeadm-began") < -maxClockSkew
}

// wasNodeRegisteredAgain is true if the kubelet has made the Node anew, with only the labels that it may set. That follows
// kubectl delete node, and the restore of a backup from before the machine has joined.
func (m *MachineDiff) wasNodeRegisteredAgain(node kubeapi.Node) bool {
	return m.nodeCreationDelay(node, "kubeadm-ended") > maxClockSkew
}

// nodeCreationDelay returns the time from a moment that the machine has answered to the creation of its Node. It is 0 if one
// of them is unknown, as for a machine that was joined by hand.
func (m *MachineDiff) nodeCreationDelay(node kubeapi.Node, answer string) time.Duration {
	created, err := time.Parse(time.RFC3339, node.Metadata.CreationTimestamp)
	if err != nil {
		return 0
	}
	first, _, _ := strings.Cut(m.Observed[answer], "\n")
	moment, err := strconv.ParseInt(first, 10, 64)
	if err != nil {
		return 0
	}
	return created.Sub(time.Unix(moment, 0))
}

// RecordLabelsAndTaints writes into the base that the Node gets these differences, and a copy of its labels and taints.
func (m *MachineDiff) RecordLabelsAndTaints(differences []Difference) {
	former := strings.Fields(m.LastApplied[formerLabelsAndTaintsKey])
	for _, d := range differences {
		m.LastApplied[d.Key] = d.New
		former = pick.Without(former, []string{d.Key})
		if d.New == "" {
			former = append(former, d.Key)
		}
	}
	m.LastApplied[formerLabelsAndTaintsKey] = strings.Join(former, " ")
	m.LastApplied[nodeCopyKey] = nodeCopyWritten
}
