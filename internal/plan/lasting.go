package plan

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/kube"
)

// Lasting is what a cluster gets when it is made, and cannot change by a new manifest or a new machine.
type Lasting struct {
	Version                             kube.Version
	PodSubnet, ServiceSubnet, DNSDomain string
	// CNI names the CNI plugin by the DaemonSets and Deployments in its manifests, or by its chart. It is empty if the spec
	// installs none.
	CNI []string
	// Backend is flannel's.
	Backend string
}

// LastingOf reads it from the files of a control plane, which any release may have written. It reports whether these
// files could be read.
func LastingOf(read func(onMachine string) ([]byte, error)) (l Lasting, ok bool) {
	conf, errConf := read(ConfFile)
	init, errInit := read(InitFile)
	version, errVersion := kube.Parse(setting(string(conf), "KUBERNETES_VERSION"))
	if errConf != nil || errInit != nil || errVersion != nil {
		return l, false
	}
	l.Version = version
	for _, object := range decode.Objects(init) {
		if c := (decode.Free{V: object}); c.Text("kind") == "ClusterConfiguration" {
			l.PodSubnet, l.ServiceSubnet = c.Text("networking", "podSubnet"), c.Text("networking", "serviceSubnet")
			l.DNSDomain = c.Text("networking", "dnsDomain")
		}
	}
	names := listSetting(string(conf), "ADDON_NAMES")
	if charts, _ := strconv.Atoi(setting(string(conf), "ADDONS_OF_NETWORK")); charts > 0 && charts <= len(names) {
		l.CNI = append(l.CNI, names[charts-1]) // those before it bring namespaces and CRDs
	}
	for _, file := range listSetting(string(conf), "MANIFESTS") {
		text, err := read(path.Clean(file))
		if err != nil {
			return l, false
		}
		for _, object := range decode.Objects(text) {
			l.addObject(decode.Free{V: object})
		}
	}
	slices.Sort(l.CNI)
	return l, true
}

// addObject takes what an object in a manifest of the CNI plugin says.
func (l *Lasting) addObject(o decode.Free) {
	switch o.Text("kind") {
	case "List":
		for _, item := range o.Below("items").Items() {
			l.addObject(item)
		}
	case "DaemonSet", "Deployment":
		l.CNI = append(l.CNI, o.Text("metadata", "name"))
	case "ConfigMap":
		var flannel struct{ Backend struct{ Type string } }
		if json.Unmarshal([]byte(o.Text("data", "net-conf.json")), &flannel) == nil {
			l.Backend = flannel.Backend.Type
		}
	}
}

// word matches one word that quote has made.
var word = regexp.MustCompile(`'(?:'\\''|[^'])*'|\S+`)

// listSetting returns the items of an array that setList has written.
func listSetting(conf, name string) (items []string) {
	list := strings.TrimSuffix(strings.TrimPrefix(setting(conf, name), "("), ")")
	for _, item := range word.FindAllString(list, -1) {
		if len(item) > 1 && item[0] == '\'' {
			item = strings.ReplaceAll(item[1:len(item)-1], `'\''`, "'")
		}
		items = append(items, item)
	}
	return items
}
