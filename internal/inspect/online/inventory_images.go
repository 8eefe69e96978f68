package online

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"muster/internal/download"
	"muster/internal/kube"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// imageRepository is a repository of a container registry.
type imageRepository struct{ registry, path string }

// wantedImages are the images of add-ons. Upstream need not have the optional ones.
type wantedImages struct{ required, optional []string }

// requireImages requires the container images that a machine may pull through the mirror.
func (m machineInventory) requireImages(ctx context.Context, ofAddons wantedImages) {
	names := slices.Concat(ofAddons.required, m.controlPlane.settings["OPERATOR_IMAGES"], m.Images)
	for _, image := range m.images() {
		if !image.IsAddon || m.isImageName(image.Name) {
			names = append(names, image.Name)
		}
	}
	optional := slices.Concat(m.KnownImages, ofAddons.optional)
	for _, name := range names {
		optional = append(optional, etcdUpgradeImages(name)...)
	}
	forEachParallel(slices.Concat(names, optional), func(name string) { m.requireImage(ctx, name, !slices.Contains(names, name)) })
}

// isImageName reports whether the image of an add-on's container can be pulled. Otherwise it records a notice, because
// a webhook may replace the text.
func (m machineInventory) isImageName(written string) bool {
	_, err := reference.ParseDockerRef(written)
	if err != nil {
		m.noticef("an add-on has the placeholder %q for an image: add the real image with -also", written)
	}
	return err == nil
}

// etcdUpgradeImages returns the etcd release that gen apply installs before it upgrades to the minor version of an
// etcd image.
func etcdUpgradeImages(name string) (all []string) {
	for minor, release := range kube.EtcdUpgradePrerequisites {
		if registry, _, found := strings.Cut(name, "/etcd:"+minor[1:]+"."); found {
			all = append(all, registry+"/etcd:"+release[1:]+"-0")
		}
	}
	return all
}

func (m machineInventory) requireImage(ctx context.Context, written string, optional bool) {
	name, err := reference.ParseDockerRef(written)
	if err != nil {
		m.recordMissing(Item{Name: written}, errors.New("this is not the name of an image"))
		return
	}
	s := &m.result.Cluster.Spec
	repository := imageRepository{spec.NormalizeRegistryName(reference.Domain(name)), reference.Path(name)}
	if s.AirGapped.IsInsideSite(spec.ExtractHost(repository.registry), m.Target.System.Hosts.Items) {
		return
	}
	if !slices.Contains(mirror.RegistryMirrorURLs(m.Machine, repository.registry), s.Mirror.URL()) {
		m.noticef("machines with %s do not ask the mirror for the images of %s, so it lacks them", m.Runtime.Name, repository.registry)
		return
	}
	version := strings.TrimLeft(strings.TrimPrefix(name.String(), name.Name()), ":@")
	top := m.registryItem(repository, name.String(), "manifests", version)
	top.Optional = optional
	_, err = m.requireManifest(ctx, repository, top, &imagePlatform{"linux", m.Target.Architecture.V})
	if optional && errors.Is(err, ErrAbsent) {
		m.noticef("upstream does not have %s, or denies access to it", name)
	}
}

// requireManifest requires a manifest and everything that it refers to, and returns the digests of the charts among its
// layers. Of an index, it takes the manifests for one platform, or all if wanted is nil. It records all failures, and
// returns that of the first manifest.
func (m machineInventory) requireManifest(ctx context.Context, repository imageRepository, item Item,
	wanted *imagePlatform) (charts []string, err error) {
	data, err := m.read(ctx, item)
	if err != nil {
		return nil, err
	}
	var manifest ociMetadata
	if json.Unmarshal(data, &manifest) != nil || (manifest.Config.Digest == "" && len(manifest.Manifests) == 0) {
		err := errors.New("gen cannot read its manifest")
		m.recordMissing(item, err)
		return nil, err
	}
	if item.Digest == "" { // runtimes resolve a tag, and then request its digest
		byDigest := m.registryItem(repository, item.Name, "manifests", sha256Reference(data))
		_ = m.require(ctx, byDigest) // require records the error
	}
	if len(manifest.Manifests) == 0 {
		blobs := []Item{m.registryItem(repository, item.Name, "blobs", manifest.Config.Digest)}
		for _, layer := range manifest.Layers {
			blob := m.registryItem(repository, item.Name, "blobs", layer.Digest)
			blob.Size = layer.Size
			blobs = append(blobs, blob)
		}
		m.requireAll(ctx, blobs)
		return manifest.chartDigests(), nil
	}
	found := false
	for _, listed := range manifest.Manifests {
		if wanted == nil || listed.Platform == nil || *listed.Platform == *wanted {
			found = true
			child := m.registryItem(repository, item.Name, "manifests", listed.Digest)
			ofChild, _ := m.requireManifest(ctx, repository, child, wanted) // the error is recorded
			charts = append(charts, ofChild...)
		}
	}
	if !found {
		m.noticef("upstream has no build of %s for %s", item.Name, wanted.Architecture)
	}
	return charts, nil
}

