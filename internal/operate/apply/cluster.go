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
	record                  change.ClusterRecord
	kubeadm, kubelet, proxy configuration
	// awaited is the record's, with the work that this run adds.
	awaited map[string][]string
	// addons are those that the run installs.
	addons []addon
	addonSurvey
	// edits are those of the ConfigMaps and add-ons.
	edits         []edit
	kubeadmAddons []kubeadmAddon
	// addonsLag is true if kubeadm has to upgrade one of kubeadmAddons.
	addonsLag bool
	// movesDNS is true if all pods of CoreDNS are on one node without need.
	movesDNS bool
}

func newCluster() *cluster {
	return &cluster{
		kubeadm: configuration{kind: "ClusterConfiguration", name: "kubeadm-config", key: "ClusterConfiguration"},
		kubelet: configuration{kind: "KubeletConfiguration", name: "kubelet-config", key: "kubelet"},
		proxy:   configuration{kind: "KubeProxyConfiguration", name: "kube-proxy", key: "config.conf"},
		record:  change.NewClusterRecord(),
	}
}

func (c *cluster) configurations() []*configuration {
	return []*configuration{&c.kubeadm, &c.kubelet, &c.proxy}
}

func (c *cluster) awaits(work string, m *machine) bool {
	return slices.Contains(c.awaited[work], m.Name)
}

// doneWith returns the pieces of work that a machine has done once it runs with a configuration.
func (c *cluster) doneWith(of *configuration) []string {
	work := []string{of.kind}
	switch of {
	case &c.kubeadm:
		work = append(work, change.NewCertificate, change.NewEtcd, change.NewImages)
	case &c.proxy:
		for _, mode := range change.ProxyModes {
			work = append(work, change.LeaveMode(mode))
		}
	}
	return work
}

func (c *configuration) read(ctx context.Context, api *kubeapi.Client) (live object, version string, err error) {
	return api.ReadComponentConfig(ctx, c.name, c.key, c.kind)
}

func readCluster(ctx context.Context, api *kubeapi.Client) (found *cluster, err error) {
	found = newCluster()
	for _, c := range found.configurations() {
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
	initFile := p.wantedFor(p.Spec.Cluster.ControlPlanes()[0].Name.V, false).Files[plan.InitFile].Contents
	for _, c := range p.configurations() {
		c.want = change.Document(initFile, c.kind)
	}
	addons := p.listAddons() // while a missing record is still empty
	if len(p.record.Given) == 0 {
		p.startRecord(founder)
	}
	for work, names := range p.record.Awaited {
		p.record.Awaited[work] = pick.Where(names, p.all.Has)
	}
	p.awaited = maps.Clone(p.record.Awaited)
	for _, c := range p.configurations() {
		p.compareConfiguration(c, initFile)
	}
	p.compareAddonVersions()
	for _, c := range p.configurations() {
		maps.Copy(p.awaited, p.workFor(c))
	}
	p.compareAddons(founder, addons)
	p.compareEndpoint()
}

func (p *clusterPlanner) compareConfiguration(c *configuration, initFile []byte) {
	c.next = change.Merged{Value: c.live}
	if c.live == nil || c.want == nil { // a cluster without kube-proxy
		return
	}
	tried, onTrial := p.record.Trials[c.kind]
	c.proven = change.Merge(tried.After, c.live, tried.Before, true).Value
	keeps := slices.Contains(p.Keep, c.name)
	merged := change.Merge(p.record.Given[c.kind], c.proven, c.want, keeps)
	p.plan.Refusals.Add(code.SettingImmutable, "", change.Refusals(c.proven, merged.Value)...)
	if c == &p.kubeadm { // this is no change of the spec, so nothing refuses it
		merged.Value = p.enableAddons(merged.Value, initFile)
	}
	next := change.Merge(c.live, c.live, merged.Value, false)
	if len(merged.Conflicts) > 0 && !keeps && !slices.Contains(p.Overwrite, c.name) {
		p.plan.Refusals.Addf(code.DriftConflict, "",
			"%s in the ConfigMap %s was edited, and the spec changes it too: add -overwrite %[2]s or -keep %[2]s",
			strings.Join(merged.Conflicts, ", "), c.name)
	}
	keys := slices.Concat(next.Changed, pick.Without(merged.Changed, next.Changed))
	switch text := "ConfigMap " + c.name + ": " + p.transitions(keys, c.live, merged.Value); {
	case len(keys) == 0:
		p.record.Given[c.kind] = c.want
		delete(p.record.Trials, c.kind)
		if len(merged.Conflicts) > 0 {
			p.plan.Changes.Addf("", "keep as it is in %s: %s", c.name, strings.Join(merged.Conflicts, ", "))
		}
	case p.hasAllPlanes():
		c.next = change.Merged{Value: merged.Value, Changed: keys}
		p.plan.Changes.Add("", text)
		was, is := change.Settings(p.record.Given[c.kind]), change.Settings(c.want)
		for _, key := range merged.Changed {
			p.edits = append(p.edits, edit{title: key, part: c.kind + " " + key, was: was[key], is: is[key]})
		}
	case onTrial:
		p.plan.Refusals.Add(code.NeedsAllControlPlanes, "", text+": an earlier run has left this unfinished, and "+needsAllPlanes)
	default:
		p.plan.NotApplied.Add(code.NeedsAllControlPlanes, "", text+"; "+needsAllPlanes)
	}
}

func (p *clusterPlanner) transitions(keys []string, from, to object) string {
	if p.Spec.Input.HideValues {
		return strings.Join(keys, ", ")
	}
	was, is := change.Settings(from), change.Settings(to)
	var texts []string
	for _, key := range keys {
		texts = append(texts, change.Transition(key, was[key], is[key]))
	}
	return strings.Join(texts, ", ")
}

// workFor returns what nodes have to do for the changes of a configuration.
func (s *clusterState) workFor(c *configuration) map[string][]string {
	var names []string
	for _, m := range s.all {
		if m.IsControlPlane || c != &s.kubeadm {
			names = append(names, m.Name)
		}
	}
	work := map[string][]string{}
	for _, key := range c.next.Changed {
		work[c.kind] = names
		switch {
		case c == &s.proxy && key == "mode":
			for _, mode := range pick.Without([]string{change.ProxyModeIn(c.live), s.provenProxyMode()}, []string{s.proxyMode()}) {
				work[change.LeaveMode(mode)] = names
			}
		case c != &s.kubeadm:
		case strings.HasPrefix(key, "apiServer.certSANs."):
			work[change.NewCertificate] = names
		case key == "imageRepository" || key == "proxy.disabled" || strings.HasPrefix(key, "dns.") ||
			strings.HasPrefix(key, "etcd.local.image"):
			work[change.NewImages] = names
		case strings.HasPrefix(key, "etcd.") || strings.HasPrefix(key, "featureGates."):
			work[change.NewEtcd] = names
		}
	}
	if c == &s.kubeadm && s.hasAllPlanes() && (s.addonsLag || c.live["kubernetesVersion"] != s.version.String()) {
		work[change.NewImages] = names // kubeadm upgrades CoreDNS and kube-proxy with the last control plane
	}
	return work
}
