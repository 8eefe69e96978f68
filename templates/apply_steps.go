package templates

// JobStep is one step of a gen apply job, which runs on an existing machine.
type JobStep struct {
	Step
	Impact StepImpact
}

// StepImpact is the most disruptive effect that a step can have on a machine.
type StepImpact int

const (
	// ImpactNoRestart means that the step restarts no service.
	ImpactNoRestart StepImpact = iota
	// ImpactRestart means that the step may restart a service.
	ImpactRestart
	// ImpactIrreversible means that the step may restart a service, and cannot be rolled back.
	ImpactIrreversible
)

// A job runs a subset of these steps, in this order. If the job is rolled back, the steps of the phase prepare run
// again with the old settings.
var (
	StepNodeName = registerJobStep(ImpactNoRestart, "apply", "node-name", "machines without NameDropIn")
	StepAccounts = registerJobStep(ImpactNoRestart, "apply", "accounts", "new users")
	StepUnitsOff = registerJobStep(ImpactRestart, "apply", "units-off", "units that are removed, disabled or masked")
	StepFiles    = registerJobStep(ImpactNoRestart, "apply", "files", "every job")
	StepTrust    = registerJobStep(ImpactRestart, "apply", "trust", "trustedCAs")
	StepMirror   = registerJobStep(ImpactNoRestart, "apply", "mirror", "a mirror of the OS that is added, changed or removed")
	StepDownload = registerJobStep(ImpactRestart, "apply", "download", "packages, binaries, files and images that later jobs need")
	// StepKernelArguments must run before a package can call update-grub.
	StepKernelArguments = registerJobStep(ImpactRestart, "apply", "kernel-arguments", "system.kernelArguments with cloud-init")
	StepOldKernels      = registerJobStep(ImpactIrreversible, "apply", "old-kernels", "-patch")
	StepPackages        = registerJobStep(ImpactRestart, "apply", "packages", "added packages.extra")
	StepContainerd      = registerJobStep(ImpactRestart, "apply", "containerd", "other packages of containerd")
	StepHolds           = registerJobStep(ImpactNoRestart, "apply", "holds", "packages.extra with a version")
	StepUpdates         = registerJobStep(ImpactIrreversible, "apply", "updates", "-patch")
	StepPackageKeys     = registerJobStep(ImpactRestart, "apply", "package-keys", "package keys that expire, and have an extended copy")
	StepModules         = registerJobStep(ImpactNoRestart, "prepare", "modules", "system.modules")
	StepSysctl          = registerJobStep(ImpactNoRestart, "apply", "sysctl", "system.sysctl")
	StepClock           = registerJobStep(ImpactRestart, "prepare", "clock", "system.ntp, system.timezone")
	StepFirewallTable   = registerJobStep(ImpactNoRestart, "apply", "firewall-table", "Muster's nftables table")
	StepOffload         = registerJobStep(ImpactNoRestart, "apply", "offload", "system.offload")
	StepMounts          = registerJobStep(ImpactNoRestart, "apply", "mounts", "new and replaced entries of system.mounts")
	StepReaders         = registerJobStep(ImpactRestart, "apply", "readers", "files that a running service reads")
	// StepFirewalld must run after sshd has left its old port, which it would otherwise keep open.
	StepFirewalld    = registerJobStep(ImpactNoRestart, "apply", "firewalld", "the ports of a firewall with firewalld")
	StepUnits        = registerJobStep(ImpactRestart, "apply", "units", "units that are enabled or unmasked")
	StepCRIO         = registerJobStep(ImpactRestart, "apply", "crio", "another version of CRI-O")
	StepCRIDockerd   = registerJobStep(ImpactRestart, "apply", "cri-dockerd", "its unit")
	StepRuntime      = registerJobStep(ImpactRestart, "apply", "runtime", "the container runtime's settings")
	StepVirtualIP    = registerJobStep(ImpactRestart, "prepare", "virtual-ip", "the peers of the VIP")
	StepRendezvous   = registerJobStep(ImpactRestart, "apply", "rendezvous", "its binary and settings")
	StepCredentials  = registerJobStep(ImpactRestart, "apply", "credentials", "a rotation of the secrets")
	StepEtcd         = registerJobStep(ImpactRestart, "apply", "etcd", "etcd's patch before a new minor version")
	StepKubeadm      = registerJobStep(ImpactRestart, "apply", "kubeadm", "another version")
	StepCertificate  = registerJobStep(ImpactRestart, "apply", "certificate", "certSANs")
	StepControlPlane = registerJobStep(ImpactRestart, "apply", "control-plane",
		"another version, or other settings of the control plane")
	StepKubeletConfig = registerJobStep(ImpactRestart, "apply", "kubelet-config", "another version, or another KubeletConfiguration")
	StepKubeletFlags  = registerJobStep(ImpactNoRestart, "apply", "kubelet-flags", "the kubelet's flags")
	StepKubelet       = registerJobStep(ImpactRestart, "apply", "kubelet", "whatever the kubelet reads when it starts")
	StepAddons        = registerJobStep(ImpactIrreversible, "apply", "addons", "manifests and charts")
	StepHealth        = registerJobStep(ImpactNoRestart, "apply", "health", "every job that changes the machine")
	StepConfirm       = registerJobStep(ImpactNoRestart, "apply", "confirm", "changes that can cut the machine off")
	StepLogins        = registerJobStep(ImpactNoRestart, "apply", "logins", "keys, passwords and groups")
	StepRetire        = registerJobStep(ImpactRestart, "apply", "retire", "gen remove")
	StepLeave         = registerJobStep(ImpactRestart, "apply", "leave", "gen remove")
	StepWipe          = registerJobStep(ImpactIrreversible, "apply", "wipe", "gen remove -wipe")
)

// ApplySteps lists all job steps in the order in which they run.
var ApplySteps []JobStep

func registerJobStep(impact StepImpact, phase, name, purpose string) JobStep {
	s := JobStep{Step{phase, name, purpose}, impact}
	ApplySteps = append(ApplySteps, s)
	return s
}
