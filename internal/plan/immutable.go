package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
)

// ImmutableConfig is the configuration that is fixed when a cluster is created, and that a new manifest or machine
// cannot change. Scalar settings of this kind are in ControlPlaneSettings.
type ImmutableConfig struct {
	Version kube.Version
	// RequiredPaths are the files and directories that the control plane components read. A joining control plane
	// takes these paths from the cluster, and their contents from its boot config.
	RequiredPaths []RequiredHostPath
	// CNI identifies the CNI plugin by the names of the DaemonSets and Deployments in its manifests, or by its chart's
	// name. It is empty if the spec installs no plugin.
	CNI []string
	// CNIUnknown is true if a manifest of the CNI plugin contains no objects, such as a redacted manifest in golden
	// files.
	CNIUnknown bool
	// Backend is flannel's backend type.
	Backend string
	// PodSubnet has one CIDR per IP family, separated by a comma.
	PodSubnet string
	IPAM      IPAM
	// ValuesFile is the path of the CNI plugin's Helm values on a control plane. It is empty unless the plugin is a
	// chart.
	ValuesFile string
}

// RequiredHostPath is a file or directory that ClusterConfiguration refers to, and that must exist on each control plane.
type RequiredHostPath struct {
	// Component is the ClusterConfiguration section that refers to the path, such as apiServer.
	Component string
	// Flag is the flag that refers to the path. It is empty for a volume.
	Flag string
	Path string
}

// readRequiredFile reads a file that must exist on the machine. Errors include the file's path on the machine.
func readRequiredFile(read func(onMachine string) ([]byte, error), file string) ([]byte, error) {
	text, err := read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New(file + " is missing")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return text, nil
}

// readControlPlaneFiles returns a control plane's node.conf variables and its kubeadm configurations.
func readControlPlaneFiles(read func(onMachine string) ([]byte, error)) (Variables, []map[string]any, error) {
	text, err := readRequiredFile(read, ConfFile)
	if err != nil {
		return nil, nil, err
	}
	conf, err := VariablesIn(text)
	if err != nil {
		return nil, nil, err
	}
	text, err = readRequiredFile(read, InitFile)
	if err != nil {
		return nil, nil, err
	}
	documents, whole := decode.WholeObjects(text)
	if !whole || len(documents) == 0 {
		return nil, nil, errors.New(InitFile + " is damaged")
	}
	return conf, documents, nil
}

// ReadImmutableConfig reads an ImmutableConfig from a control plane's files, which any Muster release may have
// written.
func ReadImmutableConfig(read func(onMachine string) ([]byte, error)) (l ImmutableConfig, err error) {
	conf, documents, err := readControlPlaneFiles(read)
	if err != nil {
		return l, err
	}
	l.Version, err = kube.Parse(conf.Text("KUBERNETES_VERSION"))
	if err != nil {
		return l, fmt.Errorf("KUBERNETES_VERSION in %s: %w", ConfFile, err)
	}
	for _, object := range documents {
		if object["kind"] == "ClusterConfiguration" {
			l.addClusterConfiguration(decode.Free{V: object})
		}
	}
	names := conf["ADDON_NAMES"]
	charts, _ := strconv.Atoi(conf.Text("ADDONS_OF_NETWORK")) // an empty value means 0
	if charts > 0 && charts <= len(names) {
		l.CNI = append(l.CNI, names[charts-1]) // the earlier add-ons only create namespaces and CRDs
	}
	if values := conf["ADDON_VALUES"]; charts > 0 && charts <= len(values) {
		l.ValuesFile = values[charts-1]
		text, _ := read(l.ValuesFile) // the file may be missing: gen apply reads only the values file of the spec's plugin
		for _, document := range decode.Objects(text) {
			l.SetIPAMFromValues(document)
		}
	}
	for _, file := range conf["MANIFESTS"] {
		text, err := readRequiredFile(read, path.Clean(file))
		if err != nil {
			return l, err
		}
		objects := decode.Objects(text)
		l.CNIUnknown = l.CNIUnknown || len(objects) == 0
		for _, object := range objects {
			l.addCNIObject(decode.Free{V: object})
		}
	}
	slices.Sort(l.CNI)
	return l, nil
}

