package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/yamltext"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/internal/plan"
)

// recordName is the ConfigMap in kube-system with the cluster's record. It is in etcd, so a restore brings the
// record that fits the backup.
const recordName = "muster-applied"

// clusterRecord is what the cluster as a whole was given last. The files of a control plane cannot say that, because
// one that joined later has a newer spec than the cluster.
type clusterRecord struct {
	// Given has the spec's configurations by their kind.
	Given map[string]object `yaml:"given"`
	// Trials are the changes of ConfigMaps that have not yet worked on any machine, by kind.
	Trials map[string]trial `yaml:"trials"`
	// Awaited has the nodes that still need a piece of work: a kind of configuration, or one of those below.
	Awaited map[string][]string `yaml:"awaited"`
	// DroppedNames have left certSANs. Other names in a certificate stay, because people may have added them by hand.
	DroppedNames []string `yaml:"droppedNames"`
	// Addons has the names of manifests and charts by their digests.
	Addons map[string]string `yaml:"addons"`
	// Rollouts has the generations of the DaemonSets that were whole before add-ons were installed, by their UIDs.
	// It stays until they are whole again, so that a second run does not accept what the first one has broken.
	Rollouts map[string]int `yaml:"rollouts,omitempty"`
	// Gen is the version of the gen that has changed the cluster last.
	Gen string `yaml:"gen,omitempty"`
	// Runs are the last ones, the oldest first.
	Runs []pastRun `yaml:"runs,omitempty"`
}

type trial struct {
	Before object `yaml:"before"`
	After  object `yaml:"after"`
}

const (
	newCertificate = "certificate"
	newEtcd        = "etcd"
	newImages      = "images"
	newEndpoint    = "endpoint"
)

// configuration is one of kubeadm's ConfigMaps.
type configuration struct {
	kind, name, key string
	// live is what the cluster has, proven the same without a trial, and want what the spec plans.
	live, proven, want object
	// next is what the cluster gets.
	next change.Merged
	// awaitedBefore is set while this run's change is on trial.
	awaitedBefore map[string][]string
	// written is true once the ConfigMap has next.
	written bool
}

// cluster is the part of a run that is about no single machine.
type cluster struct {
	record                  clusterRecord
	kubeadm, kubelet, proxy configuration
	// awaited is the record's, with the work that this run adds.
	awaited map[string][]string
	addons  []addon
	// edits are those of the ConfigMaps and add-ons.
	edits         []edit
	kubeadmAddons []kubeadmAddon
	// addonsLag is true if kubeadm has to upgrade one of kubeadmAddons.
	addonsLag bool
}

func newCluster() cluster {
	return cluster{
		kubeadm: configuration{kind: "ClusterConfiguration", name: "kubeadm-config", key: "ClusterConfiguration"},
		kubelet: configuration{kind: "KubeletConfiguration", name: "kubelet-config", key: "kubelet"},
		proxy:   configuration{kind: "KubeProxyConfiguration", name: "kube-proxy", key: "config.conf"},
		record:  clusterRecord{Given: map[string]object{}, Trials: map[string]trial{}, Awaited: map[string][]string{}},
	}
}

func (c *cluster) configurations() []*configuration {
	return []*configuration{&c.kubeadm, &c.kubelet, &c.proxy}
}

func (c *cluster) awaits(work string, m *machine) bool {
	return slices.Contains(c.awaited[work], m.name)
}

// readMap returns an empty ConfigMap if there is none.
func (r *run) readMap(ctx context.Context, name string) (c kubeapi.ConfigMap, err error) {
	err = r.api.Get(ctx, system+"/configmaps/"+name, &c)
	if kubeapi.Is(err, http.StatusNotFound) {
		return c, nil
	}
	return c, err
}

func (r *run) readConfiguration(ctx context.Context, c *configuration) (live object, version string, err error) {
	found, err := r.readMap(ctx, c.name)
	if err != nil {
		return nil, "", err
	}
	live = change.Document([]byte(found.Data[c.key]), c.kind)
	if live == nil && (c != &r.proxy || found.Data != nil) {
		return nil, "", fmt.Errorf("the ConfigMap %s in kube-system has no %s that can be read: mend it with kubectl edit", c.name, c.kind)
	}
	return live, found.Metadata.ResourceVersion, nil
}

func (r *run) readCluster(ctx context.Context) (err error) {
	r.cluster = newCluster()
	for _, c := range r.configurations() {
		if c.live, _, err = r.readConfiguration(ctx, c); err != nil {
			return err
		}
	}
	if err := r.readKubeadmAddons(ctx); err != nil {
		return err
	}
	found, err := r.readMap(ctx, recordName)
	if err != nil || found.Data == nil {
		return err
	}
	if err := yaml.Unmarshal([]byte(found.Data["record"]), &r.record); err != nil {
		return fmt.Errorf("the ConfigMap %s in kube-system is damaged: delete it, and gen apply writes a new one", recordName)
	}
	return nil
}

