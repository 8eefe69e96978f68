package plan

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/kube"
	"muster/internal/rendezvous/config"
	"muster/internal/spec"
)

// Keys of Settings, and their beginnings.
const (
	ofCluster     = "ClusterConfiguration."
	ofAPIServer   = ofCluster + "apiServer.extraArgs."
	ofControllers = ofCluster + "controllerManager.extraArgs."
	ofEtcd        = ofCluster + "etcd.local.extraArgs."

	dryRun           = "var:DRY_RUN"
	hardening        = "var:HARDENING_SCRIPT"
	endpoint         = "var:ENDPOINT"
	podSubnet        = ofCluster + "networking.podSubnet"
	serviceSubnet    = ofCluster + "networking.serviceSubnet"
	dnsDomain        = ofCluster + "networking.dnsDomain"
	certificatesDir  = ofCluster + "certificatesDir"
	etcdFolder       = ofCluster + "etcd.local.dataDir"
	etcdEndpoints    = ofCluster + "etcd.external.endpoints"
	issuers          = ofAPIServer + "service-account-issuer"
	audiences        = ofAPIServer + "api-audiences"
	verifyingKeys    = ofAPIServer + "service-account-key-file"
	signingKey       = ofAPIServer + "service-account-signing-key-file"
	legacySigningKey = ofControllers + "service-account-private-key-file"
	clusterDomain    = "KubeletConfiguration.clusterDomain"
	proxyMode        = "KubeProxyConfiguration.mode"
	proxyCIDR        = "KubeProxyConfiguration.clusterCIDR"
)

// Advice that several refusals share.
const (
	asItWas = "restore the previous value, or create a new cluster"
	// MovePlanes is the advice for control planes that get other IP addresses.
	MovePlanes = `restore the previous value, or replace one machine at a time (see "Replace a control plane" in docs/nodes.md). ` +
		`If all of them move, take a backup and restore it on blank machines (see "Restore" in docs/backup.md)`
	// RotateKeys is the advice for files with the cluster's keys.
	RotateKeys = "rotate them manually, as the Kubernetes documentation describes"

	lostTokens = "the tokens of all pods become invalid, also those of kube-proxy, CoreDNS and the CNI plugin"
	sameKeys   = "restore the previous keys, or " + RotateKeys
)

// fixedSetting is something that a cluster gets when it is made, and that it cannot change while it runs.
type fixedSetting struct {
	// keys are patterns of keys in Settings. Only the first one that changes is reported.
	keys []string
	// name is what messages call it. Without a name they have the last element of the key.
	name string
	// manual is its entry in the manual's list, unless another row's covers it.
	manual string
	why    string
	// advice gets the old value. If it is nil, the advice is asItWas.
	advice func(was string) string
	// follows are keys of earlier rows whose change brings this one along. Their refusal says enough.
	follows []string
	// harmless reports whether the cluster can take this change of a key. It may be nil.
	harmless func(was, is Settings, key string) bool
}

func words(keys ...string) []string { return keys }

func always(advice string) func(string) string { return func(string) string { return advice } }

