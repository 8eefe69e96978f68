// Package change compares three states of a machine or a cluster: the last-applied state, the live state, and the
// state that the spec describes. It decides how gen apply handles each difference. It never connects to a machine.
//
// Start reading at Compare, which returns a MachineDiff, and at the table Effects. Merge does the same comparison for
// kubeadm's ConfigMaps.
package change

import (
	"fmt"
	"strings"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/templates"
)

// EffectClass determines whether a difference is applied, ignored, only reported, or refused.
type EffectClass int

const (
	// Applied differences are applied to the machine.
	Applied EffectClass = iota
	// FirstBootOnly differences are ignored, because the setting matters only during the first boot.
	FirstBootOnly
	// NotApplied differences are only reported. The machine's other differences are still applied.
	NotApplied
	// NeedsNewMachine differences are only reported. They block all other differences of the machine, because the rest
	// of its plan depends on them.
	NeedsNewMachine
	// Refused differences stop the run.
	Refused
)

// Stage groups the differences that are applied to a machine together. A stage succeeds or is rolled back as a whole.
type Stage int

const (
	StageMachine Stage = iota
	StageRendezvous
	StageControlPlane
	StageNode
)

// Effect describes how gen apply handles one kind of difference.
type Effect struct {
	// Name appears in plans, and is the argument for -keep. Fields and Does are the two columns of the effect's row in
	// the manual.
	Name, Fields, Does string
	Class              EffectClass
	Stage              Stage
	// Steps are the job steps that run after the files are written.
	Steps []templates.JobStep
	// ManagedByMuster is true for files that gen replaces without -overwrite on a machine that has no record.
	ManagedByMuster bool
	// NeededForDownload is true for files that must be in place before packages and images are downloaded.
	NeededForDownload bool
	// breaking is true if the change leaves data behind on the old disk, or makes the next reinstall fail.
	breaking bool
	// needsNewMachine is true if only a new machine can get the change, and false if the user can make it manually.
	needsNewMachine bool
	// canBeKept is true if the user can skip the change with -keep NAME, although gen can apply it.
	canBeKept bool
	// patterns has the space-separated patterns of the record keys that have this effect. A * matches any text.
	patterns string
	// featureFile is a file whose presence enables the feature. gen apply changes a feature only if it is enabled both
	// on the machine and in the spec.
	featureFile string
}

const (
	unitDir              = "/etc/systemd/system/"
	joinConfigFile       = "/etc/muster/kubeadm-join.yaml"
	rendezvousConfigFile = "/etc/muster/rendezvous/config.json"
	builtinPatchesDir    = "/etc/muster/patches"
	replaceAdvice        = "replace the machine"
)

type jobSteps = []templates.JobStep

var stepConfirm = templates.StepConfirm

