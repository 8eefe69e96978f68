package spec

import "muster/internal/decode"

// Every cluster spec starts with these two values.
const (
	APIVersion = "muster/v1"
	Kind       = "Cluster"
)

// The two roles of a machine, as kubeadm and the spec call them.
const (
	ControlPlane = "control-plane"
	Worker       = "worker"
)

// Cluster is a whole spec file.
type Cluster struct {
	At
	// APIVersion is the version of the spec format.
	APIVersion Value[string] `yaml:"apiVersion" required:"true" enum:"muster/v1" example:"muster/v1"`
	// Kind is the kind of the file.
	Kind Value[string] `yaml:"kind" required:"true" enum:"Cluster" example:"Cluster"`
	// Metadata has the cluster's name.
	Metadata Metadata `yaml:"metadata" required:"true" example:"{name: k8s}"`
	// Spec describes the cluster.
	Spec Spec `yaml:"spec" required:"true" example:"{profile: debian12-containerd, nodes: [{name: k8s-master, role: control-plane, address: 192.168.31.130}]}"`
}

// Advice returns the advice for each problem of the whole file.
func (Cluster) Advice() decode.Advice {
	return decode.Advice{
		Empty:    "run gen init for one to start from",
		TooLarge: "move long texts into files next to the spec",
		Second:   "use one file per cluster",
		Foreign:  "gen needs a cluster spec; run gen init for one to start from",
		PipeFlag: "-spec",
		Alias:    "repeat the value instead; put settings for several machines under spec, controlPlane or worker",
	}
}

// Metadata has the cluster's name.
type Metadata struct {
	At
	// Name is the cluster's name: a DNS-1123 label. You cannot change it later, because it is a part of each
	// machine's credentials and instance-id. gen does not replace the boot configs of a cluster with another name.
	Name Value[string] `yaml:"name" required:"true" pattern:"dnsLabel" example:"k8s"`
}

// Spec has the cluster-wide settings, and the lists of nodes and pools.
type Spec struct {
	At
	// Machine has the settings that can also be written for a role, a node or a pool.
	Machine `yaml:",inline"`
	// SecretsFingerprint identifies the cluster's secrets file. It is not secret, and gen writes it when it creates
	// the secrets. If it is set, gen neither creates new secrets nor accepts different ones, so nobody starts a second
	// cluster by accident.
	SecretsFingerprint Value[string] `yaml:"secretsFingerprint" pattern:"secretsFingerprint" example:"3f9a:12bc:77d0:e1f4:08c5"`
	// Kubernetes configures Kubernetes.
	Kubernetes Kubernetes `yaml:"kubernetes" example:"{version: v1.34.4}"`
	// Rendezvous configures the small service on the control planes through which machines join.
	Rendezvous Rendezvous `yaml:"rendezvous" example:"{delivery: embed}"`
	// CNI chooses the CNI plugin: flannel, cilium, calico, manifests or none. By default it is flannel.
	CNI CNI `yaml:"cni" example:"{flannel: {version: v0.28.11}}"`
	// Manifests are add-ons: files of Kubernetes objects. The machine that runs kubeadm init applies them when the
	// first node is Ready. In a running cluster, gen apply installs new and changed ones.
	Manifests List[Manifest] `yaml:"manifests" example:"[./metallb.yaml]"`
	// Charts are add-ons that Helm installs after the manifests, in the order of the list. A manifest that depends on
	// a chart is retried after the chart is installed. You can upgrade charts later with gen apply, or with Helm under
	// the same release names.
	Charts List[Chart] `yaml:"charts" example:"[{name: traefik, namespace: ingress, chart: ./traefik.tgz}]"`
	// Helm is the archive from which control planes get Helm, which installs charts. By default it comes from
	// get.helm.sh.
	Helm Helm `yaml:"helm" example:"{url: \"https://mirror.example.com/helm-v4.3.1-linux-amd64.tar.gz\", sha256: 0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b}"`
	// Mirror is the server that runs gen mirror -serve. Machines download their packages, container images and files
	// from it, and not from upstream. It implies airGapped. See docs/boot/air-gapped.md.
	Mirror SiteMirror `yaml:"mirror" example:"{address: 192.168.31.5}"`
	// AirGapped says that machines reach nothing outside your site. gen then reports each outside host that they would
	// need. See docs/boot/air-gapped.md.
	AirGapped AirGapped `yaml:"airGapped" example:"{mirror: \"https://mirror.example.com\"}"`
	// PXE configures network boot from your own PXE servers.
	PXE PXE `yaml:"pxe" example:"{serveURL: http://192.0.2.1:7480}"`
	// Backup configures scheduled backups, which each control plane encrypts and writes to /var/lib/muster/backups.
	Backup Backup `yaml:"backup" example:"{command: \"rclone copy {} s3:backups\"}"`
	// Check configures a test of the finished cluster, and silences messages about the spec.
	Check Check `yaml:"check" example:"{nginx: {image: nginx:1.28-alpine}}"`
	// ControlPlane has the settings for all control planes. They override the cluster-wide settings.
	ControlPlane Scope `yaml:"controlPlane" example:"{system: {firewall: ports}}"`
	// Worker has the settings for all workers. They override the cluster-wide settings.
	Worker Scope `yaml:"worker" example:"{packages: {extra: [nfs-common]}}"`
	// Nodes are the individually named machines.
	Nodes List[Node] `yaml:"nodes" nonEmpty:"true" example:"[{name: k8s-master, role: control-plane, address: 192.168.31.130}]"`
	// Pools are groups of machines that boot from the same boot config.
	Pools List[Pool] `yaml:"pools" example:"[{name: burst, role: worker, maxNodes: 10}]"`
	// Revoked are the nodes and pools whose boot configs no longer work, as nodes/NAME or pools/NAME. gen revoke and
	// gen reopen update this list. It keeps the names revoked after a restore or a reset of the store.
	Revoked List[Value[string]] `yaml:"revoked" pattern:"machineFolder" example:"[nodes/w7, pools/spot]"`
}

// Machine has the settings that can be written for the cluster, a role, a node or a pool.
type Machine struct {
	// Profile is the operating system and container runtime: the name of a built-in profile, or a path that starts
	// with ./ or ../ or / and ends in .yaml.
	Profile Value[string] `yaml:"profile" pattern:"profileOrPath" example:"debian12-containerd"`
	// Platform is where the machines run. It limits the size of a boot config: see docs/boot/clouds.md, "Size limits".
	// Boot configs are plain text if it has room, as libvirt and metal have, and packed without a platform. gen show
	// prints both forms. Use installed for a machine that already has its OS: see docs/boot/installed.md.
	Platform Value[string] `yaml:"platform" enum:"none,ec2,openstack,gce,azure,hetzner,digitalocean,vsphere,proxmox,libvirt,metal,installed" example:"libvirt"`
	// Architecture is the machine's processor architecture. It selects the builds of the rendezvous and of other
	// binaries.
	Architecture Value[string] `yaml:"architecture" enum:"amd64,arm64" example:"arm64"`
	// Registries configures image pulls. Each key is a registry's name as it appears in image names, such as
	// docker.io. Put a mirror's CA and login into a separate entry, under the mirror's name. With containerd, the key
	// "*" sets the default mirrors for all other registries.
	Registries Map[Registry] `yaml:"registries" keys:"registryName" example:"{docker.io: {mirrors: [\"https://harbor.example.com/dockerhub\"]}}"`
	// Docker configures Docker, in profiles that use it.
	Docker Docker `yaml:"docker" example:"{daemon: {log-opts: {max-size: 10m}}}"`
	// Containerd configures containerd, in profiles that use it.
	Containerd Containerd `yaml:"containerd" example:"{config: {oom_score: -999}}"`
	// CRIO configures CRI-O, in profiles that use it.
	CRIO CRIO `yaml:"crio" example:"{config: {crio: {runtime: {pids_limit: 4096}}}}"`
	// Network configures the machine's NICs. Without it the machine uses DHCP. On ec2, gce, azure, hetzner,
	// digitalocean and openstack it works only with Ignition, because cloud-init reads no network settings from
	// user-data.
	Network Network `yaml:"network" example:"{interface: ens33, prefixLength: 24, gateway: 192.168.31.2}"`
	// System configures the operating system.
	System System `yaml:"system" example:"{selinux: disabled}"`
	// DiskSelector chooses the blank disk on which gen serve installs the OS, unless the node has a disk. It never
	// allows erasing. See docs/configure/disks.md, "Choose a disk by what it is".
	DiskSelector DiskSelector `yaml:"diskSelector" example:"{transport: sata, maxSize: 600G}"`
	// RootSize is the disk space that gen serve gives to the OS, including its boot partitions. The rest becomes the
	// partition muster-data, which a reinstall keeps. It needs a profile with cloud-init.
	RootSize Value[string] `yaml:"rootSize" pattern:"diskSize" example:"100Gi"`
	// TrustedCAs are files next to the spec with CA certificates, in PEM or DER. Machines add them to the OS's trust
	// store, which package managers, the container runtime and Muster's downloads use. Pods have their own stores.
	TrustedCAs List[Value[string]] `yaml:"trustedCAs" pattern:"localFile" once:"file" example:"[./proxy-ca.crt]"`
	// Users are people who may log in, merged by name. The image's own default user stays.
	Users List[User] `yaml:"users" example:"[{name: admin, sudo: \"ALL=(ALL) NOPASSWD:ALL\"}]"`
	// Packages chooses the package sources, and extra packages to install.
	Packages Packages `yaml:"packages" example:"{extra: [tcpdump]}"`
	// Files are extra files and symbolic links, merged by path.
	Files List[File] `yaml:"files" example:"[{path: /etc/motd, contents: hello}]"`
	// Units are extra systemd units, merged by name.
	Units List[Unit] `yaml:"units" example:"[{name: apt-daily.timer, mask: true}]"`
	// Commands run before and after kubeadm, each once.
	Commands Commands `yaml:"commands" example:"{before: [\"udevadm settle\"]}"`
	// CloudConfig has snippets of cloud-config, which gen merges into the user-data of machines with cloud-init. A machine
	// gets those of the cluster, of its role, and its own. Only the first boot runs them. See docs/configure/snippets.md.
	CloudConfig List[Snippet] `yaml:"cloudConfig" example:"[./site.cfg, {text: \"locale: C.UTF-8\"}]"`
	// Butane has snippets of Butane, which are merged into the config of machines with Ignition. A machine gets those of
	// the cluster, of its role, and its own. Only the first boot runs them. See docs/configure/snippets.md.
	Butane List[Snippet] `yaml:"butane" example:"[./site.bu]"`
	// Images are archives of container images, which machines load before kubeadm runs.
	Images Images `yaml:"images" example:"{preload: [{path: /opt/images/flannel.tar, sha256: \"0000000000000000000000000000000000000000000000000000000000000000\"}]}"`
}

