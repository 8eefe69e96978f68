package online

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/spec"
)

// checkCharts checks the charts that Helm pulls from a registry or a repository.
func (m *machineCheck) checkCharts(ctx context.Context) {
	forEachParallel(m.Addons, func(a plan.Addon) { m.checkChart(ctx, a) })
}

// checkChart tries a chart's sources in order, and reports every source that fails before one provides the chart.
func (m *machineCheck) checkChart(ctx context.Context, a plan.Addon) {
	g := finding{m.addonPosition(a), impactDegraded, "the chart " + a.Chart.DigestKey(),
		"correct its name, version or digest, or copy it there"}
	if slices.ContainsFunc(m.result.Cluster.Spec.CNI.Releases(), func(r spec.HelmRelease) bool { return r.Named == a.Chart }) {
		g.impact = impactFatal
	}
	var refusals []string
	for _, source := range a.Sources {
		digest, err := m.chartDigest(ctx, source)
		if err == nil && digest == a.SHA256 {
			m.recordVerified(artifactFile, a.Chart.DigestKey())
			g.impact = impactUncertain
			g.advice = "the machines will pull it from " + source.Server + ", if they reach that"
			break
		}
		switch {
		case err == nil:
			refusals = append(refusals, fmt.Sprintf("at %s its SHA-256 is %s, and not %s", source.Server, digest, a.SHA256))
		case errors.Is(err, errTooLarge):
			m.reportNotChecked(g.at, "%s: %v", g.subject, err)
		case isNoAnswer(err):
			m.reportFailure(g, err)
		default:
			refusals = append(refusals, err.Error())
		}
		if isInconclusive(err) {
			g.impact = impactUncertain
		}
	}
	if len(refusals) > 0 {
		m.reportFailure(g, errors.New(strings.Join(refusals, ", and ")))
	}
}

// ChartDigest returns the SHA-256 of the archive that helm pull would save. It tries the upstream source first and
// then the mirrors, using a control plane's CAs and credentials. mirror is the mirror that provided the chart, or ""
// for upstream. The spec may have validation errors.
func (c Checker) ChartDigest(ctx context.Context, read *generate.Result, chart spec.ChartRef) (digest, mirror string, err error) {
	m, err := c.newControlPlaneCheck(read)
	if err != nil {
		return "", "", err
	}
	ctx, cancel := context.WithTimeout(ctx, c.TotalTimeout)
	defer cancel()
	sources := m.Target.ChartSources(chart)
	last := len(sources) - 1
	var refusals []string
	for _, source := range slices.Concat(sources[last:], sources[:last]) {
		if err := m.checkCredentialFilesReadable(source.Server); err != nil {
			return "", "", err
		}
		digest, err := m.chartDigest(ctx, source)
		if err == nil {
			return digest, source.Mirror, nil
		}
		if noAnswer, is := errors.AsType[*noAnswerError](err); is && noAnswer.advice != "" {
			err = fmt.Errorf("%w: %s", err, noAnswer.advice)
		}
		refusals = append(refusals, err.Error())
	}
	if address := m.urlMirror().ChartURL(chart); address != "" {
		digest, err := m.hashChartArchive(ctx, httpRequest{route: m.route, url: address})
		if err == nil {
			return digest, read.Cluster.Spec.AirGapped.Mirror.V, nil
		}
		refusals = append(refusals, err.Error())
	}
	return "", "", errors.New(strings.Join(refusals, ", and "))
}

// newControlPlaneCheck returns a machineCheck for the first control plane of a spec whose machines have not been
// planned. It uses this computer's proxy instead of the spec's proxy.
func (c Checker) newControlPlaneCheck(read *generate.Result) (*machineCheck, error) {
	targets := read.Cluster.Targets()
	first := slices.IndexFunc(targets, spec.Target.IsControlPlane)
	if first < 0 {
		return nil, errors.New("the spec has no control plane, whose registries settings are needed to reach it")
	}
	m := (&checkRun{Checker: c, result: read,
		isPinning: true}).newMachineCheck(BootingMachine{Machine: plan.Machine{Target: targets[first]}})
	m.route = networkSettings{hosts: m.route.hosts, isGenRequest: true}
	for _, name := range decode.Strings(m.Target.TrustedCAs) {
		data, err := read.Input.ReadFile(name)
		if err != nil {
			return nil, err
		}
		certificates, _, _ := spec.ExtractCertificates(data) // gen check reports a file that has no certificate
		m.route.cas += string(certificates)
	}
	return m, nil
}

// checkCredentialFilesReadable returns an error if the CA file or the password file for a server cannot be read.
func (m *machineCheck) checkCredentialFilesReadable(server string) error {
	_, settings, _ := m.Target.FindRegistryByURL(server)
	for _, name := range []spec.Value[string]{settings.CA, settings.Password.Source} {
		if !name.Set {
			continue
		}
		if _, err := m.result.Input.ReadFile(name.V); err != nil {
			return err
		}
	}
	return nil
}

func (m *machineCheck) chartDigest(ctx context.Context, source spec.ChartSource) (string, error) {
	server, err := url.Parse(source.Server)
	if err != nil {
		return "", errors.New("its server's URL cannot be read")
	}
	e := m.newRegistryEndpoint(*server)
	if err := e.checkCredentialsAvailable(); err != nil {
		return "", err
	}
	e.route.insecure = source.Insecure
	if source.Repo != "" {
		return m.chartDigestFromRepository(ctx, e, source.ChartRef)
	}
	e.url += "/v2"
	e.allowHTTPFallback = source.Insecure && source.Mirror == ""
	return m.chartDigestFromRegistry(ctx, e, source.ChartRef)
}

