package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// object is one YAML object of kubeadm's configuration.
type object = map[string]any

// planKubelet writes the file that kubeadm's drop-in for the kubelet reads (S14). Only KUBELET_EXTRA_ARGS has an
// effect. The other lines are the tutorial's, for people who look for them.
func (m *machine) planKubelet() {
	const unread = "# No program reads what follows: kubeadm's configuration has the real settings.\n"
	args, cgroup := "", ""
	if m.version.KubeletFlagSetsCgroupDriver() {
		args, cgroup = "--cgroup-driver=systemd", "KUBELET_CGROUP_ARGS=\"--cgroup-driver=systemd\"\n"
	}
	text := fmt.Sprintf("KUBELET_EXTRA_ARGS=%q\n%sKUBE_PROXY_MODE=%q\n", args, unread+cgroup, m.Cluster.Spec.Kubernetes.Proxy.Mode.V)
	m.addText(m.profile.Paths.KubeletEnvironment.V, text, m.Kubernetes.Kubelet.At)
}

// planKubeadm writes kubeadm's documents (S15, S16, S18). With them every machine can join, and a control plane can
// also run kubeadm init.
func (m *machine) planKubeadm() {
	m.conf.set("KUBEADM_JOIN", joinFile)
	if dir := m.Cluster.Spec.Kubernetes.CertificatesDir.V; dir != spec.DefaultCertificatesDir {
		m.conf.set("CERTIFICATES_DIR", dir)
	}
	m.addDocument(joinFile, m.joinConfiguration())
	init := ""
	if m.IsControlPlane() {
		init = InitFile
		documents := []object{m.initConfiguration(), m.clusterConfiguration(), m.kubelet}
		if !m.isKubeProxyDisabled() {
			documents = append(documents, m.proxyConfiguration())
		} else if !m.version.SkipsPhasesInConfig() && m.Restore == nil { // planRestore skips more
			m.conf.setList("INIT_FLAGS", []string{"--skip-phases=" + proxyPhase})
		}
		m.addDocument(InitFile, documents...)
	}
	m.conf.set("KUBEADM_INIT", init)
	var flags []string
	if m.Cluster.Spec.Kubernetes.DryRun.V && !m.version.DryRunInConfig() {
		flags = []string{"--dry-run"}
	}
	m.conf.setBool("DRY_RUN", m.Cluster.Spec.Kubernetes.DryRun.V)
	m.conf.setList("KUBEADM_FLAGS", flags)
}

// addDocument writes objects of kubeadm into one file, with the spec's patches merged over them.
func (m *machine) addDocument(path string, objects ...object) {
	var all []any
	for _, o := range objects {
		kind := o["kind"].(string)
		patched, own := m.patched(m.withEmulationSettings(o))
		patched = m.withRestoreSettings(m.withExtraVolumes(m.withKubeadmPatchDir(patched, kind), kind), kind)
		if kind != "KubeletConfiguration" { // planKubeletConfig has all of that
			m.recordComponentConfig(readerOf(kind), path, patched, own)
		}
		all = append(all, patched)
	}
	text, err := yamltext.MarshalQuoted(all...)
	if err != nil {
		m.problems.Errorf(m.Kubernetes.Patches.At, "", "%s cannot be written: %v", path, err)
		return
	}
	m.addFile(node.File{Path: path, Mode: 0o600, Contents: text, At: m.Cluster.Spec.Kubernetes.At})
}

// patched returns an object with the spec's patch for its kind, and that patch.
func (m *machine) patched(o object) (any, spec.Free) {
	patch, ok := m.Kubernetes.Patches.Get(o["kind"].(string))
	if !ok {
		return o, spec.Free{At: m.Kubernetes.Patches.At}
	}
	return decode.Patch(o, patch.V), patch
}

// readerOf returns the program that reads an object of kubeadm's file.
func readerOf(kind string) string {
	if kind == "KubeProxyConfiguration" {
		return "kube-proxy"
	}
	return "kubeadm"
}

func (m *machine) kubeadmObject(kind string) object {
	return object{"apiVersion": m.version.ConfigAPI(), "kind": kind}
}

func (m *machine) initConfiguration() object {
	k := m.Cluster.Spec.Kubernetes
	o := m.kubeadmObject("InitConfiguration")
	o["bootstrapTokens"] = []any{object{"ttl": k.BootstrapToken.TTL.V.String(), "description": templates.InitTokenDescription}}
	o["nodeRegistration"] = m.nodeRegistration()
	o["localAPIEndpoint"] = m.localAPIEndpoint()
	if m.isKubeProxyDisabled() && m.version.SkipsPhasesInConfig() && !m.version.ProxyInConfig() {
		o["skipPhases"] = []any{proxyPhase}
	}
	m.setDryRun(o)
	return o
}

// proxyPhase is the part of kubeadm init that installs kube-proxy.
const proxyPhase = "addon/kube-proxy"