// requireOCIChart requires a chart of a registry, and returns the item of its archive.
func (m machineInventory) requireOCIChart(ctx context.Context, a plan.Addon) (Item, error) {
	host, path, tag := a.Chart.OCIReference()
	repository := imageRepository{spec.NormalizeRegistryName(host), path}
	name := a.Chart.DigestKey()
	top := m.registryItem(repository, name, "manifests", tag)
	digests, err := m.requireManifest(ctx, repository, top, nil)
	if err != nil {
		return Item{}, err
	}
	if !slices.Contains(digests, a.SHA256) {
		err := fmt.Errorf("it does not have the digest %s: correct the digest in the spec, or pass -update", a.SHA256)
		m.recordMissing(top, err) // an earlier error takes precedence
		return Item{}, err
	}
	archive := m.registryItem(repository, name, "blobs", "sha256:"+a.SHA256)
	return archive, m.require(ctx, archive)
}

// registryItem returns the item for a manifest or a blob. version is a tag or a digest.
func (m machineInventory) registryItem(repository imageRepository, name, kind, version string) Item {
	_, digest, _ := strings.Cut(version, ":")
	return Item{Key: strings.Join([]string{"v2", repository.registry, repository.path, kind, version}, "/"), Kind: KindImage, Name: name,
		Set: name, Digest: digest,
		Locate: func(ctx context.Context) (download.Request, error) {
			return m.authorize(ctx, repository, kind+"/"+version)
		}}
}

// authorize returns the request for a manifest or a blob, with a fresh token if the registry wants one. It uses the
// spec's login only for a published repository.
func (m machineInventory) authorize(ctx context.Context, repository imageRepository, path string) (download.Request, error) {
	host := repository.registry
	if host == spec.DockerHub {
		host = "registry-1.docker.io"
	}
	name := repository.registry + "/" + repository.path
	e := registryEndpoint{url: "https://" + host + "/v2", route: m.upstreamRoute()}
	if slices.Contains(m.Published, name) {
		own := m.newRegistryEndpoint(url.URL{Scheme: "https", Host: host})
		if err := own.checkCredentialsAvailable(); err != nil {
			return download.Request{}, err
		}
		e.login = own.login
	}
	// Docker Hub counts each GET of a manifest as a pull. ECR Public answers 401 to HEAD of a blob even with a token.
	probe := httpRequest{method: http.MethodHead}
	if strings.HasPrefix(path, "blobs/") {
		probe = httpRequest{limit: 1, prefixOnly: true}
	}
	a, err := m.newUpstreamRun().sendWithAuthentication(ctx, e, probe, repository.path, path)
	if err != nil {
		return download.Request{}, err
	}
	// A signed URL to which the registry redirects may refuse HEAD, and accept GET.
	if a.status == http.StatusUnauthorized || (a.status == http.StatusForbidden && !a.redirectedAway) {
		advice := "to download it with the login under registries, and serve it to the whole network, add -publish " + name
		if e.login != "" {
			advice = "check its name, and the login under registries"
		}
		return download.Request{}, deniedError(fmt.Sprintf("%s does not have it, or denies access; %s", host, advice))
	}
	return download.Request{URL: a.request.url, Accept: manifestMediaTypes, Authorization: a.request.authorization}, nil
}

// deniedError also matches download.ErrNotFound, because some registries deny access to a repository that does not
// exist.
type deniedError string

func (d deniedError) Error() string { return string(d) }

func (deniedError) Is(target error) bool {
	return target == download.ErrNotFound || target == download.ErrDenied
}

// ManifestMediaType returns the media type of an image manifest or index. The field mediaType is optional in the OCI
// formats.
func ManifestMediaType(data []byte) string {
	var manifest ociMetadata
	_ = json.Unmarshal(data, &manifest) // requireManifest reports a manifest that cannot be read
	if len(manifest.Manifests) > 0 {
		return cmp.Or(manifest.MediaType, "application/vnd.oci.image.index.v1+json")
	}
	return cmp.Or(manifest.MediaType, "application/vnd.oci.image.manifest.v1+json")
}

func sha256Reference(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
