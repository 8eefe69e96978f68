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
	// GivenAnnotation has the copy.
	GivenAnnotation = "muster-applied"
	// FirstBootAnnotation has the names of the labels and taints that the Node was made with. Earlier releases, and
	// machines without a record, write none.
	FirstBootAnnotation = "muster-first-boot"
	// copyKey says in a record whether the Node was given a copy. Records of earlier releases lack it.
	copyKey = "nodeCopy"
	// noCopyYet is its value while the Node has only the labels and taints of the first boot.
	noCopyYet, hasCopy = "none", "given"
	// formerKey has the labels and taints that have left the spec, and that a restore may bring back.
	formerKey = "nodeFormer"
	// nodeAnswer has the Node among the answers of a machine.
	nodeAnswer = "node"
)

// AddNode lets Compare see the labels and taints that the machine's Node has.
func (s Observed) AddNode(node kubeapi.Node) error {
	text, err := json.Marshal(node)
	s[nodeAnswer] = string(text)
	return err
}

func isMark(key string) bool {
	return strings.HasPrefix(key, "label:") || strings.HasPrefix(key, "taint:")
}

// startupTaint matches taints that a controller removes when it is ready, such as node.cilium.io/agent-not-ready.
var startupTaint = regexp.MustCompile(`^taint:.*(not-?ready|uninitialized|unregistered|startup)`)

func isStartupTaint(key string) bool { return startupTaint.MatchString(key) }

// kubeadmsMarks are those that kubeadm's manual tells people to remove from a control plane that is to run pods.
var kubeadmsMarks = []string{"taint:node-role.kubernetes.io/control-plane:NoSchedule",
	"label:node.kubernetes.io/exclude-from-external-load-balancers"}

// Marks returns the labels and taints of a record, as the value of GivenAnnotation.
func (r Record) Marks() string {
	marks := maps.Clone(r)
	maps.DeleteFunc(marks, func(key, value string) bool { return !isMark(key) || value == "" })
	text, _ := json.Marshal(marks) // strings always encode
	return string(text)
}

func (m *Machine) readNode() error {
	if m.Observed[nodeAnswer] == "" {
		return nil
	}
	var node kubeapi.Node
	if err := json.Unmarshal([]byte(m.Observed[nodeAnswer]), &node); err != nil {
		return err
	}
	m.marks = Record{}
	for key, value := range node.Metadata.Labels {
		m.marks["label:"+key] = "=" + value
	}
	for _, t := range node.Spec.Taints {
		m.marks["taint:"+t.Key+":"+t.Effect] = "=" + t.Value
	}
	m.rebaseMarks(node)
	m.wantJoinLabels(node)
	return nil
}

// rebaseMarks makes the Node's own labels and taints the base, if it is not the one that the record describes.
func (m *Machine) rebaseMarks(node kubeapi.Node) {
	given := node.Metadata.Annotations[GivenAnnotation]
	isOfFirstBoot := !m.isOlderThanMachine(node) && !m.wasRegisteredAgain(node)
	if given == m.LastApplied.Marks() || (given == "" && m.LastApplied[copyKey] == noCopyYet && isOfFirstBoot) {
		return
	}
	isRestored := given != "" || m.LastApplied[copyKey] == hasCopy
	var copied Record
	_ = json.Unmarshal([]byte(given), &copied) // most Nodes have none, and a damaged copy only leaves old labels in place
	former := strings.Fields(m.LastApplied[formerKey])
	if given == "" && m.isOlderThanMachine(node) {
		former = append(former, strings.Fields(node.Metadata.Annotations[FirstBootAnnotation])...)
	}
	for _, key := range append(keysOf(m.LastApplied, m.Desired, copied), former...) {
		wasRemoved := m.marks[key] == "" && (isStartupTaint(key) || (!isRestored && slices.Contains(kubeadmsMarks, key)))
		if isMark(key) && !wasRemoved {
			m.LastApplied[key] = m.marks[key]
		}
	}
	if !isRestored {
		delete(m.LastApplied, copyKey)
	}
}

// wantJoinLabels is for the labels that kubeadm and the rendezvous set once, and that no spec has to name. They become
// a part of the record only when the Node has lost them, or the spec had a value of its own.
func (m *Machine) wantJoinLabels(node kubeapi.Node) {
	labels := map[string]string{rendezvous.WorkerLabel: ""}
	if m.Plan.Target.IsControlPlane() {
		labels = map[string]string{kubeapi.ControlPlaneLabel: ""}
	} else if m.Plan.Config.Pool {
		labels[rendezvous.PoolLabel] = m.Plan.Config.Name
	}
	hasLostThem := node.Metadata.Annotations[GivenAnnotation] == "" && m.wasRegisteredAgain(node)
	for name, value := range labels {
		key := "label:" + name
		if (hasLostThem && m.marks[key] == "") || m.LastApplied[key] != "" {
			m.Desired[key] = cmp.Or(m.Desired[key], "="+value)
		}
	}
}

// clockSkew is how far the clocks of a machine and an API server may differ.
const clockSkew = 5 * time.Second

// isOlderThanMachine is true after a restore, for a machine that has replaced another one since the backup.
func (m *Machine) isOlderThanMachine(node kubeapi.Node) bool {
	return m.createdAfter(node, "kubeadm-began") < -clockSkew
}

// wasRegisteredAgain is true if the kubelet has made the Node anew, with only the labels that it may set. That follows
// kubectl delete node, and the restore of a backup from before the machine has joined.
func (m *Machine) wasRegisteredAgain(node kubeapi.Node) bool {
	return m.createdAfter(node, "kubeadm-ended") > clockSkew
}

// createdAfter returns the time from a moment that the machine has answered to the creation of its Node. It is 0 if one
// of them is unknown, as for a machine that was joined by hand.
func (m *Machine) createdAfter(node kubeapi.Node, answer string) time.Duration {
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

// NoteMarks writes into the base that the Node gets these differences, and a copy of its labels and taints.
func (m *Machine) NoteMarks(differences []Difference) {
	former := strings.Fields(m.LastApplied[formerKey])
	for _, d := range differences {
		m.LastApplied[d.Key] = d.Is
		former = pick.Without(former, []string{d.Key})
		if d.Is == "" {
			former = append(former, d.Key)
		}
	}
	m.LastApplied[formerKey] = strings.Join(former, " ")
	m.LastApplied[copyKey] = hasCopy
}
