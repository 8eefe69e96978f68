package spec

import (
	"cmp"
	"fmt"
	"iter"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
)

var (
	flagTargetRules  = []func(*validator, Target){ruleFlagName, ruleFlagOwned, ruleFlagKnown, ruleFlagValue, ruleFlagKind}
	flagClusterRules = []func(*validator){ruleComponentFlagNeeded, ruleFlagCertificate, ruleControllerNeeded,
		ruleAnonymousAuth, ruleServerAPIs}
)

// component is a program of the control plane, with the flags that the spec gives it.
type component struct {
	name string
	// block is the program's key in ClusterConfiguration, which has its extraVolumes. etcd has none, so its block is
	// empty.
	block string
	args  Map[Value[string]]
}

func (v *validator) components() []component {
	k := v.Spec.Kubernetes
	return []component{
		{"kube-apiserver", "apiServer", k.APIServer.ExtraArgs},
		{"kube-controller-manager", "controllerManager", k.ControllerManager.ExtraArgs},
		{"kube-scheduler", "scheduler", k.Scheduler.ExtraArgs},
		{"etcd", "", k.Etcd.ExtraArgs},
	}
}

var flagName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`)

// camelCase finds the capital letters inside a key of the kubelet's configuration: maxPods is the flag max-pods.
var camelCase = regexp.MustCompile(`([a-z0-9])([A-Z])`)

// flags yields each flag that the spec gives to the programs of a machine, and to those of the control plane.
func (v *validator) flags(t Target) iter.Seq2[string, Entry[Value[string]]] {
	return func(yield func(string, Entry[Value[string]]) bool) {
		for _, c := range append(v.components(), component{name: "kubelet", args: t.Kubernetes.Kubelet.ExtraArgs}) {
			for _, arg := range c.args.Entries {
				if !yield(c.name, arg) {
					return
				}
			}
		}
	}
}

// Rule: Each key of extraArgs is the name of a flag.
func ruleFlagName(v *validator, t Target) {
	for program, arg := range v.flags(t) {
		if flagName.MatchString(arg.Key) {
			continue
		}
		name, _, _ := strings.Cut(strings.TrimLeft(arg.Key, "-"), "=")
		meant := strings.ReplaceAll(strings.ToLower(camelCase.ReplaceAllString(name, "$1-$2")), "_", "-")
		if !flagName.MatchString(meant) {
			meant = "the name alone"
		}
		v.errorf(arg.At, cmp.Or(reserved()[program+"/"+meant], "use "+meant),
			"flags are named in lower case with single dashes, with none in front and without =")
	}
}

// Rule: extraArgs have no flag that another field of the spec, muster or kubeadm sets, unless it has the same value. The
// kubelet's flags for labels and taints may take the place of these fields.
func ruleFlagOwned(v *validator, t Target) {
	for program, arg := range v.flags(t) {
		flag, value := program+"/"+arg.Key, arg.Value.V
		instead, owned := reserved()[flag]
		if owned && (program == "kubelet" || t.IsControlPlane()) && !v.writtenAnyway(flag, value) && !t.getsAnyway(flag, value) &&
			!t.replacesField(flag, value) {
			v.errorf(arg.At, instead, "%s's flag %s cannot be set here", strings.Replace(program, "kubelet", "the kubelet", 1), arg.Key)
		}
	}
}

// getsAnyway is writtenAnyway for flags whose values differ between nodes.
func (t Target) getsAnyway(flag, value string) bool {
	if t.Node == nil || value == "" {
		return false
	}
	written := map[string]string{
		"kubelet/hostname-override":        t.Name.V,
		"kubelet/node-ip":                  t.Node.Address.V.CommaSeparated(),
		"etcd/name":                        t.Name.V,
		"kube-apiserver/advertise-address": cmp.Or(t.Kubernetes.APIServer.AdvertiseAddress.V, t.Node.Address.V).String(),
		"kube-apiserver/secure-port":       strconv.Itoa(t.Kubernetes.APIServer.BindPort.V),
	}
	return value == written[flag]
}

// replacesField reports whether a flag has labels or taints with which the kubelet starts, for a machine without that field. A control
// plane has kubeadm's own taint.
func (t Target) replacesField(flag, value string) bool {
	labels := flag == "kubelet/node-labels" && len(t.Labels.Entries) == 0
	taints := flag == "kubelet/register-with-taints" && !t.Taints.Set && !t.IsControlPlane()
	return (labels || taints) && !slices.ContainsFunc(strings.Split(value, ","), func(entry string) bool {
		pair, effect, hasEffect := strings.Cut(entry, ":")
		key, text, hasValue := strings.Cut(pair, "=")
		wrongKey, _ := validateQualifiedName(key)
		wrongValue, _ := validateLabelValue(text)
		return wrongKey+wrongValue != "" || (labels && (hasEffect || !hasValue || !KubeletSets(key))) ||
			(taints && !slices.Contains(taintEffects, effect))
	})
}

// Rule: A flag exists in the Kubernetes version. Otherwise its program does not start.
func ruleFlagKnown(v *validator, t Target) {
	for program, arg := range v.flags(t) {
		if !v.knows(program) || !flagName.MatchString(arg.Key) || v.version.HasFlag(program, arg.Key) {
			continue
		}
		what, meant := "has no flag "+arg.Key, problem.Nearest(arg.Key, v.version.Flags(program))
		if minor, now, removed := v.version.FlagRemovedIn(program, arg.Key); removed {
			what, meant = fmt.Sprintf("has no flag %s from Kubernetes %s on", arg.Key, minor), now
		} else if minor, later := v.version.FlagSince(program, arg.Key); later {
			what, meant = fmt.Sprintf("has no flag %s before Kubernetes %s", arg.Key, minor), ""
		}
		instead, ours := reserved()[program+"/"+meant] // a field of the spec sets the flag that is meant
		switch {
		case ours:
		case meant != "":
			instead = "use " + meant
		default:
			instead = "remove it"
		}
		v.tableErrorf(arg.At, instead, "%s %s, and does not start with it", program, what)
	}
}

// Rule: A flag's value reaches its program. kubeadm writes the kubelet's flags without quotes into an environment file, and the kubelet
// expands $( and $$ in those of the control plane's programs.
func ruleFlagValue(v *validator, t Target) {
	for program, arg := range v.flags(t) {
		switch value := arg.Value; {
		case program == "kubelet":
			if strings.ContainsAny(value.V, " \t\"'\\`$#") {
				v.programErrorf(value.At, "remove the spaces, quotes and backslashes, or use kubelet.config",
					"the kubelet's environment file cannot hold the value of %s", arg.Key)
			}
		case strings.HasPrefix(value.V, "--"):
			v.programErrorf(value.At, "use only the value", "the value of %s starts like a flag", arg.Key)
		case strings.Contains(value.V, "$("), strings.Contains(value.V, "$$"):
			v.programErrorf(value.At, "remove $( and $$",
				"the kubelet would expand the value of %s when it starts the pod", arg.Key)
		}
	}
}

