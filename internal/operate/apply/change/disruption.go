package change

import (
	"path"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"muster/internal/base/pick"
	"muster/internal/inspect/diff"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/templates"
)

// Names of what gen apply restarts.
const (
	restartControlPlane = "the control plane"
	restartKubelet      = "the kubelet"
	restartKubeProxy    = "kube-proxy"
	restartCNIAgent     = "the CNI plugin's agent"
)

// serviceRestartedBy names the service that a step of an Effect restarts. The name of the runtime depends on the
// machine.
var serviceRestartedBy = map[templates.JobStep]string{
	templates.StepKubelet:    restartKubelet,
	templates.StepCRIDockerd: "cri-dockerd",
	templates.StepVirtualIP:  "keepalived",
	templates.StepRendezvous: "the rendezvous",
	templates.StepClock:      "the time service",
}

// disruption is what gen apply would do to one running machine, as far as boot configs can tell.
type disruption struct {
	restarts []string
	drains   bool
	// awaitsReboot is true if a change takes effect only with -reboot.
	awaitsReboot bool
	// others are further consequences, as phrases.
	others []string
	// replaceFor and manualFor name the effects that need a new machine, and those that the user can apply manually.
	replaceFor, manualFor []string
	// isBlocked is true if nothing is applied to the machine.
	isBlocked bool
}

// HasContainerStoppingChange reports whether a difference stops the machine's containers, even without a reboot.
func (m *MachineDiff) HasContainerStoppingChange() bool {
	return m.HasEffect(EffectDocker) || m.HasEffect(EffectDockerTrustedCAs) || m.HasEffect(EffectCRIOPackage)
}

// predictDisruption derives the disruption from the effects of the machine's differences. left has the differences that
// are not applied.
func (m *MachineDiff) predictDisruption(left []Difference) disruption {
	all := disruption{isBlocked: m.NeedsReplacement, drains: m.HasContainerStoppingChange(),
		awaitsReboot: len(m.ChangesAwaitingReboot()) > 0}
	for _, d := range left {
		switch {
		case m.NeedsReplacement && d.Class != NeedsNewMachine:
		case d.needsNewMachine:
			all.replaceFor = append(all.replaceFor, d.Name)
		default:
			all.manualFor = append(all.manualFor, d.Name)
		}
	}
	for _, d := range m.Differences {
		all.restarts = append(all.restarts, m.servicesRestartedFor(d)...)
		if phrase := m.otherConsequence(d); phrase != "" {
			all.others = append(all.others, phrase)
		}
	}
	if m.RestartsKubeletForHugePages() {
		all.restarts = append(all.restarts, restartKubelet)
	}
	return all
}

func (m *MachineDiff) servicesRestartedFor(d Difference) (services []string) {
	for _, step := range d.Steps {
		if name := serviceRestartedBy[step]; name != "" {
			services = append(services, name)
		}
	}
	if restartsRuntime(d) || d.Effect == EffectCRIOPackage {
		services = append(services, m.Plan.Runtime.Name)
	}
	if d.Effect == EffectHTTPProxy {
		services = append(services, restartKubeProxy)
	}
	if m.Plan.Target.IsControlPlane() && (d.Stage == StageControlPlane || d.Effect == EffectHTTPProxy) {
		services = append(services, restartControlPlane)
	}
	return services
}

// addEndpointRestarts adds the pods that restart because the API server's hostname gets other IP addresses in /etc/hosts.
func (d *disruption) addEndpointRestarts(before, now diff.Member, cluster *spec.Cluster) {
	was, _ := before.Read("/etc/hosts") // a missing file has no IP addresses
	is, _ := now.Read("/etc/hosts")
	if !d.isBlocked && ChangesHostAddresses(spec.OwnEndpointHost(cluster.Spec.Kubernetes.ClusterName.V), string(was), string(is)) {
		d.restarts = append(d.restarts, restartKubeProxy, restartCNIAgent)
	}
}

