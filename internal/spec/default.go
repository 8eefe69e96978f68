package spec

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/decode"
	"muster/internal/kube"
)

// Defaults of the spec. Some repeat kubeadm's own, because muster has to know them.
const (
	DefaultPodSubnet       = "10.244.0.0/16"
	DefaultServiceSubnet   = "10.96.0.0/12"
	DefaultDNSDomain       = "cluster.local"
	DefaultBindPort        = 6443
	DefaultCertificatesDir = "/etc/kubernetes/pki"
	DefaultTokenTTL        = "15m"
	DefaultRendezvousPort  = 7443
	DefaultRaftPort        = 7444
	DefaultBackupHours     = 12
	DefaultBackupsKept     = 5
	DefaultFlannelVersion  = "v0.28.11"
	DefaultFlannelBackend  = "vxlan"
)

// Default sets what the spec leaves out. It has to run before Validate. Package plan sets what depends on a profile's
// operating system: SELinux, the firewall, the CRI socket and the names of images. A default has a path and no line,
// so a problem with it is reported at the nearest parent that is in the file.
func (c *Cluster) Default(facts Facts) {
	c.normalizeValues()
	c.defaultKubernetes(facts)
	c.defaultEndpoint()
	c.patchProxy()
	c.defaultProxyMode()
	c.defaultCNI()
	c.defaultDelivery(facts)
	c.defaultMirror(facts)
	c.expandHardening()
	c.expandAPIServerFields()
	c.defaultDockerExecGate(facts)
	s := &c.Spec
	set(&s.Rendezvous.Port, "spec.rendezvous.port", DefaultRendezvousPort)
	set(&s.Rendezvous.RaftPort, "spec.rendezvous.raftPort", DefaultRaftPort)
	set(&s.Backup.EveryHours, "spec.backup.everyHours", DefaultBackupHours)
	set(&s.Backup.Keep, "spec.backup.keep", DefaultBackupsKept)
	set(&s.Platform, "spec.platform", "none")
	set(&s.Architecture, "spec.architecture", "amd64")
	set(&s.System.Swap, "spec.system.swap", "disabled")
	set(&s.Packages.Source, "spec.packages.source", "profile")
	set(&s.Packages.GPGCheck, "spec.packages.gpgCheck", true)
}

// set gives a value its default, and the path that it would have in a file. It skips a value that is in the file but
// could not be read, so that no rule checks a value that nobody wrote.
func set[T any](v *Value[T], path string, value T) {
	if v.Set || v.Known() {
		return
	}
	v.Default(value)
	v.Path = path
}

func (c *Cluster) defaultKubernetes(facts Facts) {
	k := &c.Spec.Kubernetes
	if version := facts.Profiles[c.foundingProfile()].DefaultVersion; version != "" {
		set(&k.Version, "spec.kubernetes.version", version)
	}
	if c.Metadata.Name.Set {
		set(&k.ClusterName, "spec.kubernetes.clusterName", c.Metadata.Name.V)
	}
	set(&k.CertificatesDir, "spec.kubernetes.certificatesDir", DefaultCertificatesDir)
	set(&k.Networking.PodSubnet, "spec.kubernetes.networking.podSubnet", decode.Parse[netip.Prefix](DefaultPodSubnet))
	set(&k.Networking.ServiceSubnet, "spec.kubernetes.networking.serviceSubnet", decode.Parse[netip.Prefix](DefaultServiceSubnet))
	set(&k.Networking.DNSDomain, "spec.kubernetes.networking.dnsDomain", DefaultDNSDomain)
	set(&k.RenewCertificates, "spec.kubernetes.renewCertificates", true)
	k.defaultBindPort()
	set(&k.BootstrapToken.TTL, "spec.kubernetes.bootstrapToken.ttl", decode.Parse[time.Duration](DefaultTokenTTL))
}

// foundingProfile returns the profile of the first control plane, which decides the default version of Kubernetes.
func (c *Cluster) foundingProfile() string {
	if t, ok := c.founder(); ok {
		return t.Profile.V
	}
	return c.Spec.Profile.V
}

