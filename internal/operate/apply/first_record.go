package apply

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
)

// initClusterRecord finds out what a cluster without a record was given. Only a machine that has run kubeadm init knows:
// kubeadm join takes the cluster's settings, whatever the machine's files say. A restore takes kube-proxy's from the
// backup.
func (p *clusterPlanner) initClusterRecord(founder *comparedMachine) {
	initFile := []byte(founder.Observed[plan.InitFile])
	restored := founder.wasRestoredFromBackup()
	for _, c := range p.kubeadmConfigMaps() {
		given := change.FindYAMLDocument(initFile, c.kind)
		if !founder.Observed.RanKubeadmInit() || (restored && c == &p.proxy) {
			given = settingsAlsoInCluster(given, c.live)
		}
		p.record.LastApplied[c.kind] = given
	}
	if restored {
		p.resolveRestoredProxySettings()
	}
	if !founder.Observed.RanKubeadmInit() || restored {
		p.warnAboutExtraFlags()
	}
}

func (m *comparedMachine) wasRestoredFromBackup() bool {
	skipped, _ := change.FindYAMLDocument([]byte(m.Observed[plan.InitFile]), "InitConfiguration")["skipPhases"].([]any)
	return slices.Contains(skipped, any("addon"))
}

// initAddonRecord lists the add-ons that the founder's first boot has installed.
func (s *clusterState) initAddonRecord(founder *comparedMachine) {
	s.record.Addons = map[string]string{}
	s.lacksAddonRecord = !founder.Observed.RanKubeadmInit() || founder.wasRestoredFromBackup()
	if !s.lacksAddonRecord {
		s.record.Addons = addonNamesByDigest(pick.Where(s.addonsOnDisk, founder.firstBoot.hasInstalled))
	}
}

// proxyKeysSetByKubeadm are the keys of kube-proxy's configuration to which kubeadm gives a value by itself.
var proxyKeysSetByKubeadm = []string{"apiVersion", "kind", "bindAddress", "clusterCIDR", "clientConnection.kubeconfig"}

// resolveRestoredProxySettings asks about the settings of kube-proxy that the backup has and the spec lacks. They are edits by
// hand, or from an older spec.
func (p *clusterPlanner) resolveRestoredProxySettings() {
	c := &p.proxy
	extra := extraProxySettings("", c.live, c.want)
	switch {
	case len(extra) == 0 || c.want == nil:
	case slices.Contains(p.Overwrite, c.name):
		p.record.LastApplied[c.kind] = decode.Patch(p.record.LastApplied[c.kind], extra).(object)
	case slices.Contains(p.Keep, c.name):
		p.plan.Changes.Addf("", "keep as it is in %s: %s", c.name, problem.Names(slices.Sorted(maps.Keys(change.FlattenSettings(extra)))))
	default:
		p.plan.Refusals.Addf(code.DriftUnknown, "",
			"the restored ConfigMap %s has %s, which is not in the spec, and there is no record of whether that is "+
				"an edit: add -overwrite %[1]s or -keep %[1]s", c.name,
			problem.Names(slices.Sorted(maps.Keys(change.FlattenSettings(extra)))))
	}
}

// extraProxySettings returns the settings of a block of kube-proxy's configuration that are neither kubeadm's nor wanted.
func extraProxySettings(at string, live, want object) object {
	extra := object{}
	for key, value := range live {
		block, isBlock := value.(object)
		wantedBlock, _ := want[key].(object)
		isEmpty := value == nil || slices.Contains([]string{"", "0", "0s", "false", "[]"}, fmt.Sprint(value))
		if inner := extraProxySettings(at+key+".", block, wantedBlock); len(inner) > 0 {
			extra[key] = inner
		}
		if !isBlock && !isEmpty && want[key] == nil && !slices.Contains(proxyKeysSetByKubeadm, at+key) {
			extra[key] = value
		}
	}
	return extra
}

// settingsAlsoInCluster returns the keys of a configuration that the cluster has too. kubeadm leaves out empty values.
func settingsAlsoInCluster(given, live object) object {
	if given == nil {
		return nil
	}
	shared := object{}
	for key, value := range given {
		block, isBlock := value.(object)
		liveBlock, _ := live[key].(object)
		leftOut := live[key] == nil && slices.Contains([]string{"", "0", "false", "[]"}, fmt.Sprint(value))
		switch {
		case isBlock:
			shared[key] = settingsAlsoInCluster(block, liveBlock)
		case leftOut || len(change.Merge(nil, live, object{key: value}, false).Changed) == 0:
			shared[key] = value
		}
	}
	return shared
}

// warnAboutExtraFlags names the flags of the control plane that stay, because nothing says whether an older spec had them.
func (p *clusterPlanner) warnAboutExtraFlags() {
	wanted, given := change.FlattenSettings(p.kubeadm.want), change.FlattenSettings(p.record.LastApplied[p.kubeadm.kind])
	extra := pick.Where(slices.Sorted(maps.Keys(change.FlattenSettings(p.kubeadm.live))), func(key string) bool {
		return strings.Contains(key, ".extraArgs.") && wanted[key] == "" && given[key] == ""
	})
	if len(extra) > 0 {
		p.plan.Warnings.Addf(code.DriftUnknown, "",
			"the spec does not have %s of the ConfigMap kubeadm-config, and its origin is unknown, so it is kept",
			problem.Names(extra))
	}
}
