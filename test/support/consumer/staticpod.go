package consumer

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// KubeadmPods lets the real kubeadm of a release (v1.22) make the static pods of a control plane from its configuration, in
// a root folder that has only these files. The result has their files by name, such as kube-apiserver.yaml.
func KubeadmPods(tb testing.TB, release string, doc []byte, others map[string][]byte) map[string]string {
	tb.Helper()
	needRoot(tb)
	binary := built(tb, "tools", "kubeadm-"+release+".*")
	root := tempDir(tb, "")
	for path, contents := range others {
		writeFile(tb, filepath.Join(root, path), contents, 0o600)
	}
	own := strings.TrimPrefix(filepath.Base(binary), "kubeadm-")
	writeFile(tb, filepath.Join(root, "kubeadm.yaml"), kubernetesVersionLine.ReplaceAll(doc, []byte("${1}"+own)), 0o600)
	args := append(append([]string{}, unshareFlags...), "sh", "-euc", kubeadmScript, "kubeadm", "", binary, "init", "phase",
		"control-plane", "all", "--config", "/kubeadm.yaml", "--rootfs", root)
	res := run(func(ctx context.Context) *exec.Cmd {
		return exec.CommandContext(ctx, installed(tb, "unshare"), args...)
	}, nil)
	if res.err != nil {
		res.fail(tb, "kubeadm "+own+" init phase control-plane")
	}
	pods := map[string]string{}
	files, _ := filepath.Glob(filepath.Join(root, "etc/kubernetes/manifests/*"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			tb.Fatal(err)
		}
		pods[filepath.Base(file)] = string(data)
	}
	return pods
}
