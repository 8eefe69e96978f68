package apply

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/terminal"
	"muster/internal/generate/redact"
	"muster/internal/operate/apply/drift"
	"muster/internal/plan"
	"muster/templates"
)

// renderedChart has the objects that the spec's chart renders to, or the error that prevented the rendering.
type renderedChart struct {
	objects []drift.Object
	err     error
}

func (f renderedChart) contains(h drift.DataHolder) bool { return h.IsDeclaredIn(f.objects) }

// renderChart runs Helm on the founder to render the spec's chart in a temporary directory.
func (in *addonInspector) renderChart(ctx context.Context, a addon) renderedChart {
	files, err := in.packChart(a)
	if err != nil {
		return renderedChart{err: err}
	}
	limit := in.ScaleTimeout(2 * time.Minute)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	call := fmt.Sprintf("%s\nrender_chart %s %d", templates.ChartRenderingScript(), a.item, len(files))
	seen, err := in.Call(ctx, in.founder().Node, limit, call, files)
	if err != nil {
		return renderedChart{err: err}
	}
	manifest, isRendered := seen["manifest"]
	if !isRendered {
		return renderedChart{err: errors.New(terminal.Masked(redact.Text(seen.Trimmed("failure"))))}
	}
	return renderedChart{objects: drift.ParseManifest([]byte(manifest), a.namespace)}
}

// packChart returns a tar archive with the spec's node.conf, Helm values and registry settings. The archive includes
// the chart if gen has a local copy.
func (s *clusterState) packChart(a addon) ([]byte, error) {
	founder := s.founder()
	files := map[string][]byte{plan.ConfFile: founder.ConfText()}
	addonFiles := slices.Concat(founder.Conf.List("ADDON_FILES"), founder.Conf.List("MANIFESTS"))
	for file, f := range founder.Files {
		if strings.HasPrefix(file, addonDir) && !slices.Contains(addonFiles, file) {
			files[file] = f.Contents
		}
	}
	if chart, known := s.addonFiles[a.fileDigest]; known {
		files[a.file] = chart
	}
	var packed bytes.Buffer
	writer := tar.NewWriter(&packed)
	for file, contents := range files {
		if err := writer.WriteHeader(&tar.Header{Name: file[1:], Mode: 0o600, Size: int64(len(contents))}); err != nil {
			return nil, err
		}
		if _, err := writer.Write(contents); err != nil {
			return nil, err
		}
	}
	err := writer.Close()
	return packed.Bytes(), err
}
