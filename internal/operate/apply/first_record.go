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

// startRecord finds out what a cluster without a record was given. Only a machine that has run kubeadm init knows:
// kubeadm join takes the cluster's settings, whatever the machine's files say. A restore takes kube-proxy's from the
// backup.
func (p *clusterPlanner) startRecord(founder *machine) {
	initFile := []byte(founder.Observed[plan.InitFile])
	restored := founder.isRestored()
	for _, c := range p.configurations() {
		given := change.Document(initFile, c.kind)
		if !founder.Observed.Founded() || (restored && c == &p.proxy) {
			given = sharedWith(given, c.live)
		}
		p.record.Given[c.kind] = given
	}
	if restored {
		p.settleRestoredProxy()
	}
	if !founder.Observed.Founded() || restored {
		p.warnOfStrayFlags()
	}
}

func (m *machine) isRestored() bool {
	skipped, _ := change.Document([]byte(m.Observed[plan.InitFile]), "InitConfiguration")["skipPhases"].([]any)
	return slices.Contains(skipped, any("addon"))
}

// startAddonRecord lists the add-ons that the founder's first boot has installed.
func (s *clusterState) startAddonRecord(founder *machine) {
	s.record.Addons = map[string]string{}
	s.lacksAddonRecord = !founder.Observed.Founded() || founder.isRestored()
	if !s.lacksAddonRecord {
		s.record.Addons = namesByDigest(pick.Where(s.addonsOnDisk, founder.firstBoot.hasInstalled))
	}
}

// kubeadmsProxyKeys are the keys of kube-proxy's configuration to which kubeadm gives a value by itself.
var kubeadmsProxyKeys = []string{"apiVersion", "kind", "bindAddress", "clusterCIDR", "clientConnection.kubeconfig"}

// settleRestoredProxy asks about the settings of kube-proxy that the backup has and the spec lacks. They are edits by
// hand, or from an older spec.
func (p *clusterPlanner) settleRestoredProxy() {
	c := &p.proxy
	stray := strayIn("", c.live, c.want)
	switch {
	case len(stray) == 0 || c.want == nil:
	case slices.Contains(p.Overwrite, c.name):
		p.record.Given[c.kind] = decode.Patch(p.record.Given[c.kind], stray).(object)
	case slices.Contains(p.Keep, c.name):
		p.plan.Changes.Addf("", "keep as it is in %s: %s", c.name, problem.Names(slices.Sorted(maps.Keys(change.Settings(stray)))))
	default:
		p.plan.Refusals.Addf(code.DriftUnknown, "",
			"the restored ConfigMap %s has %s, which is not in the spec, and there is no record of whether that is "+
				"an edit: add -overwrite %[1]s or -keep %[1]s", c.name, problem.Names(slices.Sorted(maps.Keys(change.Settings(stray)))))
	}
}

// strayIn returns the settings of a block of kube-proxy's configuration that are neither kubeadm's nor wanted.
func strayIn(at string, live, want object) object {
	stray := object{}
	for key, value := range live {
		block, isBlock := value.(object)
		wantedBlock, _ := want[key].(object)
		isEmpty := value == nil || slices.Contains([]string{"", "0", "0s", "false", "[]"}, fmt.Sprint(value))
		if inner := strayIn(at+key+".", block, wantedBlock); len(inner) > 0 {
			stray[key] = inner
		}
		if !isBlock && !isEmpty && want[key] == nil && !slices.Contains(kubeadmsProxyKeys, at+key) {
			stray[key] = value
		}
	}
	return stray
}

// sharedWith returns the keys of a configuration that the cluster has too. kubeadm leaves out empty values.
func sharedWith(given, live object) object {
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
			shared[key] = sharedWith(block, liveBlock)
		case leftOut || len(change.Merge(nil, live, object{key: value}, false).Changed) == 0:
			shared[key] = value
		}
	}
	return shared
}

// warnOfStrayFlags names the flags of the control plane that stay, because nothing says whether an older spec had them.
func (p *clusterPlanner) warnOfStrayFlags() {
	wanted, given := change.Settings(p.kubeadm.want), change.Settings(p.record.Given[p.kubeadm.kind])
	stray := pick.Where(slices.Sorted(maps.Keys(change.Settings(p.kubeadm.live))), func(key string) bool {
		return strings.Contains(key, ".extraArgs.") && wanted[key] == "" && given[key] == ""
	})
	if len(stray) > 0 {
		p.plan.Warnings.Addf(code.DriftUnknown, "",
			"the spec does not have %s of the ConfigMap kubeadm-config, and its origin is unknown, so it is kept",
			problem.Names(stray))
	}
}
