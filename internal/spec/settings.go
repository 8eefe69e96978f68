package spec

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"muster/internal/decode"
)

// A setting can be written in several ways: as its field, as a program's flag (PROGRAM/FLAG), as a key of a kubeadm
// document in a patch (KIND.KEY), and as a key in the configuration of a container runtime (RUNTIME:KEY). The tags
// owns and reserves of a field list its flags and keys.

// settingField is a field of the spec with one of these tags.
type settingField struct {
	// path is the name of the field in an advice: kubernetes.kubelet.maxPods, or nodes[].name.
	path string
	// keys lead to the field, from Scope if narrow is true, and otherwise from Spec.
	keys []string
	// narrow is true if the field can be set for a role, node or pool.
	narrow         bool
	owns, reserves []string
}

// settingFields returns all of them, in the order of the source.
var settingFields = sync.OnceValue(func() []*settingField {
	var all []*settingField
	decode.WalkType[Spec](func(p decode.Part) bool {
		owns, reserves := spellings(p.Tag.Get("owns")), spellings(p.Tag.Get("reserves"))
		if len(owns)+len(reserves) == 0 {
			return true
		}
		keys, narrow := slices.Clone(p.Keys), true
		switch p.Keys[0] {
		case "controlPlane", "worker":
			keys = keys[1:]
		case "nodes", "pools":
			keys = keys[2:]
		default:
			narrow = false
		}
		for _, known := range all {
			if slices.Equal(known.keys, keys) {
				known.narrow = known.narrow || narrow
				return p.IsBlock()
			}
		}
		f := &settingField{path: strings.Join(keys, "."), keys: keys, narrow: narrow, owns: owns, reserves: reserves}
		if len(p.Keys)-len(keys) == 2 {
			f.path = p.Keys[0] + "[]." + f.path // only a node or a pool has it
		}
		for i, spelling := range f.reserves {
			f.reserves[i] = strings.ReplaceAll(spelling, "{block}", keys[max(len(keys)-2, 0)])
		}
		f.reserves = slices.DeleteFunc(f.reserves, func(spelling string) bool { // the key of another runtime with the same field
			runtime, _, ofRuntime := strings.Cut(spelling, ":")
			return ofRuntime && runtime != keys[0]
		})
		all = append(all, f)
		return p.IsBlock() // the items of a list have its tag as well
	})
	return all
})

// spellings reads a tag. It replaces the KIND * by each document that a machine reads for itself.
func spellings(tag string) (all []string) {
	for _, spelling := range strings.Fields(tag) {
		inside, every := strings.CutPrefix(spelling, "*.")
		if !every {
			all = append(all, spelling)
			continue
		}
		for _, kind := range machinePatchKinds {
			all = append(all, kind+"."+inside)
		}
	}
	return all
}

// reserved returns the flags and keys that are refused everywhere, with the advice for each.
var reserved = sync.OnceValue(func() map[string]string {
	all := maps.Clone(withoutField)
	for _, f := range settingFields() {
		for _, spelling := range f.reserves {
			if fields, known := all[spelling]; known {
				all[spelling] = fields + ", or " + f.path
			} else {
				all[spelling] = f.advice(spelling)
			}
		}
	}
	return all
})

// advice names the field that replaces a flag or key. For a flag the name starts in the block kubernetes, because the
// flag is written there.
func (f *settingField) advice(spelling string) string {
	program, _, flag := strings.Cut(spelling, "/")
	kind, _, _ := strings.Cut(spelling, ".")
	switch {
	case program == "kubelet":
		return "use " + strings.TrimPrefix(f.path, "kubernetes.")
	case flag:
		return "use " + strings.TrimPrefix(f.path, "kubernetes.")
	case !f.narrow && slices.Contains(machinePatchKinds, kind): // the patch may be a node's, and the field is not
		return "use spec." + f.path
	default:
		return "use " + f.path
	}
}

// reservedFlags returns the reserved flags of a program, with the advice for each.
func reservedFlags(program string) map[string]string {
	flags := map[string]string{}
	for spelling, instead := range reserved() {
		if flag, ofProgram := strings.CutPrefix(spelling, program+"/"); ofProgram {
			flags[flag] = instead
		}
	}
	return flags
}