// defaultEndpoint sets controlPlaneEndpoint to HOST:PORT. kubeadm cannot add a control plane to a cluster without an
// endpoint.
func (c *Cluster) defaultEndpoint() {
	k := &c.Spec.Kubernetes
	port := k.APIServer.BindPort.V
	if t, ok := c.founder(); ok {
		port = t.Kubernetes.APIServer.BindPort.V
	}
	suffix := ":" + strconv.Itoa(port)
	if e := &k.ControlPlaneEndpoint; e.Set && e.V != "" && !strings.Contains(e.V, ":") {
		e.V += suffix
	}
	k.applyVirtualIPDefaults(suffix)
	if k.ClusterName.Set {
		set(&k.ControlPlaneEndpoint, "spec.kubernetes.controlPlaneEndpoint", OwnEndpointHost(k.ClusterName.V)+suffix)
	}
}

// OwnEndpointHost returns the name of the endpoint if the spec sets none. Every machine has it in /etc/hosts, with
// the addresses of all control planes.
func OwnEndpointHost(clusterName string) string { return "api." + clusterName + ".muster" }

// patchProxy adds proxy.config to the patches. It is a shorter way to write the patch of KubeProxyConfiguration.
func (c *Cluster) patchProxy() {
	const kind = "KubeProxyConfiguration"
	patches, config := &c.Spec.Kubernetes.Patches, c.Spec.Kubernetes.Proxy.Config
	if _, patched := patches.Get(kind); config.Set && !patched {
		patches.Entries = append(slices.Clone(patches.Entries), decode.Entry[Free]{At: config.At, Key: kind, Value: config})
		patches.Set = true
	}
}

// defaultProxyMode chooses ipvs, as the tutorial does that muster replaces, and nftables from the release on that
// deprecates ipvs. It needs a valid version. A whole configuration of kube-proxy that people paste has a mode too.
func (c *Cluster) defaultProxyMode() {
	version, err := kube.Parse(c.Spec.Kubernetes.Version.V)
	if err != nil {
		return
	}
	mode := "ipvs"
	if version.IPVSDeprecated() {
		mode = "nftables"
	}
	patch, _ := c.Spec.Kubernetes.Patches.Get("KubeProxyConfiguration")
	switch written := decode.Inside(patch.V, "mode"); written {
	case "iptables", "ipvs", "nftables":
		mode = written.(string)
	case "": // as in most clusters' ConfigMap: kube-proxy then takes iptables
		mode = "iptables"
	}
	set(&c.Spec.Kubernetes.Proxy.Mode, "spec.kubernetes.proxy.mode", mode)
}

// NamesProxyMode reports whether people have written kube-proxy's mode, in any of its places.
func (c *Cluster) NamesProxyMode() bool {
	patch, _ := c.Spec.Kubernetes.Patches.Get("KubeProxyConfiguration")
	return c.Spec.Kubernetes.Proxy.Mode.Known() || decode.Inside(patch.V, "mode") != nil
}

// defaultCNI completes the settings of flannel. Package plan chooses the images by the version.
func (c *Cluster) defaultCNI() {
	cni := &c.Spec.CNI
	if !cni.UsesFlannel() {
		return
	}
	set(&cni.Flannel.Version, "spec.cni.flannel.version", DefaultFlannelVersion)
	set(&cni.Flannel.Backend, "spec.cni.flannel.backend", DefaultFlannelBackend)
}

// UsesFlannel reports whether flannel is the pod network, by choice or by default.
func (c CNI) UsesFlannel() bool {
	return c.Flannel.Known() || (!c.Cilium.Known() && !c.Calico.Known() && !c.Manifests.Known() && !c.None.Known())
}

// defaultBindPort follows the flag secure-port, because kubeadm probes the API server at bindPort whatever its flags say.
func (k *Kubernetes) defaultBindPort() {
	port := DefaultBindPort
	if flag, _ := k.APIServer.ExtraArgs.Get("secure-port"); isValidPort(flag.V) {
		port, _ = strconv.Atoi(flag.V)
	}
	set(&k.APIServer.BindPort, "spec.kubernetes.apiServer.bindPort", port)
}

// UsesNodeNetworks reports whether each node's pods have addresses from the part of podSubnet that Kubernetes gives the node.
func (c CNI) UsesNodeNetworks() bool {
	cilium := decode.Inside(c.Cilium.Values.V, "ipam", "mode")
	calico := decode.Inside(c.Calico.Values.V, "installation", "cni", "ipam", "type")
	return c.UsesFlannel() || (c.Cilium.Known() && (cilium == nil || cilium == "kubernetes")) || (c.Calico.Known() && calico == "HostLocal")
}
