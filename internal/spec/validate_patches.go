package spec

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
)

var patchScopeRules = []func(*validator, Scope){rulePatchKind, ruleProxyConfigOnce, rulePatchReserved,
	rulePatchFields}

// patchKinds are the documents that muster writes for kubeadm. Each machine reads its own documents of
// machinePatchKinds. The others come to the cluster from the control plane that runs kubeadm init, which may be any
// of them.
var (
	patchKinds = []string{"ClusterConfiguration", "InitConfiguration", "JoinConfiguration", "KubeProxyConfiguration",
		"KubeletConfiguration"}
	machinePatchKinds = []string{"InitConfiguration", "JoinConfiguration"}
)

// Rule: A patch is for a document that muster writes. Documents of the whole cluster are patched in spec.kubernetes
// only, and InitConfiguration not for workers.
func rulePatchKind(v *validator, s Scope) {
	kinds := machinePatchKinds
	if s.Path == v.Spec.Path {
		kinds = patchKinds
	}
	for _, patch := range s.Kubernetes.Patches.Entries {
		switch {
		case patch.Key == "InitConfiguration" && v.workersOnly(s):
			v.errorf(patch.At, "use JoinConfiguration, or remove it", "a worker never runs kubeadm init")
		case slices.Contains(kinds, patch.Key):
		case patch.Key == "KubeletConfiguration":
			v.errorf(patch.At, "use kubelet: {config: ...} here, or move the patch to spec.kubernetes.patches",
				"kubeadm gives all machines the same KubeletConfiguration")
		case slices.Contains(patchKinds, patch.Key):
			v.errorf(patch.At, "move it to spec.kubernetes.patches", "%s applies to the whole cluster", patch.Key)
		default:
			v.errorf(patch.At, v.oneOf(patch.Key, kinds), "Muster generates no configuration of kind %q", patch.Key)
		}
	}
}

// Rule: Only one of proxy.config and the patch of KubeProxyConfiguration is written, because they mean the same.
func ruleProxyConfigOnce(v *validator, s Scope) {
	config := v.Spec.Kubernetes.Proxy.Config
	if patch := s.Kubernetes.Patches.Place("KubeProxyConfiguration"); config.Set && patch.Known() && patch != config.At {
		v.errorf(patch, "move all of it to kubernetes.proxy.config", "proxy.config on line %d patches the same configuration",
			config.Line)
	}
}

// Rule: A patch does not change what muster writes from a field, so that all documents fit together. It has no token,
// discovery or certificate key, because no file may have a secret of the cluster.
func rulePatchReserved(v *validator, s Scope) {
	for _, patch := range s.Kubernetes.Patches.Entries {
		for inside, instead := range Reserved(patch.Key + ".") {
			kind, path := patch.Key, strings.Split(inside, ".")
			reached, value := decode.Follow(patch.Value.V, path)
			at := patch.Value.Place(reached...)
			switch {
			case len(reached) == 0 || someBelow(v.failed, at.Path) || v.writtenAnyway(kind+"."+inside, value):
			case len(reached) == len(path):
				v.errorf(at, instead, "a patch may not set %s of %s", inside, kind)
			default:
				v.errorf(at, "add keys under it, or remove it", "a patch may not remove %s of %s, which has %s",
					strings.Join(reached, "."), kind, inside)
			}
		}
	}
}

// Reserved yields the reserved keys that begin with KIND. or RUNTIME:, without that beginning, each with its advice. Those with the
// longest paths come first: if one of them is refused, nothing is reported about the keys around it.
func Reserved(prefix string) iter.Seq2[string, string] {
	return func(yield func(key, instead string) bool) {
		for _, spelling := range reservedInOrder() {
			if key, has := strings.CutPrefix(spelling, prefix); has && !yield(key, reserved()[spelling]) {
				return
			}
		}
	}
}

var reservedInOrder = sync.OnceValue(func() []string {
	keys := slices.Sorted(maps.Keys(reserved()))
	slices.SortStableFunc(keys, func(a, b string) int { return strings.Count(b, ".") - strings.Count(a, ".") })
	return keys
})

