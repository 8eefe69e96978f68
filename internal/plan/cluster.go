package plan

import (
	"bytes"
	"strings"
)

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
