package plan

import (
	"muster/internal/base/yamltext"
	"muster/internal/node"
	"muster/internal/spec"
)

// namespacesFile is the name of the manifest that creates the CNI plugin's namespaces.
const namespacesFile = "namespaces.yaml"

// addPrivilegedNamespaces adds a manifest that allows privileged pods in the given namespaces, and returns its path.
// CNI plugins and kube-proxy need privileged pods, which the cluster's PodSecurity admission configuration may forbid
// by default. Helm would create the namespaces without the required label.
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

// privilegedPodSecurityLabel returns the namespace label that allows privileged pods.
func privilegedPodSecurityLabel() object {
	return object{"pod-security.kubernetes.io/enforce": "privileged"}
}

// hasAdmissionConfig reports whether the spec sets an admission configuration file, which may restrict pods
// cluster-wide.
func hasAdmissionConfig(c *spec.Cluster) bool {
	_, configured := c.Spec.Kubernetes.APIServer.ExtraArgs.Get("admission-control-config-file")
	return configured
}