// These effects have variables because other code refers to them.
var (
	EffectUsers = &Effect{Name: "users", Fields: "`users`", Does: "keys, passwords, groups and sudo change at once",
		Steps:    jobSteps{templates.StepAccounts, templates.StepLogins},
		patterns: "user:* key:* stranger:* password:* group:* var:KUBECONFIG_USERS /etc/sudoers.d/muster-*"}
	EffectFiles = &Effect{Name: "files", Fields: "`files`, `system.hosts`, the names of nodes",
		Does: "written or removed; the [services that read them](../configure/system.md#files-and-links) restart, " +
			"or they wait for `-reboot`",
		Steps: jobSteps{stepConfirm}, patterns: "/etc/hosts /etc/crictl.yaml"}
	EffectUnits = &Effect{Name: "units", Fields: "`units`",
		Does:  "new ones start, and removed ones stop; a changed one waits for `-reboot`",
		Steps: jobSteps{templates.StepUnitsOff, templates.StepUnits, stepConfirm}}
	EffectSysctl = &Effect{Name: "sysctl", Fields: "`system.sysctl`",
		Does:  "set at once, and for huge pages the kubelet restarts; a removed one waits for `-reboot`",
		Steps: jobSteps{templates.StepSysctl, stepConfirm}, patterns: "/etc/sysctl.d/kubernetes.conf"}
	EffectTime = &Effect{Name: "time", Fields: "`system.ntp`, `system.timezone`",
		Does:     "the time service restarts; a removal is not applied",
		Steps:    jobSteps{templates.StepUnitsOff, templates.StepClock, templates.StepUnits},
		patterns: "var:TIMEZONE var:TIME_CONFIG var:TIME_SERVICE /etc/muster/time/*"}
	EffectPackageSources = &Effect{Name: "package sources", Fields: "`packages.repositories`", Does: "written, and their keys fetched",
		ManagedByMuster:   true,
		NeededForDownload: true, Steps: jobSteps{templates.StepPackages},
		patterns: "/etc/apt/sources.list.d/* /etc/yum.repos.d/* var:KEY_*"}
	EffectContainerd = &Effect{Name: "containerd", Fields: "`containerd`; logins of `registries` with containerd",
		Does: "containerd restarts, and containers keep running", Steps: jobSteps{templates.StepRuntime, stepConfirm}}
	effectCRIO = &Effect{Name: "crio", Fields: "`crio`; mirrors of `registries` with CRI-O",
		Does:  "CRI-O restarts, and containers keep running",
		Steps: EffectContainerd.Steps}
	EffectCRIOPackage = &Effect{Name: "cri-o", Fields: "CRI-O's package, which follows the minor version of Kubernetes",
		Does: "installed after a drain, and all containers may restart", canBeKept: true}
	EffectContainerdPackage = &Effect{Name: "runtime", Fields: "the packages of containerd", canBeKept: true,
		Steps: jobSteps{templates.StepHolds},
		Does:  "only with `-reboot`: [installed after a drain](../operate/upgrade.md#upgrade-to-containerd-2), and all containers restart"}
	EffectDocker = &Effect{Name: "docker", Fields: "`docker`; mirrors of `registries` and `system.proxy` with Docker",
		Does: "after a drain, Docker restarts with all containers", Steps: EffectContainerd.Steps}
	effectDockerLogins = &Effect{Name: "logins", Fields: "logins of `registries` with Docker", Does: "the kubelet restarts",
		NeededForDownload: true,
		Steps:             jobSteps{templates.StepKubelet, stepConfirm}}
	effectCRIDockerd = &Effect{Name: "cri-dockerd", Does: "it restarts", Steps: jobSteps{templates.StepCRIDockerd, stepConfirm}}
	effectFirewalld  = &Effect{Name: "firewall", Fields: "`firewallPorts`, `firewallTrusted` with firewalld", canBeKept: true,
		Does: "opened or closed without a reload; other rules stay", Steps: jobSteps{templates.StepFirewalld, stepConfirm},
		patterns: "var:FIREWALL_*"}
	EffectKernelArguments = &Effect{Name: "kernelArguments", Fields: "`system.kernelArguments` with cloud-init", canBeKept: true,
		Does: "only with `-reboot`: the boot loader gets them after a drain", Steps: jobSteps{templates.StepKernelArguments},
		patterns: "var:KERNEL_ARGUMENTS var:BOOT_LOADER /etc/default/grub.d/zz-muster.cfg"}
	EffectKubelet = &Effect{Name: "kubelet", Fields: "`kubelet.maxPods`, `kubelet.extraArgs`, the kubelet's unit",
		Does:  "the kubelet restarts",
		Steps: jobSteps{templates.StepKubeletFlags, templates.StepKubelet, stepConfirm}, patterns: "flag:* " + unitDir + "kubelet.service*"}
	EffectKubeletConfig = &Effect{Name: "kubelet.config", Fields: "`kubelet.config`, `patches.KubeletConfiguration`",
		Does:  "kubeadm writes the configuration, and the kubelet restarts",
		Steps: jobSteps{templates.StepKubeletConfig, templates.StepKubelet, stepConfirm}, patterns: "patches"}
	EffectControlPlane = &Effect{Name: "control plane", Stage: StageControlPlane,
		Fields: "`extraArgs` and their files, `certSANs`, `audit`, `podSecurity`, `featureGates`, `imageRepository`, kubeadm's patches",
		Does:   "after a backup, the components that change restart"}
	EffectHTTPProxy = &Effect{Name: "system.proxy", Fields: "`system.proxy`",
		Does:     "the runtime restarts, and kubeadm rewrites the manifests of the control plane and kube-proxy",
		patterns: "var:HTTP_PROXY var:HTTPS_PROXY var:NO_PROXY"}
	EffectLabelsAndTaints = &Effect{Name: "Node", Fields: "`labels`, `taints`",
		Does:  "set on the Node; those that the spec did not set stay",
		Stage: StageNode, canBeKept: true, patterns: "label:* taint:*"}
	effectRendezvousBinary = &Effect{Name: "rendezvous binary", Stage: StageRendezvous, ManagedByMuster: true,
		Steps:       jobSteps{templates.StepRendezvous},
		featureFile: rendezvousConfigFile}
	effectMusterFiles = &Effect{Name: "Muster's files", Fields: "a newer `gen`", Does: "Muster's scripts and units are replaced",
		ManagedByMuster: true,
		patterns: unitDir + "muster.target " + unitDir + "muster-prepare.service " + unitDir + "muster-bootstrap.service " +
			unitDir + "muster-verify.service " + unitDir + "muster-modules.service " + unitDir +
			"kubelet.service.d/20-muster-certificates.conf " +
			"/etc/muster/kubeadm-*.yaml /etc/muster/manifests/* /etc/muster/patches/README pool " +
			"var:ADDON* var:APPLY_FLAGS var:BINARY_* var:COMMANDS_* var:CURL_ARGS var:DOWNLOAD_* var:HELM_* var:KUBEADM_* " +
			"var:KUBERNETES_VERSION var:MANIFESTS var:NEEDED_IMAGES var:NGINX_* var:NODES var:NOT_BEFORE var:PACKAGES_BASE " +
			"var:PACKAGES_HOLD var:PACKAGES_KUBERNETES var:PASSWORD_USERS var:PROGRAMS var:RECORD_* var:RENDEZVOUS* var:RUNTIME_* " +
			"var:SYSCTL_FILE var:UNITS_* var:IPVS_SCRIPT var:KERNEL_MODULES var:FIREWALL_SERVICES var:ARCHITECTURE var:SOURCES_KEPT " +
			"var:IMAGE_PATHS var:IMAGE_URLS var:NODE_NAME var:EXTRA_MODULES var:TIME_PACKAGE var:TIME_OTHERS var:APT_LISTS " +
			"var:LATE_FILES var:OS_RELEASES var:NICS var:OPERATOR_IMAGES var:EARLY_IMAGES"}
	effectRuntimeReplacement = &Effect{Name: "runtime", Class: NotApplied,
		Fields:   "the packages of Docker; where a runtime stores containers",
		Does:     "drain the machine and change it manually, or replace it",
		patterns: "var:PACKAGES_RUNTIME"}
	effectClusterKeys = &Effect{Name: "keys", Class: NotApplied, Does: plan.RotateKeysAdvice,
		Fields: "`files` with the cluster's CAs, or with keys of service accounts or of encryption at rest"}
	effectUnknown = &Effect{Name: "unknown", Class: NotApplied, needsNewMachine: true,
		Does: "gen apply does not know what this needs: " + replaceAdvice}
)

