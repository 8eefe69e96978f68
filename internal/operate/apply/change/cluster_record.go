package change

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/operate/kubeapi"
)

// ClusterRecordName is the ConfigMap in kube-system with the cluster's record. It is in etcd, so a restore brings the
// record that fits the backup.
const ClusterRecordName = "muster-applied"

// ClusterRecord is what the cluster as a whole was given last. The files of a control plane cannot say that, because
// one that joined later has a newer spec than the cluster.
type ClusterRecord struct {
	// LastApplied has the spec's configurations by their kind.
	LastApplied map[string]kubeapi.Object `yaml:"given"`
	// Trials are the changes of ConfigMaps that have not yet worked on any machine, by kind.
	Trials map[string]ConfigMapTrial `yaml:"trials"`
	// PendingWork has the nodes that still need a piece of work: a kind of configuration, or one of those below.
	PendingWork map[string][]string `yaml:"awaited"`
	// DroppedCertSANs have left certSANs. Other names in a certificate stay, because people may have added them by hand.
	DroppedCertSANs []string `yaml:"droppedNames"`
	// Addons has the names of manifests and charts by their digests.
	Addons map[string]string `yaml:"addons"`
	// AddonStates has further facts about add-ons, by their names. Records of earlier releases lack it.
	AddonStates map[string]AddonState `yaml:"addonStates,omitempty"`
	// Rollouts has the generations of the DaemonSets that were whole before add-ons were installed, by their UIDs.
	// It stays until they are whole again, so that a second run does not accept what the first one has broken.
	Rollouts map[string]int `yaml:"rollouts,omitempty"`
	// Gen is the version of the gen that has changed the cluster last.
	Gen string `yaml:"gen,omitempty"`
	// NetworkTest is set from before a change of the CNI plugin until the pod network has passed its test.
	NetworkTest *NetworkTest `yaml:"networkTest,omitempty"`
	// Runs are the last ones, the oldest first.
	Runs []PastRun `yaml:"runs,omitempty"`
}

// AddonState is what later runs have to know about an add-on.
type AddonState struct {
	// Revisions has salted digests of the chart versions and values that Muster may replace.
	Revisions []string `yaml:"revisions,omitempty,flow"`
	// Kept is the digest that the add-on had in the spec when the user passed -keep.
	Kept string `yaml:"kept,omitempty"`
	// Unfinished is true from the start of an installation until its pods are Ready.
	Unfinished bool `yaml:"unfinished,omitempty"`
	// Degraded has the UIDs of the workloads that lacked some of their pods before that installation.
	Degraded []string `yaml:"degraded,omitempty,flow"`
}

// ConfigMapTrial is a ConfigMap before and after a change.
type ConfigMapTrial struct {
	Before kubeapi.Object `yaml:"before"`
	After  kubeapi.Object `yaml:"after"`
}

// NetworkTest is the state of the pod network before a change of the CNI plugin.
type NetworkTest struct {
	// Addon is the name with which -keep accepts the change.
	Addon string `yaml:"addon"`
	// Excused has the checks of package probe that did not pass, by node.
	Excused map[string][]string `yaml:"excused"`
}

// The pieces of work in Awaited.
const (
	WorkCertificate = "certificate"
	WorkEtcd        = "etcd"
	WorkImages      = "images"
	WorkEndpoint    = "endpoint"
)

// PastRun is a run that has changed the cluster.
type PastRun struct {
	By string `yaml:"by"`
	At string `yaml:"at"`
	// Replaced has a mark for each value that the run has replaced: the digests of the part and of the value.
	Replaced []string `yaml:"replaced,flow"`
}

// HasChangedSubject reports whether the run has replaced any value of the part that a mark is about.
func (p PastRun) HasChangedSubject(mark string) bool {
	part, _, _ := strings.Cut(mark, ":")
	return slices.ContainsFunc(p.Replaced, func(other string) bool { return strings.HasPrefix(other, part) })
}

// NewClusterRecord returns an empty one.
func NewClusterRecord() ClusterRecord {
	return ClusterRecord{LastApplied: map[string]kubeapi.Object{}, Trials: map[string]ConfigMapTrial{}, PendingWork: map[string][]string{},
		AddonStates: map[string]AddonState{}}
}

// ReadClusterRecord returns an empty record if the cluster has none.
func ReadClusterRecord(ctx context.Context, api *kubeapi.Client) (ClusterRecord, error) {
	record := NewClusterRecord()
	found, err := api.ReadConfigMap(ctx, ClusterRecordName)
	if err != nil || found.Data == nil {
		return record, err
	}
	if err := yaml.Unmarshal([]byte(found.Data["record"]), &record); err != nil {
		return record, fmt.Errorf("the ConfigMap %s in kube-system is damaged: delete it, and gen apply writes a new one",
			ClusterRecordName)
	}
	return record, nil
}

// Save writes the record into the cluster.
func (r *ClusterRecord) Save(ctx context.Context, api *kubeapi.Client) error {
	text, err := yaml.Marshal(r)
	if err != nil {
		return err
	}
	body := kubeapi.Object{"metadata": kubeapi.Object{"name": ClusterRecordName}, "data": kubeapi.Object{"record": string(text)}}
	err = api.Do(ctx, http.MethodPost, kubeapi.KubeSystemPath+"/configmaps", body, nil)
	if kubeapi.HasStatusCode(err, http.StatusConflict) {
		return api.Patch(ctx, kubeapi.KubeSystemPath+"/configmaps/"+ClusterRecordName, body)
	}
	return err
}
