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

func (m *machine) images() []mirror.Image {
	return mirror.ImagesOf(m.Machine, m.everywhere, m.ofControlPlanes)
}

func (m *machine) checkImages(ctx context.Context, images []mirror.Image) {
	each(images, func(image mirror.Image) { m.checkImage(ctx, image) })
}

// checkImage asks the mirrors, and then the registry itself. Machines take the first that has the image, but a site
// with mirrors may not reach the others. So each that fails before is reported too.
func (m *machine) checkImage(ctx context.Context, image mirror.Image) {
	g := gap{m.placeOfImage(image), fatal, "the container image " + image.Name, "correct its name or version, or copy it there"}
	// Another CNI plugin's manifests may have pods that no node needs.
	image.OfAddon = image.OfAddon || (image.At.Known() && m.result.Cluster.Spec.CNI.Manifests.Set)
	if image.OfAddon {
		g.weight = harmful
	}
	if image.Guessed {
		g.weight = likely
		g.instead = "copy it there, unless kubeadm config images list prints another tag"
		at := m.result.Cluster.Spec.Kubernetes.Version.At.Or(g.at)
		m.cannotCheck(at, "whether kubeadm %s pulls %s, because this gen knows the tags only up to %s; "+
			"compare it with: kubeadm config images list", m.Version, image.Name, kube.NewestWithKnownImageTags(m.Version.Minor))
	}
	if unless := mirror.ImagesDoubt(m.Machine); unless != "" {
		g.weight = likely
		g.instead = "that does no harm if " + unless
	}
	name, err := reference.ParseDockerRef(image.Name)
	if err != nil {
		m.failed(g, doubtf("this is no name of an image"))
		return
	}
	var refusals []string
	for _, e := range m.reachable(m.endpoints(reference.Domain(name))) {
		err := m.resolve(ctx, e, name)
		switch {
		case err == nil && len(refusals) > 0:
			g.weight = likely
			g.instead = "the machines will pull it from " + e.host() + ", if they reach that"
			m.failed(g, errors.New(strings.Join(refusals, ", and ")))
			return
		case err == nil && image.Guessed:
			return
		case err == nil:
			m.found(goodImage, image.Name+" "+m.Target.Architecture.V)
			return
		case isSilence(err):
			m.failed(g, err)
		default:
			refusals = append(refusals, err.Error())
		}
		// A pod may have a pull secret, and a selector for nodes of another architecture.
		if isUnknown(err) || (image.OfAddon && !errors.Is(err, errMissing)) {
			g.weight = likely
		}
	}
	if len(refusals) > 0 {
		m.failed(g, errors.New(strings.Join(refusals, ", and ")))
	}
}

// reachable leaves out a registry that has mirrors, if it is outside an air-gapped site.
func (m *machine) reachable(all []endpoint) []endpoint {
	site := m.result.Cluster.Spec.AirGapped
	last := len(all) - 1
	if last > 0 && site.Known() && !site.IsInsideSite(spec.ExtractHost(all[last].url), m.Target.System.Hosts.Items) {
		return all[:last]
	}
	return all
}

func (m *machine) placeOfImage(image mirror.Image) problem.At {
	return m.places.OfImage(image.Name).Or(image.At).Or(m.placeOf(image.Name))
}

// endpoint is a URL at which a runtime looks for images.
type endpoint struct {
	// url ends where the names of images are appended.
	url   string
	route route
	// login is the header for basic authentication, or empty.
	login string
	// namespace is the registry for which a mirror is asked. Only containerd sends it.
	namespace string
	// withheld is a file with its password or CA that is not at hand.
	withheld string
	// orHTTP is true if the runtime goes on without TLS.
	orHTTP bool
}

func (e endpoint) host() string {
	u, err := url.Parse(e.url)
	if err != nil {
		return "a registry"
	}
	return u.Host
}

// endpoints returns the mirrors of a registry in their order, and then the registry.
func (m *machine) endpoints(registry string) (all []endpoint) {
	registry = spec.NormalizeRegistryName(registry)
	for _, text := range mirror.OfRegistry(m.Machine, registry) {
		parsed := spec.ParseMirror(text)
		address := *parsed.URL
		switch {
		case m.Runtime.Name == "crio" && parsed.Repository != "":
			address.Path = "/v2/" + parsed.Repository
		case address.Path == "":
			address.Path = "/v2"
		}
		e := m.endpoint(address)
		if m.Runtime.Name == "containerd" {
			e.namespace = registry
		}
		all = append(all, e)
	}
	if registry == spec.DockerHub {
		registry = "registry-1.docker.io"
	}
	own := m.endpoint(url.URL{Scheme: "https", Host: registry, Path: "/v2"})
	own.orHTTP = own.route.insecure
	return append(all, own)
}

// endpoint adds what the spec says of the host at a URL.
func (m *machine) endpoint(address url.URL) endpoint {
	e := endpoint{url: address.String(), route: m.route}
	_, settings, _ := m.Target.FindRegistryByURL(e.url)
	for _, listed := range decode.Strings(mirror.RuntimeLists(m.Machine).InsecureRegistries) {
		if strings.EqualFold(strings.TrimSuffix(listed, ":443"), strings.TrimSuffix(address.Host, ":443")) {
			e.route.insecure = true
		}
	}
	e.route.insecure = e.route.insecure || settings.Insecure.V
	for _, name := range []string{settings.CA.V, settings.Password.Source.V} {
		if slices.Contains(m.result.FilesWithheld, name) {
			e.withheld = name
			return e
		}
	}
	if settings.CA.Set {
		data, _ := m.result.Input.ReadFile(settings.CA.V) // the plan has read it
		certificates, _, _ := spec.ExtractCertificates(data)
		e.route.cas += string(certificates)
	}
	if user, password := settings.Credentials(m.result.Input.ReadFile); user != "" {
		e.login = basic(user, password.Reveal())
	}
	return e
}