// fixedSettings is the one table of the values that a running cluster cannot change. gen apply refuses what it lists, and
// gen diff, render and golden warn of the same in the same words.
var fixedSettings = []fixedSetting{
	{keys: words("var:CLUSTER"), name: "metadata.name", manual: "`metadata.name`",
		why: "the credentials of its machines have the old name"},
	{keys: words(dryRun), name: "dryRun", manual: "`dryRun`", why: "machines with such boot configs join no cluster",
		advice:   always("remove the line, or give the dry run a separate -out"),
		harmless: func(_, is Settings, key string) bool { return is.value(key) == "false" }},
	{keys: words(endpoint, ofCluster+"controlPlaneEndpoint"), name: "the endpoint", manual: "`controlPlaneEndpoint`",
		why: "it sends new machines to the old one, where they may not find it", harmless: inDryRun,
		advice: func(was string) string {
			return "set " + endpointInSpec(was) + " in spec.kubernetes, or change the cluster first (kubeadm-config, the API " +
				"servers' certificates, admin.conf, kube-proxy, the CNI plugin)"
		}},
	{keys: words("virtualIP"), manual: "`virtualIP`", follows: words(endpoint), harmless: inDryRun,
		why: "its control planes keep the address that they have"},
	{keys: words(ofCluster + "clusterName"), manual: "`clusterName`", follows: words(endpoint), harmless: inDryRun,
		why: "its kubeconfigs keep the old name"},
	{keys: words(AdvertiseAddress), name: "the address of a control plane", manual: "a control plane's address",
		why: "etcd and its certificates keep the old one", advice: always(MovePlanes), harmless: onOneSideOnly},
	{keys: words(BindPort), name: "apiServer.bindPort", manual: "the ports of the API and the rendezvous", follows: words(endpoint),
		why: "its API servers keep the old port", harmless: onOneSideOnly},
	{keys: words(ofAPIServer + "secure-port"), why: "its kubeconfigs and probes keep the old port"},
	{keys: words(RendezvousPort), name: "the rendezvous' port", harmless: onOneSideOnly,
		why: "its control planes do not listen there, so neither new machines nor gen status reach them", advice: portAdvice},
	{keys: words(RaftPort), name: "the rendezvous' raftPort", harmless: onOneSideOnly,
		why:    "the members of the store keep the old port, so a new control plane does not reach them",
		advice: func(was string) string { return "set rendezvous: {raftPort: " + was + "}" }},

	{keys: words(podSubnet, ofCluster+"*.extraArgs.cluster-cidr", proxyCIDR), manual: "`networking`: subnets and DNS domain",
		why: "its nodes keep their parts of the old network"},
	{keys: words(ofControllers + "node-cidr-mask-size*"), manual: "`node-cidr-mask-size`", follows: words(podSubnet),
		why: "its nodes keep their parts of the network"},
	{keys: words(serviceSubnet, ofCluster+"*.extraArgs.service-cluster-ip-range"),
		why: "its Services and its API certificate keep the old addresses"},
	{keys: words(dnsDomain, clusterDomain), why: "its kubelets and its API certificate keep the old domain"},
	{keys: words(proxyMode), name: "proxy.mode", manual: "`proxy.mode` to or from `none`, or with Calico",
		why: "gen apply only moves kube-proxy from ipvs or iptables to nftables, and back", advice: writeProxyMode,
		harmless: func(was, is Settings, key string) bool { return ProxyCleansUp(was[key], is[key]) }},
	{keys: words(ofCluster + "proxy.disabled"), name: "proxy.disabled", follows: words(proxyMode),
		why:    "kube-proxy is installed only when a cluster is created, and never removed",
		advice: always("restore the previous proxy.mode")},
	{keys: words(ofCluster + "dns.disabled"), name: "dns.disabled", manual: "`dns.disabled`",
		why: "CoreDNS is installed only when a cluster is created, and never removed"},

	{keys: words(certificatesDir, "var:CERTIFICATES_DIR"), name: "certificatesDir", manual: "`certificatesDir`",
		why: "kubeadm on a new control plane looks in the old directory",
		harmless: func(was, is Settings, key string) bool {
			return path.Clean(was.value(key)) == path.Clean(is.value(key))
		}},
	{keys: words(ofCluster + "encryptionAlgorithm"), manual: "`encryptionAlgorithm`", why: "its CAs keep their keys"},
	{keys: words(hardening), name: "hardening", manual: "adding `hardening`",
		why:      "only a first boot applies all of its settings, so it is not hardened",
		advice:   always("remove the line, or create a new cluster"),
		harmless: func(was, is Settings, key string) bool { return was[key] != "" || is[key] == "" }},
	{keys: words(ofAPIServer + "encryption-provider-config"), manual: "`encryptSecrets`", follows: words(hardening),
		why:    "its Secrets stay as they are stored, and its API servers have to agree on the keys",
		advice: always("restore encryptSecrets and that flag, or first change the cluster manually, as the Kubernetes docs describe")},

	{keys: words(etcdEndpoints), name: "etcd.external.endpoints", manual: "etcd's data directory, external endpoints or key prefix",
		why: "its data stay where they are", harmless: overlap},
	{keys: words(etcdFolder, ofEtcd+"data-dir", ofEtcd+"wal-dir"), follows: words(etcdEndpoints), why: "its data stay where they are"},
	{keys: words(ofAPIServer+"etcd-prefix", ofAPIServer+"etcd-servers*"), why: "its API servers would not find its data"},
	{keys: words(ofEtcd+"name", ofEtcd+"force-new-cluster"), why: "etcd would lose its members"},
	{keys: words("KubeletConfiguration.cgroupDriver"), manual: "`cgroupDriver`", why: "its pods run in the cgroups of the old driver"},
	{keys: words("KubeletConfiguration.staticPodPath"), manual: "`staticPodPath`", why: "its kubelets would stop the control plane"},

	// kube-apiserver signs with its first issuer, and accepts all of them. It accepts a token that has one of its audiences.
	{keys: words(issuers), manual: "service account keys; removing their issuer or audience",
		why:    lostTokens,
		advice: always("restore the previous value, and put the new issuer before it with a kubeadm patch for kube-apiserver"),
		harmless: func(was, is Settings, key string) bool {
			return slices.Contains(strings.Split(is.value(key), ","), firstOf(was.value(key)))
		}},
	{keys: words(audiences), why: lostTokens, harmless: overlap,
		advice: func(was string) string { return "keep " + firstOf(was) + " in the list" }},
	{keys: words(verifyingKeys, signingKey, legacySigningKey), follows: words(certificatesDir), why: lostTokens, advice: always(sameKeys)},
}

