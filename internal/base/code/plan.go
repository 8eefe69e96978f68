package code

// Machines
var (
	// A machine cannot take part in the run.
	MachineUnavailable = Code{"machine-unavailable"}
	// The spec describes another kind of machine, IP address, role or OS.
	MachineMismatch = Code{"machine-mismatch"}
	// The first boot of a machine has not finished.
	FirstBootUnfinished = Code{"first-boot-unfinished"}
	// A change needs all control planes to take part.
	NeedsAllControlPlanes = Code{"needs-all-control-planes"}
	// A change has to wait for another change, a repair or a later run.
	ChangePostponed = Code{"change-postponed"}
	// `gen apply` cannot make this change on a running machine.
	ChangeUnsupported = Code{"change-unsupported"}
	// A running cluster cannot change this setting.
	SettingImmutable = Code{"setting-immutable"}
	// A manual edit, or a change by another controller, is kept.
	DriftKept = Code{"drift-kept"}
	// Drift conflicts with a change, so the run needs `-overwrite` or `-keep`.
	DriftConflict = Code{"drift-conflict"}
	// The run overwrites drift, or may do so.
	DriftOverwritten = Code{"drift-overwritten"}
	// `gen` cannot tell whether something has drifted, or who added it.
	DriftUnknown = Code{"drift-unknown"}
	// The run reverts a change that an earlier run applied.
	ChangeReverted = Code{"change-reverted"}
	// The spec gives back an SSH key, user, password, group or sudo rule that an earlier run removed.
	AccessRestored = Code{"access-restored"}
	// Something that was removed from the spec stays on the machine or in the cluster.
	Leftover = Code{"leftover"}
	// sshd does not read a user's SSH keys, so the run cannot change them.
	SSHKeysUnreadable = Code{"ssh-keys-unreadable"}
	// A file on the machine cannot be parsed.
	FileDamaged = Code{"file-damaged"}
	// A node or pool has left the spec's `revoked` list.
	RevocationDropped = Code{"revocation-dropped"}
	// The kernel may lose an argument that the image had too.
	KernelArgumentRemoved = Code{"kernel-argument-removed"}
	// The running kernel lacks an argument of the spec.
	KernelArgumentMissing = Code{"kernel-argument-missing"}
	// A file takes effect only after you regenerate GRUB's configuration.
	GRUBNotRegenerated = Code{"grub-not-regenerated"}
	// A change or an update takes effect only after a reboot.
	RebootRequired = Code{"reboot-required"}
	// A machine has rebooted, but not into its newest kernel.
	KernelNotBooted = Code{"kernel-not-booted"}
	// A machine has too little free disk space for the change.
	DiskSpaceLow = Code{"disk-space-low"}
	// A file system is not mounted, or cannot be mounted.
	MountFailed = Code{"mount-failed"}
	// A new mount needs `-format-disk`.
	MountNeedsFormat = Code{"mount-needs-format"}
	// A mount gets an empty or another file system.
	MountDataChanged = Code{"mount-data-changed"}
	// `-format-disk` does not replace a disk that is still mounted.
	MountInUse = Code{"mount-in-use"}
)

// Versions, downloads and updates
var (
	// This `gen` is older than the one that last changed the cluster, or may be.
	GenOutdated = Code{"gen-outdated"}
	// The version of an API server cannot be determined.
	VersionUnknown = Code{"version-unknown"}
	// The cluster cannot move to this Kubernetes version, or is too old for `gen apply`.
	VersionUnsupported = Code{"version-unsupported"}
	// A kubelet is too old for the new Kubernetes version.
	KubeletTooOld = Code{"kubelet-too-old"}
	// etcd cannot move to this version.
	EtcdVersionUnsupported = Code{"etcd-version-unsupported"}
	// The version of the container runtime does not match Kubernetes, or its upgrade is unsupported.
	RuntimeVersionUnsupported = Code{"runtime-version-unsupported"}
	// A client uses an API that the new Kubernetes version removes.
	DeprecatedAPIInUse = Code{"deprecated-api-in-use"}
	// A Kubernetes component would not start or work with a setting.
	ComponentSettingRejected = Code{"component-setting-rejected"}
	// Upgrades skip CoreDNS or kube-proxy.
	KubeadmAddonSkipped = Code{"kubeadm-addon-skipped"}
	// With `packages.preinstalled`, the new version has to come with an image.
	ImagePreinstalled = Code{"image-preinstalled"}
	// A mirror or package source lacks a download.
	DownloadMissing = Code{"download-missing"}
	// Only the download itself can show whether a file is available or unchanged.
	DownloadUnverified = Code{"download-unverified"}
	// A digest in the spec belongs to another file or version.
	DigestMismatch = Code{"digest-mismatch"}
	// A package key has expired or expires soon, and no extended copy was found.
	PackageKeyExpiring = Code{"package-key-expiring"}
	// Some or all OS updates cannot be listed or installed.
	UpdatesUnavailable = Code{"updates-unavailable"}
	// The OS updates would change the OS release, Kubernetes or the container runtime.
	UpdatesUnsafe = Code{"updates-unsafe"}
	// dpkg has not finished a package, so the machine may not boot again.
	PackageUnfinished = Code{"package-unfinished"}
	// OS updates cannot be rolled back.
	UpdatesIrreversible = Code{"updates-irreversible"}
	// The free space in `/boot` could not be determined.
	BootSpaceUnknown = Code{"boot-space-unknown"}
)