// Advice for flags and keys without a field.
const (
	leaveOut     = "remove it"
	ofVersion    = "remove it; it is derived from the version"
	ofRuntime    = "remove it; it is derived from the runtime"
	ofKubelet    = "remove it; the cgroup driver always matches the kubelet's"
	ofKubeadm    = "remove it; kubeadm sets it"
	ofRendezvous = "remove it; the rendezvous distributes the certificates"
	// ownMember is for flags whose value differs between the members of etcd. extraArgs holds for all members.
	ownMember = "remove it; kubeadm sets it for each control plane"
	// ownEtcdDisk says how to keep etcd's data on another disk. etcd's pod sees only this folder of the machine. What
	// etcd writes elsewhere is lost with its container.
	ownEtcdDisk = "remove it, and mount a dedicated disk at /var/lib/etcd with system.mounts"
	// noExternalEtcd says why only kubeadm's etcd works: the rendezvous gives etcd's CA to control planes that join,
	// and removes the member of a control plane that leaves the cluster.
	noExternalEtcd = "remove it; the rendezvous can add and remove control planes only with the etcd that kubeadm runs on them"
)

// withoutField has the flags and keys without a field that muster or kubeadm sets, with the advice for each.
var withoutField = map[string]string{
	"kubelet/kubeconfig":           ofKubeadm,
	"kubelet/bootstrap-kubeconfig": ofKubeadm,
	"kubelet/cgroup-driver":        ofRuntime,

	"etcd/data-dir":                    ownEtcdDisk,
	"etcd/wal-dir":                     ownEtcdDisk,
	"etcd/initial-cluster":             ownMember,
	"etcd/initial-cluster-state":       ownMember,
	"etcd/initial-advertise-peer-urls": ownMember,
	"etcd/advertise-client-urls":       ownMember,
	"etcd/force-new-cluster":           "remove it; etcd would drop all other members at every start",
	"etcd/config-file":                 "remove it; etcd would ignore all other flags",

	"ClusterConfiguration.apiVersion":         ofVersion,
	"ClusterConfiguration.kind":               leaveOut,
	"ClusterConfiguration.etcd.local.dataDir": ownEtcdDisk,
	"ClusterConfiguration.etcd.external":      noExternalEtcd,

	"InitConfiguration.apiVersion":      ofVersion,
	"InitConfiguration.kind":            leaveOut,
	"InitConfiguration.bootstrapTokens": "each machine gets its own token at first boot; its lifetime is bootstrapToken.ttl",
	"InitConfiguration.certificateKey":  ofRendezvous,

	"JoinConfiguration.apiVersion":                  ofVersion,
	"JoinConfiguration.kind":                        leaveOut,
	"JoinConfiguration.discovery":                   "remove it; it comes from the rendezvous at first boot",
	"JoinConfiguration.controlPlane.certificateKey": ofRendezvous,
	"JoinConfiguration.caCertPath":                  "remove it; it is derived from kubernetes.certificatesDir",

	"KubeletConfiguration.apiVersion":   leaveOut,
	"KubeletConfiguration.kind":         leaveOut,
	"KubeletConfiguration.cgroupDriver": ofRuntime,
	"KubeProxyConfiguration.apiVersion": leaveOut,
	"KubeProxyConfiguration.kind":       leaveOut,

	"docker:exec-opts": ofKubelet,

	"containerd:version": "remove it; it is derived from the profile",
	"containerd:containerd.runtimes.runc.options.SystemdCgroup": ofKubelet,
	// With runc's newer shim, containerd's CRI plugin does not start if this is set.
	"containerd:systemd_cgroup": ofKubelet,
	// containerd does not start with mirrors next to the config_path that muster writes.
	"containerd:registry.config_path": "remove it, and set mirrors and CAs under spec.registries",
	"containerd:registry.mirrors":     "use spec.registries: {docker.io: {mirrors: [https://mirror.example.com]}}",

	"crio:crio.runtime.cgroup_manager": ofKubelet,
	"crio:crio.api.listen":             "remove it; the profile sets the socket",
}