// addClusterConfiguration records the pod subnet and the required paths of a ClusterConfiguration.
func (l *ImmutableConfig) addClusterConfiguration(c decode.Free) {
	l.PodSubnet = c.Text("networking", "podSubnet")
	for _, key := range []string{"caFile", "certFile", "keyFile"} {
		if file := c.Text("etcd", "external", key); file != "" {
			l.RequiredPaths = append(l.RequiredPaths, RequiredHostPath{"etcd.external", key, file})
		}
	}
	for _, component := range []string{"apiServer", "controllerManager", "scheduler"} {
		l.addComponentPaths(component, c.Below(component))
	}
}

// addComponentPaths records the paths in a component's flags, and the host volumes that must exist for the kubelet to
// start the component.
func (l *ImmutableConfig) addComponentPaths(component string, block decode.Free) {
	volumes := block.Below("extraVolumes").Items()
	for _, flag := range parseExtraArgs(block.Below("extraArgs")) {
		files, _, _ := strings.Cut(flag.value, ":") // some flags have the form CERTIFICATE,KEY:NAMES
		for file := range strings.SplitSeq(files, ",") {
			if path.IsAbs(file) {
				l.RequiredPaths = append(l.RequiredPaths,
					RequiredHostPath{component, flag.name, resolveHostPath(path.Clean(file), volumes)})
			}
		}
	}
	for _, volume := range volumes {
		if kind := volume.Text("pathType"); kind == "File" || kind == "Directory" {
			l.RequiredPaths = append(l.RequiredPaths, RequiredHostPath{component, "", path.Clean(volume.Text("hostPath"))})
		}
	}
}

type componentFlag struct{ name, value string }

// parseExtraArgs returns the flags in extraArgs, which is a list in kubeadm's v1beta4 and later, and a map in earlier
// versions.
func parseExtraArgs(args decode.Free) (flags []componentFlag) {
	for _, item := range args.Items() {
		flags = append(flags, componentFlag{item.Text("name"), item.Text("value")})
	}
	byName, _ := args.V.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		flags = append(flags, componentFlag{name, args.Text(name)})
	}
	return flags
}

// resolveHostPath translates a path in a component's container to the path on the machine.
func resolveHostPath(file string, volumes []decode.Free) string {
	for _, volume := range volumes {
		if below, inside := strings.CutPrefix(file+"/", path.Clean(volume.Text("mountPath"))+"/"); inside {
			return path.Join(volume.Text("hostPath"), below)
		}
	}
	return file
}

// addCNIObject records the workload name, IPAM settings or flannel backend from one object in the CNI plugin's
// manifest.
func (l *ImmutableConfig) addCNIObject(o decode.Free) {
	switch o.Text("kind") {
	case "List":
		for _, item := range o.Below("items").Items() {
			l.addCNIObject(item)
		}
	case "DaemonSet", "Deployment":
		l.CNI = append(l.CNI, o.Text("metadata", "name"))
		if o.Text("metadata", "name") == "calico-node" {
			l.IPAM = calicoNodeIPAM(o, l.PodSubnet)
		}
	case "Installation":
		if strings.HasPrefix(o.Text("apiVersion"), "operator.tigera.io/") {
			l.IPAM = calicoIPAM(o.Below("spec"), l.PodSubnet)
		}
	case "ConfigMap":
		if o.Text("metadata", "name") == "cilium-config" {
			l.IPAM = ciliumIPAM(o.Below("data"))
		}
		var flannel struct{ Backend struct{ Type string } }
		if json.Unmarshal([]byte(o.Text("data", "net-conf.json")), &flannel) == nil { // only flannel's ConfigMap has this key
			l.Backend = flannel.Backend.Type
		}
	}
}