// Scope has the settings that can be written for a role, a node or a pool.
type Scope struct {
	At
	Machine `yaml:",inline"`
	// Kubernetes configures Kubernetes on these machines.
	Kubernetes MachineKubernetes `yaml:"kubernetes" example:"{kubelet: {maxPods: 200}}"`
	// Labels are labels of the machines' Node objects. A kubelet may not set some labels, such as
	// node-role.kubernetes.io/storage, so a control plane sets those after the machine has joined. They are missing if
	// you recreate the Node manually.
	Labels Map[Value[string]] `yaml:"labels" keys:"labelKey" pattern:"labelValue" reserves:"kubelet/node-labels *.nodeRegistration.kubeletExtraArgs" example:"{example.com/rack: a}" empty:"true"`
	// Taints are taints of the machines' Node objects. On a control plane they replace kubeadm's own taint, so an empty
	// list lets ordinary pods run there.
	Taints List[Taint] `yaml:"taints" reserves:"kubelet/register-with-taints *.nodeRegistration.taints" example:"[{key: dedicated, value: db, effect: NoSchedule}]" empty:"true"`
}

// Node is one named machine.
type Node struct {
	Scope `yaml:",inline"`
	// Name is the machine's host name and the name of its Node object: a DNS-1123 subdomain.
	Name Value[string] `yaml:"name" required:"true" pattern:"nodeName" reserves:"kubelet/hostname-override etcd/name *.nodeRegistration.name" example:"k8s-master"`
	// Role is the machine's role in the cluster.
	Role Value[string] `yaml:"role" required:"true" enum:"control-plane,worker" reserves:"JoinConfiguration.controlPlane" example:"control-plane"`
	// Address is the machine's IPv4 address, without a prefix length. In a dual-stack cluster, an IPv6 address may
	// follow after a comma: "192.168.31.130,fd00:31::130". In a static network, that IPv6 address is configured as a
	// /64. Without an IPv6 address here, the machine uses the one that it gets from a router.
	Address Value[Address] `yaml:"address" pattern:"ownAddresses" reserves:"kubelet/node-ip" example:"192.168.31.130"`
	// Aliases are extra names of the machine in every machine's /etc/hosts.
	Aliases List[Value[string]] `yaml:"aliases" pattern:"hostsName" example:"[master]"`
	// MAC is the MAC address of the machine's main NIC. That NIC is renamed to the value of network.interface, or else
	// to lan0. In a network boot, the MAC address also selects the machine's PXE script.
	MAC Value[string] `yaml:"mac" pattern:"macAddress" example:"52:54:00:12:34:56"`
	// Disk is the device to which an installer writes the operating system.
	Disk Value[string] `yaml:"disk" pattern:"devicePath" example:"/dev/vda"`
}

// Pool is a group of machines that boot from the same boot config.
type Pool struct {
	Scope `yaml:",inline"`
	// Name is the pool's name: a DNS-1123 label.
	Name Value[string] `yaml:"name" required:"true" pattern:"dnsLabel" example:"burst"`
	// Role is the role of the machines in the cluster. Control planes cannot be in a pool.
	Role Value[string] `yaml:"role" required:"true" enum:"worker" example:"worker"`
	// MaxNodes is the maximum number of machines that the pool has at one time. A machine's place is free again when its
	// Node is deleted. Kubernetes supports clusters of up to 5000 nodes.
	MaxNodes Value[int] `yaml:"maxNodes" required:"true" min:"1" max:"5000" outside:"%d machines cannot join" example:"10"`
	// JoinUntil is the time after which no further machine may join, in the format of RFC 3339.
	JoinUntil Value[Moment] `yaml:"joinUntil" pattern:"internetTime" example:"\"2027-12-31T00:00:00Z\""`
}

// Kubernetes configures Kubernetes in the whole cluster. Where kubeadm has a key for a setting, the key here has the
// same name.
type Kubernetes struct {
	At
	Registration `yaml:",inline"`
	// Version is the Kubernetes version, as vMAJOR.MINOR.PATCH. By default the profile of the first control plane
	// decides it.
	Version Value[string] `yaml:"version" pattern:"versionPattern" reserves:"ClusterConfiguration.kubernetesVersion" example:"v1.34.4"`
	// Digests maps download URLs to SHA-256 digests, for releases whose digests Muster does not know. It covers charts
	// with a version, and the binaries that systems without Kubernetes packages download. gen pin -write fills it in.
	Digests Map[Value[string]] `yaml:"digests" keys:"digestKey" pattern:"sha256Hex" example:"{\"https://dl.k8s.io/release/v1.36.4/bin/linux/amd64/kubeadm\": 10d054585907f2c8bb823c84f6a66b3bd2a474c3d795475f04e9a44f78650fe6}"`
	// ClusterName is the cluster's name in kubeconfigs. By default it is metadata.name.
	ClusterName Value[string] `yaml:"clusterName" pattern:"contextName" reserves:"etcd/initial-cluster-token ClusterConfiguration.clusterName" unlisted:"Few clusters need a second name." example:"k8s"`
	// ImageRepository is the registry that the control plane's images and the pause image come from.
	ImageRepository Value[string] `yaml:"imageRepository" pattern:"registryPath" reserves:"ClusterConfiguration.imageRepository" example:"registry.aliyuncs.com/google_containers"`
	// DNSImageRepository overrides imageRepository for CoreDNS, which has a different path in many mirrors.
	DNSImageRepository Value[string] `yaml:"dnsImageRepository" pattern:"registryPath" owns:"ClusterConfiguration.dns.imageRepository" example:"nexus.example.com/coredns"`
	// ControlPlaneEndpoint is the stable HOST or HOST:PORT of the API servers, such as that of your load balancer. The
	// load balancer must already forward connections when the control planes first boot. By default the endpoint is
	// api.CLUSTER.muster, with the cluster's name, which every machine has in /etc/hosts.
	ControlPlaneEndpoint Value[string] `yaml:"controlPlaneEndpoint" reserves:"ClusterConfiguration.controlPlaneEndpoint" example:"k8s.example.com:6443"`
	// VirtualIP is a virtual IPv4 address (VIP) for the API. keepalived assigns it to a control plane whose API server
	// responds. Choose a free IP address in the network of the control planes. The VIP is added to the API servers'
	// certificates. It is also the controlPlaneEndpoint, unless you set that field to a DNS name for the VIP.
	VirtualIP Value[Address] `yaml:"virtualIP" pattern:"ownAddress" example:"192.168.31.100"`
	// CertificatesDir is the directory in which kubeadm keeps certificates on a control plane.
	CertificatesDir Value[string] `yaml:"certificatesDir" pattern:"absolutePath" reserves:"ClusterConfiguration.certificatesDir" unlisted:"Other tools expect the default." example:"/etc/kubernetes/pki"`
	// RenewCertificates makes each control plane renew kubeadm's certificates automatically before they expire, and
	// restart the components that use them. With false, renew them yourself within a year of the first boot or the
	// last upgrade.
	RenewCertificates Value[bool] `yaml:"renewCertificates" example:"false"`
	// Hardening applies the settings of the CIS Kubernetes Benchmark to all machines if it is cis. These include audit
	// and encryptSecrets, and your own settings override them. Set it before you create the cluster. See
	// docs/configure/cis.md for what each setting can break.
	Hardening Value[string] `yaml:"hardening" enum:"none,cis" example:"cis"`
	// EncryptSecrets encrypts Secrets at rest. The cluster generates the key. Backups contain the key, but boot
	// configs do not.
	EncryptSecrets Value[bool] `yaml:"encryptSecrets" example:"true"`
	// Audit makes the API servers write an audit log. A level alone is short for {level: LEVEL}.
	Audit Audit `yaml:"audit" example:"Metadata"`
	// PodSecurity sets the Pod Security Standard for namespaces without a pod-security.kubernetes.io label. A level
	// alone is short for {enforce: LEVEL}.
	PodSecurity PodSecurity `yaml:"podSecurity" example:"baseline"`
	// FeatureGates are the feature gates of kubeadm itself. Set a component's feature gates in its extraArgs.
	FeatureGates Map[Value[bool]] `yaml:"featureGates" reserves:"ClusterConfiguration.featureGates" example:"{ControlPlaneKubeletLocalMode: true}"`
	// DryRun makes kubeadm only print what it would do, so the machines never form a cluster.
	DryRun Value[bool] `yaml:"dryRun" reserves:"*.dryRun" unlisted:"To try a spec, use gen check or gen up." example:"false"`
	// Networking configures the networks of pods and services.
	Networking Networking `yaml:"networking" reserves:"ClusterConfiguration.networking" example:"{podSubnet: 10.244.0.0/16}"`
	// APIServer configures kube-apiserver.
	APIServer APIServer `yaml:"apiServer" example:"{certSANs: [k8s.example.com]}"`
	// ControllerManager configures kube-controller-manager. From Kubernetes 1.20 on its kube-api-burst is 200, unless
	// extraArgs has that flag or kube-api-qps.
	ControllerManager Component `yaml:"controllerManager" example:"{extraArgs: {v: \"2\"}}"`
	// Scheduler configures kube-scheduler.
	Scheduler Component `yaml:"scheduler" example:"{extraArgs: {v: \"2\"}}"`
	// Etcd configures the etcd that kubeadm runs on every control plane.
	Etcd Etcd `yaml:"etcd" example:"{extraArgs: {heartbeat-interval: \"200\"}}"`
	// Proxy configures kube-proxy.
	Proxy Proxy `yaml:"proxy" example:"{mode: ipvs}"`
	// BootstrapToken limits the lifetime of the tokens with which machines join.
	BootstrapToken BootstrapToken `yaml:"bootstrapToken" unlisted:"Muster creates and uses these tokens automatically, so you rarely need to change the default." example:"{ttl: 15m}"`
	// Patches are JSON merge patches (RFC 7396) for the kubeadm configuration that Muster writes. Each key is a kind.
	// ClusterConfiguration, KubeletConfiguration and KubeProxyConfiguration apply to the whole cluster. The control
	// plane that runs kubeadm init reads InitConfiguration, and all other machines read JoinConfiguration.
	Patches Map[Free] `yaml:"patches" words:"patchKinds" example:"{KubeletConfiguration: {maxPods: 200}}"`
}

