package online

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

func (m *machineCheck) images() []mirror.Image {
	return mirror.MachineImages(m.Machine, m.allNodeImages, m.controlPlaneImages)
}

func (m *machineCheck) checkImages(ctx context.Context, images []mirror.Image) {
	forEachParallel(images, func(image mirror.Image) { m.checkImage(ctx, image) })
}

// checkImage looks for a container image in the mirrors, and then in the registry itself. Machines use the first
// endpoint that has the image. Failures of earlier endpoints are still reported, because a site with mirrors may be
// unable to reach the later ones.
func (m *machineCheck) checkImage(ctx context.Context, image mirror.Image) {
	g := finding{m.imagePosition(image), impactFatal, "the container image " + image.Name, "correct its name or version, or copy it there"}
	// The manifests of a custom CNI plugin may include pods that a Node does not need to become Ready.
	image.IsAddon = image.IsAddon || (image.At.Known() && m.result.Cluster.Spec.CNI.Manifests.Set)
	if image.IsAddon {
		g.impact = impactDegraded
	}
	if image.TagIsGuessed {
		g.impact = impactUncertain
		g.advice = "copy it there, unless kubeadm config images list prints another tag"
		at := m.result.Cluster.Spec.Kubernetes.Version.At.Or(g.at)
		m.reportNotChecked(at, "whether kubeadm %s pulls %s, because this gen knows the tags only up to %s; "+
			"compare it with: kubeadm config images list", m.Version, image.Name, kube.NewestWithKnownImageTags(m.Version.Minor))
	}
	if unless := mirror.AlternativeImageSource(m.Machine); unless != "" {
		g.impact = impactUncertain
		g.advice = "that does no harm if " + unless
	}
	name, err := reference.ParseDockerRef(image.Name)
	if err != nil {
		m.reportFailure(g, inconclusiveErrorf("this is no name of an image"))
		return
	}
	var refusals []string
	for _, e := range m.reachableEndpoints(m.registryEndpoints(reference.Domain(name))) {
		err := m.resolveImage(ctx, e, name)
		switch {
		case err == nil && len(refusals) > 0:
			g.impact = impactUncertain
			g.advice = "the machines will pull it from " + e.host() + ", if they reach that"
			m.reportFailure(g, errors.New(strings.Join(refusals, ", and ")))
			return
		case err == nil && image.TagIsGuessed:
			return
		case err == nil:
			m.recordVerified(artifactImage, image.Name+" "+m.Target.Architecture.V)
			return
		case isNoAnswer(err):
			m.reportFailure(g, err)
		default:
			refusals = append(refusals, err.Error())
		}
		// An add-on's pod may have a pull secret, or a node selector for another architecture.
		if isInconclusive(err) || (image.IsAddon && !errors.Is(err, errNotFound)) {
			g.impact = impactUncertain
		}
	}
	if len(refusals) > 0 {
		m.reportFailure(g, errors.New(strings.Join(refusals, ", and ")))
	}
}

// reachableEndpoints drops the upstream registry from the list if it has mirrors and is outside the air-gapped site.
func (m *machineCheck) reachableEndpoints(all []registryEndpoint) []registryEndpoint {
	site := m.result.Cluster.Spec.AirGapped
	last := len(all) - 1
	if last > 0 && site.Known() && !site.IsInsideSite(spec.ExtractHost(all[last].url), m.Target.System.Hosts.Items) {
		return all[:last]
	}
	return all
}

func (m *machineCheck) imagePosition(image mirror.Image) problem.At {
	return m.positions.ImagePosition(image.Name).Or(image.At).Or(m.positionInSpec(image.Name))
}

// registryEndpoint is a registry or mirror from which a container runtime pulls images.
type registryEndpoint struct {
	// url is the base URL to which a repository name is appended.
	url   string
	route networkSettings
	// login is the Authorization header for basic authentication, or empty.
	login string
	// namespace is the upstream registry, sent to a mirror in the ns parameter. Only containerd sends it.
	namespace string
	// withheldFile is the name of the endpoint's password or CA file if that file is unavailable.
	withheldFile string
	// allowHTTPFallback is true if the runtime retries with plain HTTP when TLS fails.
	allowHTTPFallback bool
}

func (e registryEndpoint) host() string {
	u, err := url.Parse(e.url)
	if err != nil {
		return "a registry"
	}
	return u.Host
}

// registryEndpoints returns the mirrors of a registry in their configured order, followed by the registry itself.
func (m *machineCheck) registryEndpoints(registry string) (all []registryEndpoint) {
	registry = spec.NormalizeRegistryName(registry)
	for _, text := range mirror.RegistryMirrorURLs(m.Machine, registry) {
		parsed := spec.ParseMirror(text)
		address := *parsed.URL
		switch {
		case m.Runtime.Name == "crio" && parsed.Repository != "":
			address.Path = "/v2/" + parsed.Repository
		case address.Path == "":
			address.Path = "/v2"
		}
		e := m.newRegistryEndpoint(address)
		if m.Runtime.Name == "containerd" {
			e.namespace = registry
		}
		all = append(all, e)
	}
	if registry == spec.DockerHub {
		registry = "registry-1.docker.io"
	}
	own := m.newRegistryEndpoint(url.URL{Scheme: "https", Host: registry, Path: "/v2"})
	own.allowHTTPFallback = own.route.insecure
	return append(all, own)
}

// newRegistryEndpoint returns the endpoint for a URL, with the CA, credentials and TLS settings that the spec has for
// its host.
func (m *machineCheck) newRegistryEndpoint(address url.URL) registryEndpoint {
	e := registryEndpoint{url: address.String(), route: m.route}
	_, settings, _ := m.Target.FindRegistryByURL(e.url)
	for _, listed := range decode.Strings(mirror.LegacyRegistryLists(m.Machine).InsecureRegistries) {
		if strings.EqualFold(strings.TrimSuffix(listed, ":443"), strings.TrimSuffix(address.Host, ":443")) {
			e.route.insecure = true
		}
	}
	e.route.insecure = e.route.insecure || settings.Insecure.V
	for _, name := range []string{settings.CA.V, settings.Password.Source.V} {
		if slices.Contains(m.result.FilesWithheld, name) {
			e.withheldFile = name
			return e
		}
	}
	if settings.CA.Set {
		data, _ := m.result.Input.ReadFile(settings.CA.V) // the planner has already read this file without an error
		certificates, _, _ := spec.ExtractCertificates(data)
		e.route.cas += string(certificates)
	}
	if user, password := settings.Credentials(m.result.Input.ReadFile); user != "" {
		e.login = basicAuthHeader(user, password.Reveal())
	}
	return e
}
