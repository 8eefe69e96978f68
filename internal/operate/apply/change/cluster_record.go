package change

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
)

// ClusterRecordName is the name of the ConfigMap in kube-system that stores the ClusterRecord. The record is in etcd,
// so restoring a backup also restores the matching record.
const ClusterRecordName = rendezvous.AppliedRecordName

// ClusterRecord has the cluster-wide state that gen has last applied. A control plane's files cannot show this state,
// because a control plane that joined later has a newer spec than the cluster.
type ClusterRecord struct {
	// LastApplied has the spec's kubeadm, kubelet and kube-proxy configurations as last applied, keyed by their kind.
	LastApplied map[string]kubeapi.Object `yaml:"given"`
	// Trials has the ConfigMap changes that have not yet succeeded on any machine, keyed by the configuration's kind.
	Trials map[string]ConfigMapTrial `yaml:"trials"`
	// PendingWork lists the nodes that still need each kind of work. A key is a configuration's kind, one of the Work
	// constants, or a result of WorkLeaveProxyMode.
	PendingWork map[string][]string `yaml:"awaited"`
	// DroppedCertSANs lists the names that were removed from certSANs. A new certificate keeps all other names of the
	// old one, because users may have added them manually.
	DroppedCertSANs []string `yaml:"droppedNames"`
	// Addons maps the digests of the installed manifests and charts to their names.
	Addons map[string]string `yaml:"addons"`
	// AddonStates is keyed by the add-on's name. Records of earlier releases lack this field.
	AddonStates map[string]AddonState `yaml:"addonStates,omitempty"`
	// Rollouts maps the UID of each DaemonSet that was fully rolled out before an add-on installation to its
	// generation. It is kept until these DaemonSets are rolled out again, so that a second run does not accept the
	// damage done by the first.
	Rollouts map[string]int `yaml:"rollouts,omitempty"`
	// Gen is the version of the gen binary that last changed the cluster.
	Gen string `yaml:"gen,omitempty"`
	// NetworkTest is set before the CNI plugin changes, and is cleared once the pod network has passed its test.
	NetworkTest *NetworkTest `yaml:"networkTest,omitempty"`
	// Runs is the history of recent runs, oldest first.
	Runs []PastRun `yaml:"runs,omitempty"`
	// RemovedAccess has the runs that have removed access, with only these removals in Replaced. They outlast Runs.
	// The list has a separate key in the ConfigMap, which an earlier release keeps when it rewrites the record.
	RemovedAccess []PastRun `yaml:"-"`
}

// AddonState is the information about an add-on that is kept between runs.
type AddonState struct {
	// Revisions has salted digests of the chart versions and values that Muster may replace.
	Revisions []string `yaml:"revisions,omitempty,flow"`
	// Kept is the add-on's digest in the spec at the time when the user passed -keep.
	Kept string `yaml:"kept,omitempty"`
	// Unfinished is true from the start of an installation until the add-on's pods are Ready.
	Unfinished bool `yaml:"unfinished,omitempty"`
	// Degraded has the UIDs of the workloads that already lacked pods before the unfinished installation.
	Degraded []string `yaml:"degraded,omitempty,flow"`
}

// ConfigMapTrial has the contents of a ConfigMap before and after a change that has not yet succeeded on any machine.
type ConfigMapTrial struct {
	Before kubeapi.Object `yaml:"before"`
	After  kubeapi.Object `yaml:"after"`
}

// NetworkTest is the baseline for the pod network test: the results from before a change of the CNI plugin.
type NetworkTest struct {
	// Addon is the add-on name that the user can pass to -keep to accept the change without a passing test.
	Addon string `yaml:"addon"`
	// Excused lists, for each node, the checks of package probe that did not pass before the change.
	Excused map[string][]string `yaml:"excused"`
}

// The keys of ClusterRecord.PendingWork for a new API server certificate, new etcd settings, new images, and new IP
// addresses of the API endpoint.
const (
	WorkCertificate = "certificate"
	WorkEtcd        = "etcd"
	WorkImages      = "images"
	WorkEndpoint    = "endpoint"
)

// PastRun is an entry in the history of the runs that have changed the cluster.
type PastRun struct {
	By string `yaml:"by"`
	At string `yaml:"at"`
	// Replaced identifies each value that the run has replaced, as SUBJECT:VALUE. Both halves are salted digests, and
	// the subject is the changed setting, file or add-on.
	Replaced []string `yaml:"replaced,flow"`
	// ListsAccess is true if ClusterRecord.RemovedAccess has the access that the run has removed. It is false for a run
	// of an earlier release.
	ListsAccess bool `yaml:"listsAccess,omitempty"`
}

// HasReplaced reports whether the run has replaced the value that mark identifies.
func (p PastRun) HasReplaced(mark string) bool { return slices.Contains(p.Replaced, mark) }

// HasChangedSubject reports whether the run has replaced any value of the same subject as mark, which has the format
// of an item of Replaced.
func (p PastRun) HasChangedSubject(mark string) bool {
	part, _, _ := strings.Cut(mark, ":")
	return slices.ContainsFunc(p.Replaced, func(other string) bool { return strings.HasPrefix(other, part) })
}

// NewClusterRecord returns an empty ClusterRecord.
func NewClusterRecord() ClusterRecord {
	return ClusterRecord{LastApplied: map[string]kubeapi.Object{}, Trials: map[string]ConfigMapTrial{}, PendingWork: map[string][]string{},
		AddonStates: map[string]AddonState{}}
}

const removedAccessKey = rendezvous.RemovedAccessKey

// ReadClusterRecord reads the record from its ConfigMap. It returns an empty record if the ConfigMap does not exist.
func ReadClusterRecord(ctx context.Context, api *kubeapi.Client) (ClusterRecord, error) {
	record := NewClusterRecord()
	found, err := api.ReadConfigMap(ctx, ClusterRecordName)
	if err != nil || found.Data == nil {
		return record, err
	}
	errRecord := yaml.Unmarshal([]byte(found.Data["record"]), &record)
	errAccess := yaml.Unmarshal([]byte(found.Data[removedAccessKey]), &record.RemovedAccess)
	if errRecord != nil || errAccess != nil {
		return record, fmt.Errorf("the ConfigMap %s in kube-system is damaged: delete it, and gen apply writes a new one",
			ClusterRecordName)
	}
	return record, nil
}

// Save creates or updates the record's ConfigMap.
func (r *ClusterRecord) Save(ctx context.Context, api *kubeapi.Client) error {
	text, err := yaml.Marshal(r)
	if err != nil {
		return err
	}
	access, err := yaml.Marshal(r.RemovedAccess)
	if err != nil {
		return err
	}
	return api.SaveConfigMap(ctx, ClusterRecordName, kubeapi.Object{"record": string(text), removedAccessKey: string(access)})
}