// Effects lists the effects in order of precedence. A record key gets the first effect that has a matching pattern.
var Effects = []*Effect{
	{Name: "first boot", Class: FirstBootOnly,
		Fields: "`check`, `pxe`, `packages.upgrade`, `disk`, `diskSelector`, a mount's `format`, `maxNodes`, `joinUntil`, " +
			"how the rendezvous is delivered",
		Does: "nothing: only new machines use them",
		patterns: "/etc/muster/rendezvous/grant /etc/muster/rendezvous/node.* /etc/muster/rendezvous/ca.crt " +
			"/etc/muster/rendezvous/restore* /etc/muster/fetch.* */fetch-scripts.sh */fetch-bundle.sh */20-muster-fetch.conf " +
			"*/write-units.sh var:FILES_URL var:INIT_FLAGS *muster-nics* var:CLOUD var:UPDATES_* var:MOUNTS_*"},
	{Name: "cluster", Class: Refused, patterns: strings.Join(plan.ImmutableRecordParts(), " "),
		Fields: "[immutable settings](changes.md#immutable-settings)",
		Does:   "restore the old value, or create a new cluster. `gen diff`, `render` and `golden` warn about it"},
	{Name: "system", Class: NeedsNewMachine, needsNewMachine: true, Does: replaceAdvice,
		Fields: "`profile`, unless it extends the machine's; `role`, `address`, `architecture`, `selinux`, `criSocket`",
		patterns: "profile architecture var:ROLE var:RUNTIME var:BIN_DIR var:CRI_SOCKET var:SELINUX flag:node-ip " +
			"*-muster-selinux+merge.yaml"},
	{Name: "network", Class: NotApplied, needsNewMachine: true, Fields: "`network`, `files` that configure NICs", Does: replaceAdvice,
		patterns: "network var:NIC_NAMES var:NETWORK_SETTINGS /etc/systemd/network* /etc/NetworkManager/* /etc/netplan/* " +
			"/etc/network/* /etc/sysconfig/network-scripts/* */10-muster-network.conf " + node.ResolvedFile},
	{Name: "disks", Class: NotApplied, Fields: "existing entries of `system.mounts`; `system.swap`, mount units",
		Does:     "change it manually, or " + replaceAdvice,
		patterns: "swap var:MOUNTS */20-muster-mounts.conf /etc/fstab /etc/crypttab *.mount *.automount *.swap *.mount.d/*"},
	{Name: "commands", Class: NotApplied, Fields: "`commands`, groups and URLs in `packages.extra`",
		Does:     "run them manually, or " + replaceAdvice,
		patterns: "commands packageGroups"},
	{Name: "kernelArguments", Class: NotApplied, needsNewMachine: true, Fields: "`system.kernelArguments` with Ignition",
		Does: replaceAdvice, patterns: "kernelArguments"},
	{Name: "image", Class: NotApplied, needsNewMachine: true, Fields: "other binaries of a profile", Does: replaceAdvice,
		patterns: "binaries"},
	{Name: "registration", Class: NotApplied, needsNewMachine: true,
		Fields: "kubelet flags for its identity, cloud provider, directories, and CPU and memory managers",
		Does:   replaceAdvice,
		patterns: "flag:root-dir flag:cert-dir flag:hostname-override flag:provider-id flag:cloud-provider flag:cpu-manager-policy " +
			"flag:memory-manager-policy flag:register-with-taints"},
	effectSnippets, effectClusterKeys, effectVolumeKeys, effectRootSize, effectRuntimeReplacement, effectMusterFiles,
	{Name: "firewall", Class: NotApplied, Fields: "`system.firewall` to or from `ports`, or between `disabled` and `keep`",
		Does: "change it manually, or " + replaceAdvice, patterns: firewallModeKey},
	{Name: "names in .local", ManagedByMuster: true, Steps: jobSteps{templates.StepUnitsOff, templates.StepUnits},
		patterns: node.LocalDomainScript + " *" + plan.LocalDomainUnit},
	EffectUsers, EffectFiles, EffectUnits, EffectMounts, EffectSysctl,
	{Name: "modules", Fields: "`system.modules`", Does: "loaded at once; a removed one waits for `-reboot`",
		Steps: jobSteps{templates.StepModules, stepConfirm}, patterns: "var:MODULES var:IPVS /etc/modules-load.d/kubernetes.conf"},
	EffectKernelArguments, EffectTime,
	{Name: "offload", Fields: "`system.offload`", Does: "set at once; a removed feature waits for `-reboot`", canBeKept: true,
		Steps: jobSteps{templates.StepOffload, stepConfirm}, patterns: "var:OFFLOAD */90-muster-offload.rules"},
	effectFirewalld, effectFirewallTable,
	{Name: "virtualIP", Fields: "the peers of `virtualIP`", Does: "keepalived restarts",
		Steps:       jobSteps{templates.StepVirtualIP, stepConfirm},
		featureFile: "/etc/keepalived/keepalived.conf", patterns: "/etc/keepalived/keepalived.conf " + unitDir + "keepalived.service*"},
	EffectPackageSources, EffectMirror,
	{Name: EffectPackageSources.Name, ManagedByMuster: true, NeededForDownload: true, patterns: plan.AptAirGapFile},
	{Name: "packages", Fields: "`packages.extra`", Does: "added ones are installed; none is removed",
		Steps:    jobSteps{templates.StepPackages, stepConfirm},
		patterns: "var:PACKAGES_EXTRA"},
	{Name: "holds", Fields: "versions in `packages.extra`", Does: "that version is installed and held; without one, the hold is released",
		Steps: jobSteps{templates.StepHolds}, patterns: "var:PACKAGES_PINNED"},
	effectTrustedCAs,
	{Name: "images", Fields: "`images.preload`", Does: "new archives are loaded", patterns: "var:IMAGE_SHA256"},
	{Name: "registries", Fields: "CAs of `registries`, their mirrors with containerd, and their logins with CRI-O",
		Does: "the runtime reads them at its next pull", NeededForDownload: true,
		patterns: "/etc/containerd/certs.d/* /etc/docker/certs.d/* /etc/containers/certs.d/* /etc/crio/registry-logins.json"},
	{Name: "timers", Fields: "`backup`, `renewCertificates`", Does: "their timers start or stop", ManagedByMuster: true,
		Steps:    jobSteps{templates.StepUnitsOff, templates.StepUnits},
		patterns: "/etc/muster/rendezvous/backup.json *muster-backup.* *muster-renew-certificates.*"},
	{Name: "rendezvous", Fields: "control planes that are added or removed; `revoked`; a newer `gen`", ManagedByMuster: true,
		Does: "the rendezvous restarts", Steps: jobSteps{templates.StepRendezvous}, featureFile: unitDir + "muster-rendezvous.service",
		patterns: rendezvousConfigFile + " /etc/muster/rendezvous/addresses.json /etc/muster/rendezvous/revoked.json " +
			unitDir + "muster-rendezvous.service"},
	EffectLabelsAndTaints,
	{Name: "the labels with which the kubelet registers", Steps: jobSteps{templates.StepKubeletFlags}, patterns: "flag:node-labels"},
	{Name: "shutdown", patterns: "/etc/systemd/logind.conf.d/zz-muster.conf"},
	EffectContainerd, EffectContainerdPackage, effectCRIO, EffectCRIOPackage, EffectDocker, effectDockerLogins, EffectHTTPProxy,
	EffectKubelet, EffectKubeletConfig, EffectControlPlane,
	{Fields: "`proxy.config`, `proxy.scheduler`", Does: "kube-proxy restarts on one node at a time"},
	{Fields: "`proxy.mode`", Does: "[to nftables and back](../configure/networking.md#change-the-mode), on one node at a time"},
	{Fields: "`manifests`, `charts`, the CNI plugin's version and values", Does: "new and changed ones are installed; none is deleted"},
	{Fields: "`kubernetes.version`", Does: "an [upgrade](../operate/upgrade.md), with drains for a minor version"},
}

