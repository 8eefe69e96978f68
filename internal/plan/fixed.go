package plan

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/kube"
	"muster/internal/rendezvous/config"
	"muster/internal/spec"
)

// Keys and key prefixes of ControlPlaneSettings.
const (
	clusterConfigPrefix         = "ClusterConfiguration."
	apiServerFlagPrefix         = clusterConfigPrefix + "apiServer.extraArgs."
	controllerManagerFlagPrefix = clusterConfigPrefix + "controllerManager.extraArgs."
	etcdFlagPrefix              = clusterConfigPrefix + "etcd.local.extraArgs."

	dryRunKey               = "var:DRY_RUN"
	hardeningKey            = "var:HARDENING_SCRIPT"
	endpointKey             = "var:ENDPOINT"
	podSubnetKey            = clusterConfigPrefix + "networking.podSubnet"
	serviceSubnetKey        = clusterConfigPrefix + "networking.serviceSubnet"
	dnsDomainKey            = clusterConfigPrefix + "networking.dnsDomain"
	certificatesDirKey      = clusterConfigPrefix + "certificatesDir"
	etcdDataDirKey          = clusterConfigPrefix + "etcd.local.dataDir"
	etcdEndpointsKey        = clusterConfigPrefix + "etcd.external.endpoints"
	issuersKey              = apiServerFlagPrefix + "service-account-issuer"
	audiencesKey            = apiServerFlagPrefix + "api-audiences"
	verifyingKeyFileKey     = apiServerFlagPrefix + "service-account-key-file"
	signingKeyFileKey       = apiServerFlagPrefix + "service-account-signing-key-file"
	legacySigningKeyFileKey = controllerManagerFlagPrefix + "service-account-private-key-file"
	clusterDomainKey        = "KubeletConfiguration.clusterDomain"
	proxyModeKey            = "KubeProxyConfiguration.mode"
	proxyCIDRKey            = "KubeProxyConfiguration.clusterCIDR"
)

// Text that several error messages about immutable settings share.
const (
	restoreValueAdvice = "restore the previous value, or create a new cluster"
	// MoveControlPlanesAdvice tells the user how to change the IP addresses of control planes.
	MoveControlPlanesAdvice = `restore the previous value, or replace one machine at a time ` +
		`(see "Replace a control plane" in docs/operate/nodes.md). ` +
		`If all of them move, take a backup and restore it on blank machines (see "Restore" in docs/operate/backup.md)`
	// RotateKeysAdvice tells the user how to replace files that hold the cluster's keys.
	RotateKeysAdvice = "rotate them manually, as the Kubernetes documentation describes"

	invalidTokensReason = "the tokens of all pods become invalid, also those of kube-proxy, CoreDNS and the CNI plugin"
	restoreKeysAdvice   = "restore the previous keys, or " + RotateKeysAdvice
)

// immutableSetting describes a setting that is fixed when a cluster is created, and cannot change on a running
// cluster.
type immutableSetting struct {
	// keys are glob patterns for keys of ControlPlaneSettings. Only the first changed key is reported.
	keys []string
	// name is the setting's name in messages. It defaults to the last element of the key.
	name string
	// manualEntry is the setting's entry in the manual's table. It is empty if another row's entry covers the setting.
	manualEntry string
	reason      string
	// advice returns the suggested fix, given the old value. If advice is nil, restoreValueAdvice is used.
	advice func(was string) string
	// derivedFrom lists keys of earlier rows that this setting changes with. If one of those keys is reported, this
	// row is not.
	derivedFrom []string
	// isSafeChange reports whether a running cluster supports this particular change of the key. It may be nil.
	isSafeChange func(was, is ControlPlaneSettings, key string) bool
}

func keyList(keys ...string) []string { return keys }

func constantAdvice(advice string) func(string) string { return func(string) string { return advice } }