func (r *run) saveCluster(ctx context.Context) error {
	text, err := yaml.Marshal(r.record)
	if err != nil {
		return err
	}
	body := object{"metadata": object{"name": recordName}, "data": object{"record": string(text)}}
	err = r.api.Do(ctx, http.MethodPost, system+"/configmaps", body, nil)
	if kubeapi.Is(err, http.StatusConflict) {
		return r.api.Patch(ctx, system+"/configmaps/"+recordName, body)
	}
	return err
}

// founder returns the control plane whose first boot is nearest to that of the cluster.
func (r *run) founder() *machine {
	planes := where(r.planes(), isCompared)
	if i := slices.IndexFunc(planes, func(m *machine) bool { return m.Observed.Founded() }); i >= 0 {
		return planes[i]
	}
	return slices.MinFunc(planes, func(a, b *machine) int {
		return strings.Compare(a.node.Metadata.CreationTimestamp, b.node.Metadata.CreationTimestamp)
	})
}

// hasAllPlanes reports whether the run may change what all machines share.
func (r *run) hasAllPlanes() bool {
	return !slices.ContainsFunc(r.planes(), func(m *machine) bool { return m.trouble == nil && !slices.Contains(r.machines, m) })
}

const needsAllPlanes = "that needs a run in which all control planes take part"

func (r *run) compareCluster() {
	founder := r.founder()
	initFile := r.wantedFor(r.Spec.Cluster.ControlPlanes()[0].Name.V, false).Files[plan.InitFile].Contents
	for _, c := range r.configurations() {
		c.want = change.Document(initFile, c.kind)
	}
	if len(r.record.Given) == 0 {
		r.startRecord(founder)
	}
	for work, names := range r.record.Awaited {
		r.record.Awaited[work] = where(names, r.hasNode)
	}
	r.awaited = maps.Clone(r.record.Awaited)
	for _, c := range r.configurations() {
		r.compareConfiguration(c, initFile)
	}
	r.compareAddonVersions()
	for _, c := range r.configurations() {
		maps.Copy(r.awaited, r.workFor(c))
	}
	r.compareAddons(founder)
	r.compareEndpoint()
}

func (r *run) compareConfiguration(c *configuration, initFile []byte) {
	c.next = change.Merged{Value: c.live}
	if c.live == nil || c.want == nil { // a cluster without kube-proxy
		return
	}
	tried, onTrial := r.record.Trials[c.kind]
	c.proven = change.Merge(tried.After, c.live, tried.Before, true).Value
	keeps := slices.Contains(r.Keep, c.name)
	merged := change.Merge(r.record.Given[c.kind], c.proven, c.want, keeps)
	r.plan.Refusals.add("", change.Refusals(c.proven, merged.Value)...)
	if c == &r.kubeadm { // this is no change of the spec, so nothing refuses it
		merged.Value = r.enableAddons(merged.Value, initFile)
	}
	next := change.Merge(c.live, c.live, merged.Value, false)
	if len(merged.Conflicts) > 0 && !keeps && !slices.Contains(r.Overwrite, c.name) {
		r.plan.Refusals.addf("", "%s in the ConfigMap %s was edited, and the spec changes it too: add -overwrite %[2]s or -keep %[2]s",
			strings.Join(merged.Conflicts, ", "), c.name)
	}
	keys := slices.Concat(next.Changed, change.Without(merged.Changed, next.Changed))
	switch text := "ConfigMap " + c.name + ": " + transitions(keys, c.live, merged.Value); {
	case len(keys) == 0:
		r.record.Given[c.kind] = c.want
		delete(r.record.Trials, c.kind)
		if len(merged.Conflicts) > 0 {
			r.plan.Changes.addf("", "keep as it is in %s: %s", c.name, strings.Join(merged.Conflicts, ", "))
		}
	case r.hasAllPlanes():
		c.next = change.Merged{Value: merged.Value, Changed: keys}
		r.plan.Changes.add("", text)
		was, is := change.Settings(r.record.Given[c.kind]), change.Settings(c.want)
		for _, key := range merged.Changed {
			r.edits = append(r.edits, edit{title: key, part: c.kind + " " + key, was: was[key], is: is[key]})
		}
	case onTrial:
		r.plan.Refusals.add("", text+": an earlier run has left this unfinished, and "+needsAllPlanes)
	default:
		r.plan.NotApplied.add("", text+"; "+needsAllPlanes)
	}
}