// joinConfiguration returns the configuration for kubeadm join. The discovery file that it names comes from the
// rendezvous at the first boot.
func (m *machine) joinConfiguration() object {
	o := m.kubeadmObject("JoinConfiguration")
	o["nodeRegistration"] = m.nodeRegistration()
	o["discovery"] = object{"file": object{"kubeConfigPath": discoveryFile}}
	if m.IsControlPlane() {
		o["controlPlane"] = object{"localAPIEndpoint": m.localAPIEndpoint()}
	}
	if dir := m.Cluster.Spec.Kubernetes.CertificatesDir.V; dir != spec.DefaultCertificatesDir {
		o["caCertPath"] = dir + "/ca.crt" // where the kubelet's configuration looks for it
	}
	m.setDryRun(o)
	return o
}

func (m *machine) setDryRun(o object) {
	if m.Cluster.Spec.Kubernetes.DryRun.V && m.version.DryRunInConfig() {
		o["dryRun"] = true
	}
}

func (m *machine) localAPIEndpoint() object {
	api := m.Kubernetes.APIServer
	return object{"advertiseAddress": cmp.Or(api.AdvertiseAddress.V, m.Node.Address.V).String(), "bindPort": api.BindPort.V}
}

func (m *machine) nodeRegistration() object {
	o := object{"criSocket": m.criSocket()}
	if m.Node != nil {
		o["name"] = m.Node.Name.V
	}
	if m.version.ImagePullPolicyInConfig() {
		o["imagePullPolicy"] = "IfNotPresent"
	}
	if ignored := m.ignoredChecks(); len(ignored) > 0 {
		o["ignorePreflightErrors"] = ignored
	}
	if m.Taints.Set {
		o["taints"] = taints(m.Taints)
	}
	args := argsOf(m.profile.KubeletArgs)
	if m.Node != nil && m.Node.Address.Set {
		// Without the flag the kubelet would guess its InternalIP, by which flannel chooses its interface.
		args["node-ip"] = m.Node.Address.V.CommaSeparated()
	}
	if labels := m.labels(); labels != "" {
		args["node-labels"] = labels
	}
	if m.hasPodResolvConf { // as a flag, which also replaces the one that kubeadm sets up to 1.18
		args["resolv-conf"] = PodResolvConfFile
	}
	kubelet := m.Kubernetes.Kubelet
	if kubelet.MaxPods.Set { // as a flag, since all machines share one KubeletConfiguration
		args["max-pods"] = strconv.Itoa(kubelet.MaxPods.V)
	}
	for _, e := range kubelet.ExtraArgs.Entries {
		args[e.Key] = e.Value.V
	}
	m.keepEvictionThresholds(args)
	if len(args) > 0 {
		o["kubeletExtraArgs"] = m.args(args)
	}
	return o
}

// ignoredChecks returns the preflight checks whose errors kubeadm ignores. If swap is kept, Swap is one of them: it
// is an error up to 1.22, and a warning from 1.23 on. If the machine has static pods and the version refuses to join
// with them, the check of their folder is one too.
func (m *machine) ignoredChecks() []string {
	checks := decode.Strings(m.Kubernetes.IgnorePreflightErrors)
	ignore := func(name string) {
		if !slices.ContainsFunc(checks, func(check string) bool {
			return strings.EqualFold(check, "all") ||
				strings.EqualFold(check, name)
		}) {
			checks = append(checks, name)
		}
	}
	if m.System.Swap.V == "keep" {
		ignore("Swap")
	}
	if m.Emulated && m.IsControlPlane() { // gen up gives it one CPU if the host has no more
		ignore("NumCPU")
	}
	staticPod := func(f spec.File) bool { return strings.HasPrefix(f.Path.V, "/etc/kubernetes/manifests/") }
	if m.version.JoinRefusesStaticPods() && slices.ContainsFunc(m.AllFiles(), staticPod) {
		ignore("DirAvailable--etc-kubernetes-manifests")
	}
	return checks
}

func (m *machine) labels() string {
	var out []string
	for _, e := range m.Labels.Entries {
		if spec.KubeletSets(e.Key) {
			out = append(out, e.Key+"="+e.Value.V)
		}
	}
	sort.Strings(out)
	return strings.Join(out, ",")
}

func taints(l spec.List[spec.Taint]) []any {
	out := []any{}
	for _, t := range l.Items {
		o := object{"key": t.Key.V, "effect": t.Effect.V}
		if t.Value.Set {
			o["value"] = t.Value.V
		}
		out = append(out, o)
	}
	return out
}

// argsOf returns flags as a map.
func argsOf(m spec.Map[spec.Value[string]]) map[string]string {
	out := map[string]string{}
	for _, e := range m.Entries {
		out[e.Key] = e.Value.V
	}
	return out
}

