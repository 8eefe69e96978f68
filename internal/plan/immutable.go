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

// ImmutableConfig is what a cluster gets when it is made, and cannot change by a new manifest or a new machine. Its single values
// are in Settings.
type ImmutableConfig struct {
	Version kube.Version
	// RequiredPaths are the files and folders that the control plane's components read on each control plane. One that joins takes
	// these paths from the cluster, and the contents from its own boot config.
	RequiredPaths []RequiredPath
	// CNI names the CNI plugin by the DaemonSets and Deployments in its manifests, or by its chart. It is empty if the spec
	// installs none.
	CNI []string
	// CNIUnknown is true if a manifest of the plugin has no objects, as a redacted one in golden files.
	CNIUnknown bool
	// Backend is flannel's.
	Backend string
	// PodSubnet has a comma between its IP families.
	PodSubnet string
	IPAM      IPAM
	// ValuesFile has the Helm values of the CNI plugin on a control plane, if it is a chart.
	ValuesFile string
}

// RequiredPath is a path on control planes that ClusterConfiguration names.
type RequiredPath struct {
	// Component is its block in ClusterConfiguration, such as apiServer.
	Component string
	// Flag names the file. It is empty for a volume.
	Flag string
	Path string
}

// readRequiredFile reads a file that the machine has to have. The error names it by its path on the machine.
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

// readControlPlaneFiles returns the variables of a control plane, and its configurations of kubeadm.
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

// ReadImmutableConfig reads it from the files of a control plane, which any release may have written.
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
	charts, _ := strconv.Atoi(conf.Text("ADDONS_OF_NETWORK")) // it is empty for none
	if charts > 0 && charts <= len(names) {
		l.CNI = append(l.CNI, names[charts-1]) // those before it bring namespaces and CRDs
	}
	if values := conf["ADDON_VALUES"]; charts > 0 && charts <= len(values) {
		l.ValuesFile = values[charts-1]
		text, _ := read(l.ValuesFile) // gen apply asks a machine only for the file of the spec's plugin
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

// addClusterConfiguration takes what a ClusterConfiguration says.
func (l *ImmutableConfig) addClusterConfiguration(c decode.Free) {
	l.PodSubnet = c.Text("networking", "podSubnet")
	for _, key := range []string{"caFile", "certFile", "keyFile"} {
		if file := c.Text("etcd", "external", key); file != "" {
			l.RequiredPaths = append(l.RequiredPaths, RequiredPath{"etcd.external", key, file})
		}
	}
	for _, component := range []string{"apiServer", "controllerManager", "scheduler"} {
		l.addComponentPaths(component, c.Below(component))
	}
}

// addComponentPaths takes the paths in a component's flags, and the volumes without which the kubelet does not start it.
func (l *ImmutableConfig) addComponentPaths(component string, block decode.Free) {
	volumes := block.Below("extraVolumes").Items()
	for _, flag := range parseExtraArgs(block.Below("extraArgs")) {
		files, _, _ := strings.Cut(flag.value, ":") // as in CERTIFICATE,KEY:NAMES
		for file := range strings.SplitSeq(files, ",") {
			if path.IsAbs(file) {
				l.RequiredPaths = append(l.RequiredPaths, RequiredPath{component, flag.name, resolveHostPath(path.Clean(file), volumes)})
			}
		}
	}
	for _, volume := range volumes {
		if kind := volume.Text("pathType"); kind == "File" || kind == "Directory" {
			l.RequiredPaths = append(l.RequiredPaths, RequiredPath{component, "", path.Clean(volume.Text("hostPath"))})
		}
	}
}

type componentFlag struct{ name, value string }

// parseExtraArgs returns the entries of extraArgs, which is a list from kubeadm's v1beta4 on, and a map before.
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

// resolveHostPath returns the path on the machine of a file in a component's container.
func resolveHostPath(file string, volumes []decode.Free) string {
	for _, volume := range volumes {
		if below, inside := strings.CutPrefix(file+"/", path.Clean(volume.Text("mountPath"))+"/"); inside {
			return path.Join(volume.Text("hostPath"), below)
		}
	}
	return file
}

// addCNIObject takes what an object in a manifest of the CNI plugin says.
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
		if json.Unmarshal([]byte(o.Text("data", "net-conf.json")), &flannel) == nil { // other ConfigMaps lack that key
			l.Backend = flannel.Backend.Type
		}
	}
}
