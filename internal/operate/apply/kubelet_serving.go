package apply

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/apply/change"
)

// kubeletCAFlag makes an API server connect only to kubelets whose serving certificate the given CA has signed. gen
// apply also reaches machines through that connection.
const kubeletCAFlag = "kubelet-certificate-authority"

// changesKubeletCAFlag reports whether the run adds kubeletCAFlag to the API servers, or changes its value. In that
// case, the kubelets must change before the API servers.
func (s *clusterState) changesKubeletCAFlag() bool {
	if slices.Contains(s.kubeadm.next.Changed, "apiServer.extraArgs."+kubeletCAFlag) {
		return strings.Contains(fmt.Sprint(s.kubeadm.next.Value), kubeletCAFlag)
	}
	return slices.ContainsFunc(s.machines, func(m *comparedMachine) bool { // a patch file may add the flag
		manifest := m.Observed[change.APIServerManifest]
		return m.runsKubeadm && manifest != "" && !strings.Contains(manifest, kubeletCAFlag) && s.isAPIServerFlagPlanned(m, kubeletCAFlag)
	})
}

// changesKubeletsFirst reports whether the kubelets change before the control plane, as a new kubeletCAFlag requires.
// It is false in an upgrade, because no kubelet may be newer than an API server.
func (s *clusterState) changesKubeletsFirst() bool {
	return s.changesKubeletCAFlag() && !slices.ContainsFunc(s.machines, func(m *comparedMachine) bool {
		return s.isOutdatedControlPlane(m) || (m.runsKubeadm && m.installsKubeadm)
	})
}

// checkKubeletServingCerts refuses the run if the API servers would get kubeletCAFlag before every kubelet has
// requested a serving certificate.
func (c *planChecker) checkKubeletServingCerts() {
	if !c.changesKubeletCAFlag() {
		return
	}
	for _, m := range c.nodeStates {
		inSpec := c.desiredStateFor(m.Name, false) != nil || c.Pools[m.Name] != "" || m.machine != nil
		asks := m.machine != nil && strings.Contains(m.machine.Observed[change.KubeletConfigFile], "serverTLSBootstrap: true")
		switch {
		case asks || !inSpec:
		case !slices.Contains(c.machines, m.machine):
			c.plan.Refusals.Addf(code.ComponentSettingRejected, m.Name,
				"with %s no API server may reach its kubelet again: let this machine take part in the run, or "+
					"remove it", kubeletCAFlag)
		case c.Spec.Cluster.AsksServingCertificate(m.machine.Plan.Target) && !c.changesKubeletsFirst():
			c.plan.Refusals.Addf(code.ComponentSettingRejected, "",
				"the kubelets have to change before the API servers get %s, and in an upgrade they change last: "+
					"apply the new version in a separate run", kubeletCAFlag)
		}
	}
}