// immutableSettings lists all values that cannot change on a running cluster. gen apply rejects such changes. gen
// diff, gen render and gen golden warn about them with the same messages.
var immutableSettings = []immutableSetting{
	{keys: keyList("var:CLUSTER"), name: "metadata.name", manualEntry: "`metadata.name`",
		reason: "the credentials of its machines have the old name"},
	{keys: keyList(dryRunKey), name: "dryRun", manualEntry: "`dryRun`", reason: "machines with such boot configs join no cluster",
		advice:       constantAdvice("remove the line, or give the dry run a separate -out"),
		isSafeChange: func(_, is ControlPlaneSettings, key string) bool { return is.valueOrDefault(key) == "false" }},
	{keys: keyList(endpointKey, clusterConfigPrefix+"controlPlaneEndpoint"), name: "the endpoint", manualEntry: "`controlPlaneEndpoint`",
		reason: "it sends new machines to the old one, where they may not find it", isSafeChange: isEitherDryRun,
		advice: func(was string) string {
			return restoreEndpointAdvice(was) + " in spec.kubernetes, or change the cluster first (kubeadm-config, the API " +
				"servers' certificates, admin.conf, kube-proxy, the CNI plugin)"
		}},
	{keys: keyList("virtualIP"), manualEntry: "`virtualIP`", derivedFrom: keyList(endpointKey), isSafeChange: isEitherDryRun,
		reason: "its control planes keep the address that they have"},
	{keys: keyList(clusterConfigPrefix + "clusterName"), manualEntry: "`clusterName`", derivedFrom: keyList(endpointKey),
		isSafeChange: isEitherDryRun,
		reason:       "its kubeconfigs keep the old name"},
	{keys: keyList(AdvertiseAddressKey), name: "the address of a control plane", manualEntry: "a control plane's address",
		reason: "etcd and its certificates keep the old one", advice: constantAdvice(MoveControlPlanesAdvice), isSafeChange: isEitherUnset},
	{keys: keyList(BindPortKey), name: "apiServer.bindPort", manualEntry: "the ports of the API and the rendezvous",
		derivedFrom: keyList(endpointKey),
		reason:      "its API servers keep the old port", isSafeChange: isEitherUnset},
	{keys: keyList(apiServerFlagPrefix + "secure-port"), reason: "its kubeconfigs and probes keep the old port"},
	{keys: keyList(RendezvousPortKey), name: "the rendezvous' port", isSafeChange: isEitherUnset,
		reason: "its control planes do not listen there, so neither new machines nor gen status reach them", advice: rendezvousPortAdvice},
	{keys: keyList(RaftPortKey), name: "the rendezvous' raftPort", isSafeChange: isEitherUnset,
		reason: "the members of the store keep the old port, so a new control plane does not reach them",
		advice: func(was string) string { return "set rendezvous: {raftPort: " + was + "}" }},

	{keys: keyList(podSubnetKey, clusterConfigPrefix+"*.extraArgs.cluster-cidr", proxyCIDRKey),
		manualEntry: "`networking`: subnets and DNS domain",
		reason:      "its nodes keep their parts of the old network"},
	{keys: keyList(controllerManagerFlagPrefix + "node-cidr-mask-size*"), manualEntry: "`node-cidr-mask-size`",
		derivedFrom: keyList(podSubnetKey),
		reason:      "its nodes keep their parts of the network"},
	{keys: keyList(serviceSubnetKey, clusterConfigPrefix+"*.extraArgs.service-cluster-ip-range"),
		reason: "its Services and its API certificate keep the old addresses"},
	{keys: keyList(dnsDomainKey, clusterDomainKey), reason: "its kubelets and its API certificate keep the old domain"},
	{keys: keyList(proxyModeKey), name: "proxy.mode", manualEntry: "`proxy.mode` to or from `none`, or with Calico",
		reason: "gen apply only moves kube-proxy from ipvs or iptables to nftables, and back", advice: setProxyModeAdvice,
		isSafeChange: func(was, is ControlPlaneSettings, key string) bool { return ProxyCleansUpOldMode(was[key], is[key]) }},
	{keys: keyList(clusterConfigPrefix + "proxy.disabled"), name: "proxy.disabled", derivedFrom: keyList(proxyModeKey),
		reason: "kube-proxy is installed only when a cluster is created, and never removed",
		advice: constantAdvice("restore the previous proxy.mode")},
	{keys: keyList(clusterConfigPrefix + "dns.disabled"), name: "dns.disabled", manualEntry: "`dns.disabled`",
		reason: "CoreDNS is installed only when a cluster is created, and never removed"},

	{keys: keyList(certificatesDirKey, "var:CERTIFICATES_DIR"), name: "certificatesDir", manualEntry: "`certificatesDir`",
		reason: "kubeadm on a new control plane looks in the old directory",
		isSafeChange: func(was, is ControlPlaneSettings, key string) bool {
			return path.Clean(was.valueOrDefault(key)) == path.Clean(is.valueOrDefault(key))
		}},
	{keys: keyList(clusterConfigPrefix + "encryptionAlgorithm"), manualEntry: "`encryptionAlgorithm`", reason: "its CAs keep their keys"},
	{keys: keyList(hardeningKey), name: "hardening", manualEntry: "adding `hardening`",
		reason:       "only a first boot applies all of its settings, so it is not hardened",
		advice:       constantAdvice("remove the line, or create a new cluster"),
		isSafeChange: func(was, is ControlPlaneSettings, key string) bool { return was[key] != "" || is[key] == "" }},
	{keys: keyList(apiServerFlagPrefix + "encryption-provider-config"), manualEntry: "`encryptSecrets`", derivedFrom: keyList(hardeningKey),
		reason: "its Secrets stay as they are stored, and its API servers have to agree on the keys",
		advice: constantAdvice("restore encryptSecrets and that flag, " +
			"or first change the cluster manually, as the Kubernetes docs describe")},

	{keys: keyList(etcdEndpointsKey), name: "etcd.external.endpoints",
		manualEntry: "etcd's data directory, external endpoints or key prefix",
		reason:      "its data stay where they are", isSafeChange: hasCommonListItem},
	{keys: keyList(etcdDataDirKey, etcdFlagPrefix+"data-dir", etcdFlagPrefix+"wal-dir"), derivedFrom: keyList(etcdEndpointsKey),
		reason: "its data stay where they are"},
	{keys: keyList(apiServerFlagPrefix+"etcd-prefix", apiServerFlagPrefix+"etcd-servers*"),
		reason: "its API servers would not find its data"},
	{keys: keyList(etcdFlagPrefix+"name", etcdFlagPrefix+"force-new-cluster"), reason: "etcd would lose its members"},
	{keys: keyList("KubeletConfiguration.cgroupDriver"), manualEntry: "`cgroupDriver`",
		reason: "its pods run in the cgroups of the old driver"},
	{keys: keyList("KubeletConfiguration.staticPodPath"), manualEntry: "`staticPodPath`",
		reason: "its kubelets would stop the control plane"},

	// kube-apiserver signs tokens with its first issuer, and accepts all of its issuers. It accepts a token that has
	// any of its audiences.
	{keys: keyList(issuersKey), manualEntry: "service account keys; removing their issuer or audience",
		reason: invalidTokensReason,
		advice: constantAdvice("restore the previous value, and put the new issuer before it with a kubeadm patch for kube-apiserver"),
		isSafeChange: func(was, is ControlPlaneSettings, key string) bool {
			return slices.Contains(strings.Split(is.valueOrDefault(key), ","), firstListItem(was.valueOrDefault(key)))
		}},
	{keys: keyList(audiencesKey), reason: invalidTokensReason, isSafeChange: hasCommonListItem,
		advice: func(was string) string { return "keep " + firstListItem(was) + " in the list" }},
	{keys: keyList(verifyingKeyFileKey, signingKeyFileKey, legacySigningKeyFileKey), derivedFrom: keyList(certificatesDirKey),
		reason: invalidTokensReason, advice: constantAdvice(restoreKeysAdvice)},
}