// Audit configures the audit log.
type Audit struct {
	At `atMostOne:"level,policy"`
	// Level is how much of each request is logged. For Secrets, ConfigMaps and tokens it is always Metadata.
	Level Value[string] `yaml:"level" alone:"true" enum:"Metadata,Request,RequestResponse" example:"Metadata"`
	// Policy is a custom audit policy, in a file next to the spec.
	Policy Value[string] `yaml:"policy" pattern:"localFile" example:"./audit-policy.yaml"`
}

// PodSecurity configures the admission plugin PodSecurity.
type PodSecurity struct {
	At
	// Enforce is the level that pods have to meet.
	Enforce Value[string] `yaml:"enforce" required:"true" alone:"true" enum:"privileged,baseline,restricted" example:"baseline"`
	// Warn is the level whose violations make kubectl print a warning. By default it is the same as enforce.
	Warn Value[string] `yaml:"warn" enum:"privileged,baseline,restricted" example:"restricted"`
	// Audit is the level whose violations are recorded in the audit log. By default it is the same as enforce.
	Audit Value[string] `yaml:"audit" enum:"privileged,baseline,restricted" example:"restricted"`
	// ExemptNamespaces are namespaces whose pods are not checked. kube-system is always exempt.
	ExemptNamespaces List[Value[string]] `yaml:"exemptNamespaces" pattern:"dnsLabel" example:"[metallb-system]"`
}

// MachineKubernetes configures Kubernetes on the machines of a role, node or pool.
type MachineKubernetes struct {
	At
	Registration `yaml:",inline"`
	// APIServer sets the address and port of a control plane's API server.
	APIServer LocalAPIEndpoint `yaml:"apiServer" reserves:"InitConfiguration.localAPIEndpoint JoinConfiguration.controlPlane" example:"{bindPort: 6443}"`
	// Patches are JSON merge patches over the configuration that Muster writes for kubeadm on these machines. The control
	// plane that runs kubeadm init reads InitConfiguration, and all other machines read JoinConfiguration.
	Patches Map[Free] `yaml:"patches" words:"machinePatchKinds" example:"{JoinConfiguration: {timeouts: {tlsBootstrap: 10m0s}}}"`
}

// Registration has the settings with which a machine becomes a node. They can be written for the cluster, a role, a
// node or a pool.
type Registration struct {
	// IgnorePreflightErrors are preflight checks of kubeadm whose errors become warnings. The list of a role, node or
	// pool replaces the inherited list.
	IgnorePreflightErrors List[Value[string]] `yaml:"ignorePreflightErrors" reserves:"*.nodeRegistration.ignorePreflightErrors" example:"[NumCPU]"`
	// CRISocket is the socket of the container runtime. By default the profile decides it.
	CRISocket Value[string] `yaml:"criSocket" pattern:"socketPath" reserves:"kubelet/container-runtime-endpoint *.nodeRegistration.criSocket" unlisted:"Only a runtime that you have moved needs it." example:"unix:///run/containerd/containerd.sock"`
	// Kubelet configures the kubelet.
	Kubelet Kubelet `yaml:"kubelet" example:"{maxPods: 200}"`
}

// Kubelet configures the kubelet.
type Kubelet struct {
	At
	// MaxPods is the maximum number of pods on one machine. The kubelet's default is 110.
	MaxPods Value[int] `yaml:"maxPods" min:"1" max:"2147483647" usual:"110" outside:"no machine runs %d pods" owns:"kubelet/max-pods KubeletConfiguration.maxPods" example:"200"`
	// Config has the fields of KubeletConfiguration that the spec has no key for. Use null to remove a value that is
	// inherited from the cluster or the role.
	Config Free `yaml:"config" reserves:"kubelet/config" example:"{systemReserved: {cpu: 500m}}"`
	// ExtraArgs are additional flags, without their leading dashes. gen refuses a flag that this Kubernetes version
	// does not have.
	ExtraArgs Map[Value[string]] `yaml:"extraArgs" keys:"flagName" reserves:"*.nodeRegistration.kubeletExtraArgs" example:"{v: \"2\"}" empty:"true"`
}

// Networking configures the networks of pods and services.
type Networking struct {
	At
	// PodSubnet is the IPv4 network from which pods get their IP addresses. For a dual-stack cluster, add an IPv6
	// network after a comma: "10.244.0.0/16,fd00:10:244::/56". Each node gets a /64 of the IPv6 network.
	PodSubnet Value[Prefix] `yaml:"podSubnet" pattern:"podSubnets" reserves:"kube-controller-manager/cluster-cidr KubeProxyConfiguration.clusterCIDR" example:"10.244.0.0/16"`
	// ServiceSubnet is the IPv4 network from which Services get their IP addresses. In a dual-stack cluster, add an
	// IPv6 network after a comma: "10.96.0.0/12,fd00:10:96::/112".
	ServiceSubnet Value[Prefix] `yaml:"serviceSubnet" pattern:"serviceSubnets" reserves:"kube-apiserver/service-cluster-ip-range kube-controller-manager/service-cluster-ip-range" example:"10.96.0.0/12"`
	// DNSDomain is the domain of the cluster's services.
	DNSDomain Value[string] `yaml:"dnsDomain" pattern:"dnsName" reserves:"KubeletConfiguration.clusterDomain" example:"cluster.local"`
}

// APIServer configures kube-apiserver.
type APIServer struct {
	LocalAPIEndpoint `yaml:",inline"`
	// CertSANs are additional DNS names and IP addresses for the API server's certificate.
	CertSANs List[Value[string]] `yaml:"certSANs" reserves:"ClusterConfiguration.apiServer.certSANs" example:"[k8s.example.com]"`
	// ExtraArgs are additional flags, without their leading dashes. gen refuses a flag that this Kubernetes version
	// does not have. If a flag refers to a file that all control planes have, the file is mounted into the component's
	// pod.
	ExtraArgs Map[Value[string]] `yaml:"extraArgs" keys:"flagName" reserves:"ClusterConfiguration.apiServer.extraArgs" example:"{profiling: \"false\"}" empty:"true"`
}

// LocalAPIEndpoint has the address and port of an API server.
type LocalAPIEndpoint struct {
	At
	// AdvertiseAddress is the IP address that the API server advertises to the cluster. etcd listens on it, so the
	// machine must have it. By default it is the node's address.
	AdvertiseAddress Value[Address] `yaml:"advertiseAddress" pattern:"ownAddress" reserves:"kube-apiserver/advertise-address" example:"192.168.31.130"`
	// BindPort is the port on which the API server listens. By default it is the value of the flag secure-port, or
	// else 6443.
	BindPort Value[int] `yaml:"bindPort" min:"1" max:"65535" outside:"there is no port %d" reserves:"kube-apiserver/secure-port" usual:"6443" example:"6443"`
}

// Component configures kube-controller-manager or kube-scheduler.
type Component struct {
	At
	// ExtraArgs are additional flags, without their leading dashes. gen refuses a flag that this Kubernetes version
	// does not have. If a flag refers to a file that all control planes have, the file is mounted into the component's
	// pod.
	ExtraArgs Map[Value[string]] `yaml:"extraArgs" keys:"flagName" reserves:"ClusterConfiguration.{block}.extraArgs" example:"{v: \"2\"}" empty:"true"`
}

// Etcd configures the etcd that kubeadm runs on every control plane.
type Etcd struct {
	At
	// ExtraArgs are additional flags, without their leading dashes. gen refuses a flag that this etcd version does not
	// have.
	ExtraArgs Map[Value[string]] `yaml:"extraArgs" reserves:"ClusterConfiguration.etcd.local.extraArgs" example:"{heartbeat-interval: \"200\"}" empty:"true"`
}

