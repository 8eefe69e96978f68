package online

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// requireAddons requires a control plane's manifests and charts, and returns the container images in them.
func (m machineInventory) requireAddons(ctx context.Context) (images wantedImages) {
	var apiVersions []string
	for _, a := range m.Addons {
		manifest := m.requireAddon(ctx, a, apiVersions)
		for _, image := range mirror.AddonManifestImages(manifest, problem.At{}) {
			if m.isImageName(image.Name) {
				images.required = append(images.required, image.Name)
			}
		}
		if m.Fill != nil {
			images.required = append(images.required, mirror.OperandImages(manifest)...)
			apiVersions = append(apiVersions, mirror.APIVersions(manifest)...)
		}
	}
	if m.Fill == nil {
		return images
	}
	for _, name := range images.required {
		if strings.Contains(name, "istio") && strings.Contains(name, "/pilot:") { // istiod injects the proxy of its release
			images.optional = append(images.optional, strings.Replace(name, "/pilot:", "/proxyv2:", 1))
		}
	}
	calico := m.calicoImages()
	return wantedImages{append(images.required, calico.Core...), append(images.optional, calico.Features...)}
}

// requireAddon returns the manifest of an add-on, or nil. It records a failure.
func (m machineInventory) requireAddon(ctx context.Context, a plan.Addon, apiVersions []string) (manifest []byte) {
	switch {
	case a.Namespace != "":
		return m.requireChart(ctx, a, apiVersions)
	case a.URL == "":
		return mirror.FileContents(m.Machine, a.File)
	case m.isOnMirror(a.URL):
		manifest, _ = m.read(ctx, m.pinnedItem(a.URL, a.SHA256)) // read records the error
	default:
		m.noticef("the manifest %s is inside the site, so add its container images with -also", download.URLBaseName(a.URL))
	}
	return manifest
}

// recordUnknownImages records that the images of a chart cannot be listed.
func (m machineInventory) recordUnknownImages(a plan.Addon, err error) {
	m.recordMissing(Item{Name: "images-of:" + a.Name}, fmt.Errorf("%w; or add the images with -also, and skip this item", err))
}

func (m machineInventory) calicoImages() mirror.CalicoImages {
	s := m.result.Cluster.Spec
	releases := s.CNIReleases()
	if !s.CNI.Calico.Known() || len(releases) == 0 {
		return mirror.CalicoImages{}
	}
	release := releases[len(releases)-1]
	operator := m.Addons[slices.IndexFunc(m.Addons, func(a plan.Addon) bool { return a.Name == release.Name && a.Namespace != "" })]
	chart := release.Chart.V
	if release.Named.Known() {
		chart = release.Named.DigestKey()
	}
	images, err := mirror.ListCalicoImages(m.Machine, chart, operator)
	if err != nil {
		m.recordUnknownImages(operator, fmt.Errorf("%w: use a release that gen knows", err))
	}
	return images
}

// requireChart requires a chart's archive, and returns its rendered manifest, or nil.
func (m machineInventory) requireChart(ctx context.Context, a plan.Addon, apiVersions []string) []byte {
	var item Item
	var err error
	switch {
	case m.isOnMirror(a.URL):
		item = m.pinnedItem(a.URL, a.SHA256)
		if a.Chart.Known() {
			item.Locate = func(ctx context.Context) (download.Request, error) { return m.locateChart(ctx, a) }
		}
		err = m.require(ctx, item)
	case slices.ContainsFunc(a.Sources, func(s spec.ChartSource) bool { return s.Mirror == m.result.Cluster.Spec.Mirror.URL() }):
		item, err = m.requireOCIChart(ctx, a)
	case a.URL != "" || len(a.Sources) > 0:
		m.noticef("the chart %s is inside the site, so add its container images with -also", a.Name)
		return nil
	}
	if err != nil || m.Fill == nil {
		return nil
	}
	manifest, err := m.Fill.RenderChart(ctx, m.Machine, a, item.Key, apiVersions)
	if err != nil {
		m.recordUnknownImages(a, err)
	}
	m.noticef("an operator may start container images that no chart or manifest of the spec names: add those with -also")
	return manifest
}

// locateChart looks up a chart in the index of its Helm repository.
func (m machineInventory) locateChart(ctx context.Context, a plan.Addon) (download.Request, error) {
	upstream := &machineCheck{checkRun: m.newUpstreamRun()}
	q, inRegistry, err := upstream.findChartInRepository(ctx, registryEndpoint{url: a.Chart.Repo, route: m.upstreamRoute()}, a.Chart)
	if err != nil || !inRegistry.Known() {
		return download.Request{URL: q.url}, err
	}
	host, repository, _ := inRegistry.OCIReference()
	return m.registryItem(imageRepository{host, repository}, a.Name, "blobs", "sha256:"+a.SHA256).Locate(ctx)
}