func isEitherDryRun(was, is ControlPlaneSettings, _ string) bool {
	return was.valueOrDefault(dryRunKey) != "false" || is.valueOrDefault(dryRunKey) != "false"
}

// isEitherUnset reports whether the old or the new value is empty. It is for keys that workers and dry runs do not
// have.
func isEitherUnset(was, is ControlPlaneSettings, key string) bool {
	return was[key] == "" || is[key] == ""
}

// hasCommonListItem reports whether the old and the new comma-separated list share an item.
func hasCommonListItem(was, is ControlPlaneSettings, key string) bool {
	kept := strings.Split(is.valueOrDefault(key), ",")
	return slices.ContainsFunc(strings.Split(was.valueOrDefault(key), ","), func(item string) bool { return slices.Contains(kept, item) })
}

func firstListItem(list string) string {
	first, _, _ := strings.Cut(list, ",")
	return first
}

func rendezvousPortAdvice(was string) string {
	return fmt.Sprintf("set rendezvous: {port: %s}, or change the port in %s on each of them first, and restart muster-rendezvous there",
		was, config.Path)
}

// restoreEndpointAdvice returns the edit of the spec that produces the given control plane endpoint.
// Muster's generated host name is added to /etc/hosts only if it is derived from clusterName.
func restoreEndpointAdvice(endpoint string) string {
	host, port, _ := strings.Cut(endpoint, ":")
	if _, err := netip.ParseAddr(host); err == nil { // it may be a VIP, which controlPlaneEndpoint cannot replace
		return "restore the previous virtualIP, controlPlaneEndpoint or apiServer.bindPort"
	}
	name := strings.TrimSuffix(strings.TrimPrefix(host, "api."), ".muster")
	if host == spec.OwnEndpointHost(name) {
		return fmt.Sprintf("set clusterName: %s and apiServer: {bindPort: %s}, and neither controlPlaneEndpoint nor virtualIP,", name, port)
	}
	return fmt.Sprintf("set controlPlaneEndpoint: %q", endpoint)
}

