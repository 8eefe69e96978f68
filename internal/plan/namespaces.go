package plan

import (
	"muster/internal/base/yamltext"
	"muster/internal/node"
	"muster/internal/spec"
)

// namespacesFile is the manifest with the namespaces of the pod network.
const namespacesFile = "namespaces.yaml"

// addPrivilegedNamespaces writes a manifest that allows privileged pods in some namespaces, and returns its path. Pod networks and
// kube-proxy need such pods, and the cluster may forbid them everywhere else, with a configuration of the admission plugin
// PodSecurity. Helm would make a namespace without this label.
func (m *machine) addPrivilegedNamespaces(names ...string) string {
	var all []any
	for _, name := range names {
		all = append(all, object{"apiVersion": "v1", "kind": "Namespace",
			"metadata": object{"name": name, "labels": privilegedPodSecurityLabel()}})
	}
	text, err := yamltext.Marshal(all...)
	if err != nil {
		m.problems.Errorf(m.Cluster.Spec.CNI.At, "", "%s cannot be written: %v", namespacesFile, err)
	}
	return m.addManifest(node.File{Path: namespacesFile, Mode: 0o644, Contents: text, At: m.Cluster.Spec.CNI.At})
}

// privilegedPodSecurityLabel returns the label of a namespace whose pods may do everything.
func privilegedPodSecurityLabel() object {
	return object{"pod-security.kubernetes.io/enforce": "privileged"}
}

// hasAdmissionConfig reports whether the spec configures what pods may do in the whole cluster.
func hasAdmissionConfig(c *spec.Cluster) bool {
	_, configured := c.Spec.Kubernetes.APIServer.ExtraArgs.Get("admission-control-config-file")
	return configured
}
