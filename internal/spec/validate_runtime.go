package spec

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

var (
	runtimeScopeRules  = append([]func(*validator, Scope){ruleInsecureRegistry}, registryScopeRules...)
	runtimeTargetRules = append([]func(*validator, Target){ruleRuntimeOfProfile, ruleInsecureDockerHub, rulePreloadOfRuntime,
		ruleRegistryFile, ruleDockerExec}, registryTargetRules...)
)

// Rule: An insecure registry is HOST[:PORT]. For Docker it can also be a network.
func ruleInsecureRegistry(v *validator, s Scope) {
	for runtime, lists := range s.registryLists() {
		for _, registry := range lists.InsecureRegistries.Items {
			what, instead := validateRegistryName(registry.V)
			if _, err := netip.ParsePrefix(registry.V); err == nil {
				what, instead = "only Docker accepts a network here", "list each registry as HOST or HOST:PORT"
				if runtime == "docker" {
					continue
				}
			}
			if registry.Set && what != "" {
				v.errorf(registry.At, instead, "%s", what)
			}
		}
	}
}

// registryLists returns the lists of registries in the blocks of all runtimes.
func (s Scope) registryLists() map[string]RegistryLists {
	return map[string]RegistryLists{"docker": s.Docker.RegistryLists, "containerd": s.Containerd.RegistryLists,
		"crio": s.CRIO.RegistryLists}
}

// Rule: docker.io is not in insecureRegistries of containerd or CRI-O if there are registryMirrors, because these
// already say how to reach it.
func ruleInsecureDockerHub(v *validator, t Target) {
	for _, r := range []RegistryLists{t.Containerd.RegistryLists, t.CRIO.RegistryLists} {
		for _, registry := range r.InsecureRegistries.Items {
			if registry.V == "docker.io" && len(r.RegistryMirrors.Items) > 0 {
				v.errorf(registry.At, "remove it; a mirror may have an http URL", "registryMirrors already configures docker.io")
			}
		}
	}
}

// Rule: images.preload is only for containerd and Docker. CRI-O has no program that loads an archive.
func rulePreloadOfRuntime(v *validator, t Target) {
	// podman could load an archive for CRI-O, but Debian's package installs a CNI configuration of its own.
	if preload := t.Images.Preload; len(preload.Items) > 0 && v.profile(t).Runtime.Name.V == "crio" {
		v.errorf(preload.At, "serve the images from a registry that is set in kubernetes.imageRepository or as a mirror in registries, "+
			"or use a profile with containerd", "CRI-O of %s cannot load archives", t.Name.V)
	}
}

// RegistryFolder is where containerd looks for the settings of a registry, in a folder with the registry's name.
const RegistryFolder = "/etc/containerd/certs.d"

// Rule: A file below /etc/containerd/certs.d is not for a registry in containerd's registryMirrors (docker.io) or
// insecureRegistries. muster writes the hosts.toml of these, and containerd reads only one for each registry.
func ruleRegistryFile(v *validator, t Target) {
	for _, file := range t.AllFiles() {
		inside, below := strings.CutPrefix(file.Path.V, RegistryFolder+"/")
		registry, _, _ := strings.Cut(inside, "/")
		same := func(insecure Value[string]) bool {
			host, port, err := net.SplitHostPort(insecure.V)
			return registry == insecure.V || (err == nil && registry == host+"_"+port+"_") // containerd looks in this folder first
		}
		mirrored := registry == DockerHub && len(t.Containerd.RegistryMirrors.Items) > 0
		if below && (mirrored || slices.ContainsFunc(t.Containerd.InsecureRegistries.Items, same)) {
			v.errorf(file.Path.At,
				"keep one of the two; a hosts.toml of yours may name mirrors, a CA and skip_verify",
				"containerd's registryMirrors or insecureRegistries of %s already configure %s", t.Name.V, registry)
		}
	}
}

// DockerKeys are the keys of daemon.json, by the type of their values. Source: dockerd --validate of Docker 26, which
// refuses other keys and types.
var DockerKeys = map[string]string{
	"a boolean": "cri-containerd debug experimental icc init ip-forward ip-masq ip6tables iptables ipv6 live-restore no-new-privileges " +
		"raw-logs rootless selinux-enabled tls tlsverify userland-proxy",
	"a number": "cpu-rt-period cpu-rt-runtime max-concurrent-downloads max-concurrent-uploads max-download-attempts mtu " +
		"network-control-plane-mtu network-diagnostic-port shutdown-timeout",
	"a string": "api-cors-header bip bridge cgroup-parent containerd containerd-namespace data-root " +
		"default-cgroupns-mode default-gateway default-gateway-v6 default-ipc-mode default-runtime default-shm-size exec-root fixed-cidr " +
		"fixed-cidr-v6 group host-gateway-ip init-path ip log-driver log-format log-level metrics-addr pidfile seccomp-profile " +
		"storage-driver swarm-default-advertise-addr tlscacert tlscert tlskey userland-proxy-path userns-remap",
	"a list": "allow-nondistributable-artifacts authorization-plugins cdi-spec-dirs default-address-pools dns dns-opts dns-search " +
		"exec-opts hosts insecure-registries labels node-generic-resources registry-mirrors storage-opts",
	"a mapping": "builder default-network-opts default-ulimits features log-opts proxies runtimes",
}

// Rule: The block of a container runtime is only for profiles with that runtime.
func ruleRuntimeOfProfile(v *validator, t Target) {
	runtime := v.profile(t).Runtime.Name
	for _, block := range []struct {
		runtime string
		At
	}{{"docker", t.Docker.At}, {"containerd", t.Containerd.At}, {"crio", t.CRIO.At}} {
		if block.Known() && runtime.Set && runtime.V != block.runtime {
			v.errorf(block.At, "use "+runtime.V+", or use another profile", "the profile %s of %s uses %s", t.Profile.V, t.Name.V,
				runtime.V)
		}
	}
}

// Rule: Docker is not used with a Kubernetes version that cannot disable the feature gate ExtendWebSocketsToKubelet.
// Otherwise kubectl exec fails, unless the machine has a fixed cri-dockerd.
func ruleDockerExec(v *validator, t Target) {
	if !v.versionKnown || v.profile(t).Runtime.Name.V != "docker" {
		return
	}
	if gate, exists := v.version.Gate(dockerExecGate); exists && gate.Locked {
		v.programErrorf(t.Profile.At, "use a containerd profile, or Kubernetes 1.37",
			"kubectl exec and gen apply fail with Kubernetes %s, because cri-dockerd does not support the locked feature gate %s",
			v.version, dockerExecGate)
	}
}