// flagValues are the kinds of values that flags can have, with how to write them and a function that reads them.
var flagValues = map[string]struct {
	instead string
	read    func(text string) error
}{
	"map": {"use comma-separated pairs, such as cpu=500m,memory=1Gi", func(text string) error {
		for pair := range strings.SplitSeq(text, ",") {
			if text != "" && !strings.ContainsAny(pair, "=<") {
				return strconv.ErrSyntax
			}
		}
		return nil
	}},
	"boolean": {`use "true" or "false"`, func(text string) error { _, err := strconv.ParseBool(text); return err }},
	"integer": {`use a whole number in quotes, such as "10"`, func(text string) error {
		_, err := strconv.ParseInt(text, 0, 64)
		return err
	}},
	"number": {`use a number in quotes, such as "0.5"`, func(text string) error { _, err := strconv.ParseFloat(text, 64); return err }},
	"duration": {"use a duration in hours, minutes and seconds, such as 48h or 1m30s", func(text string) error {
		_, err := time.ParseDuration(text)
		return err
	}},
}

// Rule: The value of a flag has the type of the flag. Otherwise its program does not start.
func ruleFlagKind(v *validator, t Target) {
	for program, arg := range v.flags(t) {
		kind := kube.FlagKind(program, arg.Key)
		if key := kube.KubeletKey(arg.Key); program == "kubelet" && key != "" && kube.FieldKind("KubeletConfiguration."+key) == "map" {
			kind = "map"
		}
		if form, known := flagValues[kind]; known && arg.Key != "feature-gates" && // ruleComponentFeatureGatesValid reads them
			arg.Value.Set && form.read(arg.Value.V) != nil {
			v.programErrorf(arg.Value.At, form.instead, "%s does not start: its flag %s cannot be %.40q", program, arg.Key, arg.Value.V)
		}
	}
}

func letsNodesJoin(modes []string) bool {
	has := func(mode string) bool { return slices.Contains(modes, mode) }
	return (has("Node") && has("RBAC")) || has("Webhook") || has("ABAC") || has("AlwaysAllow")
}