func inDryRun(was, is Settings, _ string) bool {
	return was.value(dryRun) != "false" || is.value(dryRun) != "false"
}

// onOneSideOnly is for what only control planes of a real cluster have.
func onOneSideOnly(was, is Settings, key string) bool { return was[key] == "" || is[key] == "" }

// overlap reports whether a list keeps one of its items.
func overlap(was, is Settings, key string) bool {
	kept := strings.Split(is.value(key), ",")
	return slices.ContainsFunc(strings.Split(was.value(key), ","), func(item string) bool { return slices.Contains(kept, item) })
}

func firstOf(list string) string {
	first, _, _ := strings.Cut(list, ",")
	return first
}

func portAdvice(was string) string {
	return fmt.Sprintf("set rendezvous: {port: %s}, or change the port in %s on each of them first, and restart muster-rendezvous there",
		was, config.Path)
}

// endpointInSpec returns what a spec has to say to get an endpoint. Muster's own name is in /etc/hosts only if it follows
// from the cluster's name.
func endpointInSpec(endpoint string) string {
	host, port, _ := strings.Cut(endpoint, ":")
	name := strings.TrimSuffix(strings.TrimPrefix(host, "api."), ".muster")
	if host == spec.OwnEndpointHost(name) {
		return fmt.Sprintf("clusterName: %s and apiServer: {bindPort: %s}, and neither controlPlaneEndpoint nor virtualIP,", name, port)
	}
	return fmt.Sprintf("controlPlaneEndpoint: %q", endpoint)
}

// Refusals returns a message for each change of a fixed setting: what has changed, why a running cluster cannot take
// that, and after the first semicolon what to do.
func Refusals(was, is Settings) (all []string) {
	either := maps.Clone(was)
	maps.Copy(either, is)
	// A default that follows another setting is no change of its own.
	changed := slices.DeleteFunc(slices.Sorted(maps.Keys(either)), func(key string) bool {
		return was[key] == is[key] || was.value(key) == is.value(key)
	})
	var refused []string
	for _, row := range fixedSettings {
		key := row.refusedKey(changed, was, is)
		if key == "" || slices.ContainsFunc(row.follows, func(key string) bool { return slices.Contains(refused, key) }) {
			continue
		}
		refused = append(refused, key)
		all = append(all, row.refusal(key, was.value(key), is.value(key)))
	}
	return all
}

