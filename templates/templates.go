package templates

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"text/template"
)

//go:embed scripts units
var embeddedFiles embed.FS

// FS has the files of the folders scripts and units. A test of the size limits replaces it, to make the scripts grow.
var FS fs.ReadFileFS = embeddedFiles

// InitTokenDescription is the description of the bootstrap token in InitConfiguration. The step
// bootstrap/token-cleanup finds the token by it.
const InitTokenDescription = "muster: made by kubeadm init"

// FieldManager is the name under which the step bootstrap/dns-probe patches CoreDNS.
const FieldManager = "muster-first-boot"

// Step is one step of a phase. It checks the machine, changes what is not as it should be, and is repeated until
// everything is.
type Step struct {
	// Phase is prepare, bootstrap or verify. Each phase has a systemd unit.
	Phase string
	// Name is unique in the phase. Console and logs show it.
	Name string
	// For says which machines need the step.
	For string
}

// ID returns PHASE/NAME.
func (s Step) ID() string { return s.Phase + "/" + s.Name }

// Steps are all steps in the order in which they run. A plan leaves out those that a machine does not need. With
// kubernetes.dryRun, it leaves out all that need a cluster. The steps modules and sysctl come after the packages,
// because a package may bring a module. muster-modules.service has loaded the modules of the image before.
var Steps = []Step{
	{"prepare", "record", "Kubernetes 1.31 or later, unless the platform has no room for it"},
	{"prepare", "passwords", "cloud-init, users with a passwordHash"},
	{"prepare", "nic-names", "networkInInitramfs in the profile, NICs that are found by their MAC address"},
	{"prepare", "network-manager", "cloud-init with NetworkManager, settings that it loses"},
	{"prepare", "access", "Kubernetes 1.31 or later, users"},
	{"prepare", "swap", "system.swap: disabled"},
	{"prepare", "selinux", "system.selinux, or its default in the profile"},
	{"prepare", "firewall", "images with a firewall; system.firewall: disabled, or not set"},
	{"prepare", "readers", "cloud-init, files in /etc and drop-ins"},
	{"prepare", "time", "every machine whose image has the time service"},
	{"prepare", "trust", "trustedCAs, and files in the system's folder of CAs"},
	{"prepare", "image-sources", "packages.repositories with a mirror of the system"},
	{"prepare", "packages-apt", "packages by apt, not preinstalled"},
	{"prepare", "extra-modules", "packages by apt, system.modules, and packages.kernelModules in the profile"},
	{"prepare", "kernel-modules", "packages by yum, and packages.kernelModules in the profile"},
	{"prepare", "packages-yum", "packages by yum, not preinstalled"},
	{"prepare", "binaries", "profiles with binaries in place of packages"},
	{"prepare", "preinstalled", "packages.preinstalled"},
	{"prepare", "preinstalled-apt", "packages.preinstalled with packages.extra, by apt"},
	{"prepare", "preinstalled-yum", "packages.preinstalled with packages.extra, by yum"},
	{"prepare", "holds-apt", "packages.extra with a version, by apt"},
	{"prepare", "holds-yum", "packages.extra with a version, by yum"},
	{"prepare", "raspberry-pi", "arm64 with update-grub, system.kernelArguments"},
	{"prepare", "updates", "packages.upgrade"},
	{"prepare", "kernel-arguments", "cloud-init, system.kernelArguments"},
	{"prepare", "modules", "every machine"},
	{"prepare", "sysctl", "every machine"},
	{"prepare", "clock", "every machine"},
	{"prepare", "firewall-ports", "system.firewall: ports, with firewalld"},
	{"prepare", "firewall-table", "every machine, unless system.firewall and podMetadataAccess need no rule"},
	{"prepare", "firewall-handover", "images with a firewall; system.firewall: ports, with nftables"},
	{"prepare", "firewall-rules", "cloud-init; system.firewall: disabled, or ports with nftables"},
	{"prepare", "offload", "system.offload"},
	{"prepare", "commands-before-mounts", "commands.beforeMounts"},
	{"prepare", "volumes", "system.mounts with a diskSelector"},
	{"prepare", "volume-ids", "system.mounts with a diskSelector"},
	{"prepare", "mounts", "system.mounts"},
	{"prepare", "root-disk", "cloud-init"},
	{"prepare", "downloads", "files with a source"},
	{"prepare", "downloads-read", "files with a source"},
	{"prepare", "units-off", "cloud-init and packages, units that are disabled without contents"},
	{"prepare", "units", "cloud-init, units that are enabled without contents"},
	{"prepare", "ssh-ports", "system.firewall: ports"},
	{"prepare", "rendezvous", "control planes with rendezvous.delivery media or url"},
	{"prepare", "runtime-containerd", "machines with containerd"},
	{"prepare", "runtime-docker", "machines with Docker"},
	{"prepare", "runtime-crio", "machines with CRI-O"},
	{"prepare", "docker-layers", "machines with Docker"},
	{"prepare", "virtual-ip", "control planes with kubernetes.virtualIP"},
	{"prepare", "images", "images.preload"},
	{"prepare", "provider-id", "clouds, with the kubelet's cloud-provider: external"},
	{"prepare", "kubelet", "every machine"},
	{"prepare", "commands-before", "commands.before"},
	{"prepare", "pull-ahead", "workers without images.preload, unless their platform has no room for it"},
	{"prepare", "kubeadm-images", "control planes without images.preload"},
	{"prepare", "manifest-images", "control planes without images.preload, with flannel or cni.manifests"},
	{"prepare", "chart-images", "control planes without images.preload, with cilium or calico"},
	{"bootstrap", "address", "nodes with an address"},
	{"bootstrap", "control-plane", "control planes"},
	{"bootstrap", "access", "control planes from Kubernetes 1.31 on, users"},
	{"bootstrap", "node-ip", "pools, and workers without an address"},
	{"bootstrap", "worker", "workers"},
	{"bootstrap", "dry-run", "the first control plane, with kubernetes.dryRun"},
	{"bootstrap", "guestinfo", "cloud-init with platform: vsphere"},
	{"bootstrap", "restored", "control planes of gen restore"},
	{"bootstrap", "dns-probe", "control planes from Kubernetes 1.22 on, unless the spec patches CoreDNS"},
	{"bootstrap", "cni", "control planes with manifests"},
	{"bootstrap", "token-cleanup", "control planes"},
	{"bootstrap", "load-balancers", "control planes with taints: [], unless a label keeps load balancers away"},
	{"bootstrap", "network-charts", "control planes with cilium or calico"},
	{"bootstrap", "kubeconfig", "control planes"},
	{"bootstrap", "hardening", "kubernetes.hardening"},
	{"bootstrap", "addons", "control planes with manifests or charts"},
	{"bootstrap", "commands-after", "commands.after"},
	{"bootstrap", "boot-digest", "machines that keep a record for gen apply"},
	{"bootstrap", "finish", "every machine"},
	{"verify", "nodes", "control planes"},
	{"verify", "dns", "control planes"},
	{"verify", "kubelet", "workers"},
	{"verify", "nginx", "control planes with check.nginx"},
	{"verify", "done", "every machine"},
}