// writtenAnyway reports whether muster itself writes a value at a reserved key or flag. People paste whole documents and
// lists of flags, and the same value changes nothing.
func (v *validator) writtenAnyway(key string, value any) bool {
	kind, inside, _ := strings.Cut(key, ".")
	k := v.Spec.Kubernetes
	written := map[string]any{
		"KubeletConfiguration.apiVersion":           "kubelet.config.k8s.io/v1beta1",
		"KubeletConfiguration.cgroupDriver":         "systemd",
		"KubeletConfiguration.clusterDomain":        k.Networking.DNSDomain.V,
		"KubeProxyConfiguration.apiVersion":         "kubeproxy.config.k8s.io/v1alpha1",
		"KubeProxyConfiguration.mode":               k.Proxy.Mode.V,
		"KubeProxyConfiguration.clusterCIDR":        k.Networking.PodSubnet.V.CommaSeparated(),
		"KubeProxyConfiguration.ipvs.scheduler":     k.Proxy.Scheduler.V,
		"ClusterConfiguration.etcd.local.dataDir":   "/var/lib/etcd",
		"ClusterConfiguration.certificatesDir":      k.CertificatesDir.V,
		"ClusterConfiguration.clusterName":          k.ClusterName.V,
		"ClusterConfiguration.controlPlaneEndpoint": k.ControlPlaneEndpoint.V,
		"ClusterConfiguration.imageRepository":      cmp.Or(k.ImageRepository.V, v.version.DefaultImageRepository()),
		"ClusterConfiguration.kubernetesVersion":    k.Version.V,
		"ClusterConfiguration.networking": map[string]any{"dnsDomain": k.Networking.DNSDomain.V,
			"podSubnet": k.Networking.PodSubnet.V.CommaSeparated(), "serviceSubnet": k.Networking.ServiceSubnet.V.CommaSeparated()},
		"InitConfiguration.localAPIEndpoint":               map[string]any{"bindPort": int64(k.APIServer.BindPort.V)},
		"ClusterConfiguration.featureGates":                map[string]any{},
		"ClusterConfiguration.apiServer.extraArgs":         map[string]any{},
		"ClusterConfiguration.controllerManager.extraArgs": map[string]any{},
		"ClusterConfiguration.scheduler.extraArgs":         map[string]any{},
		"ClusterConfiguration.etcd.local.extraArgs":        map[string]any{},
		"JoinConfiguration.caCertPath":                     k.CertificatesDir.V + "/ca.crt",
		"InitConfiguration.dryRun":                         k.DryRun.V,
		"JoinConfiguration.dryRun":                         k.DryRun.V,

		"kubelet/cgroup-driver":                            "systemd",
		"etcd/data-dir":                                    "/var/lib/etcd",
		"kube-apiserver/service-cluster-ip-range":          k.Networking.ServiceSubnet.V.CommaSeparated(),
		"kube-controller-manager/service-cluster-ip-range": k.Networking.ServiceSubnet.V.CommaSeparated(),
		"kube-controller-manager/cluster-cidr":             k.Networking.PodSubnet.V.CommaSeparated(),
	}
	if planes := v.ControlPlanes(); len(planes) == 1 { // no other machine reads this document
		written["InitConfiguration.nodeRegistration.name"] = planes[0].Name.V
		written["InitConfiguration.localAPIEndpoint"] = map[string]any{"bindPort": int64(k.APIServer.BindPort.V),
			"advertiseAddress": planes[0].Address.V.String()}
	}
	list, _ := value.([]any)
	nothing := value == nil || (list != nil && len(list) == 0)
	sets := func(t Target) bool {
		return (t.Taints.Set && strings.HasSuffix(key, ".taints")) ||
			(strings.HasSuffix(key, ".ignorePreflightErrors") && (t.Kubernetes.IgnorePreflightErrors.Set || t.System.Swap.V == "keep"))
	}
	switch {
	case value == nil && strings.HasSuffix(key, ".taints"), nothing && strings.HasSuffix(key, ".ignorePreflightErrors"):
		return !slices.ContainsFunc(v.targets, sets)
	case inside == "kind":
		return value == kind
	case inside == "apiVersion" && written[key] == nil:
		return v.versionKnown && value == v.version.ConfigAPI()
	case value == "" && kind == "KubeProxyConfiguration": // as in the ConfigMap of every cluster: kube-proxy takes its default
		return inside != "mode" || k.Proxy.Mode.V == "iptables"
	case key == "KubeProxyConfiguration.ipvs.scheduler" && !k.Proxy.Scheduler.Set: // muster writes none then
		return true
	case key == "kubelet/fail-swap-on":
		return !slices.ContainsFunc(v.targets, func(t Target) bool { return value != strconv.FormatBool(t.System.Swap.V != "keep") })
	case key == "ClusterConfiguration.controllerManager.extraArgs" && v.isOnlyBurst(value):
		return true
	case key == "ClusterConfiguration.apiServer.certSANs":
		return list != nil && slices.Equal(textsOf(list), decode.Strings(k.APIServer.CertSANs))
	case strings.HasSuffix(key, ".criSocket"), key == "kubelet/container-runtime-endpoint":
		socket, text := value.(string)
		return text && !slices.ContainsFunc(v.targets, func(t Target) bool { return !v.isRuntimeSocket(t, socket) })
	default:
		return within(value, written[key])
	}
}

// ControllerManagerBurst is the kube-api-burst that gen writes unless the spec has a rate limit of its own.
const ControllerManagerBurst = "200"