func transitions(keys []string, from, to object) string {
	was, is := change.Settings(from), change.Settings(to)
	var texts []string
	for _, key := range keys {
		texts = append(texts, change.Transition(key, was[key], is[key]))
	}
	return strings.Join(texts, ", ")
}

// workFor returns what nodes have to do for the changes of a configuration.
func (r *run) workFor(c *configuration) map[string][]string {
	var names []string
	for _, m := range r.all {
		if m.isPlane || c != &r.kubeadm {
			names = append(names, m.name)
		}
	}
	work := map[string][]string{}
	for _, key := range c.next.Changed {
		work[c.kind] = names
		switch {
		case c != &r.kubeadm:
		case strings.HasPrefix(key, "apiServer.certSANs."):
			work[newCertificate] = names
		case key == "imageRepository" || key == "proxy.disabled" || strings.HasPrefix(key, "dns.") ||
			strings.HasPrefix(key, "etcd.local.image"):
			work[newImages] = names
		case strings.HasPrefix(key, "etcd.") || strings.HasPrefix(key, "featureGates."):
			work[newEtcd] = names
		}
	}
	if c == &r.kubeadm && r.hasAllPlanes() && (r.addonsLag || c.live["kubernetesVersion"] != r.version.String()) {
		work[newImages] = names // kubeadm upgrades CoreDNS and kube-proxy with the last control plane
	}
	return work
}

// rewrite brings the changes between two forms of a configuration into its ConfigMap, whatever else has changed there.
func (r *run) rewrite(ctx context.Context, c *configuration, from, to object) error {
	for {
		live, version, err := r.readConfiguration(ctx, c)
		if err != nil {
			return err
		}
		merged := change.Merge(from, live, to, false)
		if key := "kubernetesVersion"; live[key] != to[key] { // an upgrade that was undone
			merged.Value[key] = to[key]
		} else if len(merged.Changed) == 0 {
			return nil
		}
		text, err := yamltext.Marshal(merged.Value)
		if err != nil {
			return err
		}
		err = r.api.Patch(ctx, system+"/configmaps/"+c.name, object{"metadata": object{"resourceVersion": version},
			"data": object{c.key: string(text)}})
		if !kubeapi.Is(err, http.StatusConflict) {
			return err
		}
	}
}

// withConfiguration does a machine's work for a configuration. The first machine is the trial: the ConfigMap changes
// just before it, and changes back if it fails. If gen is killed meanwhile, the next run finds the trial in the record.
func (r *run) withConfiguration(ctx context.Context, c *configuration, m *machine, do func() error) error {
	r.recording.Lock()
	err := r.beginTrial(ctx, c)
	r.recording.Unlock()
	if err != nil {
		return err
	}
	err = do()
	r.recording.Lock()
	defer r.recording.Unlock()
	var failure *jobFailure
	if errors.As(err, &failure) && c.awaitedBefore != nil {
		return errors.Join(err, r.takeBack(ctx, c))
	}
	if err != nil {
		return err
	}
	if c.awaitedBefore != nil {
		c.awaitedBefore = nil
		r.record.Given[c.kind] = c.want
		delete(r.record.Trials, c.kind)
	}
	for work, names := range r.record.Awaited {
		if work == c.kind || (c == &r.kubeadm && (work == newCertificate || work == newEtcd || work == newImages)) {
			r.record.Awaited[work] = change.Without(names, []string{m.name})
		}
	}
	return r.saveCluster(ctx)
}

func (r *run) beginTrial(ctx context.Context, c *configuration) error {
	work := r.workFor(c)
	if c.written || len(work) == 0 {
		return nil
	}
	c.written = true
	if err := r.rewrite(ctx, c, c.live, c.proven); err != nil { // the record has room for one trial
		return err
	}
	c.awaitedBefore = maps.Clone(r.record.Awaited)
	maps.Copy(r.record.Awaited, work)
	r.record.Trials[c.kind] = trial{c.proven, c.next.Value}
	r.record.DroppedNames = change.Without(append(r.record.DroppedNames, certSANs(c.live)...), certSANs(c.next.Value))
	if err := r.saveCluster(ctx); err != nil {
		return err
	}
	return r.rewrite(ctx, c, c.proven, c.next.Value)
}

func (r *run) takeBack(ctx context.Context, c *configuration) error {
	if err := r.rewrite(ctx, c, c.next.Value, c.proven); err != nil {
		return fmt.Errorf("the ConfigMap %s still has the change, which the next gen apply takes back: %w", c.name, err)
	}
	r.say("  the ConfigMap %s is as it was", c.name)
	r.record.Awaited = c.awaitedBefore
	delete(r.record.Trials, c.kind)
	return r.saveCluster(ctx)
}