// Proxy configures kube-proxy.
type Proxy struct {
	At
	// Mode is how kube-proxy forwards connections to Services. By default it is ipvs up to Kubernetes 1.34, and
	// nftables from 1.35, which deprecates ipvs. nftables needs Kubernetes 1.31 or later. The mode none installs no
	// kube-proxy, so the CNI plugin has to replace it.
	Mode Value[string] `yaml:"mode" enum:"ipvs,iptables,nftables,none" reserves:"KubeProxyConfiguration.mode" example:"ipvs"`
	// Scheduler is how ipvs chooses a pod for each connection.
	Scheduler Value[string] `yaml:"scheduler" enum:"rr,wrr,lc,wlc,lblc,lblcr,sh,dh,sed,nq,mh" reserves:"KubeProxyConfiguration.ipvs.scheduler" example:"rr"`
	// Config has the fields of KubeProxyConfiguration that the spec has no key for.
	Config Free `yaml:"config" example:"{ipvs: {strictARP: true}}"`
}

// BootstrapToken limits the lifetime of the tokens with which machines join.
type BootstrapToken struct {
	At
	// TTL is the lifetime of the token that kubeadm init creates, as a Go duration. It also applies to the token of
	// each joining machine, up to a limit of 15 minutes.
	TTL Value[Duration] `yaml:"ttl" pattern:"tokenLife" example:"15m"`
}

// Rendezvous configures the small service on the control planes through which machines join.
type Rendezvous struct {
	At
	// Delivery is how control planes get the rendezvous binary: in their boot config (embed), as a file on the seed
	// ISO (media), or by download (url). The field url implies url. On a cloud or vSphere, where the binary does not
	// fit into a boot config, so does filesURL. Without either, vSphere implies media, and a cloud with mirror url.
	Delivery Value[string] `yaml:"delivery" enum:"embed,media,url" example:"embed"`
	// URL is a fixed URL from which control planes fetch the binary, such as a signed one. Without it they fetch the
	// binary from filesURL, under a name that has its digest. Prefer that: at a fixed URL, the binary of a newer gen
	// replaces the one that earlier boot configs need.
	URL Value[string] `yaml:"url" pattern:"httpURL" example:"https://files.example.com/rendezvous-amd64"`
	// SHA256 is the digest of the binary, if delivery is url. By default it is the digest of the binary that gen
	// writes. If you set it, a newer gen with a different binary fails, which reminds you to upload that binary.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"\"0000000000000000000000000000000000000000000000000000000000000000\""`
	// FilesURL is the URL at which you serve the directory rendezvous/ of the output. Control planes fetch the binary
	// from there if delivery is url. A machine whose boot config is too large for its platform fetches Muster's
	// scripts from there. By default it is rendezvous.url without the file name, unless that URL has a query string.
	FilesURL Value[string] `yaml:"filesURL" pattern:"baseURL" example:"https://files.example.com/muster"`
	// Port is the HTTPS port of the rendezvous.
	Port Value[int] `yaml:"port" min:"1" max:"65535" outside:"there is no port %d" usual:"7443" example:"7443"`
	// RaftPort is the port on which the control planes replicate the data of the rendezvous.
	RaftPort Value[int] `yaml:"raftPort" min:"1" max:"65535" outside:"there is no port %d" usual:"7444" example:"7444"`
}

// Backup configures the backups that each control plane takes automatically.
type Backup struct {
	At
	// Command is a command that copies a backup off the machine. bash runs it as root, and both {} and $BACKUP stand
	// for the backup's path. If it fails, it is retried every hour. Without a command, losing the machines also loses
	// the backups.
	Command Value[string] `yaml:"command" example:"\"rclone copy {} s3:backups\"" text:"lines"`
	// EveryHours is the number of hours between two backups of one control plane.
	EveryHours Value[int] `yaml:"everyHours" min:"1" max:"8760" outside:"there cannot be %d hours between two backups" usual:"12" example:"12"`
	// Keep is the number of backups that each control plane keeps. 0 turns scheduled backups off.
	Keep Value[int] `yaml:"keep" min:"0" max:"1000" outside:"a machine cannot keep %d backups" usual:"5" example:"5"`
}

// CNI chooses the CNI plugin. By default it is flannel.
type CNI struct {
	At `atMostOne:"flannel,cilium,calico,manifests,none"`
	// Flannel installs flannel.
	Flannel Flannel `yaml:"flannel" example:"{version: v0.28.11}"`
	// Cilium installs Cilium's chart.
	Cilium Cilium `yaml:"cilium" example:"{version: 1.20.2}"`
	// Calico installs the chart of Calico's operator.
	Calico Calico `yaml:"calico" example:"{version: v3.32.1}"`
	// Manifests are files next to the spec with the Kubernetes objects of another CNI plugin.
	Manifests List[Value[string]] `yaml:"manifests" pattern:"localFile" nonEmpty:"true" example:"[./calico.yaml]"`
	// None installs no CNI plugin. The nodes stay NotReady until you install one.
	None Empty `yaml:"none" example:"{}"`
}

// Cilium installs Cilium with Helm. Muster sets the values of the chart that follow from the spec: the pod network,
// the address of the API server, and whether Cilium replaces kube-proxy.
type Cilium struct {
	At `atMostOne:"version,chart"`
	// Version is Cilium's version, 1.14 or later. By default it is the newest one whose digest Muster knows. For an
	// unknown version, gen pin prints the line to add to kubernetes.digests.
	Version      Value[string] `yaml:"version" example:"1.20.2"`
	NetworkChart `yaml:",inline"`
}

// Calico installs Calico's operator with Helm. Muster sets the values of the chart that follow from the spec: the pod
// network, how nodes find their address, and the address of the API server if there is no kube-proxy.
type Calico struct {
	At `atMostOne:"version,chart"`
	// Version is Calico's version, v3.26 or later. By default it is the newest one whose digests Muster knows. For an
	// unknown version, gen pin prints the lines to add to kubernetes.digests.
	Version Value[string] `yaml:"version" example:"v3.32.1"`
	// Chart replaces the operator's default chart. It is oci://HOST/PATH:VERSION, a file next to the spec, or a URL,
	// which needs sha256.
	Chart Value[string] `yaml:"chart" pattern:"chart" example:"./tigera-operator-v3.31.2.tgz"`
	// SHA256 is the chart's digest. A chart from a URL needs it.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"563f75f29bdbb13dde13a1d51244b96f42b4fe0eef5be763fb55fa9756f31c93"`
	// Values are extra values for the chart.
	Values Free `yaml:"values" example:"{whisker: {enabled: false}}"`
	// ValuesFiles are files of values next to the spec, as Helm's --values takes them. They are merged in their order,
	// and values comes last.
	ValuesFiles List[Value[string]] `yaml:"valuesFiles" pattern:"localFile" example:"[./values.yaml]"`
	// CRDs is the chart with the CRDs of Calico. If you set chart to Calico 3.32 or later, set
	// this too.
	CRDs CRDChart `yaml:"crds" example:"./crd.projectcalico.org.v1-v3.32.2.tgz"`
}

// CRDChart is the chart with the CRDs of a CNI plugin. A chart's path can replace the whole block.
type CRDChart struct {
	At
	// Chart is oci://HOST/PATH:VERSION, a file next to the spec, or a URL with its sha256.
	Chart Value[string] `yaml:"chart" pattern:"chart" required:"true" alone:"true" example:"./crd.projectcalico.org.v1-v3.32.2.tgz"`
	// SHA256 is the chart's digest. A chart from a URL needs it.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"0fa7fa4fc7df7942f6a2472d7ac52a26929b6864c9f3563034e2284c6fcce6f0"`
}

// NetworkChart is the chart of a CNI plugin.
type NetworkChart struct {
	// Chart replaces the default chart. It is oci://HOST/PATH:VERSION, a file next to the spec, or a URL, which needs
	// sha256.
	Chart Value[string] `yaml:"chart" pattern:"chart" example:"./chart.tgz"`
	// SHA256 is the chart's digest. A chart from a URL needs it.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"`
	// Values are extra values for the chart.
	Values Free `yaml:"values" example:"{resources: {requests: {memory: 256Mi}}}"`
	// ValuesFiles are files of values next to the spec, as Helm's --values takes them. They are merged in their order,
	// and values comes last.
	ValuesFiles List[Value[string]] `yaml:"valuesFiles" pattern:"localFile" example:"[./values.yaml]"`
}

// Manifest is a file of Kubernetes objects. A file's path can replace the whole block.
type Manifest struct {
	At `oneOf:"file,url"`
	// File is the path of a file next to the spec.
	File Value[string] `yaml:"file" alone:"true" pattern:"manifestFile" example:"./metallb.yaml"`
	// URL is the URL from which the machine fetches the manifest. The manifest then takes no room in boot configs.
	URL Value[string] `yaml:"url" pattern:"httpURL" example:"https://files.example.com/metallb.yaml"`
	// Namespace is the namespace of the objects that do not set one. Muster creates it if it does not exist. The
	// default is the namespace "default".
	Namespace Value[string] `yaml:"namespace" pattern:"dnsLabel" example:"argocd"`
	// SHA256 is the manifest's digest. A manifest from a URL needs it.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"\"0000000000000000000000000000000000000000000000000000000000000000\""`
}