// isOnlyBurst reports whether both a patch and gen give the controller manager that flag and no other.
func (v *validator) isOnlyBurst(args any) bool {
	needsFlags := func(t Target) bool { return t.IsControlPlane() && len(v.profile(t).ControllerManagerArgs.Entries) > 0 }
	switch {
	case !v.version.HasPriorityAndFairness():
		return false
	case len(v.Spec.Kubernetes.ControllerManager.ExtraArgs.Entries) > 0, slices.ContainsFunc(v.targets, needsFlags):
		return false
	case v.version.ArgsAreLists():
		return within(args, []any{map[string]any{"name": "kube-api-burst", "value": ControllerManagerBurst}})
	}
	return within(args, map[string]any{"kube-api-burst": ControllerManagerBurst})
}

// within reports whether a merge patch with a value changes nothing in what is written.
func within(value, written any) bool {
	keys, mapping := value.(map[string]any)
	if !mapping {
		return written != nil && reflect.DeepEqual(value, written)
	}
	all, mapped := written.(map[string]any)
	if !mapped {
		return false
	}
	for key, inner := range keys {
		if !within(inner, all[key]) {
			return false
		}
	}
	return true // an empty mapping changes nothing
}

// Rule: A patch has only keys of its document, with values of the right type. Other keys have no effect (a warning).
func rulePatchFields(v *validator, s Scope) {
	for _, patch := range s.Kubernetes.Patches.Entries {
		if _, mapping := patch.Value.V.(map[string]any); mapping && v.versionKnown && slices.Contains(patchKinds, patch.Key) {
			v.checkFields(patch.Value, v.version.Document(patch.Key))
		}
	}
}

// checkFields compares a part of a patch with the same part of its document, and reports each key and value that does
// not fit.
func (v *validator) checkFields(part Free, document string) {
	kind := kube.FieldKind(document)
	if v.failed[part.Path] || kind == "any" {
		return
	}
	if !ofKind(part.V, kind) {
		v.programErrorf(part.At, fieldKinds[kind].instead, "%s is expected here", fieldKinds[kind].noun)
		return
	}
	for key := range InOrder(part.V) {
		switch inner := part.Below(key); {
		case kind == "map":
			v.checkFields(inner, document+".*")
		case v.version.HasField(document + "." + key):
			v.checkFields(inner, document+"."+key)
		default:
			v.reportField(inner.At, key, document)
		}
	}
	for _, item := range part.Items() {
		v.checkFields(item, document+"[]")
	}
}

// movedFields are keys that a newer API has in another document, with the advice for each.
var movedFields = map[string]string{
	"v1beta4/ClusterConfiguration.apiServer.timeoutForControlPlane": "set InitConfiguration: {timeouts: " +
		"{controlPlaneComponentHealthCheck: 4m}} under patches",
}

// reportField warns about a key that a document does not have. kubeadm, the kubelet and kube-proxy go on without it, and files
// that have worked for years have such keys.
func (v *validator) reportField(at At, key, document string) {
	inside := document[strings.Index(document, "/")+1:]
	instead := cmp.Or(movedFields[document+"."+key], leaveOut)
	if near := problem.Nearest(key, kube.FieldNames(document)); near != "" && near != key {
		instead = cmp.Or(reserved()[inside+"."+near], "did you mean "+near+"?") // do not propose a key that is refused
	}
	where := "in Kubernetes " + v.version.MinorNumber()
	kind, _, _ := strings.Cut(inside, ".")
	if !v.version.KnowsFields() {
		where, instead = "in the versions that this gen supports", instead+" (unless "+v.version.MinorNumber()+" has it)"
	} else if slices.Contains(patchKinds, kind) {
		where += ", so it has no effect"
	}
	v.warnf(at, instead, "%s has no key %q %s", documentName(document), key, where)
}

// documentName returns the name of a part of a document for messages: its kind, and the keys below.
func documentName(document string) string {
	kind, inside, below := strings.Cut(document[strings.Index(document, "/")+1:], ".")
	if !below {
		return kind
	}
	return strings.TrimRight(inside, "[].*") + " of " + kind
}

// ofKind reports whether a value has the type that a field wants.
func ofKind(value any, kind string) bool {
	switch value := value.(type) {
	case map[string]any:
		return kind == "map" || kind == "mapping"
	case []any:
		return kind == "list"
	case string:
		_, err := time.ParseDuration(value)
		return kind == "text" || (kind == "duration" && err == nil)
	case bool:
		return kind == "boolean"
	case int64:
		return kind == "integer" || kind == "number"
	case float64:
		return kind == "number" || (kind == "integer" && value == math.Trunc(value))
	default: // null removes the key
		return true
	}
}

// fieldKinds has, for each type of field, what messages call it and the advice for a wrong value.
var fieldKinds = map[string]struct{ noun, instead string }{
	"text": {"a string", "use a single value, in quotes"}, "boolean": {"true or false", "use one of the two, without quotes"},
	"integer": {"a whole number", "use only digits, without quotes"}, "number": {"a number", "remove the quotes and the unit"},
	"duration": {"a duration", "add its unit, as in 10s"}, "list": {"a list", "put the value in [...]"},
	"map": {"a mapping", "use keys with values"}, "mapping": {"a mapping", "set the keys that you want to change"},
}
