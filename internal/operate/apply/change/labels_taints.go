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

// A Node is stored in etcd, but a machine's record is on its disk, so a restore rolls back only the Node. Each Node
// therefore has an annotation with a copy of its last-applied labels and taints. While this copy matches the record,
// any other difference on the Node is a manual edit. Otherwise the spec's labels and taints are applied again.
const (
	// AppliedAnnotation is the Node annotation with the copy of the last-applied labels and taints.
	AppliedAnnotation = "muster-applied"
	// FirstBootAnnotation lists the names of the labels and taints with which the Node was created. Earlier releases,
	// and machines without a record, do not write it.
	FirstBootAnnotation = "muster-first-boot"
	// nodeCopyKey is the record key that shows whether AppliedAnnotation was written to the Node. Records of earlier
	// releases lack this key.
	nodeCopyKey = "nodeCopy"
	// These are the values of nodeCopyKey. nodeCopyMissing means that the Node has only the labels and taints of the
	// first boot.
	nodeCopyMissing, nodeCopyWritten = "none", "given"
	// formerLabelsAndTaintsKey is the record key for the labels and taints that were removed from the spec, and that a
	// restore may bring back.
	formerLabelsAndTaintsKey = "nodeFormer"
	// observedNodeKey is the key of the Node's JSON in an ObservedState.
	observedNodeKey = "node"
)

// AddNode stores the machine's Node in the observed state, so that Compare can check its labels and taints.
func (s ObservedState) AddNode(node kubeapi.Node) error {
	text, err := json.Marshal(node)
	s[observedNodeKey] = string(text)
	return err
}

func isLabelOrTaintKey(key string) bool {
	return strings.HasPrefix(key, "label:") || strings.HasPrefix(key, "taint:")
}

// startupTaintPattern matches taints that a controller removes once it is ready, such as
// node.cilium.io/agent-not-ready.
var startupTaintPattern = regexp.MustCompile(`^taint:.*(not-?ready|uninitialized|unregistered|startup)`)

func isStartupTaint(key string) bool { return startupTaintPattern.MatchString(key) }

// kubeadmLabelAndTaintKeys are the taint and the label that kubeadm's documentation tells users to remove, so that a
// control plane can run workloads.
var kubeadmLabelAndTaintKeys = []string{"taint:node-role.kubernetes.io/control-plane:NoSchedule",
	"label:node.kubernetes.io/exclude-from-external-load-balancers"}

// LabelsAndTaintsJSON returns a record's labels and taints as JSON, which is the value of AppliedAnnotation.
func (r Record) LabelsAndTaintsJSON() string {
	marks := maps.Clone(r)
	maps.DeleteFunc(marks, func(key, value string) bool { return !isLabelOrTaintKey(key) || value == "" })
	text, _ := json.Marshal(marks) // encoding a map of strings cannot fail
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

// rebaseLabelsAndTaints uses the Node's live labels and taints as the last-applied ones, if the machine's record does
// not describe this Node. That happens after a restore, or after the Node was registered again.
func (m *MachineDiff) rebaseLabelsAndTaints(node kubeapi.Node) {
	given := node.Metadata.Annotations[AppliedAnnotation]
	isOfFirstBoot := !m.isNodeOlderThanMachine(node) && !m.wasNodeRegisteredAgain(node)
	if given == m.LastApplied.LabelsAndTaintsJSON() || (given == "" && m.LastApplied[nodeCopyKey] == nodeCopyMissing && isOfFirstBoot) {
		return
	}
	isRestored := given != "" || m.LastApplied[nodeCopyKey] == nodeCopyWritten
	var copied Record
	// Ignore the error: most Nodes lack the annotation, and a damaged one only leaves old labels in place.
	_ = json.Unmarshal([]byte(given), &copied)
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

// addDesiredJoinLabels adds to Desired the labels that kubeadm and the rendezvous set when a node joins, and that no
// spec has to list. A label is added only if the Node has lost it, or if the record already has a value for it.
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

// maxClockSkew is the tolerated difference between the clocks of a machine and an API server.
const maxClockSkew = 5 * time.Second

// isNodeOlderThanMachine reports whether the Node was created before kubeadm started on the machine. That happens
// after a restore, if the machine has replaced another one since the backup.
func (m *MachineDiff) isNodeOlderThanMachine(node kubeapi.Node) bool {
	return m.nodeCreationDelay(node, "kubeadm-began") < -maxClockSkew
}

// wasNodeRegisteredAgain reports whether the kubelet has recreated the Node, which then has only the labels that a
// kubelet may set. That happens after kubectl delete node, or after restoring a backup from before the machine joined.
func (m *MachineDiff) wasNodeRegisteredAgain(node kubeapi.Node) bool {
	return m.nodeCreationDelay(node, "kubeadm-ended") > maxClockSkew
}

// nodeCreationDelay returns the time from an observed Unix timestamp of the machine to the creation of its Node. It
// returns 0 if either time is unknown, as for a machine that was joined manually.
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

// RecordLabelsAndTaints updates LastApplied with the given label and taint differences, and records that the Node gets
// AppliedAnnotation.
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
