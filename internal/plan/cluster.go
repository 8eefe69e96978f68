package plan

import (
	"bytes"
	"strings"
)

// ConfFile is the file on every machine with everything that differs between machines.
const ConfFile = etcFolder + "/node.conf"

// ClusterOf returns the name of the cluster in the text of a ConfFile, or "" if it has none.
func ClusterOf(conf string) string { return setting(conf, "CLUSTER") }

// setting returns a value that is written without quotes, as DNS names and ports are.
func setting(conf, name string) string {
	for line := range strings.Lines(conf) {
		if value, found := strings.CutPrefix(strings.TrimSpace(line), name+"="); found {
			return value
		}
	}
	return ""
}

// ClusterWide returns the part of a control plane's file that is about the whole cluster, if the file is read only
// when a cluster is made: by kubeadm init, and for the pod network after it. A machine that joins takes these
// settings from the cluster. In InitFile this part comes after kubeadm's InitConfiguration, which is about one
// machine.
func ClusterWide(path string, contents []byte) (text []byte, is bool) {
	if path == InitFile {
		_, text, _ = bytes.Cut(contents, []byte("\n---\n"))
		return text, true
	}
	return contents, strings.HasPrefix(path, manifests+"/")
}