// Rule: runtime-config leaves kube-apiserver an API, and the one of its priority and fairness. Otherwise kube-apiserver
// does not start.
func ruleServerAPIs(v *validator) {
	args := v.Spec.Kubernetes.APIServer.ExtraArgs
	config, _ := args.Get("runtime-config")
	words := strings.Split(strings.ReplaceAll(config.V, " ", ""), ",")
	if len(words) == 1 && words[0] == "api/all=false" {
		v.programErrorf(config.At, "remove it", "kube-apiserver does not start without any API")
	}
	fairness, _ := args.Get("enable-priority-and-fairness")
	if gates := parseFeatureGatesFlag(args); !v.versionKnown || switchedOff(fairness) || gates["APIPriorityAndFairness"] == "false" {
		return
	}
	for _, api := range v.version.PriorityAndFairnessAPIs() {
		if slices.Contains(words, api+"=true") {
			return
		}
		if slices.Contains(words, api+"=false") {
			v.programErrorf(config.At,
				"add "+v.version.PriorityAndFairnessAPIs()[0]+`=true to it, or set enable-priority-and-fairness: "false"`,
				"kube-apiserver does not start: its priority and fairness needs an API that %s=false disables", api)
			return
		}
	}
}

// Rule: No flag switches off what machines need to join and what pods need: bootstrap tokens, the authorizers Node and RBAC, the
// creation of objects, tokens of service accounts, privileged pods such as kube-proxy and, with flannel, a network for each node.
func ruleComponentFlagNeeded(v *validator) {
	k := v.Spec.Kubernetes
	if tokens, _ := k.APIServer.ExtraArgs.Get("enable-bootstrap-token-auth"); switchedOff(tokens) {
		v.programErrorf(tokens.At, "remove it", "no machine can join without bootstrap tokens")
	}
	if modes, set := k.APIServer.ExtraArgs.Get("authorization-mode"); set && !letsNodesJoin(textsOf(modes.V)) {
		v.programErrorf(modes.At, `use "Node,RBAC", or remove it`,
			"no node can join: kube-apiserver needs both Node and RBAC for that")
	}
	if on, _ := k.APIServer.ExtraArgs.Get("enable-admission-plugins"); slices.Contains(textsOf(on.V), "AlwaysDeny") {
		v.programErrorf(on.At, "remove AlwaysDeny", "kube-apiserver would refuse every request to create something")
	}
	if off, _ := k.APIServer.ExtraArgs.Get("disable-admission-plugins"); slices.Contains(textsOf(off.V), "ServiceAccount") {
		v.programErrorf(off.At, "remove ServiceAccount", "pods would get no token, so kube-proxy and the CNI plugin never start")
	}
	if privileged, _ := k.APIServer.ExtraArgs.Get("allow-privileged"); switchedOff(privileged) && k.Proxy.Mode.V != "none" {
		v.programErrorf(privileged.At, "remove it", "kube-apiserver would refuse the pods of kube-proxy")
	}
	if networks, _ := k.ControllerManager.ExtraArgs.Get("allocate-node-cidrs"); switchedOff(networks) && v.Spec.CNI.UsesFlannel() {
		v.programErrorf(networks.At, "remove it, or choose another CNI plugin under cni",
			"flannel needs a network for each node, and kube-controller-manager would not give it one")
	}
}

// flagCertificates are the files of kubeadm, below certificatesDir, that flags have to name.
var flagCertificates = map[string]string{
	"kube-apiserver/tls-cert-file": "apiserver.crt", "kube-apiserver/tls-private-key-file": "apiserver.key",
	"kube-apiserver/service-account-key-file": "sa.pub", "kube-apiserver/client-ca-file": "ca.crt",
	"kube-controller-manager/client-ca-file":            "ca.crt",
	"kube-controller-manager/cluster-signing-cert-file": "ca.crt", "kube-controller-manager/cluster-signing-key-file": "ca.key",
	"kube-controller-manager/root-ca-file": "ca.crt",
	"etcd/cert-file":                       "etcd/server.crt", "etcd/key-file": "etcd/server.key", "etcd/trusted-ca-file": "etcd/ca.crt",
	"etcd/peer-cert-file": "etcd/peer.crt", "etcd/peer-key-file": "etcd/peer.key", "etcd/peer-trusted-ca-file": "etcd/ca.crt",
}

