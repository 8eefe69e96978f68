package plan

import (
	"fmt"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// chartValues are the values for the chart of a pod network.
type chartValues struct {
	// user are the user's values, which win.
	user spec.Free
	// derived are those that follow from the spec.
	derived any
	// keepsNulls passes a null on to Helm, as files of values expect. Otherwise it only removes a derived value.
	keepsNulls bool
}

// planCNIChartValues finds the values for the chart of the pod network, if it has one. They are the same for all machines,
// and the ports in the firewall follow from them.
func (s *shared) planCNIChartValues() {
	switch cni := s.Cluster.Spec.CNI; {
	case cni.Cilium.Known():
		s.chart = chartValues{user: cni.Cilium.Values, derived: object{}, keepsNulls: len(cni.Cilium.ValuesFiles.Items) > 0}
		s.deriveCiliumValues()
		s.checkCiliumCRDs()
		s.checkKernelSupportsBPF(cni.Cilium.At, "set cni: {flannel: {}}")
		s.checkKubernetesVersionForChart("Cilium", cni.Cilium.At, cni.Cilium.Chart)
	case cni.Calico.Known():
		s.chart = chartValues{user: cni.Calico.Values, derived: object{}, keepsNulls: len(cni.Calico.ValuesFiles.Items) > 0}
		s.deriveCalicoValues()
		if s.chart.get(calicoNetworkPath("linuxDataplane")...) == "BPF" {
			s.checkKernelSupportsBPF(cni.Calico.At, useIPTablesAdvice)
		}
		s.checkKubernetesVersionForChart("Calico", cni.Calico.At, cni.Calico.Chart)
	}
}

// minKubernetesMinorForCNICharts is the oldest minor version of Kubernetes for the releases whose charts muster knows.
// Cilium's charts say so
// (kubeVersion in Chart.yaml), and Calico's operator makes an object of policy/v1, which came with 1.21.
const minKubernetesMinorForCNICharts = 21

// checkKubernetesVersionForChart refuses a version of Kubernetes that a pod network does not work with, unless the user chose its chart.
func (s *shared) checkKubernetesVersionForChart(network string, at problem.At, chart spec.Value[string]) {
	if s.version.Between(0, minKubernetesMinorForCNICharts-1) && !chart.Set {
		s.problems.Errorf(at, problem.AddNewClusterAlternative("use a newer version of Kubernetes", "set cni: {flannel: {}}"),
			"%s needs Kubernetes 1.%d", network, minKubernetesMinorForCNICharts)
	}
}

// checkKernelSupportsBPF warns if the kernel of a profile cannot run the pod network. An image may have another kernel.
func (s *shared) checkKernelSupportsBPF(at problem.At, instead string) {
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

// requireWithoutKubeProxy sets a value, and refuses another one of the user's: nobody would do the work of kube-proxy then.
func (v *chartValues) requireWithoutKubeProxy(problems *problem.List, value any, keys ...string) {
	if reached, own := decode.Follow(v.user.V, keys); len(reached) == len(keys) && fmt.Sprint(own) != fmt.Sprint(value) {
		problems.Errorf(v.user.Place(keys...), problem.AddNewClusterAlternative("remove it", "change kubernetes.proxy.mode"),
			"there is no kube-proxy, so that nothing could reach a service: this has to be %v", value)
	}
	v.set(value, keys...)
}

// isSetByUser reports whether the user has a value below some keys, be it null.
func (v chartValues) isSetByUser(keys ...string) bool {
	reached, _ := decode.Follow(v.user.V, keys)
	return len(reached) == len(keys)
}

// get returns the value that the chart gets below some keys, or nil if the chart's default holds.
func (v chartValues) get(keys ...string) any { return decode.Inside(v.merged(), keys...) }

// isTrue reports whether the chart gets true below some keys.
func (v chartValues) isTrue(keys ...string) bool { return fmt.Sprint(v.get(keys...)) == "true" }

// portOrDefault returns the number that the chart gets below some keys. Without one it is the chart's default.
func (v chartValues) portOrDefault(defaultValue int, keys ...string) string {
	if text := fmt.Sprint(v.get(keys...)); text != "<nil>" && text != "0" && text != "" {
		return text
	}
	return fmt.Sprint(defaultValue)
}

// merged returns the values that the chart gets.
func (v chartValues) merged() any {
	if !v.user.Set {
		return v.derived
	}
	if own, isMapping := v.user.V.(object); isMapping && v.keepsNulls {
		return decode.MergeHelmValues(v.derived.(object), own)
	}
	return decode.Patch(v.derived, v.user.V)
}

// smallestMTU returns the MTU that all machines have, or 0 if the spec sets none and the pod network finds it by itself.
// Larger packets would be lost on the way to the machine with the smallest one.
func (s *shared) smallestMTU() int {
	smallest, set := defaultMTU, false
	for i, t := range s.targets {
		mtu := defaultMTU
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

// defaultMTU is the MTU of a card for which the spec sets none.
const defaultMTU = 1500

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

// isKubeProxyDisabled reports whether the cluster has no kube-proxy.
func (s *shared) isKubeProxyDisabled() bool { return s.Cluster.Spec.Kubernetes.Proxy.Mode.V == "none" }

// defaultCNIBinDir is where the container runtime looks for CNI plugins unless it is told otherwise, and where pod networks put theirs.
const defaultCNIBinDir = "/opt/cni/bin"

// cniBinDir returns the folder of CNI plugins, which is the same on all machines: see checkCNIBin.
func (s *shared) cniBinDir() string { return s.Profiles[s.targets[0].Profile.V].Paths.CNIBin.V }