// Chart is an add-on that Helm installs.
type Chart struct {
	At
	// Name is the name of Helm's release.
	Name Value[string] `yaml:"name" required:"true" pattern:"dnsLabel" example:"traefik"`
	// Namespace is the namespace of the release, which is created if it does not exist. By default the release goes
	// into the namespace "default".
	Namespace Value[string] `yaml:"namespace" pattern:"dnsLabel" example:"ingress"`
	// Chart is oci://HOST/PATH, or the chart's name in repo. It can also be a packed chart: a file next to the spec, or
	// a URL with its sha256.
	Chart Value[string] `yaml:"chart" pattern:"chart" required:"true" example:"./traefik.tgz"`
	// Repo is the URL of a Helm repository, as helm repo add takes it. Put its CA and login under its host in
	// registries.
	Repo Value[string] `yaml:"repo" pattern:"chartRepo" example:"https://traefik.github.io/charts"`
	// Version is the version of a chart from oci:// or repo. gen pin -write adds its digest to kubernetes.digests.
	Version Value[string] `yaml:"version" pattern:"chartVersion" example:"37.1.0"`
	// SHA256 is the digest of a packed chart. One from a URL needs it.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"\"0000000000000000000000000000000000000000000000000000000000000000\""`
	// ValuesFiles are files of values next to the spec, as Helm's --values takes them. They are merged in their order,
	// and values comes last.
	ValuesFiles List[Value[string]] `yaml:"valuesFiles" pattern:"localFile" example:"[./values.yaml]"`
	// Values are values for the chart.
	Values Free `yaml:"values" example:"{deployment: {kind: DaemonSet}}"`
}

// Helm is the program that installs charts.
type Helm struct {
	At
	// URL is the URL of Helm's release archive for the architecture of the control planes.
	URL Value[string] `yaml:"url" required:"true" pattern:"httpURL" example:"https://mirror.example.com/helm-v4.3.1-linux-amd64.tar.gz"`
	// SHA256 is the archive's digest.
	SHA256 Value[string] `yaml:"sha256" required:"true" missing:"add the digest that gen pin prints, or sha256sum of the archive" pattern:"sha256Hex" example:"0403a88ae20913d11b10a2467b50087721fea7581736da6b9d3992f5357fe54b"`
}

// Empty is a block without keys. Write {}.
type Empty struct{ At }

// Flannel configures flannel.
type Flannel struct {
	At
	// Version is flannel's release.
	Version Value[string] `yaml:"version" pattern:"flannelVersion" example:"v0.28.11"`
	// Backend is how packets get from one machine to another.
	Backend Value[string] `yaml:"backend" enum:"vxlan,host-gw,wireguard" example:"vxlan"`
	// Image is flannel's image without a tag.
	Image Value[string] `yaml:"image" pattern:"imageName" example:"ghcr.io/flannel-io/flannel"`
	// CNIPluginImage is the image of flannel's CNI plugin, with its tag. It must have cp.
	CNIPluginImage Value[string] `yaml:"cniPluginImage" pattern:"taggedImage" example:"ghcr.io/flannel-io/flannel-cni-plugin:v1.8.0-flannel1"`
}

// PXE configures network boot from your own PXE servers. gen serve does not need it in the machines' own network.
type PXE struct {
	At
	// ServeURL is the URL at which your PXE servers chain-load gen serve, with an IPv4 address of its computer. gen serve
	// then runs without DHCP, TFTP and root. The configuration for your servers is in pxe/site of gen's output.
	ServeURL Value[string] `yaml:"serveURL" pattern:"serveURL" example:"http://192.0.2.1:7480"`
	// BaseURL is the URL at which you serve the directory pxe/ of gen's output. These static files install Flatcar and
	// Fedora CoreOS, and boot diskless machines.
	BaseURL Value[string] `yaml:"baseURL" pattern:"baseURL" example:"http://192.0.2.1:8080"`
}

// Check configures a test of the finished cluster, and silences messages about the spec.
type Check struct {
	At
	// Nginx starts a web server and fetches its page through every node's address.
	Nginx NginxCheck `yaml:"nginx" example:"{image: nginx:1.28-alpine}"`
	// Accept has paths in the spec for which gen silences its messages about other programs, even with -strict. After
	// its messages, gen prints the entries that would do so. A path covers everything below it, and [] stands for every
	// item of a list, as in "spec.nodes[].network.interface". Errors in the spec's own format cannot be silenced.
	// An entry such as "breaking/3fa9c1d2" accepts the one breaking change whose warning prints it. An entry such
	// as "tracked/out/manifest.json" lets git track that output directory or secrets file.
	Accept List[Value[string]] `yaml:"accept" example:"[\"spec.users[admin].name\"]"`
}

// NginxCheck configures the web server of the check.
type NginxCheck struct {
	At
	// Image is the web server's image.
	Image Value[string] `yaml:"image" required:"true" pattern:"taggedImage" example:"nginx:1.28-alpine"`
}

// Registry has the settings for one registry.
type Registry struct {
	At
	// Mirrors are URLs of mirrors, which the runtime tries in order before the registry itself. Copy them as Harbor,
	// Nexus or Artifactory show them. A URL with /v2 in its path is used unchanged. Docker supports mirrors only for
	// docker.io.
	Mirrors List[Value[string]] `yaml:"mirrors" pattern:"mirrorURL" example:"[\"https://harbor.example.com/dockerhub\"]"`
	// CA is a file next to the spec with the registry's CA certificate, in PEM or DER. Machines trust this CA for this
	// registry only.
	CA Value[string] `yaml:"ca" pattern:"localFile" example:"./harbor.crt"`
	// Insecure skips the verification of the registry's certificate, and also allows plain HTTP.
	Insecure Value[bool] `yaml:"insecure" example:"true"`
	// Username is the name with which machines log in to the registry.
	Username Value[string] `yaml:"username" example:"puller"`
	// Password is the password or token for username. Each machine's boot config contains it. On the machine, only
	// root can read it.
	Password Password `yaml:"password" example:"{source: ./puller.txt}"`
}

// Password is a secret text. A plain string can replace the whole block.
type Password struct {
	At `oneOf:"text,source"`
	// Text is the password itself.
	Text Value[decode.Secret] `yaml:"text" alone:"true" example:"only-for-tests"`
	// Source is a file next to the spec that has the password, and nothing else.
	Source Value[string] `yaml:"source" pattern:"localFile" example:"./puller.txt"`
}

// Docker configures Docker.
type Docker struct {
	At
	RegistryLists `yaml:",inline"`
	// Daemon is a JSON merge patch over the daemon.json that Muster writes.
	Daemon Free `yaml:"daemon" example:"{log-opts: {max-size: 10m}}"`
}

// Containerd configures containerd.
type Containerd struct {
	At
	RegistryLists `yaml:",inline"`
	// Config is a JSON merge patch over the config.toml that Muster writes.
	Config Free `yaml:"config" example:"{oom_score: -999}"`
}

// CRIO configures CRI-O.
type CRIO struct {
	At
	RegistryLists `yaml:",inline"`
	// Config is a JSON merge patch over the file that Muster adds to crio.conf.d.
	Config Free `yaml:"config" example:"{crio: {runtime: {pids_limit: 4096}}}"`
}

// RegistryLists are shorter ways to write some of Machine.Registries.
type RegistryLists struct {
	// RegistryMirrors are URLs of mirrors that the runtime tries before Docker Hub (docker.io). With containerd and
	// CRI-O, a URL may have a path that contains /v2/, as a proxy cache in Harbor does. That path is used unchanged.
	// Docker allows no path. To mirror other registries, use registries.
	RegistryMirrors List[Value[string]] `yaml:"registryMirrors" pattern:"mirrorURL" reserves:"docker:registry-mirrors containerd:registry.mirrors" unlisted:"The usual way is mirrors in the entry docker.io of registries." example:"[\"https://mirror.example.com\"]"`
	// InsecureRegistries are registries, as HOST or HOST:PORT, that use plain HTTP or whose certificate is not
	// verified. Docker also accepts networks in CIDR notation.
	InsecureRegistries List[Value[string]] `yaml:"insecureRegistries" pattern:"registryOrNetwork" once:"registry" reserves:"docker:insecure-registries crio:crio.image.insecure_registries" unlisted:"The usual way is insecure: true in an entry of registries." example:"[registry.example.com:5000]"`
}

// Network configures a machine's NICs.
type Network struct {
	At `atMostOne:"netmask,prefixLength"`
	// Interface is the name of the machine's main NIC. Cloud images of Enterprise Linux 9 and Alma 10 call it eth0.
	// Other images often call it enp1s0 on libvirt, ens18 on Proxmox and ens192 on VMware. If you do not know the
	// name, omit this field and set mac for each node. The NIC is then renamed to lan0, so a VLAN on it needs link:
	// lan0. You can also name an entry of vlans or bonds, which then gets the node's address, the gateway and the
	// other settings of this block. List additional NICs under ethernets. Bridges are not supported.
	Interface Value[string] `yaml:"interface" pattern:"interfaceName" example:"ens33"`
	// Netmask is the mask of the node's network, in dotted form.
	Netmask Value[Address] `yaml:"netmask" pattern:"netmask" unlisted:"Prefer prefixLength, and set only one of the two." example:"255.255.255.0"`
	// PrefixLength is the mask of the node's network as a number of bits. Some hosting providers
	// assign a /32, so that the node reaches all other machines through a router.
	PrefixLength Value[int] `yaml:"prefixLength" min:"1" max:"32" usual:"24" outside:"no network is a /%d" example:"24"`
	// Gateway is the IP address of the default gateway. If the node has an IPv6 address, an IPv6 gateway may follow
	// after a comma: "192.168.31.2,fe80::1". The machine then ignores router advertisements. With a /32, the gateway
	// is reached directly on the interface.
	Gateway Value[Address] `yaml:"gateway" pattern:"gateways" example:"192.168.31.2"`
	// Nameservers are the IP addresses of DNS servers. A dual-stack cluster may also list IPv6 servers, which are
	// tried after the IPv4 servers. They replace those from DHCP, and are required if no NIC uses DHCP.
	Nameservers List[Value[string]] `yaml:"nameservers" pattern:"anyAddress" example:"[192.168.31.2]"`
	// Search are DNS search domains.
	Search List[Value[string]] `yaml:"search" pattern:"searchName" example:"[example.com]"`
	// AcceptRA is whether the interfaces of this block take IPv6 addresses, routes and nameservers from router
	// advertisements. By default they do.
	AcceptRA     Value[bool] `yaml:"accept-ra" example:"false"`
	LinkSettings `yaml:",inline"`
	// Ethernets are the machine's extra NICs, by name.
	Ethernets Map[Ethernet] `yaml:"ethernets" keys:"linkName" example:"{ens34: {addresses: [10.20.0.5/24]}}"`
	// VLANs are tagged interfaces on a NIC or a bond, by name.
	VLANs Map[VLAN] `yaml:"vlans" keys:"linkName" example:"{vlan10: {id: 10, link: ens33, addresses: [10.10.0.5/24]}}"`
	// Bonds are interfaces that join several NICs, by name.
	Bonds Map[Bond] `yaml:"bonds" keys:"linkName" example:"{bond0: {interfaces: [ens33, ens34], parameters: {mode: active-backup}}}"`
}