// Line is one line of muster.sh.
type Line struct {
	Text string
	// File and Number are the template and the line in it, counted from 1. They are empty for lines between templates.
	File   string
	Number int
}

// Script returns the compact muster.sh for a machine that needs these steps, or an error if one is not in Steps.
// Callers share the result, and must not change it.
func Script(steps []Step) ([]byte, error) {
	key := scriptKey{FS, fmt.Sprint(steps)}
	if script, made := madeScripts.Load(key); made {
		return script.([]byte), nil
	}
	lines, err := join(steps)
	if err != nil {
		return nil, err
	}
	script, _ := madeScripts.LoadOrStore(key, slices.Clip(textOf(compactScript(lines))))
	return script.([]byte), nil
}

// madeScripts has the results of Script: many machines need the same steps, and gen explain plans one many times.
var madeScripts sync.Map

type scriptKey struct {
	templates fs.FS
	steps     string
}

func textOf(lines []Line) []byte {
	var out bytes.Buffer
	for _, l := range lines {
		out.WriteString(l.Text + "\n")
	}
	return out.Bytes()
}

// stepList is the beginning of the line with the names of the script's steps.
const stepList = "STEPS=("

// label returns the step's name in the script.
func (s Step) label() string { return s.Phase + "_" + s.Name }

// join returns muster.sh without its first lines.
func join(steps []Step) ([]Line, error) {
	lines, err := definitions(steps)
	return append(lines, templateSection("scripts/main.sh")...), err
}

// defining returns the definitions in the compact form.
func defining(steps []Step) ([]Line, error) {
	lines, err := definitions(steps)
	return compactLines(lines), err
}