// Rule: The programs of the control plane use the certificates that kubeadm makes at the first boot. With others the cluster's programs
// do not trust each other, unless a command or the image brings files that fit (a warning).
func ruleFlagCertificate(v *validator) {
	for _, c := range v.components() {
		for _, arg := range c.args.Entries {
			name, own := flagCertificates[c.name+"/"+arg.Key]
			made := func(t Target) bool { return t.IsControlPlane() && t.mayWriteFile(arg.Value.V) }
			if signing, _ := c.args.Get("service-account-signing-key-file"); name == "sa.pub" && signing.V != "" {
				continue // both files of a pair of your own
			}
			right := path.Join(v.Spec.Kubernetes.CertificatesDir.V, name)
			if !own || arg.Value.V == "" || path.Clean(arg.Value.V) == right || v.patchesPods() ||
				slices.ContainsFunc(v.targets, made) {
				continue
			}
			instead := leaveOut
			if strings.HasPrefix(arg.Key, "tls-") {
				instead += ", and set tls-sni-cert-key: CERTIFICATE,KEY for your own certificate"
			}
			v.warnf(arg.At, instead, "the cluster does not come up: kubeadm generates %s, and everything that depends on it, at the first "+
				"boot", name)
		}
	}
}

// neededControllers are those without which no machine joins or no pod starts, by their names before and from 1.28 on.
var neededControllers = [][2]string{
	{"csrapproving", "certificatesigningrequest-approving-controller"}, {"csrsigning", "certificatesigningrequest-signing-controller"},
	{"daemonset", "daemonset-controller"}, {"deployment", "deployment-controller"}, {"replicaset", "replicaset-controller"},
	{"serviceaccount", "serviceaccount-controller"},
}

// Rule: The controllers of kube-controller-manager include those without which no machine joins and no pod starts.
func ruleControllerNeeded(v *validator) { // Source: IsControllerEnabled in k8s.io/controller-manager
	flag, set := v.Spec.Kubernetes.ControllerManager.ExtraArgs.Get("controllers")
	list := strings.Split(flag.V, ",")
	needed := neededControllers
	if (v.Spec.CNI.UsesFlannel() || v.Spec.CNI.Cilium.Known()) && !slices.ContainsFunc(v.targets, Target.HasCloudProvider) {
		// The pod network takes each node's part of podSubnet, and no controller of a cloud gives it one.
		needed = append(slices.Clip(needed), [2]string{"nodeipam", "node-ipam-controller"})
	}
	for _, names := range needed {
		has := func(sign string) bool {
			return slices.Contains(list, sign+names[0]) || slices.Contains(list, sign+names[1])
		}
		if set && !has("") && (has("-") || !slices.Contains(list, "*")) {
			v.programErrorf(flag.At, `use "*" for all controllers, and -NAME only for those that the cluster does not need`,
				"no machine joins, or no pod starts, without the controller %s", names[0])
		}
	}
}

// switchedOff reports whether a flag's value is false, in the words that Go's programs take.
func switchedOff(flag Value[string]) bool {
	on, err := strconv.ParseBool(flag.V)
	return flag.Set && err == nil && !on
}

// Rule: The API server answers requests for its health without credentials, because the kubelet asks without them (a
// warning).
func ruleAnonymousAuth(v *validator) {
	anonymous, _ := v.Spec.Kubernetes.APIServer.ExtraArgs.Get("anonymous-auth")
	if !switchedOff(anonymous) || v.patchesPods() {
		return
	}
	instead := "remove it"
	if v.versionKnown && v.version.AnonymousConditions() {
		instead += ", and add anonymous: {enabled: true, conditions: [{path: /livez}, {path: /readyz}, {path: /healthz}]} to the file of " +
			"the flag authentication-config"
	}
	v.warnf(anonymous.At, instead, "the kubelet asks for kube-apiserver's health without credentials: it gets the answer 401 and "+
		"restarts kube-apiserver again and again, so kubeadm init fails")
}

// patchesPods reports whether a control plane has kubeadm's own patches, which may change everything about the pods
// of its programs.
func (v *validator) patchesPods() bool {
	return slices.ContainsFunc(v.targets, func(t Target) bool {
		patch, _ := t.Kubernetes.Patches.Get("InitConfiguration")
		return t.IsControlPlane() && patch.Text("patches", "directory") != ""
	})
}

// knows reports whether muster knows the version of a program. With another image of etcd it does not.
func (v *validator) knows(program string) bool {
	patch, _ := v.Spec.Kubernetes.Patches.Get("ClusterConfiguration")
	tag := decode.Inside(patch.V, "etcd", "local", "imageTag")
	return v.versionKnown && (program != "etcd" || tag == nil)
}