// Ethernet is an additional NIC, with the keys of netplan. Kubernetes still uses network.interface, which keeps
// the node's address and gateway.
type Ethernet struct {
	At
	// Match finds the NIC by its MAC address, and renames it to this entry's name. Choose a name that no NIC has at
	// boot, such as lan1. Without match, the entry's name must be the NIC's existing name.
	Match Match `yaml:"match" example:"{macaddress: \"52:54:00:12:34:57\"}"`
	// DHCP4 makes the NIC use DHCP. Its default routes get the metric 2000, so network.interface has priority. Its
	// nameservers are used only if network.interface has a static IP address and no nameservers. This key needs
	// Ignition or netplan.
	DHCP4 Value[bool] `yaml:"dhcp4" example:"true"`
	// Optional lets the machine boot without waiting for the NIC. This key needs Ignition or netplan.
	Optional     Value[bool] `yaml:"optional" example:"true"`
	LinkSettings `yaml:",inline"`
}

// LinkSettings has the settings that NICs, VLANs and bonds have in common.
type LinkSettings struct {
	// Addresses are IP addresses of the interface, each with its prefix length. On the main interface they are added
	// to the node's address.
	Addresses List[Value[Prefix]] `yaml:"addresses" pattern:"ipv4Prefix" example:"[10.1.0.5/24]"`
	// Routes are static routes through the interface.
	Routes List[Route] `yaml:"routes" example:"[{to: 10.2.0.0/16, via: 10.1.0.1}]"`
	// MTU is the size of the largest packet on the interface, in bytes. Most Ethernet NICs take up to 9000.
	MTU Value[int] `yaml:"mtu" min:"576" max:"65535" usual:"1500" outside:"an MTU of %d bytes does not work" example:"1450"`
}

// Match finds a NIC.
type Match struct {
	At
	// MACAddress is the NIC's hardware address.
	MACAddress Value[string] `yaml:"macaddress" required:"true" pattern:"macAddress" example:"52:54:00:12:34:57"`
}

// Route is one static route, with the keys of netplan.
type Route struct {
	At
	// To is the destination network, or "default" for the default route.
	To Value[Prefix] `yaml:"to" required:"true" pattern:"defaultOrCIDR" example:"10.2.0.0/16"`
	// Via is the IP address of the next hop.
	Via Value[Address] `yaml:"via" required:"true" pattern:"ipv4" example:"10.1.0.1"`
	// Metric is the priority of the route. The lowest one wins. It needs Ignition, or a profile with networkRenderer:
	// netplan, such as debian12-containerd. With other renderers cloud-init drops the metric, so it is refused.
	Metric Value[int] `yaml:"metric" max:"4294967295" outside:"a route has no metric %d" example:"100"`
	// OnLink is whether the next hop is directly reachable although it is outside the interface's subnets.
	// CentOS 7 and profiles whose networkRenderer is eni or not set do not support it.
	OnLink Value[bool] `yaml:"on-link" example:"true"`
}

// VLAN is a tagged interface, with the keys of netplan. You can set shared keys for the cluster or a role, and the
// others, such as addresses, for each node.
type VLAN struct {
	At
	// ID is the VLAN tag, 1 to 4094.
	ID Value[int] `yaml:"id" required:"merged" min:"1" max:"4094" outside:"a VLAN has no tag %d" example:"10"`
	// Link is the NIC or bond that carries the VLAN.
	Link         Value[string] `yaml:"link" required:"merged" pattern:"linkName" example:"ens33"`
	LinkSettings `yaml:",inline"`
}

// Bond joins several NICs into one interface, with the keys of netplan. You can set shared keys for the cluster or
// a role, and the others, such as addresses, for each node.
type Bond struct {
	At
	// Interfaces are the names of the NICs.
	Interfaces List[Value[string]] `yaml:"interfaces" required:"merged" pattern:"linkName" nonEmpty:"true" example:"[ens33, ens34]"`
	// Parameters are the bond's settings.
	Parameters   BondParameters `yaml:"parameters" required:"merged" example:"{mode: active-backup}"`
	LinkSettings `yaml:",inline"`
}

// BondParameters are a bond's settings, with the keys of netplan.
type BondParameters struct {
	At
	// Mode is the kernel's bonding mode.
	Mode Value[string] `yaml:"mode" required:"merged" enum:"balance-rr,active-backup,balance-xor,broadcast,802.3ad,balance-tlb,balance-alb" example:"active-backup"`
	// MIIMonitorInterval is the time between two checks of the links, in milliseconds. By default it is 100.
	MIIMonitorInterval Value[int] `yaml:"mii-monitor-interval" max:"60000" usual:"100" outside:"a link check every %d ms does not work" example:"100"`
	// LACPRate is how often the other side sends LACP packets.
	LACPRate Value[string] `yaml:"lacp-rate" enum:"slow,fast" example:"fast"`
	// TransmitHashPolicy is how the bond chooses a NIC for each packet.
	TransmitHashPolicy Value[string] `yaml:"transmit-hash-policy" enum:"layer2,layer3+4,layer2+3,encap2+3,encap3+4" example:"layer3+4"`
}

// System configures the operating system.
type System struct {
	At
	// SELinux is the mode of SELinux. With enforcing the runtime also confines containers. It has no effect on a
	// kernel that runs without SELinux. By default the profile decides it.
	SELinux Value[string] `yaml:"selinux" enum:"disabled,permissive,enforcing" example:"disabled"`
	// Firewall configures the host firewall. By default, the ports of etcd, raft, the kubelet and the CNI plugin accept
	// only the cluster's own and private IP addresses, and the profile decides whether the image's firewall stays.
	// An installed machine keeps its own.
	// "ports" also closes every port but SSH and the cluster's. "disabled" disables the image's firewall, and "keep"
	// leaves it unchanged; with these two values Muster closes no port.
	Firewall Value[string] `yaml:"firewall" enum:"disabled,ports,keep" example:"disabled"`
	// FirewallPorts are additional ports to open if firewall is "ports", as PORT/PROTOCOL or FIRST-LAST/PROTOCOL.
	// Muster already opens the ports of Kubernetes and of the CNI plugin, including those that depend on its chart's
	// values. List the ports of add-ons here, and those of a CNI plugin from cni.manifests.
	FirewallPorts List[Value[string]] `yaml:"firewallPorts" pattern:"firewallPort" example:"[9100/tcp]"`
	// FirewallTrusted are networks that may reach every port, such as those of a pool or a monitoring server with
	// public IP addresses. If firewall is "ports", they must include all machines of the cluster. Other sources, even
	// private ones, then reach only SSH, the API, the rendezvous, NodePorts and firewallPorts.
	FirewallTrusted List[Value[string]] `yaml:"firewallTrusted" pattern:"anyNetwork" once:"network" example:"[192.168.31.0/24]"`
	// FirewallFrom are the only networks, besides firewallTrusted, that reach SSH, the API, the rendezvous and
	// NodePorts. firewallPorts stay open to all.
	FirewallFrom List[Value[string]] `yaml:"firewallFrom" pattern:"anyNetwork" once:"network" example:"[203.0.113.0/24]"`
	// PodMetadataAccess is whether pods without hostNetwork reach the cloud's metadata service, which serves the
	// machine's boot config with its credentials. By default it is "blocked" on a cloud's platform, and "allowed"
	// elsewhere. gen requires a value if a cloud controller or CSI driver may need the service.
	PodMetadataAccess Value[string] `yaml:"podMetadataAccess" enum:"allowed,blocked" example:"allowed"`
	// Swap is what happens to swap: "disabled" turns it off permanently, and "keep" leaves it on and makes kubeadm and
	// the kubelet accept it.
	Swap Value[string] `yaml:"swap" enum:"disabled,keep" reserves:"kubelet/fail-swap-on" example:"disabled"`
	// Sysctl are additional kernel settings, with dotted keys. Write a dot inside an interface's name as a slash, as
	// in net.ipv4.conf.bond0/100.rp_filter. Muster loads the modules that net.netfilter and net.ipv4.vs need. If
	// another setting needs a module, add the module to system.modules.
	Sysctl Map[Value[string]] `yaml:"sysctl" keys:"sysctlKey" tabs:"true" integers:"true" example:"{vm.max_map_count: 262144}"`
	// Modules are additional kernel modules to load at every boot. The first boot loads them after it has installed
	// the packages, because a package may provide them.
	Modules List[Value[string]] `yaml:"modules" pattern:"moduleName" once:"module" example:"[nvme_tcp]"`
	// KernelArguments are arguments that are permanently added to the kernel's command line. If the running kernel
	// lacks one of them, the machine reboots once before it joins. A diskless machine gets them from its PXE script.
	KernelArguments List[Value[string]] `yaml:"kernelArguments" pattern:"kernelArgument" example:"[console=ttyS0]"`
	// Mounts are file systems on additional disks or on file servers, merged by path. The first boot mounts them after
	// it has installed the packages, and before the container runtime and the kubelet use them. Later boots mount them
	// too.
	Mounts List[FileSystem] `yaml:"mounts" example:"[{path: /var/lib/etcd, device: /dev/disk/by-id/virtio-etcd, fsType: ext4, format: true}]"`
	// Offload enables or disables features of network interfaces, as ethtool -K does, whenever such an interface
	// appears.
	Offload List[Offload] `yaml:"offload" example:"[{interfaces: [ens33], features: {tx-checksum-ip-generic: false}}]"`
	// Timezone is the time zone, by its name in the tz database.
	Timezone Value[string] `yaml:"timezone" pattern:"timezoneName" example:"Asia/Shanghai"`
	// Hosts are entries of /etc/hosts for machines outside the cluster, such as a registry that is not in DNS.
	// Connections to them bypass the proxy. Pods cannot resolve these names.
	Hosts List[Host] `yaml:"hosts" example:"[{address: 10.0.0.5, names: [harbor.example.com]}]"`
	// NTP has the time servers.
	NTP NTP `yaml:"ntp" example:"{servers: [ntp.aliyun.com]}"`
	// Proxy is the HTTP proxy for package sources, downloads and the container runtime.
	Proxy HTTPProxy `yaml:"proxy" example:"{http: \"http://proxy.example.com:3128\", https: \"http://proxy.example.com:3128\"}"`
}

