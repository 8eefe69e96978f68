package decode

import (
	"strings"

	"gopkg.in/yaml.v3"
)

// toolsByAPIGroup identifies the config files of other tools by the suffix of the API group in their apiVersion.
var toolsByAPIGroup = map[string]string{
	"k0sctl.k0sproject.io": "k0sctl", "k0s.k0sproject.io": "k0s", "kubeadm.k8s.io": "kubeadm", "kind.x-k8s.io": "kind",
	"cluster.x-k8s.io": "Cluster API", "kops.k8s.io": "kOps", "eksctl.io": "eksctl", "k3d.io": "k3d", "kubekey.kubesphere.io": "KubeKey",
	"kubelet.config.k8s.io": "the kubelet",
}

// toolsByTopLevelKeys identifies the config files of other tools that have no apiVersion. A file matches a row if it
// has all of the row's keys, and may match several rows.
var toolsByTopLevelKeys = []struct {
	tool string
	keys []string
}{
	{"Talos", []string{"machine", "cluster"}}, {"Talos", []string{"version", "machine"}},
	{"Ansible, such as an inventory of Kubespray", []string{"all"}}, {"Kubespray", []string{"kube_version"}},
	{"Kubespray", []string{"kube_network_plugin"}}, {"RKE", []string{"nodes", "services"}}, {"K3s", []string{"write-kubeconfig-mode"}},
	{"K3s", []string{"cluster-init"}},
}

// detectOtherTool returns the name of the tool, such as kind or Talos, that a config file was written for. It returns
// "" if the format is not recognized.
func detectOtherTool(root *yaml.Node) string {
	if root.Kind != yaml.MappingNode {
		return ""
	}
	values := map[string]string{}
	for i := 0; i+1 < len(root.Content); i += 2 {
		values[root.Content[i].Value] = root.Content[i+1].Value
	}
	if version, has := values["apiVersion"]; has {
		group, _, _ := strings.Cut(version, "/")
		for end, tool := range toolsByAPIGroup {
			if group == end || strings.HasSuffix(group, "."+end) {
				return tool
			}
		}
		return ""
	}
	for _, other := range toolsByTopLevelKeys {
		found := 0
		for _, key := range other.keys {
			if _, has := values[key]; has {
				found++
			}
		}
		if found == len(other.keys) {
			return other.tool
		}
	}
	return ""
}