// otherConsequence describes a possible disruption that depends on the state of the machine, or returns "".
func (m *MachineDiff) otherConsequence(d Difference) string {
	_, isClusterWide := plan.ClusterWide(d.Key, nil)
	switch {
	case isClusterWide && d.Key != plan.InitFile, strings.HasPrefix(d.Key, "var:ADDON"):
		return "updates add-ons, whose pods may restart"
	case d.Effect == EffectFiles && path.IsAbs(d.Key) && !EffectFiles.matches(d.Key) && !m.isReadAtBoot(d.Key):
		return "may restart services that read the changed files"
	case d.Effect == EffectUnits && strings.HasPrefix(d.Key, "unit:"):
		return "starts or stops units"
	case slices.Contains(d.Steps, templates.StepPackages) && d.Effect != EffectPackageSources, d.Key == "var:PACKAGES_PINNED":
		return "installs packages, whose services may restart"
	case strings.HasPrefix(d.Key, "taint:") && strings.HasSuffix(d.Key, ":NoExecute") && d.New != "":
		return "evicts the pods that do not tolerate the new taint"
	}
	return ""
}

// String describes the disruption as what gen apply does. It is empty if there is none.
func (d disruption) String() string {
	var phrases []string
	if len(d.restarts) > 0 {
		phrases = append(phrases, "restarts "+strings.Join(sortedSet(d.restarts), ", "))
	}
	if d.drains {
		phrases = append(phrases, "drains, if other nodes can take the pods")
	}
	if d.awaitsReboot {
		phrases = append(phrases, "needs -reboot, which drains and reboots")
	}
	phrases = append(phrases, sortedSet(d.others)...)
	if len(d.replaceFor) > 0 {
		phrases = append(phrases, "needs a new machine for: "+strings.Join(sortedSet(d.replaceFor), ", "))
	}
	if len(d.manualFor) > 0 {
		phrases = append(phrases, "needs manual steps for: "+strings.Join(sortedSet(d.manualFor), ", "))
	}
	return strings.Join(phrases, "; ")
}

func sortedSet(items []string) []string { return slices.Compact(slices.Sorted(slices.Values(items))) }

// clusterWideChange describes the changes of the cluster's configuration. They reach a worker even if its boot config
// stays the same.
type clusterWideChange struct {
	controlPlane, kubelet, kubeProxy bool
	minorVersion                     bool
}

// predictClusterWide compares the kubeadm configuration of the first old and the first new control plane.
func predictClusterWide(before, now []diff.Member) (c clusterWideChange) {
	was, is := readInitFile(before), readInitFile(now)
	if was == nil || is == nil {
		return c
	}
	differs := func(kind string) bool {
		return !reflect.DeepEqual(FindYAMLDocument(was, kind), FindYAMLDocument(is, kind))
	}
	version := func(initFile []byte) string {
		text, _ := FindYAMLDocument(initFile, "ClusterConfiguration")["kubernetesVersion"].(string)
		return text
	}
	upgrades := version(was) != version(is)
	return clusterWideChange{
		controlPlane: differs("ClusterConfiguration"),
		kubelet:      upgrades || differs("KubeletConfiguration"),
		kubeProxy:    FindYAMLDocument(is, "KubeProxyConfiguration") != nil && (upgrades || differs("KubeProxyConfiguration")),
		minorVersion: semver.MajorMinor(version(was)) != semver.MajorMinor(version(is)),
	}
}

func readInitFile(members []diff.Member) []byte {
	for _, m := range pick.Where(members, func(m diff.Member) bool { return slices.Contains(m.Files, plan.InitFile) }) {
		if text, err := m.Read(plan.InitFile); err == nil { // diff.BreakingChanges reports files that cannot be read
			return text
		}
	}
	return nil
}

// addTo adds the consequences of the change to a machine's disruption.
func (c clusterWideChange) addTo(d *disruption, p plan.Machine) {
	if d.isBlocked {
		return
	}
	if c.controlPlane && p.Target.IsControlPlane() {
		d.restarts = append(d.restarts, restartControlPlane)
	}
	if c.kubelet {
		d.restarts = append(d.restarts, restartKubelet)
	}
	if c.kubeProxy {
		d.restarts = append(d.restarts, restartKubeProxy)
	}
	if c.minorVersion && p.Runtime.Name == "crio" { // its package follows the minor version
		d.restarts = append(d.restarts, p.Runtime.Name)
	}
	d.drains = d.drains || c.minorVersion
}
