package sitemirror

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"

	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// helmRenderer runs helm template, to find the container images of charts. It is not safe for concurrent use.
type helmRenderer struct {
	store *store
	spec  spec.Helm
	// dir is a temporary directory, and binary the path of Helm. Both are empty until the first chart.
	dir, binary string
}

func (h *helmRenderer) close() {
	if h.dir != "" {
		_ = os.RemoveAll(h.dir) // it holds no secrets
	}
}

// monitoringAPIs are those of the Prometheus Operator, which a cluster may get from outside the spec. Many charts fail
// without them if their ServiceMonitor is enabled.
var monitoringAPIs = []string{"monitoring.coreos.com/v1", "monitoring.coreos.com/v1/PodMonitor", "monitoring.coreos.com/v1/PrometheusRule",
	"monitoring.coreos.com/v1/ServiceMonitor"}

// RenderChart implements online.Fill.
func (h *helmRenderer) RenderChart(ctx context.Context, m plan.Machine, a plan.Addon, key string, apiVersions []string) ([]byte, error) {
	if err := h.install(ctx, m.Target.Architecture.V); err != nil {
		return nil, err
	}
	archive := mirror.FileContents(m, a.File)
	if key != "" {
		stored, err := h.store.Open(ctx, key)
		if err != nil {
			return nil, err
		}
		defer func() { _ = stored.Close() }() // closing a reader cannot lose data
		archive, err = io.ReadAll(stored)
		if err != nil {
			return nil, err
		}
	}
	chart := filepath.Join(h.dir, "chart.tgz")
	if err := os.WriteFile(chart, archive, 0o600); err != nil {
		return nil, err
	}
	helm := exec.CommandContext(ctx, h.binary, "template", a.Name, chart, "--namespace", a.Namespace, "--skip-tests",
		"--include-crds", "--kube-version", m.Version.String(), "--values", "-")
	for _, api := range union(monitoringAPIs, apiVersions) {
		helm.Args = append(helm.Args, "--api-versions="+api)
	}
	helm.Dir = h.dir
	helm.Env = []string{"HOME=" + h.dir}
	helm.Stdin = bytes.NewReader(mirror.FileContents(m, a.Values)) // values may be secret, so they get no file
	manifest, err := helm.Output()
	if err != nil { // Helm's message may quote a value
		return nil, fmt.Errorf("helm template fails with the spec's values (%w); gen list images prints the command that shows why", err)
	}
	return manifest, nil
}

// install unpacks the Helm that the machines use. gen knows only its builds for Linux.
func (h *helmRenderer) install(ctx context.Context, machineArchitecture string) (err error) {
	if h.binary != "" {
		return nil
	}
	if h.dir == "" {
		h.dir, err = os.MkdirTemp("", "muster-helm-")
		if err != nil {
			return err
		}
	}
	source := h.spec
	if machineArchitecture != runtime.GOARCH {
		source = spec.Helm{}
	}
	address, digest := source.DownloadSource(runtime.GOARCH)
	if runtime.GOOS != "linux" || digest == "" {
		h.binary, err = exec.LookPath("helm")
		if err != nil {
			return errors.New("gen needs Helm to list them: install helm on this computer")
		}
		return nil
	}
	defer h.store.lockDigest(digest)()
	err = h.store.retrier.do(ctx, spec.ExtractHost(address), func() error {
		_, err := h.store.cache.FetchByDigest(ctx, address, digest)
		return err
	})
	if err != nil {
		return err
	}
	binary := filepath.Join(h.dir, "helm")
	if err := extractHelm(h.store.cache.Path(digest), binary); err != nil {
		return fmt.Errorf("cannot unpack Helm: %w", err)
	}
	h.binary = binary
	return nil
}

func extractHelm(archive, binary string) error {
	file, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // closing a reader cannot lose data
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		return err
	}
	for members := tar.NewReader(unpacked); ; {
		header, err := members.Next()
		if err != nil {
			return err
		}
		if header.Typeflag != tar.TypeReg || path.Base(header.Name) != "helm" {
			continue
		}
		out, err := os.OpenFile(binary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o700)
		if err != nil {
			return err
		}
		_, err = io.Copy(out, members)
		return errors.Join(err, out.Close())
	}
}
