package apply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
)

// kubeadmConfigMap tracks one of the ConfigMaps kubeadm-config, kubelet-config and kube-proxy during a run.
type kubeadmConfigMap struct {
	kind, name, key string
	// live is the configuration in the cluster. confirmed is live without the change that an earlier run left on
	// trial. want is the configuration from the spec.
	live, confirmed, want object
	// next is the configuration after the run: the spec's changes merged into the cluster's configuration.
	next change.MergeResult
	// pendingBeforeTrial saves the record's PendingWork for a rollback. It is set only while this run's change is on
	// trial on the first machine.
	pendingBeforeTrial map[string][]string
	// written is true once this run has started to write next to the ConfigMap.
	written bool
}

// clusterWideState is the state of a run that belongs to no single machine: the cluster's record, kubeadm's
// ConfigMaps, and the add-ons.
type clusterWideState struct {
	record                  change.ClusterRecord
	kubeadm, kubelet, proxy kubeadmConfigMap
	// pendingWork is the record's PendingWork plus the work that this run adds.
	pendingWork map[string][]string
	// addons lists the add-ons that this run installs.
	addons []addon
	addonInventory
	// valueChanges lists this run's changes to ConfigMaps and add-ons, for the run history.
	valueChanges  []valueChange
	kubeadmAddons []kubeadmAddon
	// upgradesKubeadmAddons is true if CoreDNS or kube-proxy is outdated, so that kubeadm has to upgrade it.
	upgradesKubeadmAddons bool
	// movesDNSPod is true if all CoreDNS pods run on one node, although another node could run one of them.
	movesDNSPod bool
}

func newClusterWideState() *clusterWideState {
	return &clusterWideState{
		kubeadm: kubeadmConfigMap{kind: "ClusterConfiguration", name: "kubeadm-config", key: "ClusterConfiguration"},
		kubelet: kubeadmConfigMap{kind: "KubeletConfiguration", name: "kubelet-config", key: "kubelet"},
		proxy:   kubeadmConfigMap{kind: "KubeProxyConfiguration", name: "kube-proxy", key: "config.conf"},
		record:  change.NewClusterRecord(),
	}
}

func (c *clusterWideState) kubeadmConfigMaps() []*kubeadmConfigMap {
	return []*kubeadmConfigMap{&c.kubeadm, &c.kubelet, &c.proxy}
}

func (c *clusterWideState) hasPendingWork(work string, m *comparedMachine) bool {
	return slices.Contains(c.pendingWork[work], m.Name)
}

// workCompletedBy returns the keys of PendingWork that are complete for a machine once it runs with a ConfigMap's new
// contents.
func (c *clusterWideState) workCompletedBy(of *kubeadmConfigMap) []string {
	work := []string{of.kind}
	switch of {
	case &c.kubeadm:
		work = append(work, change.WorkCertificate, change.WorkEtcd, change.WorkImages)
	case &c.proxy:
		for _, mode := range change.ProxyModes {
			work = append(work, change.WorkLeaveProxyMode(mode))
		}
	}
	return work
}

func (c *kubeadmConfigMap) read(ctx context.Context, api *kubeapi.Client) (live object, version string, err error) {
	return api.ReadComponentConfig(ctx, c.name, c.key, c.kind)
}

func readClusterWideState(ctx context.Context, api *kubeapi.Client) (found *clusterWideState, err error) {
	found = newClusterWideState()
	for _, c := range found.kubeadmConfigMaps() {
		if c.live, _, err = c.read(ctx, api); err != nil {
			return nil, err
		}
	}
	if err := found.readKubeadmAddons(ctx, api); err != nil {
		return nil, err
	}
	found.record, err = change.ReadClusterRecord(ctx, api)
	return found, err
}

func (p *clusterPlanner) compareCluster() {
	founder := p.founder()
	initFile := p.desiredStateFor(p.Spec.Cluster.ControlPlanes()[0].Name.V, false).Files[plan.InitFile].Contents
	for _, c := range p.kubeadmConfigMaps() {
		c.want = change.FindYAMLDocument(initFile, c.kind)
	}
	addons := p.listAddons() // must come before initClusterRecord, because listAddons detects a missing record by its being empty
	if len(p.record.LastApplied) == 0 {
		p.initClusterRecord(founder)
	}
	for work, names := range p.record.PendingWork {
		p.record.PendingWork[work] = pick.Where(names, p.allNodes.Has)
	}
	p.pendingWork = maps.Clone(p.record.PendingWork)
	for _, c := range p.kubeadmConfigMaps() {
		p.compareConfigMap(c, initFile)
	}
	p.planKubeadmAddonUpgrades()
	for _, c := range p.kubeadmConfigMaps() {
		maps.Copy(p.pendingWork, p.workRequiredBy(c))
	}
	p.compareAddons(founder, addons)
	p.planEndpointRestarts()
}