// ImmutableSettingRefusals returns each changed immutable setting.
func ImmutableSettingRefusals(was, is ControlPlaneSettings) (all []BreakingChange) {
	either := maps.Clone(was)
	maps.Copy(either, is)
	// Ignore a default value that changes only because it is derived from another setting.
	changed := slices.DeleteFunc(slices.Sorted(maps.Keys(either)), func(key string) bool {
		return was[key] == is[key] || was.valueOrDefault(key) == is.valueOrDefault(key)
	})
	for _, row := range immutableSettings {
		keys := row.refusedKeys(changed, was, is)
		if len(keys) == 0 {
			continue
		}
		i := slices.IndexFunc(all, func(c BreakingChange) bool { return slices.Contains(row.derivedFrom, c.Setting) })
		if i < 0 {
			i = len(all)
			message := row.refusalMessage(keys[0], was.valueOrDefault(keys[0]), is.valueOrDefault(keys[0]))
			all = append(all, BreakingChange{Message: message, Setting: keys[0]})
		}
		for _, key := range keys { // the message has only one key, but consent to it must not cover any value of the others
			all[i].Was += key + "=" + was.valueOrDefault(key) + "\n"
			all[i].Is += key + "=" + is.valueOrDefault(key) + "\n"
		}
	}
	return all
}

