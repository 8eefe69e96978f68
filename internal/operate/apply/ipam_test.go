package apply

import (
	"strings"
	"testing"
)

func ciliumWith(values string) string { return "cni: {cilium: {values: {" + values + "}}}" }

func ciliumPools(operator string) string {
	return ciliumWith("ipam: {mode: cluster-pool, operator: {" + operator + "}}")
}

func calicoPools(pools string) string {
	return "cni: {calico: {values: {installation: {calicoNetwork: {ipPools: [" + pools + "]}}}}}"
}

const (
	onePool  = "clusterPoolIPv4PodCIDRList: [10.244.0.0/17]"
	twoPools = "clusterPoolIPv4PodCIDRList: [10.244.128.0/17, 10.244.0.0/17]"
)

func TestVerdictsOfIPAM(t *testing.T) {
	t.Parallel()
	const calico, half = "cni: {calico: {}}", "{cidr: 10.244.0.0/17}"
	const dual = "\nkubernetes: {networking: {podSubnet: '10.244.0.0/16,fd00:10:244::/56', serviceSubnet: '10.96.0.0/12,fd00:10:96::/112'}}"
	multi := func(cidrs string) string {
		pools := "{a: {ipv4: {maskSize: 27, cidrs: [" + cidrs + "]}}}"
		return ciliumWith("ipam: {mode: multi-pool, operator: {autoCreateCiliumPodIPPools: " + pools + "}}")
	}
	for _, test := range []struct{ was, is, refused string }{
		{ciliumWith(""), ciliumPools(""), "^Cilium's IPAM mode was kubernetes and is cluster-pool now"},
		{ciliumWith(""), ciliumWith("extraConfig: {ipam: crd}"), "^Cilium's IPAM mode was kubernetes and is crd now"},
		{ciliumWith(""), ciliumWith("ipam: {mode: kubernetes, operator: {" + onePool + "}}"), ""},
		{ciliumPools(onePool), ciliumPools(""), "^Cilium's pool was 10.244.0.0/17 and is 10.244.0.0/16 now"},
		{ciliumPools(twoPools), ciliumPools(onePool), "^Cilium's pool was 10.244.128.0/17"},
		{ciliumPools(onePool), ciliumPools(twoPools), ""},
		{ciliumPools(""), ciliumPools("clusterPoolIPv4PodCIDRList: 10.244.0.0/16, clusterPoolIPv4MaskSize: '24'"), ""},
		{ciliumPools(""), ciliumPools("clusterPoolIPv4MaskSize: 25"), "pool 10.244.0.0/16 was /24 and is /25 now"},
		{ciliumPools("") + dual, ciliumPools("clusterPoolIPv6MaskSize: 66") + dual, "pool fd00:10:244::/56 was /64 and is /66 now"},
		{ciliumPools(""), ciliumPools("") + "\nkubernetes: {networking: {podSubnet: 10.50.0.0/16}}", "^podSubnet was .*$"},
		{multi("10.244.0.0/17"), multi("10.244.0.0/17, 10.244.128.0/17"), ""},
		{multi("10.244.0.0/17"), multi("10.244.128.0/17"), "^Cilium's pool was 10.244.0.0/17"},

		{calico, calicoPools(half), "^Calico's pool was 10.244.0.0/16 and is 10.244.0.0/17 now"},
		{calico, calicoPools("{cidr: 10.244.0.0/16, blockSize: 26, encapsulation: VXLAN, natOutgoing: Disabled}"), ""},
		{calico, calicoPools("{cidr: 10.244.0.0/16, blockSize: 24, encapsulation: VXLAN}"), "was /26 and is /24 now"},
		{calicoPools(half), calicoPools(half + ", {cidr: 10.244.128.0/17}"), ""},
		{calico, "cni: {calico: {values: {installation: {cni: {type: Calico, ipam: {type: HostLocal}}}}}}", "was Calico and is HostLocal"},
	} {
		t.Run(test.was+" to "+test.is, func(t *testing.T) {
			before, after := specWith(t, strings.Split(test.was, "\n")...), specWith(t, strings.Split(test.is, "\n")...)
			warnings := sameVerdict(t, "the change", before, after, newFake(t, before).compare(after))
			if test.refused == "" {
				test.refused = "^$"
			}
			says(t, strings.Join(warnings, "\n"), test.refused)
		})
	}
}

func TestPoolsAreComparedWithTheRelease(t *testing.T) {
	c := start(t, ciliumPools(onePool))
	says(t, c.to(Config{}, ciliumPools(twoPools)), "install the add-on kube-system/cilium", succeeds)
	says(t, c.to(Config{}, ciliumPools(onePool)), "refused: Cilium's pool was 10.244.128.0/17.*-keep cni")
	says(t, c.to(keep("cni"), ciliumPools(onePool)), "install the add-on kube-system/cilium", succeeds)

	// Somebody adds a pool with Helm. The machines' files do not have it.
	list := []any{"10.244.0.0/17", "10.99.0.0/16"}
	c.HelmUpgrade("kube-system/cilium", "1.20.2",
		object{"ipam": object{"mode": "cluster-pool", "operator": object{"clusterPoolIPv4PodCIDRList": list}}})
	says(t, c.to(Config{}, ciliumPools(onePool)), "has drifted", "!refused")
	says(t, c.to(overwrite("kube-system/cilium"), ciliumPools(onePool)), "refused: Cilium's pool was 10.99.0.0/16")
}
