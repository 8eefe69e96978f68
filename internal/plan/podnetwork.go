package plan

import (
	"fmt"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// chartValues are the values for the chart of a pod network.
type chartValues struct {
	// own are the user's values, which win.
	own spec.Free
	// derived are those that follow from the spec.
	derived any
	// keepsNulls passes a null on to Helm, as files of values expect. Otherwise it only removes a derived value.
	keepsNulls bool
}

// planNetworkChart finds the values for the chart of the pod network, if it has one. They are the same for all machines,
// and the ports in the firewall follow from them.
func (s *shared) planNetworkChart() {
	switch cni := s.Cluster.Spec.CNI; {
	case cni.Cilium.Known():
		s.chart = chartValues{own: cni.Cilium.Values, derived: object{}, keepsNulls: len(cni.Cilium.ValuesFiles.Items) > 0}
		s.deriveCilium()
		s.checkCiliumKinds()
		s.checkBPF(cni.Cilium.At, "set cni: {flannel: {}}")
		s.checkChartVersion("Cilium", cni.Cilium.At, cni.Cilium.Chart)
	case cni.Calico.Known():
		s.chart = chartValues{own: cni.Calico.Values, derived: object{}, keepsNulls: len(cni.Calico.ValuesFiles.Items) > 0}
		s.deriveCalico()
		if s.chart.get(calicoNetwork("linuxDataplane")...) == "BPF" {
			s.checkBPF(cni.Calico.At, useIPTables)
		}
		s.checkChartVersion("Calico", cni.Calico.At, cni.Calico.Chart)
	}
}

// oldestForCharts is the oldest minor version of Kubernetes for the releases whose charts muster knows. Cilium's charts say so
// (kubeVersion in Chart.yaml), and Calico's operator makes an object of policy/v1, which came with 1.21.
const oldestForCharts = 21

// checkChartVersion refuses a version of Kubernetes that a pod network does not work with, unless the user chose its chart.
func (s *shared) checkChartVersion(network string, at problem.At, chart spec.Value[string]) {
	if s.version.Between(0, oldestForCharts-1) && !chart.Set {
		s.problems.Errorf(at, problem.AddNewClusterAlternative("use a newer version of Kubernetes", "set cni: {flannel: {}}"),
			"%s needs Kubernetes 1.%d", network, oldestForCharts)
	}
}

// checkBPF warns if the kernel of a profile cannot run the pod network. An image may have another kernel.
func (s *shared) checkBPF(at problem.At, instead string) {
	for _, t := range s.targets {
		if p := s.Profiles[t.Profile.V]; p.LacksBPF.V {
			s.problems.Warnf(at, problem.AddNewClusterAlternative("use an image with Linux 5.10 or later", instead),
				"the kernel of profile %s is too old for this CNI plugin", p.Name.V)
		}
	}
}

// set sets a value below some keys, unless the user has another one.
func (v *chartValues) set(value any, keys ...string) {
	for i := len(keys) - 1; i >= 0; i-- {
		value = object{keys[i]: value}
	}
	v.derived = decode.Patch(v.derived, value)
}

// mustWithoutProxy sets a value, and refuses another one of the user's: nobody would do the work of kube-proxy then.
func (v *chartValues) mustWithoutProxy(problems *problem.List, value any, keys ...string) {
	if reached, own := decode.Follow(v.own.V, keys); len(reached) == len(keys) && fmt.Sprint(own) != fmt.Sprint(value) {
		problems.Errorf(v.own.Place(keys...), problem.AddNewClusterAlternative("remove it", "change kubernetes.proxy.mode"),
			"there is no kube-proxy, so that nothing could reach a service: this has to be %v", value)
	}
	v.set(value, keys...)
}

// has reports whether the user has a value below some keys, be it null.
func (v chartValues) has(keys ...string) bool {
	reached, _ := decode.Follow(v.own.V, keys)
	return len(reached) == len(keys)
}

// get returns the value that the chart gets below some keys, or nil if the chart's default holds.
func (v chartValues) get(keys ...string) any { return decode.Inside(v.all(), keys...) }

// on reports whether the chart gets true below some keys.
func (v chartValues) on(keys ...string) bool { return fmt.Sprint(v.get(keys...)) == "true" }

// port returns the number that the chart gets below some keys. Without one it is the chart's default.
func (v chartValues) port(usual int, keys ...string) string {
	if text := fmt.Sprint(v.get(keys...)); text != "<nil>" && text != "0" && text != "" {
		return text
	}
	return fmt.Sprint(usual)
}

// all returns the values that the chart gets.
func (v chartValues) all() any {
	if !v.own.Set {
		return v.derived
	}
	if own, isMapping := v.own.V.(object); isMapping && v.keepsNulls {
		return decode.MergeHelmValues(v.derived.(object), own)
	}
	return decode.Patch(v.derived, v.own.V)
}

// smallestMTU returns the MTU that all machines have, or 0 if the spec sets none and the pod network finds it by itself.
// Larger packets would be lost on the way to the machine with the smallest one.
func (s *shared) smallestMTU() int {
	smallest, set := usualMTU, false
	for i, t := range s.targets {
		mtu := usualMTU
		if own := nodeMTU(t); own > 0 {
			mtu, set = own, true
		}
		if i == 0 || mtu < smallest {
			smallest = mtu
		}
	}
	if !set {
		return 0
	}
	return smallest
}

// usualMTU is the MTU of a card for which the spec sets none.
const usualMTU = 1500

// nodeMTU returns the MTU that the spec sets for the interface with a machine's own address, or 0. The cards of pools are not
// set up by the spec.
func nodeMTU(t spec.Target) int {
	if t.Node == nil {
		return 0
	}
	name := linkName(t)
	if bond, is := t.Network.Bonds.Get(name); is && bond.MTU.V > 0 {
		return bond.MTU.V
	}
	if vlan, is := t.Network.VLANs.Get(name); is && vlan.MTU.V > 0 {
		return vlan.MTU.V
	}
	return t.Network.MTU.V
}

// withoutProxyProgram reports whether the cluster has no kube-proxy.
func (s *shared) withoutProxyProgram() bool { return s.Cluster.Spec.Kubernetes.Proxy.Mode.V == "none" }

// usualCNIBin is where the container runtime looks for CNI plugins unless it is told otherwise, and where pod networks put theirs.
const usualCNIBin = "/opt/cni/bin"

// cniBin returns the folder of CNI plugins, which is the same on all machines: see checkCNIBin.
func (s *shared) cniBin() string { return s.Profiles[s.targets[0].Profile.V].Paths.CNIBin.V }
