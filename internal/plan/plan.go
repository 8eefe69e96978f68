// Package plan turns a checked spec and its profiles into a description of each machine that does not depend on a
// format: its files, units, users and network. It decides what a document has, and package render how it is written.
// The result depends only on the arguments. S1 to S21 in comments are rows of test/golden/procedure.md: the steps of the
// tutorial that muster replaces.
//
// A file of the spec in /etc/systemd/system that everybody may read is planned as a unit or drop-in, with the mode
// 0644. Most user-data brings its units that way, and boot configs carry units apart from files.
package plan

import (
	"io/fs"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/base/problem"
	"muster/internal/kube"
	"muster/internal/node"
	"muster/internal/outdir/layout"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/internal/spec"
	"muster/profiles"
	"muster/templates"
)

// Input is everything that a plan depends on.
type Input struct {
	// Cluster has its defaults, and no errors.
	Cluster *spec.Cluster
	// Profiles are the profiles of the cluster's targets, by the text that the spec has for them.
	Profiles map[string]*profiles.Profile
	// ReadFile reads a file that the spec names, by its path from the spec.
	ReadFile func(name string) ([]byte, error)
	// Snippets has those of each node and pool, by its path in the spec.
	Snippets map[string]Snippets
	// Rendezvous has what machines need to join.
	Rendezvous Rendezvous
	// Restore is set if the control planes are to wait for a backup, and bring its cluster back.
	Restore *backup.RestoreMarker
	// Emulated is true if the machines run on emulated CPUs.
	Emulated bool
	// HideValues is true if the spec has a private file. Descriptions of a change then omit the old and new values.
	HideValues bool
	// Only is the index of the one target to plan. nil means all.
	Only *int
}

// Machine is the plan for one document.
type Machine struct {
	Config  node.Config
	Target  spec.Target
	Profile *profiles.Profile
	// Addons are the manifests and charts that a control plane installs, with those of the pod network.
	Addons []Addon
	// Documents are the configurations of programs on the machine.
	Documents []ComponentConfig
	Runtime   Runtime
	Version   kube.Version
	// NeededModules are the kernel modules that Muster loads, and those that kube-proxy and the CNI plugin use.
	NeededModules []string
	// SSHPorts are the ports that the spec gives to the SSH server, besides 22.
	SSHPorts []int
	// StoppedFirewalls are the services that the first boot stops and disables.
	StoppedFirewalls []string
	// Firewall describes Muster's nftables table.
	Firewall FirewallFacts
	// PortFilter is nil if the machine has none.
	PortFilter *PortFilter
	// Installation is nil unless the machine is already installed, and gets install.sh.
	Installation *node.Installation
	// mirrorsSystem is true if the spec's package sources replace the image's.
	mirrorsSystem bool
	// trusts is true if the machine adds CAs to those of its system.
	trusts bool
	// bundle is nil unless the machine cuts its scripts from it.
	bundle *ScriptBundle
	// commented is true if the scripts have their comments.
	commented bool
}

// Folder returns the folder of the output with the machine's document and files.
func (m Machine) Folder() string { return layout.MachineDir(m.Config.Pool, m.Config.Name) }

