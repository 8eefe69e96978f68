package online

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/download"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
)

// The largest files whose digests are compared. Of larger ones only the beginning is read. Manifests are needed whole,
// for their images, and charts have the same limit.
const (
	smallFile    = 256 << 10
	manifestSize = 8 << 20
)

var digestSettings = slices.Collect(maps.Values(plan.DigestVariables))

func isURLs(setting string) bool {
	return strings.HasSuffix(setting, "_URL") || strings.HasSuffix(setting, "_URLS")
}

// file is something that a machine fetches by its URL. digest may be empty.
type file struct {
	url, digest string
	limit       int64
	weight      weight
}

// files returns the URLs of all settings, so that a new one is checked without a change here.
func (m *machine) files() (all []file) {
	ofNetwork, _ := strconv.Atoi(m.setting("ADDONS_OF_NETWORK")) // 0 without add-ons
	for name, urls := range m.settings {
		if !isURLs(name) || slices.Contains([]string{"KEY_URLS", "RENDEZVOUS_URL", "FILES_URL"}, name) {
			continue
		}
		for i, address := range urls {
			f := file{url: address, digest: item(m.settings[plan.DigestVariables[name]], i), limit: smallFile, weight: fatal}
			if name == "ADDON_URLS" {
				f.limit = manifestSize
			}
			if (name == "ADDON_URLS" || name == "HELM_URL") && i >= ofNetwork { // nodes are Ready before the other add-ons
				f.weight = harmful
			}
			all = append(all, f)
		}
	}
	for _, name := range decode.Strings(m.Target.Packages.Extra) {
		all = append(all, file{url: name, limit: smallFile, weight: harmful})
	}
	return slices.DeleteFunc(all, func(f file) bool { return !hasPrefix(f.url, "http://", "https://") })
}

func (m *machine) checkFiles(ctx context.Context) {
	for _, a := range m.Addons {
		if a.Namespace != "" {
			m.cannotCheck(m.placeOfAddon(a), "the container images of the chart %s, because Helm renders it on the machine", a.Name)
		}
	}
	each(m.files(), func(f file) {
		if _, err := m.fetch(ctx, f); err != nil {
			m.failed(gap{m.placeOfFile(f.url), f.weight, urltext.Hide(f.url), "correct the URL, the version or the digest"}, err)
			return
		}
		m.found(goodFile, f.url)
	})
	if m.beforeBoot {
		return
	}
	each(m.servedFiles(), func(address string) {
		if err := m.exists(ctx, m.route, address); err != nil {
			at := m.result.Cluster.Spec.Rendezvous.At.Or(m.profileAt())
			m.failed(gap{at, likely, urltext.Hide(address),
				"serve rendezvous/ from the output directory there before the machines boot"}, err)
			return
		}
		m.found(goodFile, address)
	})
}

// placeOfFile also knows the charts of the CNI plugin, whose URLs follow from its version.
func (m *machine) placeOfFile(address string) problem.At {
	if i := slices.IndexFunc(m.Addons, func(a plan.Addon) bool { return a.URL == address }); i >= 0 {
		return m.placeOfAddon(m.Addons[i])
	}
	return m.placeOf(address)
}

func (m *machine) placeOfAddon(a plan.Addon) problem.At {
	s := m.result.Cluster.Spec
	at := m.places[a.URL]
	for _, chart := range s.Charts.Items {
		if chart.Name.V == a.Name {
			at = at.Or(chart.At)
		}
	}
	return at.Or(s.CNI.At).Or(m.profileAt())
}

// servedFiles returns the URLs of what gen writes, and people upload.
func (m *machine) servedFiles() (urls []string) {
	if address := m.setting("RENDEZVOUS_URL"); address != "" {
		urls = append(urls, address)
	}
	if folder := m.setting("FILES_URL"); folder != "" {
		for _, f := range m.Fetched() {
			urls = append(urls, below(folder, plan.Digest(f)))
		}
	}
	return urls
}

// fetch returns a small file after comparing its digest. Of a large file that exists it returns nothing.
func (m *machine) fetch(ctx context.Context, f file) ([]byte, error) {
	a, err := m.beginning(ctx, m.route, f.url, f.limit)
	if err != nil {
		return nil, err
	}
	if a.whole && hasDigest(a.body, f.digest) {
		return a.body, nil
	}
	if err := a.portal(); err != nil {
		return nil, err
	}
	if a.whole && f.digest != "" {
		return nil, fmt.Errorf("it does not have the digest %s; its SHA-256 is %x", f.digest, sha256.Sum256(a.body))
	}
	return nil, nil
}

// hasDigest compares a SHA-256 or a SHA-512.
func hasDigest(data []byte, digest string) bool {
	if len(digest) == 2*sha512.Size {
		return strings.EqualFold(digest, fmt.Sprintf("%x", sha512.Sum512(data)))
	}
	return strings.EqualFold(digest, fmt.Sprintf("%x", sha256.Sum256(data)))
}

// imagesOfFetchedManifests returns the images of the manifests that a control plane fetches. checkFiles reports those
// that are missing.
func (m *machine) imagesOfFetchedManifests(ctx context.Context) (images []mirror.Image) {
	for _, a := range m.Addons {
		if a.URL == "" || a.Namespace != "" {
			continue
		}
		text, err := m.fetch(ctx, file{url: a.URL, digest: a.SHA256, limit: manifestSize})
		if err == nil && text == nil {
			m.cannotCheck(m.placeOf(a.URL), "the container images of %s, because %v", urltext.Hide(a.URL), errTooLarge)
		}
		images = append(images, mirror.ImagesIn(text, m.placeOf(a.URL))...)
	}
	return images
}

// checkCloudImage asks as gen up and gen serve would, without the machines' proxy.
func (m *machine) checkCloudImage(ctx context.Context) {
	if m.beforeBoot {
		return
	}
	if site := m.result.Cluster.Spec.AirGapped; site.Known() {
		m.cannotCheck(site.At, "the cloud image, because its server is outside the air-gapped site")
		return
	}
	architecture := m.Target.Architecture.V
	named, has := m.Profile.Image.Sources.Get(architecture)
	if !has {
		m.cannotCheck(m.profileAt(), "the cloud image, because the profile names none for %s", architecture)
		return
	}
	g := gap{m.profileAt(), harmful, "the cloud image " + urltext.Hide(named.URL.V), "use an image that you have, or a newer gen"}
	if m.Target.Platform.Known() || m.Target.Packages.Preinstalled.V { // such machines often boot another image
		g.weight = likely
	}
	address, err := m.cloudImageURL(ctx, download.Source{URL: named.URL.V, Checksums: named.Checksums.V, SHA256: named.SHA256.V})
	if err != nil {
		m.failed(g, err)
		return
	}
	if err := m.exists(ctx, route{ofGen: true}, address); err != nil {
		m.failed(g, err)
		return
	}
	m.found(goodFile, address)
}

func (r *run) cloudImageURL(ctx context.Context, s download.Source) (string, error) {
	if s.SHA256 != "" || s.Checksums == "" {
		return s.URL, nil
	}
	list, err := r.get(ctx, route{ofGen: true}, s.Checksums, manifestSize)
	if err != nil {
		return "", fmt.Errorf("its checksums %s: %w", download.Name(s.Checksums), err)
	}
	return s.In(list)
}