// FileSystem is a file system that the machine mounts. Each becomes a line of /etc/fstab.
type FileSystem struct {
	At `oneOf:"device,diskSelector"`
	// Path is the mount point. The mount hides any files that were in this directory.
	Path Value[string] `yaml:"path" required:"true" pattern:"absolutePath" once:"mount" example:"/var/lib/etcd"`
	// Device is what to mount: a device, LABEL=NAME, UUID=ID, or a network share such as nas:/media. For a disk, use a
	// path in /dev/disk/by-id, because /dev/sdb may be another disk after a reboot.
	Device Value[string] `yaml:"device" pattern:"mountDevice" example:"/dev/disk/by-id/virtio-etcd"`
	// DiskSelector chooses a blank disk, in place of device. It needs label and format: true, and
	// never allows erasing. See docs/configure/disks.md, "Choose a disk by what it is".
	DiskSelector DiskSelector `yaml:"diskSelector" example:"{minSize: 900G, rotational: false}"`
	// Label is the name by which the disk of diskSelector is found again, also after a reinstall. That disk gets the
	// partition muster-disk-LABEL.
	Label Value[string] `yaml:"label" pattern:"volumeLabel" example:"longhorn"`
	// FSType is the file system type, such as ext4, xfs or nfs. If it needs a package, add the package to
	// packages.extra.
	FSType Value[string] `yaml:"fsType" required:"true" pattern:"mountType" example:"ext4"`
	// Options are the mount options, as in /etc/fstab.
	Options List[Value[string]] `yaml:"options" pattern:"mountOption" example:"[noatime]"`
	// Format creates the file system if the device is unused: at the first boot, or with gen apply -format-disk.
	// A device is not formatted if it has a
	// signature that wipefs recognizes, or data behind a damaged header.
	// See docs/configure/disk-safety.md, "Which disks are formatted".
	Format Value[bool] `yaml:"format" example:"true"`
	// AcceptRandomData lets diskSelector also choose and format a disk that reads as random bytes, as a new encrypted
	// cloud volume does. A disk that is encrypted without a header looks the same, and would lose its data.
	// See docs/boot/clouds.md, "Data disks".
	AcceptRandomData Value[bool] `yaml:"acceptRandomData" example:"true"`
}

// DiskSelector describes a disk. A disk matches if it fits all keys.
type DiskSelector struct {
	At
	// MinSize is the smallest size, with the unit M, G, T, Mi, Gi or Ti.
	MinSize Value[string] `yaml:"minSize" pattern:"diskSize" example:"400G"`
	// MaxSize is the largest size. Leave some room: a disk that is sold as 1 TB has a little more than 1T.
	MaxSize Value[string] `yaml:"maxSize" pattern:"diskSize" example:"1.1T"`
	// Model is the disk's whole model, as lsblk shows it, in any letter case. A * stands for any text.
	Model Value[string] `yaml:"model" pattern:"diskModel" example:"\"Samsung SSD 9*\""`
	// Transport is the disk's bus. Every disk at a SAS controller is sas. The volumes of RAID controllers and the disks
	// of virtio-scsi are scsi.
	Transport Value[string] `yaml:"transport" enum:"nvme,sata,sas,scsi,virtio,mmc" example:"nvme"`
	// Rotational is true for a hard disk, and false for an SSD. RAID controllers and hypervisors often report true for both.
	Rotational Value[bool] `yaml:"rotational" example:"false"`
}

// Offload has features of network interfaces.
type Offload struct {
	At
	// Interfaces are the names of the interfaces. You can include interfaces of the CNI plugin, such as flannel.1.
	Interfaces List[Value[string]] `yaml:"interfaces" required:"true" pattern:"offloadName" nonEmpty:"true" example:"[ens33]"`
	// Features maps the feature names of ethtool -K to true (on) or false (off).
	Features Map[Value[bool]] `yaml:"features" required:"true" keys:"offloadName" example:"{tx-checksum-ip-generic: false}"`
}

// Host is a machine that is not a node of the cluster.
type Host struct {
	At
	// Address is the machine's IPv4 address.
	Address Value[Address] `yaml:"address" required:"true" pattern:"ipv4" example:"10.0.0.5"`
	// Names are the machine's names.
	Names List[Value[string]] `yaml:"names" required:"true" pattern:"hostsName" nonEmpty:"true" example:"[harbor.example.com]"`
}

// NTP has the time servers. By default the machine uses the time servers of its image.
type NTP struct {
	At
	// Servers are the names or addresses of the time servers.
	Servers List[Value[string]] `yaml:"servers" pattern:"host" example:"[ntp.aliyun.com]"`
}

// HTTPProxy has the addresses of the HTTP proxy.
type HTTPProxy struct {
	At
	// HTTP is the URL of the proxy for HTTP requests. Its scheme is http, https, socks5 or socks5h.
	HTTP Value[string] `yaml:"http" pattern:"proxyURL" example:"http://proxy.example.com:3128"`
	// HTTPS is the URL of the proxy for HTTPS requests. For most proxies it begins with http://.
	HTTPS Value[string] `yaml:"https" pattern:"proxyURL" example:"http://proxy.example.com:3128"`
	// No are host names, IP addresses and networks that bypass the proxy. Muster always adds those of the cluster. The
	// container runtime is an exception: it bypasses the proxy for a node only if the spec names a registry on that
	// node. If a node runs any other registry, list it here.
	No List[Value[string]] `yaml:"no" pattern:"pastProxy" example:"[.example.com]"`
}

// User is someone who may log in. Their shell is /bin/bash.
type User struct {
	At
	// Name is the login name.
	Name Value[string] `yaml:"name" required:"true" pattern:"loginName" once:"user" example:"admin"`
	// SSHAuthorizedKeys are lines for ~/.ssh/authorized_keys. In a key's comment, machines get escapes in place of
	// characters that are not ASCII.
	SSHAuthorizedKeys List[Value[string]] `yaml:"sshAuthorizedKeys" pattern:"sshKey" example:"[ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB8Ht8Z3j6yDWPBHQtOp/R9rjWvfMYo3MSA/K6q8D86r admin@example.com]"`
	// PasswordHash is a crypt(3) hash, as mkpasswd prints it. Without it, or with a locked one such as "*" or "!", the
	// user cannot log in with a password.
	PasswordHash Value[decode.Secret] `yaml:"passwordHash" pattern:"cryptHash" example:"$6$rounds=4096$testsalt$QF8VjRZLCkOcrGhg0vX5i1p3s1Vn8E7V2e3Vx2E5ItzB8T6v0r8Jx1N9c7QYb3m5cW0nO4kqS1p6lY2dF8aZb."`
	// Groups are the user's supplementary groups. cloud-init creates missing groups, but Ignition does not.
	Groups List[Value[string]] `yaml:"groups" pattern:"loginName" once:"group" example:"[systemd-journal]"`
	// Sudo is a sudoers rule without the user's name.
	Sudo Value[string] `yaml:"sudo" pattern:"sudoRule" tabs:"true" example:"ALL=(ALL) NOPASSWD:ALL"`
	// Kubeconfig copies the admin kubeconfig into the user's home directory on control planes.
	Kubeconfig Value[bool] `yaml:"kubeconfig" example:"true"`
}