// Build plans every node and pool, in the order of the spec. Some problems show only here, such as a file next to the
// spec that is missing. They are reported at the line that names it.
func Build(in Input, problems *problem.List) []Machine {
	version, err := kube.Parse(in.Cluster.Spec.Kubernetes.Version.V)
	if err != nil {
		problems.Errorf(in.Cluster.Spec.Kubernetes.Version.At, "", "%v", err)
		return nil
	}
	name := in.Cluster.Metadata.Name
	authority, err := in.Rendezvous.Secrets.Authority(name.V)
	if err != nil {
		problems.Errorf(name.At, "", "cannot create credentials: %v", err)
		return nil
	}
	targets := in.withSnippets(in.Cluster.Targets())
	all := &shared{
		Input: in, targets: targets, problems: problems, version: version, names: clusterNames(in.Cluster, targets), authority: authority,
		controllerManagerArgs: controllerManagerArgs(in, targets, problems), publicAddresses: findPublicAddresses(in.Cluster, targets),
	}
	all.localNames = findLocalNames(in)
	all.planCNIChartValues()
	all.planSharedKubeletConfig()
	all.checkMachinesWithoutAddress()
	all.checkTrustedNetworks()
	all.checkOpenClusterPorts()
	checkCNIBin(in, targets, problems)
	if in.Only != nil {
		targets = targets[*in.Only : *in.Only+1]
	}
	out := make([]Machine, len(targets))
	var plans errgroup.Group // the plan of one machine does not depend on the others
	plans.SetLimit(runtime.GOMAXPROCS(0))
	for i, target := range targets {
		plans.Go(func() error {
			defer panics.Catch()
			profile := in.Profiles[target.Profile.V]
			m := &machine{shared: all, Target: target, profile: profile, runtime: RuntimeOf(profile)}
			config := m.build()
			out[i] = Machine{Config: config, Target: target, Profile: m.profile, Addons: m.addons, Documents: m.documents,
				Runtime: m.runtime, Version: version, NeededModules: m.neededModules(), SSHPorts: m.nonDefaultSSHPorts(),
				StoppedFirewalls: m.disabledFirewallServices(), mirrorsSystem: m.mirrorsSystem, trusts: len(m.trustFiles) > 0}
			out[i].Firewall = m.firewallFacts()
			out[i].PortFilter = m.portFilter()
			out[i].Installation = m.installScriptSettings()
			return nil
		})
	}
	_ = plans.Wait() // errors are in problems
	return out
}

// shared is what the plans of all machines have in common.
type shared struct {
	Input
	targets   []spec.Target
	problems  *problem.List
	version   kube.Version
	names     names
	authority *secrets.Authority
	// controllerManagerArgs are the flags of kube-controller-manager that the control planes' profiles need.
	controllerManagerArgs map[string]string
	// publicAddresses are the machines' IP addresses that are not in a private network.
	publicAddresses []netip.Addr
	// localNames are the host names in .local that the spec mentions.
	localNames []string
	// kubelet is the KubeletConfiguration that kubeadm gives to every machine, without the spec's patch.
	kubelet object
	// chart has the values for the chart of the pod network, if it has one.
	chart chartValues
	// onNode has the results of isOnNode.
	onNode sync.Map
}

// machine is a target that is being planned.
type machine struct {
	*shared
	spec.Target
	profile *profiles.Profile
	runtime Runtime

	config    node.Config
	conf      conf
	addons    []Addon
	documents []ComponentConfig
	// enabledLater and disabledLater are units that the first boot enables and disables after the packages are
	// installed.
	enabledLater, disabledLater []string
	// enabledLast are units that a command enables, because another command may install them.
	enabledLast []string
	// commandsBefore and commandsAfter run before and after kubeadm: the spec's commands, and some of muster's.
	commandsBefore, commandsAfter []string
	// nicNames and networkSettings are the work of the steps nic-names and network-manager.
	nicNames, networkSettings []string
	// hasPodResolvConf is true if the machine gets PodResolvConfFile.
	hasPodResolvConf bool
	// mirrorsSystem is true if the spec's package sources take the place of the image's.
	mirrorsSystem bool
	// modules are the kernel modules that the machine loads at every boot.
	modules []string
	// downloads are the files that the machine fetches from URLs.
	downloads []spec.File
	// lateFiles are written while services run that may read them.
	lateFiles []string
	// trustFiles are the files with CAs that the system is to trust.
	trustFiles []string
}

// Paths on every machine. etcFolder has credentials and settings. runFolder is empty after each boot.
const (
	etcFolder = "/etc/muster"
	// InitFile is only on control planes.
	InitFile      = etcFolder + "/kubeadm-init.yaml"
	joinFile      = etcFolder + "/kubeadm-join.yaml"
	manifests     = etcFolder + "/manifests"
	ownPatches    = etcFolder + "/patches"
	runFolder     = "/run/muster"
	discoveryFile = runFolder + "/discovery.conf"
	// SysctlFile has the kernel's settings.
	SysctlFile  = "/etc/sysctl.d/kubernetes.conf"
	modulesFile = "/etc/modules-load.d/kubernetes.conf"
)

