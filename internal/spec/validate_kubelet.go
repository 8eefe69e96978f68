package spec

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
)

var kubeletTargetRules = []func(*validator, Target){ruleKubeletAmount, ruleEvictionGrace, ruleKubeletFile,
	ruleCredentialProvider, ruleKubeletHealth, ruleKubeletAddress, ruleKubeletRunsControlPlane, ruleKubeletTaint, ruleClusterDNS}

// KubeletSetting returns a setting of a machine's kubelet by its key in KubeletConfiguration, wherever the spec has it. V is nil if
// the kubelet's default holds.
func (c *Cluster) KubeletSetting(t Target, key string) Free { return c.kubeletSettings(t)(key) }

// kubeletSettings returns a function that finds a setting of a machine's kubelet: in its field, in its flag, or else in the kubelet's
// configuration. The value of a flag is converted to what the configuration would have.
func (c *Cluster) kubeletSettings(t Target) func(key string) Free {
	kubelet := t.Kubernetes.Kubelet
	document := c.mergedKubeletConfig(t)
	own := t.Kubernetes.Kubelet.ConfigFields()
	patch, _ := c.Spec.Kubernetes.Patches.Get("KubeletConfiguration")
	return func(key string) Free {
		if key == "maxPods" && kubelet.MaxPods.Set {
			return Free{At: kubelet.MaxPods.At, V: int64(kubelet.MaxPods.V)}
		}
		path := strings.Split(key, ".")
		for i := range path { // a flag may have the whole mapping, such as kubeReserved
			if told, flagged := kubelet.ExtraArgs.Get(kube.KubeletFlag(strings.Join(path[:i+1], "."))); flagged {
				value := decode.Inside(flagValue(told.V), path[i+1:]...)
				return Free{At: told.At, V: value}
			}
		}
		reached, value := decode.Follow(document, path)
		if len(reached) < len(path) {
			return Free{}
		}
		source := patch
		if reached, _ = decode.Follow(own, path); len(reached) == len(path) {
			source = kubelet.Config
		}
		return Free{At: source.Place(path...), V: value, Keys: source.Keys}
	}
}

// AsksServingCertificate reports whether a machine's kubelet asks the cluster's CA for its serving certificate.
func (c *Cluster) AsksServingCertificate(t Target) bool {
	return c.KubeletSetting(t, "serverTLSBootstrap").V == true
}

// flagValue converts the value of a flag to a number, a boolean, or a map for pairs such as cpu=500m,memory<1Gi.
// Anything else stays a string.
func flagValue(text string) any {
	if number, err := strconv.ParseInt(text, 0, 64); err == nil {
		return number
	}
	if on, err := strconv.ParseBool(text); err == nil {
		return on
	}
	values := map[string]any{}
	for _, pair := range strings.Split(text, ",") {
		if i := strings.IndexAny(pair, "=<"); i > 0 {
			values[pair[:i]] = pair[i+1:]
		}
	}
	if len(values) > 0 {
		return values
	}
	return text
}

// placeIn returns the place of one entry of a setting. All entries of a flag have the same place.
func placeIn(setting Free, key string) At {
	if setting.Keys == nil {
		return setting.At
	}
	return setting.Place(key)
}

// textsOf returns a value, or the items of a list, as strings.
func textsOf(value any) []string {
	switch value := value.(type) {
	case nil, map[string]any:
		return nil
	case []any:
		var texts []string
		for _, item := range value {
			texts = append(texts, fmt.Sprint(item))
		}
		return texts
	default:
		return strings.Split(fmt.Sprint(value), ",")
	}
}

var taintEffects = []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}

// Rule: A taint in the kubelet's configuration has a key and an effect that Kubernetes takes. Otherwise the node does not
// join.
func ruleKubeletTaint(v *validator, t Target) {
	taints := v.KubeletSetting(t, "registerWithTaints")
	for _, taint := range taints.Items() {
		key, effect := taint.Text("key"), taint.Text("effect")
		if what, instead := validateQualifiedName(key); what != "" {
			v.programErrorf(taints.At, instead, "%s does not join: %s", t.Name.V, what)
		}
		if !slices.Contains(taintEffects, effect) {
			v.programErrorf(taints.At, v.oneOf(effect, taintEffects),
				"%s does not join: %.40q is not the effect of a taint", t.Name.V, effect)
		}
	}
}