// Packages chooses the package sources, and extra packages to install.
type Packages struct {
	At
	// Source is where packages come from. "profile" uses the profile's package sources and packages.repositories, and
	// "repositories" uses only packages.repositories. A role or node that sets "profile" does not inherit the
	// cluster's repositories.
	Source Value[string] `yaml:"source" enum:"profile,repositories" example:"repositories"`
	// Repositories are additional package sources. An entry replaces a source of the profile that has the same name or
	// file name. A mirror of the operating system also replaces the image's own sources: see docs/boot/air-gapped.md.
	Repositories List[Repository] `yaml:"repositories" example:"[{name: kubernetes, baseURL: \"https://mirror.example.com/kubernetes/\", gpgKeys: [{url: \"https://mirror.example.com/key.asc\", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]}]"`
	// GPGCheck is whether the signatures of packages are checked.
	GPGCheck Value[bool] `yaml:"gpgCheck" example:"true"`
	// Preinstalled declares that the image already has the container runtime and Kubernetes. The first boot then
	// installs nothing, and only checks that these and packages.extra are present.
	Preinstalled Value[bool] `yaml:"preinstalled" example:"false"`
	// Upgrade installs OS updates at the first boot, as gen apply -patch does later. If they need a reboot, the
	// machine reboots once before it joins.
	Upgrade Value[bool] `yaml:"upgrade" example:"true"`
	// Extra are additional packages to install. yum also accepts groups, such as "@development", and URLs of packages.
	// A time service, such as chrony, replaces the profile's time service. A runtime package, such as containerd.io,
	// replaces the profile's runtime package. A package with a version is held, so that updates leave it alone.
	Extra List[Value[string]] `yaml:"extra" pattern:"packageName" example:"[nfs-common]"`
}

// Repository is one package source.
type Repository struct {
	At
	// Name is the identifier of the source, and the name of its file.
	Name Value[string] `yaml:"name" required:"true" pattern:"sourceName" once:"source" example:"kubernetes"`
	// BaseURL is the URL of the source. {minor} stands for MAJOR.MINOR of kubernetes.version, and {version} for
	// MAJOR.MINOR.PATCH.
	BaseURL Value[string] `yaml:"baseURL" required:"true" pattern:"repositoryURL" example:"https://mirror.example.com/kubernetes/"`
	// Suite is the suite of a deb source: a name, or a path that ends in /. By default it is /.
	Suite Value[string] `yaml:"suite" pattern:"suiteName" example:"/"`
	// Components are a deb source's components.
	Components List[Value[string]] `yaml:"components" pattern:"componentName" example:"[main]"`
	// GPGKeys are the keys that sign the source. With apt, a mirror of the operating system's own packages needs no
	// key.
	GPGKeys List[GPGKey] `yaml:"gpgKeys" example:"[{url: \"https://mirror.example.com/key.asc\", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]"`
}

// GPGKey is a signing key. Machines fetch each key at their first boot, and accept it only with its fingerprint.
type GPGKey struct {
	At
	// URL is the URL of the key. It may contain {minor}, like baseURL.
	URL Value[string] `yaml:"url" required:"true" pattern:"keyURL" example:"https://mirror.example.com/key.asc"`
	// Fingerprint is the key's whole fingerprint, 40 hexadecimal digits.
	Fingerprint Value[string] `yaml:"fingerprint" required:"true" pattern:"fingerprint" example:"DE15B14486CD377B9E876E1A234654DA9A296436"`
}

// Snippet is your own cloud-config or Butane. A file's path can replace the whole block.
type Snippet struct {
	At `oneOf:"source,text"`
	// Source is a file next to the spec.
	Source Value[string] `yaml:"source" alone:"true" pattern:"localFile" example:"./site.cfg"`
	// Text is the snippet itself, usually as a block after |.
	Text Value[decode.Secret] `yaml:"text" example:"\"locale: C.UTF-8\"" text:"any" empty:"true"`
}

// File is an extra file.
type File struct {
	At `oneOf:"contents,source,link"`
	// Path is the file's path on the machine.
	Path Value[string] `yaml:"path" required:"true" pattern:"absolutePath" once:"file" example:"/etc/motd"`
	// Mode is the file's mode: four octal digits in quotes. By default it is "0644".
	Mode Value[string] `yaml:"mode" pattern:"fourOctal" example:"\"0644\""`
	// Owner is the file's owner as USER or USER:GROUP, by default root. You can name the machine's users, their
	// groups, and the groups that every image of the profile has.
	Owner Value[string] `yaml:"owner" pattern:"fileOwner" example:"root:root"`
	// Contents is the text of the file.
	Contents Value[string] `yaml:"contents" example:"hello" text:"any" empty:"true"`
	// Source is a file next to the spec, or an http or https URL that the machine fetches at its first boot.
	Source Value[string] `yaml:"source" pattern:"fileOrURL" example:"./motd"`
	// Link makes the path a symbolic link, and is what it points to. That may be relative, and need not exist.
	Link Value[string] `yaml:"link" pattern:"linkTarget" example:"/run/motd"`
	// SHA256 is the digest of the source. A URL needs one.
	SHA256 Value[string] `yaml:"sha256" pattern:"sha256Hex" example:"\"0000000000000000000000000000000000000000000000000000000000000000\""`
}

// Unit is an extra systemd unit, or a change to a unit of the operating system.
type Unit struct {
	At
	// Name is the unit's name with its suffix. A mount unit is named after its path, as systemd-escape --path prints
	// it: 'mnt-disk\x2d1.mount' for /mnt/disk-1.
	Name Value[string] `yaml:"name" required:"true" pattern:"unitName" once:"unit" example:"node-exporter.service"`
	// Contents is the text of the unit file. Omit it for a unit of the operating system.
	Contents Value[string] `yaml:"contents" example:"\"[Service]\\nExecStart=/usr/bin/true\\n\"" text:"lines"`
	// Enabled is whether the unit starts at boot. If it is not set, the unit keeps its state. With cloud-init, a unit
	// without contents is enabled or disabled only after the packages are installed, because a package may provide it.
	// Disabling such a unit also stops it. For a template unit, Muster enables the DefaultInstance in its contents.
	Enabled Value[bool] `yaml:"enabled" example:"true"`
	// Mask prevents every start of the unit.
	Mask Value[bool] `yaml:"mask" example:"false"`
	// DropIns are changes to the unit.
	DropIns List[DropIn] `yaml:"dropIns" example:"[{name: 10-nice.conf, contents: \"[Service]\\nNice=5\\n\"}]"`
}

// DropIn is a file that changes a unit.
type DropIn struct {
	At
	// Name is the name of the file. It ends in .conf.
	Name Value[string] `yaml:"name" required:"true" pattern:"dropInName" once:"drop-in" example:"10-nice.conf"`
	// Contents is the text of the drop-in.
	Contents Value[string] `yaml:"contents" required:"true" example:"\"[Service]\\nNice=5\\n\"" text:"lines"`
}

// Commands run before and after kubeadm, each once and in the order of the list. Each entry runs in a new bash, in
// /, so commands that share a directory or variables belong in one entry.
type Commands struct {
	At
	// BeforeMounts are commands that run after the packages and kernel modules, and before system.mounts and the
	// downloads of files. They can set up RAID, LVM or LUKS. They run again after a reinstall, and nothing prevents
	// them from erasing data: see docs/configure/disk-recipes.md, "Commands before the mounts".
	BeforeMounts List[Value[string]] `yaml:"beforeMounts" example:"[vgchange --activate y]" text:"lines"`
	// Before are commands that run before kubeadm, after the container runtime has started.
	Before List[Value[string]] `yaml:"before" example:"[udevadm settle]" text:"lines"`
	// After are commands that run after kubeadm has finished. On the control plane that has created a new cluster,
	// their environment has MUSTER_NEW_CLUSTER=true. On control planes that are being restored, it has
	// MUSTER_RESTORED=true.
	After List[Value[string]] `yaml:"after" example:"[touch /etc/joined]" text:"lines"`
}

// Images are archives of container images, which machines load before kubeadm runs.
type Images struct {
	At
	// Preload are archives of images, in OCI or Docker format. They may be compressed with gzip. Only OCI archives
	// keep the registry's digests.
	Preload List[Archive] `yaml:"preload" example:"[{path: /opt/images/flannel.tar, sha256: \"0000000000000000000000000000000000000000000000000000000000000000\"}]"`
}

// Archive is an archive of images.
type Archive struct {
	At `oneOf:"path,url"`
	// Path is the archive's path on the machine.
	Path Value[string] `yaml:"path" pattern:"absolutePath" example:"/opt/images/flannel.tar"`
	// URL is the URL from which the machine fetches the archive.
	URL Value[string] `yaml:"url" pattern:"httpURL" example:"https://files.example.com/flannel.tar"`
	// SHA256 is the archive's digest.
	SHA256 Value[string] `yaml:"sha256" required:"true" missing:"add the digest that gen pin prints, or sha256sum of the archive" pattern:"sha256Hex" example:"\"0000000000000000000000000000000000000000000000000000000000000000\""`
}

// Taint is a taint of a Node object.
type Taint struct {
	At
	// Key is the taint's key.
	Key Value[string] `yaml:"key" required:"true" pattern:"labelKey" example:"dedicated"`
	// Value is the taint's value.
	Value Value[string] `yaml:"value" pattern:"labelValue" example:"db" empty:"true"`
	// Effect is what happens to pods that do not tolerate the taint.
	Effect Value[string] `yaml:"effect" required:"true" enum:"NoSchedule,PreferNoSchedule,NoExecute" example:"NoSchedule"`
}

// MergeKey returns the name, by which lists of users are merged.
func (u User) MergeKey() string { return u.Name.V }

// MergeKey returns the path, by which lists of files are merged.
func (f File) MergeKey() string { return f.Path.V }

// MergeKey returns the path, by which lists of file systems are merged.
func (f FileSystem) MergeKey() string { return f.Path.V }

// MergeKey returns the name, by which lists of units are merged.
func (u Unit) MergeKey() string { return u.Name.V }