func (p *clusterPlanner) compareConfigMap(c *kubeadmConfigMap, initFile []byte) {
	c.next = change.MergeResult{Value: c.live}
	if c.live == nil || c.want == nil { // for example, a cluster without kube-proxy
		return
	}
	tried, onTrial := p.record.Trials[c.kind]
	c.confirmed = change.Merge(tried.After, c.live, tried.Before, true).Value
	keeps := slices.Contains(p.Keep, c.name)
	merged := change.Merge(p.record.LastApplied[c.kind], c.confirmed, c.want, keeps)
	p.plan.Refusals.Add(code.SettingImmutable, "", change.ImmutableSettingRefusals(c.confirmed, merged.Value)...)
	// Re-enable kubeadm's add-ons after the check for immutable settings, which must refuse only changes of the spec.
	if c == &p.kubeadm {
		merged.Value = p.reenableKubeadmAddons(merged.Value, initFile)
	}
	next := change.Merge(c.live, c.live, merged.Value, false)
	if len(merged.Conflicts) > 0 && !keeps && !slices.Contains(p.Overwrite, c.name) {
		p.plan.Refusals.Addf(code.DriftConflict, "",
			"%s in the ConfigMap %s was edited, and the spec changes it too: add -overwrite %[2]s or -keep %[2]s",
			strings.Join(merged.Conflicts, ", "), c.name)
	}
	keys := slices.Concat(next.Changed, pick.Without(merged.Changed, next.Changed))
	switch text := "ConfigMap " + c.name + ": " + p.describeChangedSettings(keys, c.live, merged.Value); {
	case len(keys) == 0:
		p.record.LastApplied[c.kind] = c.want
		delete(p.record.Trials, c.kind)
		if len(merged.Conflicts) > 0 {
			p.plan.Changes.Addf("", "keep as it is in %s: %s", c.name, strings.Join(merged.Conflicts, ", "))
		}
	case p.hasAllControlPlanes():
		c.next = change.MergeResult{Value: merged.Value, Changed: keys}
		p.plan.Changes.Add("", text)
		was, is := change.FlattenSettings(p.record.LastApplied[c.kind]), change.FlattenSettings(c.want)
		for _, key := range merged.Changed {
			p.valueChanges = append(p.valueChanges, valueChange{title: key, subject: c.kind + " " + key, was: was[key], is: is[key]})
		}
	case onTrial:
		p.plan.Refusals.Add(code.NeedsAllControlPlanes, "",
			text+": an earlier run has left this unfinished, and "+needsAllControlPlanesHint)
	default:
		p.plan.NotApplied.Add(code.NeedsAllControlPlanes, "", text+"; "+needsAllControlPlanesHint)
	}
}

func (p *clusterPlanner) describeChangedSettings(keys []string, from, to object) string {
	if p.Spec.Input.HideValues {
		return strings.Join(keys, ", ")
	}
	was, is := change.FlattenSettings(from), change.FlattenSettings(to)
	var texts []string
	for _, key := range keys {
		texts = append(texts, change.DescribeValueChange(key, was[key], is[key]))
	}
	return strings.Join(texts, ", ")
}

// workRequiredBy returns the work that a ConfigMap's changes require, as node names keyed by the kind of work.
func (s *clusterState) workRequiredBy(c *kubeadmConfigMap) map[string][]string {
	var names []string
	for _, m := range s.allNodes {
		if m.IsControlPlane || c != &s.kubeadm {
			names = append(names, m.Name)
		}
	}
	work := map[string][]string{}
	for _, key := range c.next.Changed {
		work[c.kind] = names
		switch {
		case c == &s.proxy && key == "mode":
			for _, mode := range pick.Without([]string{change.ConfiguredProxyMode(c.live), s.confirmedProxyMode()},
				[]string{s.nextProxyMode()}) {
				work[change.WorkLeaveProxyMode(mode)] = names
			}
		case c != &s.kubeadm:
		case strings.HasPrefix(key, "apiServer.certSANs."):
			work[change.WorkCertificate] = names
		case key == "imageRepository" || key == "proxy.disabled" || strings.HasPrefix(key, "dns.") ||
			strings.HasPrefix(key, "etcd.local.image"):
			work[change.WorkImages] = names
		case strings.HasPrefix(key, "etcd.") || strings.HasPrefix(key, "featureGates."):
			work[change.WorkEtcd] = names
		}
	}
	if c == &s.kubeadm && s.hasAllControlPlanes() && (s.upgradesKubeadmAddons || c.live["kubernetesVersion"] != s.version.String()) {
		work[change.WorkImages] = names // kubeadm upgrades CoreDNS and kube-proxy together with the last control plane
	}
	return work
}