// definitions returns the lines that define the steps, and all functions that are needed to run them.
func definitions(steps []Step) (lines []Line, err error) {
	for _, file := range librariesOf(steps) {
		lines = append(lines, templateSection(file)...)
	}
	lines = append(lines, Line{}, Line{Text: "# ---- The steps of this machine, in the order in which they run."},
		Line{Text: "define_step() {"}, Line{Text: "case $1 in"})
	var labels []string
	for _, s := range steps {
		source := templateLines("scripts/" + s.ID() + ".sh")
		if source == nil {
			return nil, fmt.Errorf("there is no step %s", s.ID())
		}
		lines = append(lines, Line{Text: s.label() + ")"})
		lines = append(lines, source...) // further indentation would change words and strings that go on in the next line
		lines = append(lines, Line{Text: ";;"}, Line{})
		labels = append(labels, s.label())
	}
	lines = append(lines, Line{Text: "esac"}, Line{Text: "}"}, Line{Text: stepList + strings.Join(labels, " ") + ")"})
	return append(lines, templateSection("scripts/runner.sh")...), nil
}

// pullingSteps pull container images in the background.
var pullingSteps = []string{"prepare/pull-ahead", "prepare/kubeadm-images", "prepare/manifest-images", "prepare/chart-images"}

// accessSteps drop the access that gen apply has removed since the boot config was rendered.
var accessSteps = []string{"prepare/access", "bootstrap/access", "bootstrap/worker"}

// The steps that use each package manager.
var (
	aptSteps = []string{"prepare/packages-apt", "prepare/preinstalled-apt", "prepare/extra-modules", "prepare/commands-before",
		"prepare/commands-before-mounts", "bootstrap/commands-after", "prepare/holds-apt"}
	yumSteps = []string{"prepare/packages-yum", "prepare/kernel-modules", "prepare/preinstalled-yum", "prepare/holds-yum"}
)

// libraries are files with functions that only some steps use. A machine without these steps does not get them,
// so that its boot config can stay complete. Split no further: one that grows too large fetches its scripts.
var libraries = []struct {
	file  string
	steps []string
}{
	{"scripts/authorized-keys.sh", append([]string{"apply/logins"}, accessSteps...)},
	{"scripts/removed-access.sh", accessSteps},
	{"scripts/node-ip.sh", []string{"bootstrap/node-ip"}},
	{"scripts/keys.sh", []string{"prepare/packages-apt", "prepare/packages-yum", "prepare/kernel-modules"}},
	{"scripts/packages.sh", slices.Concat(aptSteps, yumSteps)},
	{"scripts/apt.sh", aptSteps},
	{"scripts/head-start.sh", []string{"prepare/packages-apt"}},
	{"scripts/time-service.sh", []string{"prepare/time", "prepare/packages-apt", "prepare/clock"}},
	{"scripts/newest-kernel.sh", []string{"prepare/kernel-modules", "prepare/extra-modules"}},
	{"scripts/yum.sh", yumSteps},
	{"scripts/shorthands.sh", []string{"prepare/updates"}},
	{"scripts/updates.sh", []string{"prepare/updates"}},
	{"scripts/install-updates.sh", []string{"prepare/updates", "apply/updates"}},
	{"scripts/reboot.sh", []string{"prepare/updates"}},
	{"scripts/holds.sh", []string{"prepare/holds-apt", "prepare/holds-yum"}},
	{"scripts/readers.sh", []string{"prepare/readers", "prepare/downloads-read", "apply/readers"}},
	{"scripts/trust.sh", []string{"prepare/trust", "prepare/downloads-read", "apply/trust"}},
	{"scripts/arguments.sh", []string{"prepare/kernel-arguments"}},
	{"scripts/fetch.sh", []string{"prepare/binaries", "prepare/downloads", "prepare/rendezvous", "prepare/images", "prepare/trust",
		"prepare/chart-images", "bootstrap/network-charts", "bootstrap/addons"}},
	{"scripts/addons.sh", []string{"prepare/chart-images", "bootstrap/network-charts", "bootstrap/addons"}},
	{"scripts/crds.sh", []string{"prepare/chart-images", "bootstrap/network-charts", "bootstrap/addons"}},
	{"scripts/crd-upgrades.sh", []string{"apply/addons"}},
	{"scripts/render-chart.sh", []string{"apply/addons"}},
	{"scripts/record.sh", []string{"prepare/record", "apply/files"}},
	{"scripts/disks.sh", []string{"prepare/volumes"}},
	{"scripts/disk-users.sh", []string{"apply/mounts"}},
	{"scripts/add-mounts.sh", []string{"apply/mounts"}},
	{"scripts/wipe-paths.sh", []string{"apply/wipe"}},
	{"scripts/layers.sh", []string{"prepare/docker-layers"}},
	{"scripts/runtime.sh", []string{"prepare/runtime-containerd", "prepare/runtime-docker", "prepare/runtime-crio"}},
	{"scripts/control-plane.sh", []string{"bootstrap/control-plane", "bootstrap/dry-run", "bootstrap/token-cleanup",
		"bootstrap/load-balancers", "bootstrap/cni", "bootstrap/network-charts", "bootstrap/addons", "verify/nodes", "verify/dns",
		"verify/nginx", "bootstrap/dns-probe", "bootstrap/restored"}},
	{"scripts/cri.sh", slices.Concat(pullingSteps, []string{"image/runtime", "image/pull", "apply/download"})},
	{"scripts/pulls.sh", pullingSteps},
	{"scripts/cni-images.sh", []string{"prepare/manifest-images", "prepare/chart-images"}},
	{"scripts/subnets.sh", []string{"bootstrap/restored"}},
	{"scripts/bake.sh", []string{"image/clean"}},
	{"scripts/firewall.sh", []string{"prepare/firewall", "prepare/firewall-handover"}},
	{"scripts/ssh-ports.sh", []string{"prepare/firewall-table", "prepare/firewall-ports", "prepare/ssh-ports", "apply/firewall-table",
		"prepare/commands-before-mounts", "prepare/commands-before", "bootstrap/commands-after"}},
	{"scripts/commands.sh", []string{"prepare/commands-before-mounts", "prepare/commands-before", "bootstrap/commands-after"}},
}