var percentage = regexp.MustCompile(`^(100(\.0*)?|[0-9]{1,2}(\.[0-9]*)?|\.[0-9]+)%$`)

// kubeletAmounts are settings of the kubelet with amounts of resources.
var kubeletAmounts = []struct {
	settings, resources []string
	takes               func(amount string) bool
	what, instead       string
}{
	{[]string{"kubeReserved", "systemReserved"}, []string{"cpu", "memory", "ephemeral-storage", "pid"}, kube.IsQuantity,
		"a quantity", "use a value such as 500m for CPU and 512Mi for memory"},
	{[]string{"evictionHard", "evictionSoft", "evictionMinimumReclaim"}, []string{"memory.available", "nodefs.available",
		"nodefs.inodesFree", "imagefs.available", "imagefs.inodesFree", "containerfs.available", "containerfs.inodesFree",
		"allocatableMemory.available", "pid.available"},
		func(amount string) bool { return kube.IsQuantity(amount) || percentage.MatchString(amount) },
		"a quantity or a percentage", "use a value such as 200Mi or 10%"},
}

// Rule: The kubelet can reserve the resources in kubeReserved and systemReserved, and watches those with an eviction threshold. Each has a
// quantity, or a threshold also a percentage.
func ruleKubeletAmount(v *validator, t Target) {
	for _, kind := range kubeletAmounts {
		for _, key := range kind.settings {
			setting := v.KubeletSetting(t, key)
			for resource, value := range InOrder(setting.V) {
				amount, text := value.(string)
				at := placeIn(setting, resource)
				if !slices.Contains(kind.resources, resource) {
					v.tableErrorf(at, v.oneOf(resource, kind.resources), "the kubelet knows no resource %q in %s", resource, key)
				} else if text && !kind.takes(amount) {
					v.programErrorf(at, kind.instead, "%.40q is not %s", amount, kind.what)
				}
			}
		}
	}
}

// Rule: A soft eviction threshold has a grace period. Without it the kubelet does not start.
func ruleEvictionGrace(v *validator, t Target) {
	soft := v.KubeletSetting(t, "evictionSoft")
	periods, _ := v.KubeletSetting(t, "evictionSoftGracePeriod").V.(map[string]any)
	for signal, threshold := range InOrder(soft.V) {
		if threshold != nil && periods[signal] == nil {
			v.programErrorf(placeIn(soft, signal), fmt.Sprintf("set evictionSoftGracePeriod: {%s: 1m30s} as well", signal),
				"the kubelet does not start: %s has no grace period", signal)
		}
	}
}

// kubeletFiles are the kubelet's settings with the path of a file without which it does not start, or starts no pods. Source of the
// last one: getHostDNSConfig in pkg/kubelet/network/dns.
var kubeletFiles = []string{"authentication.x509.clientCAFile", "tlsCertFile", "tlsPrivateKeyFile", "resolvConf"}

// Rule: A file that the kubelet needs is on the machine (a warning).
func ruleKubeletFile(v *validator, t Target) {
	for _, key := range kubeletFiles {
		setting := v.KubeletSetting(t, key)
		resolved := inTree(setting.Text(), "/run/systemd/resolve") && !v.profile(t).NetworkManager()
		if setting.Text() != "/etc/resolv.conf" && !resolved {
			v.checkKubeletFile(t, setting.At, setting.Text())
		}
	}
}

func (v *validator) checkKubeletFile(t Target, at At, file string) {
	if !v.mayHaveFile(t, file) {
		v.warnf(at, "remove it, or add the file under files, unless the image has it", "the kubelet of %s starts no pods without %s",
			t.Name.V, file)
	}
}

// Rule: The kubelet can read the configuration of its credential providers. Otherwise it does not start (a warning for a file or
// program that is not there).
func ruleCredentialProvider(v *validator, t Target) { // Source: RegisterCredentialProviderPlugins in pkg/credentialprovider/plugin
	config, _ := t.Kubernetes.Kubelet.ExtraArgs.Get("image-credential-provider-config")
	folder, _ := t.Kubernetes.Kubelet.ExtraArgs.Get("image-credential-provider-bin-dir")
	v.checkKubeletFile(t, config.At, config.V)
	for _, file := range t.AllFiles() {
		if !config.Set || file.Path.V != config.V || !v.versionKnown || v.version.Between(0, 23) { // these need a feature gate
			continue
		}
		whole := v.checkConfigFile("the kubelet", "its flag image-credential-provider-config", []string{"CredentialProviderConfig"}, file,
			t)
		for _, provider := range whole.Below("providers").Items() {
			if name := provider.Text("name"); name != "" {
				v.checkKubeletFile(t, folder.At, path.Join(folder.V, name))
			}
		}
	}
}