func (f immutableSetting) refusedKeys(changed []string, was, is ControlPlaneSettings) (keys []string) {
	for _, pattern := range f.keys {
		for _, key := range changed {
			matches, _ := path.Match(pattern, key) // the table's patterns are valid
			if matches && (f.isSafeChange == nil || !f.isSafeChange(was, is, key)) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

func (f immutableSetting) refusalMessage(key, was, is string) string {
	advice := restoreValueAdvice
	if f.advice != nil {
		advice = f.advice(was)
	}
	if key == hardeningKey { // the stored value is a script path, so print the spec's value instead
		is = "cis"
	}
	return formatRefusal(cmp.Or(f.name, key[strings.LastIndex(key, ".")+1:]), was, is, f.reason, advice)
}

func formatRefusal(what, was, is, why, advice string) string {
	text := fmt.Sprintf("%s was %s and is %s now, which a running cluster does not support: %s; %s", what, cmp.Or(was, "none"),
		cmp.Or(is, "none"), why, advice)
	return urltext.HideLogins(text)
}

// CNIChangeRefusals returns a breaking change if the CNI plugin or its backend changes, or if pods would get different
// IP addresses.
func CNIChangeRefusals(was, is ImmutableConfig) []BreakingChange {
	inBoth := func(name string) bool { return slices.Contains(is.CNI, name) }
	name := func(workloads []string) string {
		return strings.Replace(problem.Names(workloads), "kube-flannel-ds", "flannel", 1)
	}
	switch {
	case was.CNIUnknown || is.CNIUnknown || len(was.CNI)+len(is.CNI) == 0:
	case !slices.ContainsFunc(was.CNI, inBoth):
		return []BreakingChange{{Setting: "cni", Was: strings.Join(was.CNI, ","), Is: strings.Join(is.CNI, ","),
			Message: formatRefusal("the CNI plugin", name(was.CNI), name(is.CNI), "nothing removes the plugin that it has, and a "+
				"second one would cut its pods off", restoreValueAdvice)}}
	case was.Backend != "" && is.Backend != "" && was.Backend != is.Backend:
		return []BreakingChange{{Setting: "cni.backend", Was: was.Backend, Is: is.Backend,
			Message: formatRefusal("flannel's backend", was.Backend, is.Backend, "nodes with different backends do not reach each "+
				"other's pods", restoreValueAdvice)}}
	}
	return ipamChangeRefusals(was, is)
}

// VersionChangeRefusals returns a breaking change if control planes that run versions from oldest to newest cannot move
// to version next.
func VersionChangeRefusals(oldest, newest, next kube.Version) []BreakingChange {
	change := BreakingChange{Setting: "kubernetes.version", Was: oldest.String(), Is: next.String()}
	switch {
	case newest.Compare(next) > 0:
		change.Message = fmt.Sprintf("kubernetes.version: a running cluster does not support a downgrade from %s to %s; set version: %s "+
			"again, or restore a backup (docs/operate/backup.md)", newest, next, newest)
	case next.Minor > oldest.Minor+1:
		change.Message = formatRefusal("Kubernetes", oldest.String(), next.String(), "kubeadm skips no minor version",
			fmt.Sprintf("upgrade to %d.%d first: see docs/operate/upgrade.md", oldest.Major, oldest.Minor+1))
	default:
		return nil
	}
	return []BreakingChange{change}
}

// keyMismatchEffects maps each flag whose key file must be identical on all control planes to the consequence of a
// mismatch.
var keyMismatchEffects = map[string]string{
	"encryption-provider-config":       "the two cannot read each other's encrypted Secrets",
	"service-account-key-file":         "the two refuse each other's tokens of service accounts",
	"service-account-signing-key-file": "the two refuse each other's tokens of service accounts",
	"service-account-private-key-file": "the two refuse each other's tokens of service accounts",
}

// KeyMismatchEffect describes what happens if two control planes have different files at this path. It returns "" if
// the file holds no shared keys.
func (n RequiredHostPath) KeyMismatchEffect() string { return keyMismatchEffects[n.Flag] }

// ImmutableRecordParts returns the names of the parts of a machine's record that contain immutable settings.
func ImmutableRecordParts() (parts []string) {
	for _, row := range immutableSettings {
		for _, key := range row.keys {
			part, _, _ := strings.Cut(key, ".")
			if !strings.HasSuffix(part, "Configuration") && !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

// ImmutableSettingsManualEntries returns the first column of the manual's table of immutable settings.
func ImmutableSettingsManualEntries() []string {
	var entries []string
	for _, row := range immutableSettings {
		if row.manualEntry != "" {
			entries = append(entries, row.manualEntry)
		}
	}
	return append(entries, "another CNI plugin or backend",
		"the [IPAM mode and existing pools](../operate/addon-upgrades.md#ipam-mode-and-pools) of Cilium and Calico",
		"an older or skipped version")
}
