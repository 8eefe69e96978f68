package apply

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/operate/apply/change"
)

// With authorityFlag an API server reaches only the kubelets whose serving certificate that CA has signed. gen apply
// goes that way too.
const authorityFlag = "kubelet-certificate-authority"

// beginsToCheckKubelets reports whether the API servers get authorityFlag, or another value of it. Machines then change
// first.
func (r *run) beginsToCheckKubelets() bool {
	if slices.Contains(r.kubeadm.next.Changed, "apiServer.extraArgs."+authorityFlag) {
		return strings.Contains(fmt.Sprint(r.kubeadm.next.Value), authorityFlag)
	}
	return slices.ContainsFunc(r.machines, func(m *machine) bool { // a patch file may bring it
		manifest := m.Observed[change.APIServerFile]
		return m.runsKubeadm && manifest != "" && !strings.Contains(manifest, authorityFlag) && r.plansFlag(m, authorityFlag)
	})
}

// kubeletsGoFirst is false in an upgrade, because no kubelet may be newer than an API server.
func (r *run) kubeletsGoFirst() bool {
	return r.beginsToCheckKubelets() && !slices.ContainsFunc(r.machines, func(m *machine) bool {
		return r.isBehind(m) || (m.runsKubeadm && m.newKubeadm)
	})
}

// checkServing keeps the API servers from checking a kubelet that has not asked for its certificate yet.
func (r *run) checkServing() {
	if !r.beginsToCheckKubelets() {
		return
	}
	for _, m := range r.all {
		inSpec := r.wantedFor(m.name, false) != nil || r.Pools[m.name] != "" || isCompared(m)
		asks := isCompared(m) && strings.Contains(m.Observed[change.KubeletFile], "serverTLSBootstrap: true")
		switch {
		case asks || !inSpec:
		case !slices.Contains(r.machines, m):
			r.plan.Refusals.addf(m.name, "with %s no API server may reach its kubelet again: let this machine take part in the run, or "+
				"remove it", authorityFlag)
		case r.Spec.Cluster.AsksServingCertificate(m.Plan.Target) && !r.kubeletsGoFirst():
			r.plan.Refusals.addf("", "the kubelets have to change before the API servers get %s, and in an upgrade they change last: "+
				"apply the new version in a run of its own", authorityFlag)
		}
	}
}