// args returns flags in the form of the version's configuration: a list of names and values, or a map.
func (m *machine) args(args map[string]string) any {
	if !m.version.ArgsAreLists() {
		out := object{}
		for k, v := range args {
			out[k] = v
		}
		return out
	}
	var out []any
	for _, k := range slices.Sorted(maps.Keys(args)) {
		out = append(out, object{"name": k, "value": args[k]})
	}
	return out
}

func (m *machine) clusterConfiguration() object {
	k := m.Cluster.Spec.Kubernetes
	o := m.kubeadmObject("ClusterConfiguration")
	o["kubernetesVersion"] = m.version.String()
	o["clusterName"] = k.ClusterName.V
	o["controlPlaneEndpoint"] = k.ControlPlaneEndpoint.V
	o["certificatesDir"] = k.CertificatesDir.V
	if m.isKubeProxyDisabled() && m.version.ProxyInConfig() {
		o["proxy"] = object{"disabled": true}
	}
	if k.ImageRepository.Set {
		o["imageRepository"] = k.ImageRepository.V
	}
	if k.DNSImageRepository.Set {
		o["dns"] = object{"imageRepository": k.DNSImageRepository.V}
	}
	o["networking"] = object{"podSubnet": k.Networking.PodSubnet.V.CommaSeparated(),
		"serviceSubnet": k.Networking.ServiceSubnet.V.CommaSeparated(),
		"dnsDomain":     k.Networking.DNSDomain.V}
	if k.FeatureGates.Set {
		gates := object{}
		for _, e := range k.FeatureGates.Entries {
			gates[e.Key] = e.Value.V
		}
		o["featureGates"] = gates
	}
	apiArgs := argsOf(k.APIServer.ExtraArgs)
	keepNodeRestriction(apiArgs)
	api := m.component(apiArgs)
	if sans := decode.Strings(k.APIServer.CertSANs); len(sans) > 0 {
		api["certSANs"] = sans
	}
	etcdArgs := argsOf(k.Etcd.ExtraArgs)
	m.keepEtcdCorruptionCheck(etcdArgs)
	etcd := m.component(etcdArgs)
	etcd["dataDir"] = "/var/lib/etcd"
	o["etcd"] = object{"local": etcd}
	setUnlessEmpty(o, "apiServer", api)
	managerArgs := argsOf(k.ControllerManager.ExtraArgs)
	maps.Copy(managerArgs, m.controllerManagerArgs)
	keepBootstrapTokenControllers(managerArgs)
	m.raiseBurst(managerArgs)
	m.extendLeaderElectionLeases(managerArgs)
	m.extendNodeMonitorGracePeriod(managerArgs)
	setUnlessEmpty(o, "controllerManager", m.component(managerArgs))
	schedulerArgs := argsOf(k.Scheduler.ExtraArgs)
	m.extendLeaderElectionLeases(schedulerArgs)
	setUnlessEmpty(o, "scheduler", m.component(schedulerArgs))
	return o
}

// raiseBurst lets the controller manager create its service accounts at once. That takes about 150 requests, for which its
// default limit needs six seconds, and no node joins meanwhile. A spec with a limit of its own keeps it.
func (m *machine) raiseBurst(args map[string]string) {
	if m.version.HasPriorityAndFairness() && args["kube-api-qps"] == "" && args["kube-api-burst"] == "" {
		args["kube-api-burst"] = spec.ControllerManagerBurst
	}
}

// controllerManagerArgs returns the flags that the profiles of all control planes need, except those that the spec
// sets. All control planes get the same flags, because each of them may run kubeadm init, and the others join with
// its configuration.
func controllerManagerArgs(in Input, targets []spec.Target, problems *problem.List) map[string]string {
	out := map[string]string{}
	for _, t := range targets {
		if !t.IsControlPlane() {
			continue
		}
		for _, e := range in.Profiles[t.Profile.V].ControllerManagerArgs.Entries {
			if _, set := in.Cluster.Spec.Kubernetes.ControllerManager.ExtraArgs.Get(e.Key); set {
				continue
			}
			if known, met := out[e.Key]; met && known != e.Value.V {
				problems.Errorf(t.Profile.At, "use profiles that agree, or set it in kubernetes.controllerManager.extraArgs",
					"%s of kube-controller-manager is one for all control planes; profile %s needs %s, and another profile %s",
					e.Key, t.Profile.V, e.Value.V, known)
				continue
			}
			out[e.Key] = e.Value.V
		}
	}
	return out
}

func (m *machine) component(args map[string]string) object {
	if len(args) == 0 {
		return object{}
	}
	return object{"extraArgs": m.args(args)}
}

func setUnlessEmpty(o object, key string, value object) {
	if len(value) > 0 {
		o[key] = value
	}
}

func (m *machine) proxyConfiguration() object {
	proxy := m.Cluster.Spec.Kubernetes.Proxy
	o := object{"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": proxy.Mode.V}
	if proxy.Scheduler.Set {
		o["ipvs"] = object{"scheduler": proxy.Scheduler.V}
	}
	return o
}