// librariesOf returns the files with functions for these steps.
func librariesOf(steps []Step) []string {
	files := []string{"scripts/lib.sh"}
	for _, l := range libraries {
		if slices.ContainsFunc(steps, func(s Step) bool { return slices.Contains(l.steps, s.ID()) }) {
			files = append(files, l.file)
		}
	}
	return files
}

// IPVSModules returns the script that loads the kernel modules of ipvs.
func IPVSModules() []byte { return embedded("scripts/ipvs.modules") }

// KubeletConfig returns the script that merges a patch into the kubelet's configuration.
func KubeletConfig() []byte { return embedded("scripts/kubelet-config.sh") }

// Harden returns the script that sets the modes and owners of the CIS benchmark.
func Harden() []byte { return embedded("scripts/harden.sh") }

// VirtualIP returns the script that keepalived and its unit run.
func VirtualIP() []byte { return embedded("scripts/virtual-ip.sh") }

func embedded(file string) []byte {
	text, err := FS.ReadFile(file)
	if err != nil {
		panic(err)
	}
	return text
}

// Variables are all variables that the scripts read from node.conf. The plan writes those that are not empty. A name
// that ends in [] is an array. Arrays with the same first word (BINARY, DOWNLOAD, IMAGE, KEY) have the same length.
var Variables = []string{
	"ADDON_CHARTS[]", "ADDON_DEFAULT_NAMESPACES[]", "HELM_PULL_ADDONS[]", "HELM_PULL_ARGS[]", "HELM_PULL_CAS[]",
	"ADDONS_OF_NETWORK", "ADDON_FILES[]", "ADDON_NAMES[]", "ADDON_NAMESPACES[]", "ADDON_SHA256[]", "ADDON_URLS[]", "ADDON_VALUES[]",
	"APPLY_FLAGS[]", "ARCHITECTURE", "BINARY_DIGESTS[]", "BINARY_EXTRACT[]", "BINARY_PATHS[]", "BINARY_URLS[]", "BIN_DIR", "BOOT_LOADER",
	"CERTIFICATES_DIR", "CLUSTER", "COMMANDS_AFTER[]", "COMMANDS_BEFORE[]", "CRI_SOCKET", "CURL_ARGS[]",
	"DOWNLOAD_MODES[]", "DOWNLOAD_OWNERS[]", "DOWNLOAD_PATHS[]", "DOWNLOAD_SHA256[]", "DOWNLOAD_URLS[]", "DRY_RUN", "ENDPOINT",
	"FILES_URL",
	"FIREWALL_PORTS[]", "FIREWALL_PROTOCOLS[]", "FIREWALL_RULES[]", "FIREWALL_SERVICES[]", "FIREWALL_SOURCES[]",
	"HARDENING_SCRIPT", "HELM_SHA256", "HELM_URL", "HTTPS_PROXY", "HTTP_PROXY",
	"IMAGE_PATHS[]", "IMAGE_SHA256[]", "IMAGE_URLS[]", "INIT_FLAGS[]", "IPVS", "IPVS_SCRIPT",
	"KERNEL_ARGUMENTS[]", "KERNEL_MODULES", "KEY_FILES[]", "KEY_FINGERPRINTS[]", "KEY_URLS[]",
	"KUBEADM_ADDONS[]", "KUBEADM_FLAGS[]", "KUBEADM_INIT", "KUBEADM_JOIN",
	"KUBECONFIG_USERS[]", "RECORD_FACTS[]", "RECORD_FILES[]", "RECORD_MARKS[]",
	"KUBERNETES_VERSION",
	"MANIFESTS[]", "MODULES[]", "MOUNTS[]", "MOUNTS_FORMAT[]", "MOUNTS_NAMED[]", "MOUNTS_SELECTED[]", "COMMANDS_BEFORE_MOUNTS[]",
	"MOUNTS_RANDOM[]", "MOUNTS_IN_CLOUD", "NETWORK_SETTINGS[]", "NIC_NAMES[]",
	"NGINX_IMAGE", "NGINX_NAMESPACE", "NODES[]", "NODE_NAME", "NOT_BEFORE", "NO_PROXY", "OFFLOAD[]",
	"PACKAGES_BASE[]", "PACKAGES_EXTRA[]", "PACKAGES_HOLD[]", "PACKAGES_KUBERNETES[]", "PACKAGES_RUNTIME[]", "PASSWORD_USERS[]",
	"PROGRAMS[]", "EARLY_IMAGES[]", "NEEDED_IMAGES[]", "OPERATOR_IMAGES[]",
	"RENDEZVOUS[]", "RENDEZVOUS_MEDIUM", "RENDEZVOUS_PROGRAM", "RENDEZVOUS_SHA256", "RENDEZVOUS_URL", "ROLE",
	"RUNTIME", "RUNTIME_CONFIG", "RUNTIME_PROGRAM", "RUNTIME_SERVICE", "SOURCES_KEPT[]", "SOURCES_OFF[]",
	"SELINUX", "SYSCTL_FILE", "TIMEZONE", "TIME_CONFIG", "TIME_SERVICE", "UNITS_DISABLED[]", "UNITS_ENABLED[]",
	"APT_LISTS", "CLOUD", "EXTRA_MODULES", "NICS[]", "OS_RELEASES[]", "TIME_OTHERS[]", "TIME_PACKAGE",
	"LATE_FILES[]", "PACKAGES_PINNED[]", "TRUST_FILES[]", "UPDATES_WITH", "UPDATES_RELEASE",
}