// Workloads
var (
	// The API is unavailable for a moment.
	APIDowntime = Code{"api-downtime"}
	// A workload or Service is down, or lacks pods, until the machine is back or a new pod is Ready.
	WorkloadDowntime = Code{"workload-downtime"}
	// A workload or Service may be down for one probe period, because the kubelet restarts on the node with all its pods.
	ProbesReset = Code{"probes-reset"}
	// No other node can take the pods of a machine.
	DrainImpossible = Code{"drain-impossible"}
	// A pod cannot be evicted now, or would not be recreated.
	DrainBlocked = Code{"drain-blocked"}
	// The run assumes that other nodes have room for the drained pods.
	RoomAssumed = Code{"room-assumed"}
	// A setting, a taint or `-force` ends pods, or may do so.
	PodsEvicted = Code{"pods-evicted"}
	// A pod has no controller that would start it again.
	PodWithoutController = Code{"pod-without-controller"}
	// The drain fails Jobs that will not be retried, unless they finish within `-timeout`.
	JobsFailed = Code{"jobs-failed"}
	// The drain interrupts Jobs, which start again.
	JobsInterrupted = Code{"jobs-interrupted"}
	// The drain ends pods that never restart, and that their operators may not replace.
	PodsLost = Code{"pods-lost"}
	// Pods stay on a drained machine, because their data is in its directories.
	PodsStay = Code{"pods-stay"}
	// The drain deletes emptyDir volumes.
	EmptyDirDeleted = Code{"empty-dir-deleted"}
)

// Networking and add-ons
var (
	// A CNI change reaches all nodes before it is tested.
	CNIChangeUntested = Code{"cni-change-untested"}
	// The host firewall would block traffic that the cluster needs.
	FirewallBlocksTraffic = Code{"firewall-blocks-traffic"}
	// A machine has lost its firewall rules.
	FirewallRulesMissing = Code{"firewall-rules-missing"}
	// kube-proxy cannot change its mode in this run.
	ProxyModeUnsupported = Code{"proxy-mode-unsupported"}
	// A change of kube-proxy's mode interrupts connections, or is not checked on a node.
	ProxyModeDisruption = Code{"proxy-mode-disruption"}
	// NodePorts stop answering at some IP addresses.
	NodePortsRestricted = Code{"node-ports-restricted"}
	// A claim or Namespace of an add-on is kept.
	AddonDataKept = Code{"addon-data-kept"}
	// `gen` cannot predict which objects leave an add-on.
	AddonForecastFailed = Code{"addon-forecast-failed"}
	// An add-on's pods read the new values only when they restart.
	AddonRestartRequired = Code{"addon-restart-required"}
	// A workload of an add-on, CoreDNS or kube-proxy has pods that are not Ready after the change.
	AddonNotReady = Code{"addon-not-ready"}
)

// The run itself
var (
	// The plan has warnings, and `-strict` treats them as errors.
	StrictWarnings = Code{"strict-warnings"}
	// The run has continued without a check, because of `-accept-unknown`.
	CheckSkipped = Code{"check-skipped"}
	// The run's backup was written, but needs your attention.
	BackupWarning = Code{"backup-warning"}
	// The run could not remove a pod or an annotation that is no longer needed.
	CleanupFailed = Code{"cleanup-failed"}
	// The run could not update what `gen status` reports.
	StatusNotUpdated = Code{"status-not-updated"}
)

// Removing a node
var (
	// The node is the only control plane.
	LastControlPlane = Code{"last-control-plane"}
	// etcd or the rendezvous' store would lose its quorum, or `gen` cannot tell.
	QuorumAtRisk = Code{"quorum-at-risk"}
	// Machines may not reach the API without this control plane.
	EndpointAtRisk = Code{"endpoint-at-risk"}
	// `gen` cannot reach the machine to stop Kubernetes on it.
	MachineNotStoppable = Code{"machine-not-stoppable"}
	// `-off` was passed, but the machine's kubelet still reports.
	MachineStillRunning = Code{"machine-still-running"}
	// The run assumes that the machine is powered off.
	MachineAssumedOff = Code{"machine-assumed-off"}
	// The cluster may lose data that only this node has.
	LocalDataLost = Code{"local-data-lost"}
	// Volumes are still attached to the node.
	VolumesAttached = Code{"volumes-attached"}
	// The rendezvous no longer knows whether the machine belonged to a pool.
	PoolUnknown = Code{"pool-unknown"}
	// The machine's disk, or its boot config, keeps the cluster's keys or Secrets.
	WipeRequired = Code{"wipe-required"}
	// Two control planes remain, so the cluster stops if either one fails.
	TwoControlPlanes = Code{"two-control-planes"}
)

// Rotating the secrets
var (
	// A rotation is unfinished, or stays unfinished after this run.
	RotationUnfinished = Code{"rotation-unfinished"}
	// The cluster already uses the new secrets.
	RotationSameSecrets = Code{"rotation-same-secrets"}
	// A control plane's rendezvous was removed, cannot be reached, or has not joined.
	RotationUnverifiable = Code{"rotation-unverifiable"}
	// Existing boot configs and read-only credentials stop working.
	BootConfigsInvalidated = Code{"boot-configs-invalidated"}
	// A rotation, or the removal of an SSH key, does not revoke some credentials.
	CredentialsNotRevoked = Code{"credentials-not-revoked"}
)