// chartLayerMediaTypes are the media types of the OCI layer that holds the chart archive. Source: pkg/registry of Helm
// 4.2.
var chartLayerMediaTypes = []string{"application/vnd.cncf.helm.chart.content.v1.tar+gzip", "application/tar+gzip"}

var layerDigestPattern = regexp.MustCompile(`^sha256:([0-9a-f]{64})$`)

func (m *machineCheck) chartDigestFromRegistry(ctx context.Context, e registryEndpoint, chart spec.ChartRef) (string, error) {
	_, repository, tag := chart.OCIReference()
	manifest, err := m.fetchMetadataWithHTTPFallback(ctx, &e, repository, "manifests/"+tag)
	if errors.Is(err, errNotFound) {
		other, hadV := strings.CutPrefix(tag, "v")
		if !hadV {
			other = "v" + tag
		}
		if m.checkManifestExists(ctx, e, repository, other) == nil {
			return "", fmt.Errorf("%s calls this version %s", e.host(), strings.ReplaceAll(other, "_", "+"))
		}
	}
	if err != nil {
		return "", err
	}
	digests := manifest.chartDigests()
	for _, listed := range manifest.Manifests { // the tag points to an OCI index
		child, err := m.fetchOCIMetadata(ctx, e, repository, "manifests/"+listed.Digest)
		if err != nil {
			return "", err
		}
		digests = append(digests, child.chartDigests()...)
	}
	switch len(slices.Compact(digests)) {
	case 0:
		return "", fmt.Errorf("the artifact with this name at %s is not a Helm chart", e.host())
	case 1:
		return digests[0], nil
	}
	// Helm downloads all charts of the tag in parallel, and keeps the last one.
	return "", fmt.Errorf("%s has several charts under this tag, and Helm may pull any of them", e.host())
}

func (d ociMetadata) chartDigests() (digests []string) {
	for _, layer := range d.Layers {
		found := layerDigestPattern.FindStringSubmatch(layer.Digest)
		if found != nil && slices.Contains(chartLayerMediaTypes, layer.MediaType) {
			digests = append(digests, found[1])
		}
	}
	return digests
}

// chartDigestFromRepository downloads a chart from a Helm repository and hashes it. The digests in index.yaml are not
// used, because they are sometimes wrong and Helm ignores them.
func (m *machineCheck) chartDigestFromRepository(ctx context.Context, e registryEndpoint, chart spec.ChartRef) (string, error) {
	q, inRegistry, err := m.findChartInRepository(ctx, e, chart)
	if err != nil {
		return "", err
	}
	if inRegistry.Known() {
		sources := m.Target.ChartSources(inRegistry)
		return m.chartDigest(ctx, sources[len(sources)-1]) // Helm follows the URL in the index and bypasses mirrors
	}
	return m.hashChartArchive(ctx, q)
}

// findChartInRepository returns the request for a chart's archive, or the chart in a registry to which the repository's
// index refers.
func (m *machineCheck) findChartInRepository(ctx context.Context, e registryEndpoint, chart spec.ChartRef) (q httpRequest,
	inRegistry spec.ChartRef, err error) {
	q = httpRequest{route: e.route, url: joinURL(e.url, "index.yaml"), authorization: e.login, limit: 4 * m.MaxListSize}
	text, err := m.fetchFullBody(ctx, q)
	if err != nil {
		return q, inRegistry, fmt.Errorf("its index.yaml: %w", err)
	}
	index, err := decode.ParseHelmIndex(text)
	if err != nil {
		return q, inRegistry, inconclusiveErrorf("%s: %v", q.url, err)
	}
	listed, err := findChartURLInIndex(index[chart.Chart], chart.Version)
	if err != nil {
		return q, inRegistry, fmt.Errorf("%s %w", q.url, err)
	}
	inRegistry = spec.NewChartRef(listed, "", "")
	if inRegistry.Known() {
		inRegistry.Version = cmp.Or(inRegistry.Version, chart.Version)
		return q, inRegistry, nil
	}
	base, _ := url.Parse(q.url) // cannot fail: this URL was just fetched
	address, err := base.Parse(listed)
	if err != nil {
		return q, inRegistry, fmt.Errorf("%s has no valid URL for it", q.url)
	}
	q.url = address.String()
	if address.Scheme != base.Scheme || address.Host != base.Host {
		q.authorization = ""
	}
	return q, inRegistry, nil
}

// findChartURLInIndex returns the download URL of a chart version. Like Helm, it prefers an exact match, and otherwise
// ignores a "v" prefix and build metadata.
func findChartURLInIndex(entries []decode.HelmIndexEntry, version string) (string, error) {
	if len(entries) == 0 {
		return "", errors.New("has no chart of this name")
	}
	i := slices.IndexFunc(entries, func(e decode.HelmIndexEntry) bool { return e.Version == version })
	if wanted, err := semver.NewVersion(version); i < 0 && err == nil {
		i = slices.IndexFunc(entries, func(e decode.HelmIndexEntry) bool {
			listed, err := semver.NewVersion(e.Version)
			return err == nil && listed.Equal(wanted)
		})
	}
	if i < 0 || len(entries[i].URLs) == 0 {
		return "", fmt.Errorf("does not have this version; the first that it lists is %.40q", entries[0].Version)
	}
	return entries[i].URLs[0], nil
}

func (m *machineCheck) hashChartArchive(ctx context.Context, q httpRequest) (string, error) {
	q.limit = m.MaxListSize
	packed, err := m.fetchFullBody(ctx, q)
	if err != nil {
		return "", fmt.Errorf("%s: %w", urltext.Hide(q.url), err)
	}
	if !bytes.HasPrefix(packed, []byte("\x1f\x8b")) {
		return "", fmt.Errorf("%s is not a packed chart", urltext.Hide(q.url))
	}
	return fmt.Sprintf("%x", sha256.Sum256(packed)), nil
}