// SetUp is a file that exists when the phase bootstrap has ended. After that, neither the first-boot steps nor
// cloud-init change the machine, because it belongs to its operator. Only the phase verify goes on.
const SetUp = "/var/lib/muster/bootstrap.done"

// Target is the unit that starts all others. The document starts it at the first boot. Later it starts because it is
// enabled.
const Target = "muster.target"

// unitNames are the units in the order in which they run.
var unitNames = []string{Target, "muster-modules.service", "muster-prepare.service", "muster-bootstrap.service", "muster-verify.service"}

// rendezvousUnit is only on control planes.
const rendezvousUnit = "muster-rendezvous.service"

var units = parseUnits()

func parseUnits() *template.Template {
	all := template.New("units").Delims("[[", "]]").Option("missingkey=error")
	return template.Must(all.ParseFS(FS, "units/*"))
}

// Unit is one systemd unit.
type Unit struct{ Name, Contents string }

// Units returns Muster's systemd units for a machine. scripts is the folder of muster.sh, rendezvous the path of that
// program or "" on workers, and runtime the services of the container runtime. A path that would need quotes in a unit
// is an error.
func Units(scripts, rendezvous string, runtime []string) ([]Unit, error) {
	if !plainPath(scripts) {
		return nil, fmt.Errorf("%q is not a folder for scripts: name an absolute path of letters, digits, and . _ - /", scripts)
	}
	names := unitNames
	if rendezvous != "" {
		if !plainPath(rendezvous) {
			return nil, fmt.Errorf("%q cannot be the path of the rendezvous: name an absolute path of letters, digits, and . _ - /",
				rendezvous)
		}
		names = append(slices.Clone(names), rendezvousUnit)
	}
	var out []Unit
	for _, name := range names {
		var text strings.Builder
		values := struct{ Scripts, Rendezvous, Runtime string }{scripts, rendezvous, strings.Join(runtime, " ")}
		if err := units.ExecuteTemplate(&text, name, values); err != nil {
			return nil, fmt.Errorf("unit %s: %w", name, err)
		}
		out = append(out, Unit{name, text.String()})
	}
	return out, nil
}

func plainPath(path string) bool {
	return strings.HasPrefix(path, "/") && !strings.ContainsFunc(path, needsQuotes)
}

// needsQuotes reports whether a character of a path may have another meaning for systemd.
func needsQuotes(r rune) bool {
	return !strings.ContainsRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-/", r)
}