// notApplied returns the variant of the effect for a machine that cannot take it. advice gives the cause and the fix.
func (e *Effect) notApplied(advice string) *Effect {
	return &Effect{Name: e.Name, Class: NotApplied, Does: advice}
}

// needingNewMachine returns the variant of the effect for a change that only a new machine can get.
func (e *Effect) needingNewMachine(cause string) *Effect {
	return &Effect{Name: e.Name, Class: NotApplied, needsNewMachine: true, Does: cause + ": " + replaceAdvice}
}

// matches reports whether a record key matches one of the effect's patterns.
func (e *Effect) matches(key string) bool {
	for pattern := range strings.FieldsSeq(e.patterns) {
		if matchesGlob(pattern, key) {
			return true
		}
	}
	return false
}

func matchesGlob(pattern, key string) bool {
	head, rest, starred := strings.Cut(pattern, "*")
	if !starred || !strings.HasPrefix(key, head) {
		return key == pattern
	}
	for i := len(head); i <= len(key); i++ {
		if matchesGlob(rest, key[i:]) {
			return true
		}
	}
	return false
}

// MarkdownTable returns the manual's table of how gen apply handles each change of the spec.
func MarkdownTable() string {
	var b strings.Builder
	b.WriteString("| A change of | What happens |\n|---|---|\n")
	for class, verdict := range []string{Applied: "", FirstBootOnly: "", NotApplied: "**not applied:** ",
		NeedsNewMachine: "**nothing is applied to that machine:** ", Refused: "**refused:** "} {
		for _, e := range Effects {
			if e.Class == EffectClass(class) && e.Fields != "" {
				fmt.Fprintf(&b, "| %s | %s%s |\n", e.Fields, verdict, e.Does)
			}
		}
	}
	return b.String()
}
