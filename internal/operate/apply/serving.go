package apply

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/apply/change"
)

// With authorityFlag an API server reaches only the kubelets whose serving certificate that CA has signed. gen apply
// goes that way too.
const authorityFlag = "kubelet-certificate-authority"

// beginsToCheckKubelets reports whether the API servers get authorityFlag, or another value of it. Machines then change
// first.
func (s *clusterState) beginsToCheckKubelets() bool {
	if slices.Contains(s.kubeadm.next.Changed, "apiServer.extraArgs."+authorityFlag) {
		return strings.Contains(fmt.Sprint(s.kubeadm.next.Value), authorityFlag)
	}
	return slices.ContainsFunc(s.machines, func(m *machine) bool { // a patch file may bring it
		manifest := m.Observed[change.APIServerFile]
		return m.runsKubeadm && manifest != "" && !strings.Contains(manifest, authorityFlag) && s.plansFlag(m, authorityFlag)
	})
}

// kubeletsGoFirst is false in an upgrade, because no kubelet may be newer than an API server.
func (s *clusterState) kubeletsGoFirst() bool {
	return s.beginsToCheckKubelets() && !slices.ContainsFunc(s.machines, func(m *machine) bool {
		return s.isBehind(m) || (m.runsKubeadm && m.newKubeadm)
	})
}

// checkServing keeps the API servers from checking a kubelet that has not asked for its certificate yet.
func (c *checker) checkServing() {
	if !c.beginsToCheckKubelets() {
		return
	}
	for _, m := range c.readings {
		inSpec := c.wantedFor(m.Name, false) != nil || c.Pools[m.Name] != "" || m.machine != nil
		asks := m.machine != nil && strings.Contains(m.machine.Observed[change.KubeletFile], "serverTLSBootstrap: true")
		switch {
		case asks || !inSpec:
		case !slices.Contains(c.machines, m.machine):
			c.plan.Refusals.Addf(code.ComponentSettingRejected, m.Name,
				"with %s no API server may reach its kubelet again: let this machine take part in the run, or "+
					"remove it", authorityFlag)
		case c.Spec.Cluster.AsksServingCertificate(m.machine.Plan.Target) && !c.kubeletsGoFirst():
			c.plan.Refusals.Addf(code.ComponentSettingRejected, "",
				"the kubelets have to change before the API servers get %s, and in an upgrade they change last: "+
					"apply the new version in a separate run", authorityFlag)
		}
	}
}
