package code

// Control planes and etcd
var (
	// The rendezvous on a control plane does not answer.
	ControlPlaneUnreachable = Code{"control-plane-unreachable"}
	// A control plane reports a problem that has no more specific code.
	ControlPlaneUnhealthy = Code{"control-plane-unhealthy"}
	// A removed control plane has started with its old disk.
	ControlPlaneRemoved = Code{"control-plane-removed"}
	// An API server is not ready, or does not answer.
	APIServerUnavailable = Code{"api-server-unavailable"}
	// The API endpoint or VIP does not answer, although an API server does.
	APIEndpointUnavailable = Code{"api-endpoint-unavailable"}
	// No kube-controller-manager or kube-scheduler holds its Lease.
	LeaderMissing = Code{"leader-missing"}
	// An etcd member does not answer.
	EtcdUnavailable = Code{"etcd-unavailable"}
	// etcd has no quorum.
	EtcdNoQuorum = Code{"etcd-no-quorum"}
	// One etcd member has no leader, although others have one.
	EtcdNoLeader = Code{"etcd-no-leader"}
	// etcd refuses writes because of an alarm.
	EtcdAlarm = Code{"etcd-alarm"}
	// etcd has used most of its quota.
	EtcdQuotaLow = Code{"etcd-quota-low"}
	// The disk of etcd is almost full.
	EtcdDiskLow = Code{"etcd-disk-low"}
	// Two etcd members belong to different clusters.
	EtcdSplit = Code{"etcd-split"}
	// An etcd member has never started.
	EtcdMemberUnstarted = Code{"etcd-member-unstarted"}
	// An etcd member is not a control plane of the spec.
	EtcdMemberNotInSpec = Code{"etcd-member-not-in-spec"}
	// A control plane is not a voting member of etcd.
	EtcdMemberMissing = Code{"etcd-member-missing"}
	// The store of the rendezvous does not answer, so no machine can join.
	StoreUnavailable = Code{"store-unavailable"}
	// One member of the rendezvous' store has a problem.
	StoreMemberUnhealthy = Code{"store-member-unhealthy"}
)

// Backups, certificates and versions
var (
	// The last scheduled backup failed.
	BackupFailed = Code{"backup-failed"}
	// A control plane has no backup yet.
	BackupMissing = Code{"backup-missing"}
	// A scheduled backup is overdue.
	BackupOverdue = Code{"backup-overdue"}
	// A certificate expires soon, or has expired.
	CertificateExpiring = Code{"certificate-expiring"}
	// A CA expires within a year, or has expired.
	CAExpiring = Code{"ca-expiring"}
	// The Kubernetes version no longer gets security fixes.
	KubernetesUnsupported = Code{"kubernetes-unsupported"}
	// A rendezvous is too old for a check or a step.
	RendezvousOutdated = Code{"rendezvous-outdated"}
)

// Nodes and pools
var (
	// A node of the spec is not in the cluster.
	NodeMissing = Code{"node-missing"}
	// A node of the cluster is not in the spec.
	NodeNotInSpec = Code{"node-not-in-spec"}
	// A node has just joined, and is not Ready yet.
	NodeStarting = Code{"node-starting"}
	// A node is not Ready, or its kubelet is silent.
	NodeNotReady = Code{"node-not-ready"}
	// The credential of a node or pool is revoked.
	NodeRevoked = Code{"node-revoked"}
	// A node reports DiskPressure, MemoryPressure, PIDPressure or NetworkUnavailable.
	NodePressure = Code{"node-pressure"}
	// A Ready node still has a startup or out-of-service taint.
	NodeTainted = Code{"node-tainted"}
	// All nodes that accept ordinary pods are cordoned.
	AllNodesCordoned = Code{"all-nodes-cordoned"}
	// A kubelet does not start a pod that was scheduled to it.
	KubeletIgnoresPod = Code{"kubelet-ignores-pod"}
	// The rendezvous refuses a machine that asks to join.
	JoinRefused = Code{"join-refused"}
	// The `joinUntil` date of a pool is within 30 days.
	PoolJoinExpiring = Code{"pool-join-expiring"}
	// The `joinUntil` date of a pool has passed.
	PoolJoinExpired = Code{"pool-join-expired"}
	// The spec has changed since a machine's boot config was rendered.
	BootConfigOutdated = Code{"boot-config-outdated"}
	// A Node does not record its boot config, which may be outdated.
	BootConfigUnknown = Code{"boot-config-unknown"}
	// `gen drain` has taken the machine out of service, so it may be off.
	UnderMaintenance = Code{"under-maintenance"}
	// `gen apply`, `gen drain` or `gen remove` has stopped before it finished.
	ChangeUnfinished = Code{"change-unfinished"}
	// A machine has been unhealthy since `gen apply` changed it.
	ChangeBrokeNode = Code{"change-broke-node"}
)

// Runs of `gen apply` and `gen remove`
var (
	// A run is in progress.
	RunInProgress = Code{"run-in-progress"}
	// The last run has finished.
	RunFinished = Code{"run-finished"}
	// The last run has failed, or was interrupted or killed.
	RunStopped = Code{"run-stopped"}
	// The latest plan was refused, so that run has changed nothing.
	RunRefused = Code{"run-refused"}
)

// Pods, networking and add-ons
var (
	// A system pod is still starting.
	SystemPodStarting = Code{"system-pod-starting"}
	// A system pod is missing, crashes, or is not Ready.
	SystemPodUnhealthy = Code{"system-pod-unhealthy"}
	// A pod cannot pull its image.
	ImagePullFailed = Code{"image-pull-failed"}
	// A pod's sandbox cannot be created, possibly because of the pod's own settings.
	PodSandboxFailed = Code{"pod-sandbox-failed"}
	// Pods on a node get no network, or cannot reach other pods.
	PodNetworkBroken = Code{"pod-network-broken"}
	// A test pod could not run.
	PodTestFailed = Code{"pod-test-failed"}
	// Large packets between pods are dropped.
	LargePacketsDropped = Code{"large-packets-dropped"}
	// A test pod cannot reach a Service.
	ServiceUnreachable = Code{"service-unreachable"}
	// CoreDNS is still starting.
	DNSStarting = Code{"dns-starting"}
	// Pods cannot resolve names.
	DNSUnavailable = Code{"dns-unavailable"}
	// All CoreDNS pods run on one node.
	DNSSingleNode = Code{"dns-single-node"}
	// The first boot or `gen apply` failed to install an add-on.
	AddonFailed = Code{"addon-failed"}
	// A workload has no Ready pod.
	WorkloadUnavailable = Code{"workload-unavailable"}
	// An APIService is unavailable.
	APIServiceUnavailable = Code{"api-service-unavailable"}
	// The Service of an admission webhook has no Ready pod.
	WebhookUnavailable = Code{"webhook-unavailable"}
	// An admission webhook blocks new workloads.
	WebhookBlocking = Code{"webhook-blocking"}
)

// Limits of the check
var (
	// The cluster's health could not be checked.
	HealthUnknown = Code{"health-unknown"}
	// A part of the cluster was not tested.
	NotTested = Code{"not-tested"}
)