func (f fixedSetting) refusedKey(changed []string, was, is Settings) string {
	for _, pattern := range f.keys {
		for _, key := range changed {
			matches, _ := path.Match(pattern, key) // the table's patterns are valid
			if matches && (f.harmless == nil || !f.harmless(was, is, key)) {
				return key
			}
		}
	}
	return ""
}

func (f fixedSetting) refusal(key, was, is string) string {
	advice := asItWas
	if f.advice != nil {
		advice = f.advice(was)
	}
	if key == hardening { // its value is the path of a script
		is = "cis"
	}
	return refusal(cmp.Or(f.name, key[strings.LastIndex(key, ".")+1:]), was, is, f.why, advice)
}

func refusal(what, was, is, why, advice string) string {
	text := fmt.Sprintf("%s was %s and is %s now, which a running cluster does not support: %s; %s", what, cmp.Or(was, "none"),
		cmp.Or(is, "none"), why, advice)
	return urltext.HideLogins(text)
}

// CNIRefusals returns a message if the CNI plugin or its backend is another one, or if pods would get other IP addresses.
func CNIRefusals(was, is Immutable) []string {
	inBoth := func(name string) bool { return slices.Contains(is.CNI, name) }
	name := func(workloads []string) string {
		return strings.Replace(problem.Names(workloads), "kube-flannel-ds", "flannel", 1)
	}
	switch {
	case was.CNIUnknown || is.CNIUnknown || len(was.CNI)+len(is.CNI) == 0:
	case !slices.ContainsFunc(was.CNI, inBoth):
		return []string{refusal("the CNI plugin", name(was.CNI), name(is.CNI), "nothing removes the plugin that it has, and a "+
			"second one would cut its pods off", asItWas)}
	case was.Backend != "" && is.Backend != "" && was.Backend != is.Backend:
		return []string{refusal("flannel's backend", was.Backend, is.Backend, "nodes with different backends do not reach each "+
			"other's pods", asItWas)}
	}
	return ipamRefusals(was, is)
}

// VersionRefusals returns a message if control planes with versions from oldest to newest cannot get the next one.
func VersionRefusals(oldest, newest, next kube.Version) []string {
	switch {
	case newest.Compare(next) > 0:
		return []string{fmt.Sprintf("kubernetes.version: a running cluster does not support a downgrade from %s to %s; set version: %s "+
			"again, or restore a backup (docs/backup.md)", newest, next, newest)}
	case next.Minor > oldest.Minor+1:
		return []string{refusal("Kubernetes", oldest.String(), next.String(), "kubeadm skips no minor version",
			fmt.Sprintf("upgrade to %d.%d first: see docs/upgrade.md", oldest.Major, oldest.Minor+1))}
	}
	return nil
}

// sharedKeys are the flags whose files have to be the same on all control planes, with what happens otherwise.
var sharedKeys = map[string]string{
	"encryption-provider-config":       "the two cannot read each other's encrypted Secrets",
	"service-account-key-file":         "the two refuse each other's tokens of service accounts",
	"service-account-signing-key-file": "the two refuse each other's tokens of service accounts",
	"service-account-private-key-file": "the two refuse each other's tokens of service accounts",
}

// HarmOfOtherKey says what happens if two control planes have different files at the path, or "" if it has no keys.
func (n RequiredPath) HarmOfOtherKey() string { return sharedKeys[n.Flag] }

// FixedParts returns the parts of a machine's record that have fixed settings.
func FixedParts() (parts []string) {
	for _, row := range fixedSettings {
		for _, key := range row.keys {
			part, _, _ := strings.Cut(key, ".")
			if !strings.HasSuffix(part, "Configuration") && !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

// FixedInManual returns the first column of the manual's table of immutable settings.
func FixedInManual() []string {
	var entries []string
	for _, row := range fixedSettings {
		if row.manual != "" {
			entries = append(entries, row.manual)
		}
	}
	return append(entries, "another CNI plugin or backend",
		"the [IPAM mode and existing pools](cni-changes.md#ipam-mode-and-pools) of Cilium and Calico", "an older or skipped version")
}