// build plans the machine part by part. The order matters: planLaterUnits changes the units of earlier parts, and
// planScripts needs what it finds.
func (m *machine) build() node.Config {
	platform := spec.Platforms[m.Platform.V]
	m.config = node.Config{
		Name: m.Name.V, Pool: m.Pool != nil, At: m.At,
		InstanceID: m.Cluster.Metadata.Name.V + "." + m.Name.V,
		Start:      templates.Target, Done: templates.SetUp,
		UserDataLimit: platform.UserDataLimit, TakesBinary: platform.TakesBinary, Readable: m.Platform.V != "none",
		Netplan: m.profile.NetworkRenderer.V == "netplan",
	}
	m.config.GatewayAsRoute = m.config.Netplan || m.profile.DeprecatesGateway.V
	if m.Node != nil {
		m.config.Hostname = m.Name.V
	}
	m.conf = m.identity()
	m.planHosts()
	m.planKernel()
	m.planKernelArguments()
	m.planSystem()
	m.planNetwork()
	m.planLocalDomain()
	m.planOffload()
	m.planCloudProvider()
	m.planPackages()
	m.planBinaries()
	m.planRuntime()
	m.planKubelet()
	m.planKubeadm()
	m.planKubeletConfig()
	m.planHardening()
	m.planVirtualIP()
	m.planGracefulShutdown()
	m.planCertificateRenewal()
	m.planRendezvous()
	m.planBackups()
	m.planCNI()
	m.planAddons()
	m.planImages()
	m.planImagePrePulls()
	m.addUsers()
	m.addProfileExtras()
	m.addExtraFiles()
	m.planTrustedCAs()
	m.noteDownloads()
	m.linkSysctlConf()
	m.planRestore()
	m.planEmulation()
	m.planKubeadmPatchDirs()
	m.planFileSystems()
	m.planSSHSocket()
	m.addExtraUnits()
	m.enableDefaultInstances()
	m.planOpenFilesLimit()
	m.planLaterUnits()
	m.planServiceRestarts()
	m.planCommands()
	m.planDiskSelectors()
	m.planSnippets()
	m.planScripts()
	m.planRecord()
	m.addFile(node.File{Path: ConfFile, Mode: 0o600, Contents: m.conf.bytes()})
	return m.config
}

// addFile adds a file to the machine, unless its path has a file already.
func (m *machine) addFile(f node.File) {
	if !m.refuseTaken(f.Path, f.At) {
		f.Secret = Secret(f.Path, f.Mode)
		m.config.Files = append(m.config.Files, f)
	}
}

// Secret reports whether the contents of a file must not be shown. This holds for files that not everybody can read
// on the machine, with two exceptions: muster's own settings, which people have to compare, and rules of sudo, which
// always have such a mode.
func Secret(path string, mode fs.FileMode) bool {
	own := []string{ConfFile, InitFile, joinFile, backup.SettingsPath}
	return mode&0o004 == 0 && !slices.Contains(own, path) && !strings.HasPrefix(path, sudoersFolder)
}

// refuseTaken reports whether a path has a file already, which is a problem. If muster or the profile writes a file
// of the spec, the problem is at the spec's line, whichever file was planned first. All machines then report the same
// problem.
func (m *machine) refuseTaken(path string, at problem.At) bool {
	i := slices.IndexFunc(m.config.Files, func(known node.File) bool { return known.Path == path })
	if i < 0 && path != m.programPath() {
		return false
	}
	if i >= 0 {
		at = at.Or(m.config.Files[i].At)
	}
	if path == m.runtime.Config {
		m.problems.Errorf(at, "use "+m.runtime.Field, "Muster, kubeadm or the OS writes %s", path)
		return true
	}
	m.problems.Errorf(at, "use the field of the spec that the file comes from, or choose another path",
		"Muster writes %s itself", path)
	return true
}

// addText adds a file that everybody can read.
func (m *machine) addText(path, contents string, at problem.At) {
	m.addFile(node.File{Path: path, Mode: 0o644, Contents: []byte(contents), At: at})
}
