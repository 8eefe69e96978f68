package local

import (
	"fmt"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/generate"
	"muster/internal/node"
	"muster/internal/operate"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/project"
	"muster/internal/provision/vm"
)

// systemPodPattern matches NAMESPACE/NAME of the hostNetwork pods of kubeadm, of the built-in CNI plugins and of gen.
// They talk only to their own cluster.
var systemPodPattern = regexp.MustCompile(`^(kube-flannel|calico-system|tigera-operator)/|` +
	`^kube-system/(etcd|kube-(apiserver|controller-manager|scheduler|proxy|flannel)|cilium|` + session.PodNamePrefix + `)-`)

func (r *upRun) allowsHostNetwork() bool { return r.Start.RealNetwork || r.Start.RealHostNetwork }

// checkPrivateCommands refuses to create a machine that runs commands with production's credentials, unless the user has
// allowed that. The gateway cannot tell their traffic from the machine's downloads.
func (r *upRun) checkPrivateCommands(result *generate.Result) error {
	if r.Start.RealNetwork || r.machines.AllowsRealNetwork() {
		return nil
	}
	made := r.existingMachines()
	privateSource := func(at decode.At, source string) string { return r.Project.PrivateSource(result, at, source) }
	for _, m := range result.Machines {
		name := m.Target.Name.V
		if m.Target.Node == nil || slices.ContainsFunc(made, func(other vm.Machine) bool { return other.Name == name }) {
			continue
		}
		if file := vm.FindPrivateCommands(m.Target, privateSource); file != "" {
			return fmt.Errorf("%s is private, and %s would use it in a command, unit or snippet that can reach real servers, such as "+
				"a VPN. Use a spec without it, or add -real-network, which also ends the isolation of pods", file, name)
		}
	}
	return nil
}

// checkHostNetworkPods refuses a backup with the user's own hostNetwork pods, unless a flag allows them. The gateway
// cannot tell their traffic from the machine's downloads.
func (r *upRun) checkHostNetworkPods(owner *operate.Cluster, b operate.Backup) error {
	if r.allowsHostNetwork() {
		return nil
	}
	pods, err := owner.HostNetworkPods(b)
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, systemPodPattern.MatchString)
	if len(pods) == 0 {
		return nil
	}
	return fmt.Errorf("the backup has pods with hostNetwork, which gen up cannot keep from real servers: %s. If they are harmless, "+
		"add -real-host-network; all other pods stay isolated", problem.Names(pods))
}

// hostNetworkKeyPattern matches a line of YAML or JSON that enables hostNetwork.
var hostNetworkKeyPattern = regexp.MustCompile(`(?m)^[^#\n]*\bhostNetwork"?: *true\b`)

// checkHostNetworkAddons refuses add-ons that may have hostNetwork pods, if any add-on is private and the machines do
// not allow such pods yet. A public add-on counts too, because it can use the Secret of a private one.
func checkHostNetworkAddons(p *project.Project, result *generate.Result, machines *vm.Cluster) error {
	private := p.PrivateAddonSource(result)
	if private == "" || machines.AllowsHostNetwork() {
		return nil
	}
	names := possibleHostNetworkAddons(result)
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("%s is private, and gen up cannot keep pods with hostNetwork from real servers. These add-ons may have such "+
		"pods: %s. If they have none, or only harmless ones, run %s; all other pods stay isolated", private, problem.Names(names),
		machines.Command("up", "-real-host-network"))
}

// possibleHostNetworkAddons returns the spec's manifest files that enable hostNetwork, and its charts and manifest URLs,
// whose objects only a control plane sees. Cloud controllers often get hostNetwork from a chart's templates.
func possibleHostNetworkAddons(result *generate.Result) (names []string) {
	isControlPlane := func(m plan.Machine) bool { return m.Target.IsControlPlane() }
	files := result.Machines[slices.IndexFunc(result.Machines, isControlPlane)].Config.Files
	for _, manifest := range result.Cluster.Spec.Manifests.Items {
		enables := func(f node.File) bool { return f.Source == manifest.File.V && hostNetworkKeyPattern.Match(f.Contents) }
		switch {
		case !manifest.File.Set:
			names = append(names, download.URLBaseName(manifest.URL.V))
		case slices.ContainsFunc(files, enables):
			names = append(names, manifest.File.V)
		}
	}
	for _, chart := range result.Cluster.Spec.Charts.Items {
		names = append(names, chart.Name.V)
	}
	return names
}
