package plan

import (
	"fmt"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// chartValues holds the Helm values for the CNI plugin's chart.
type chartValues struct {
	// user holds the values from the spec, which override the derived values.
	user spec.Free
	// derived holds the values that Muster derives from the rest of the spec.
	derived any
	// keepsNulls passes null values on to Helm, as values files expect. If it is false, a null only removes a derived
	// value.
	keepsNulls bool
}

// planCNIChartValues derives the Helm values for the CNI plugin, if the plugin is a chart. The values are the same for
// all machines, and determine which firewall ports are opened.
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

// minKubernetesMinorForCNICharts is the oldest Kubernetes minor version that the built-in Cilium and Calico charts
// support. Cilium's charts declare it (kubeVersion in Chart.yaml). Calico's operator creates a policy/v1 object, which
// needs 1.21.
const minKubernetesMinorForCNICharts = 21

// checkKubernetesVersionForChart rejects a Kubernetes version that is too old for the CNI plugin, unless the spec sets
// a custom chart.
func (s *shared) checkKubernetesVersionForChart(network string, at problem.At, chart spec.Value[string]) {
	if s.version.Between(0, minKubernetesMinorForCNICharts-1) && !chart.Set {
		s.problems.Errorf(at, problem.AddNewClusterAlternative("use a newer version of Kubernetes", "set cni: {flannel: {}}"),
			"%s needs Kubernetes 1.%d", network, minKubernetesMinorForCNICharts)
	}
}

// checkKernelSupportsBPF warns if a profile's kernel is too old for an eBPF-based CNI plugin. It only warns, because
// the actual image may have a newer kernel.
func (s *shared) checkKernelSupportsBPF(at problem.At, instead string) {
	for _, t := range s.targets {
		if p := s.Profiles[t.Profile.V]; p.LacksBPF.V {
			s.problems.Warnf(at, problem.AddNewClusterAlternative("use an image with Linux 5.10 or later", instead),
				"the kernel of profile %s is too old for this CNI plugin", p.Name.V)
		}
	}
}

// set sets the derived Helm value at the key path. A value from the user takes precedence.
func (v *chartValues) set(value any, keys ...string) {
	for i := len(keys) - 1; i >= 0; i-- {
		value = object{keys[i]: value}
	}
	v.derived = decode.Patch(v.derived, value)
}

// requireWithoutKubeProxy sets a Helm value that a cluster without kube-proxy needs for Services to work. It reports
// an error if the user has set a different value.
func (v *chartValues) requireWithoutKubeProxy(problems *problem.List, value any, keys ...string) {
	if reached, own := decode.Follow(v.user.V, keys); len(reached) == len(keys) && fmt.Sprint(own) != fmt.Sprint(value) {
		problems.Errorf(v.user.Place(keys...), problem.AddNewClusterAlternative("remove it", "change kubernetes.proxy.mode"),
			"there is no kube-proxy, so that nothing could reach a service: this has to be %v", value)
	}
	v.set(value, keys...)
}

// isSetByUser reports whether the user has set the Helm value at the key path, even to null.
func (v chartValues) isSetByUser(keys ...string) bool {
	reached, _ := decode.Follow(v.user.V, keys)
	return len(reached) == len(keys)
}

// get returns the merged Helm value at the key path, or nil if the chart's default applies.
func (v chartValues) get(keys ...string) any { return decode.Inside(v.merged(), keys...) }

// isTrue reports whether the merged Helm value at the key path is true.
func (v chartValues) isTrue(keys ...string) bool { return fmt.Sprint(v.get(keys...)) == "true" }

// portOrDefault returns the port number at the key path, or defaultValue if no port is set.
func (v chartValues) portOrDefault(defaultValue int, keys ...string) string {
	if text := fmt.Sprint(v.get(keys...)); text != "<nil>" && text != "0" && text != "" {
		return text
	}
	return fmt.Sprint(defaultValue)
}

// merged returns the derived Helm values with the user's values merged over them.
func (v chartValues) merged() any {
	if !v.user.Set {
		return v.derived
	}
	if own, isMapping := v.user.V.(object); isMapping && v.keepsNulls {
		return decode.MergeHelmValues(v.derived.(object), own)
	}
	return decode.Patch(v.derived, v.user.V)
}

// smallestMTU returns the smallest MTU of all machines, because larger packets would be dropped on the way to that
// machine. It returns 0 if the spec sets no MTU, in which case the CNI plugin detects the MTU.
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

// defaultMTU is the MTU of a NIC for which the spec sets none.
const defaultMTU = 1500

// nodeMTU returns the MTU that the spec sets for the interface with the machine's IP address, or 0. It returns 0 for
// pools, whose NICs the spec does not configure.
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

// isKubeProxyDisabled reports whether the cluster runs without kube-proxy.
func (s *shared) isKubeProxyDisabled() bool { return s.Cluster.Spec.Kubernetes.Proxy.Mode.V == "none" }

// defaultCNIBinDir is the default directory in which CNI plugins install their binaries, and in which the container
// runtime looks for them.
const defaultCNIBinDir = "/opt/cni/bin"

// cniBinDir returns the directory of the CNI binaries. checkCNIBin ensures that it is the same on all machines.
func (s *shared) cniBinDir() string { return s.Profiles[s.targets[0].Profile.V].Paths.CNIBin.V }
