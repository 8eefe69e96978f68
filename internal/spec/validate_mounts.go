package spec

import (
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/kube"
)

var mountClusterRules = []func(*validator){ruleVolume}

// kubeadmMounts are folders and files that kubeadm mounts into the container of a program, by the program's block in
// ClusterConfiguration. certificatesDir comes in addition. Some of them do not exist on every machine. Source:
// getHostPathVolumesForTheControlPlane, releases 1.17 to 1.34.
var kubeadmMounts = map[string][]string{
	"apiServer": caFolders,
	"controllerManager": append([]string{"/etc/kubernetes/controller-manager.conf", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec"},
		caFolders...),
	"scheduler": {"/etc/kubernetes/scheduler.conf"},
}

var caFolders = []string{"/etc/ssl/certs", "/etc/pki", "/etc/ca-certificates", "/usr/share/ca-certificates",
	"/usr/local/share/ca-certificates"}

// seesItself reports whether a program's container has a file of the machine without what is mounted for the program's flags. It
// returns true for a text that is not an absolute path.
func (v *validator) seesItself(c component, file string) bool {
	folders := append([]string{"/dev"}, kubeadmMounts[c.block]...)
	if c.block != "scheduler" {
		folders = append(folders, v.Spec.Kubernetes.CertificatesDir.V)
	}
	_, extra := v.volume(c.block, file)
	return extra || !path.IsAbs(file) || slices.ContainsFunc(folders, func(folder string) bool { return inTree(file, folder) })
}

// volumes returns the volumes that the patch of ClusterConfiguration mounts into a program's container.
func (v *validator) volumes(block string) Free {
	patch, _ := v.Spec.Kubernetes.Patches.Get("ClusterConfiguration")
	return patch.Below(block, "extraVolumes")
}

// usualFolders are folders and files that every image has, in addition to osImageDirs.
var usualFolders = strings.Fields("/ /etc /etc/kubernetes /etc/kubernetes/manifests /home /mnt /opt /root /run /srv /tmp /var /var/lib " +
	"/var/lib/etcd /var/lib/kubelet /var/log /var/log/pods /var/log/containers /var/run /var/tmp /etc/localtime /etc/timezone " +
	"/etc/resolv.conf /etc/hosts /etc/hostname /etc/machine-id /etc/os-release /etc/nsswitch.conf /etc/passwd /etc/group")

// volumeTypes are the values of pathType. Source: HostPathType in k8s.io/api/core/v1.
var volumeTypes = strings.Fields("Directory DirectoryOrCreate File FileOrCreate Socket CharDevice BlockDevice")

// Rule: A volume in extraVolumes has a name of its own, paths and a pathType that Kubernetes takes. The kubelet does not
// start the program otherwise, and of two volumes with one name kubeadm mounts only the last.
func ruleVolume(v *validator) {
	for _, c := range v.components() {
		var names []string
		volumes := v.volumes(c.block)
		for _, volume := range volumes.Items() {
			refuse := func(what, instead string) {
				v.programErrorf(volumes.At, instead, "%s does not start with this volume: %s", c.name, what)
			}
			name := volume.Text("name")
			from := volume.Text("hostPath")
			to := volume.Text("mountPath")
			kind := volume.Text("pathType")
			what, instead := validateDNSLabel(name)
			switch {
			case v.someUnknownKey(volume): // rulePatchFields reports it
			case name == "" || from == "" || to == "":
				refuse("it needs name, hostPath and mountPath", "set all three")
			case what != "":
				refuse(what, instead)
			case slices.Contains(names, name):
				refuse("another one is called "+name, "give each volume a unique name")
			case slices.Contains(strings.Split(from, "/"), ".."):
				refuse("its hostPath has ..", "use "+path.Clean(from))
			case kind != "" && !slices.Contains(volumeTypes, kind):
				refuse("there is no pathType "+kind, v.oneOf(kind, volumeTypes))
			}
			names = append(names, name)
		}
	}
}

// someUnknownKey reports whether a volume is no mapping, or has a key that kubeadm does not know.
func (v *validator) someUnknownKey(volume Free) bool {
	keys, mapping := volume.V.(map[string]any)
	document := v.version.Document("ClusterConfiguration") + ".apiServer.extraVolumes[]."
	return !mapping ||
		slices.ContainsFunc(slices.Collect(maps.Keys(keys)), func(key string) bool { return kube.FieldKind(document+key) == "" })
}

// volume returns the volume of kubeadm's extraVolumes that has a path of a program's container.
func (v *validator) volume(block, file string) (volume Free, found bool) {
	for _, volume := range v.volumes(block).Items() {
		if at := volume.Text("mountPath"); path.IsAbs(at) && inTree(file, path.Clean(at)) {
			return volume, true
		}
	}
	return Free{}, false
}

// onMachine returns the path on the machine of a file in a program's container.
func (v *validator) onMachine(block, file string) string {
	volume, mounted := v.volume(block, file)
	from, at := volume.Text("hostPath"), volume.Text("mountPath")
	if !mounted || !path.IsAbs(from) {
		return file
	}
	return path.Join(from, strings.TrimPrefix(file, path.Clean(at)))
}