// Rule: The kubelet answers where kubeadm asks for its health. Otherwise kubeadm waits in vain.
func ruleKubeletHealth(v *validator, t Target) {
	port, address := v.KubeletSetting(t, "healthzPort"), v.KubeletSetting(t, "healthzBindAddress")
	// elsewhere reports whether kubeadm does not learn of a setting.
	elsewhere := func(setting Free) bool {
		return setting.V != nil && v.versionKnown && (setting.Keys == nil || !v.version.ReadsHealthzPort())
	}
	if number, whole := port.V.(int64); whole && number != 10248 && elsewhere(port) {
		v.programErrorf(port.At, "remove it", "kubeadm asks for the kubelet's health at port 10248, and fails on %s", t.Name.V)
	}
	if at, err := netip.ParseAddr(address.Text()); err == nil && !at.IsLoopback() && !at.IsUnspecified() && elsewhere(address) {
		v.programErrorf(address.At, "remove it", "kubeadm asks for the kubelet's health at localhost, and fails on %s", t.Name.V)
	}
}

// Rule: The kubelet does not listen at the address of another node. It does not start without an address that its machine has.
func ruleKubeletAddress(v *validator, t Target) {
	setting := v.KubeletSetting(t, "address")
	listen, err := netip.ParseAddr(setting.Text())
	if err != nil || (t.Node != nil && t.Node.Address.V.Parsed == listen) {
		return
	}
	for _, node := range v.Spec.Nodes.Items {
		if node.Address.V.Parsed == listen {
			v.programErrorf(setting.At, "remove it", "the kubelet of %s does not start: %s is the address of %s",
				t.Name.V, setting.V, node.Name.V)
			return
		}
	}
}

// manifestsDir is where kubeadm writes the pods of a control plane.
const manifestsDir = "/etc/kubernetes/manifests"

// Rule: The kubelet of a control plane registers its machine and runs the pods in /etc/kubernetes/manifests.
// kubeadm waits for both.
func ruleKubeletRunsControlPlane(v *validator, t Target) {
	if !t.IsControlPlane() {
		return
	}
	pods, register := v.KubeletSetting(t, "staticPodPath"), v.KubeletSetting(t, "registerNode")
	if folder, _ := pods.V.(string); folder != "" && path.Clean(folder) != manifestsDir {
		v.programErrorf(pods.At, "remove it, and add your own static pods as files in "+manifestsDir,
			"the kubelet would not start the control plane, whose pods are in %s", manifestsDir)
	}
	if register.V == false {
		v.programErrorf(register.At, "remove it", "a control plane does not come up unless it registers as a node: kubeadm waits for its "+
			"Node object")
	}
}

// Rule: The kubelet tells pods the address of the cluster's DNS, which is the tenth of serviceSubnet. Another address is that of a
// cache on the machine itself, which is link-local, or one that an add-on or a file may bring (a warning).
func ruleClusterDNS(v *validator, t Target) {
	setting, s := v.KubeletSetting(t, "clusterDNS"), v.Spec
	own := s.Kubernetes.Networking.ServiceSubnet.V.Parsed.Masked().Addr()
	if !own.IsValid() || !s.CNI.UsesFlannel() || s.Manifests.Known() || s.Charts.Known() {
		return
	}
	for range 10 {
		own = own.Next()
	}
	for _, address := range textsOf(setting.V) {
		named := func(f File) bool { return strings.Contains(v.fileContents(f), address) }
		if a, _ := netip.ParseAddr(address); a != own && !a.IsLinkLocalUnicast() && !slices.ContainsFunc(t.AllFiles(), named) {
			v.warnf(setting.At, "remove it, or add the manifest of the DNS server at that address",
				"pods on %s would ask %s for names, and the cluster's DNS is at %s", t.Name.V, address, own)
		}
	}
}
