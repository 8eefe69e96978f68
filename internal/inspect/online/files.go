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

// These are the size limits for downloading a file completely and verifying its digest. Only the beginning of a larger
// file is read. Manifests have a higher limit, because gen must parse them to find their container images. Charts use
// the same limit.
const (
	maxSmallFileSize = 256 << 10
	maxManifestSize  = 8 << 20
)

var digestSettingNames = slices.Collect(maps.Values(plan.DigestVariableByURLVariable))

func isURLSetting(setting string) bool {
	return strings.HasSuffix(setting, "_URL") || strings.HasSuffix(setting, "_URLS")
}

// remoteFile is a file that a machine downloads from a URL. digest may be empty.
type remoteFile struct {
	url, digest string
	limit       int64
	impact      findingImpact
}

// remoteFiles returns the files that the machine downloads. It scans all settings whose names end in _URL or _URLS, so
// a new setting is checked automatically.
func (m *machineCheck) remoteFiles() (all []remoteFile) {
	ofNetwork, _ := strconv.Atoi(m.setting("ADDONS_OF_NETWORK")) // the number of CNI add-ons, or 0 if the setting is missing
	for name, urls := range m.settings {
		if !isURLSetting(name) || slices.Contains([]string{"KEY_URLS", "RENDEZVOUS_URL", "FILES_URL"}, name) {
			continue
		}
		for i, address := range urls {
			f := remoteFile{url: address, digest: itemOrEmpty(m.settings[plan.DigestVariableByURLVariable[name]], i),
				limit:  maxSmallFileSize,
				impact: impactFatal}
			if name == "ADDON_URLS" {
				f.limit = maxManifestSize
			}
			// Nodes become Ready without the add-ons that follow the CNI plugin.
			if (name == "ADDON_URLS" || name == "HELM_URL") && i >= ofNetwork {
				f.impact = impactDegraded
			}
			all = append(all, f)
		}
	}
	for _, name := range decode.Strings(m.Target.Packages.Extra) {
		address := m.urlMirror().SpecURL(name)
		all = append(all, remoteFile{url: address, limit: maxSmallFileSize, impact: impactDegraded})
	}
	return slices.DeleteFunc(all, func(f remoteFile) bool { return !hasAnyPrefix(f.url, "http://", "https://") })
}

func (m *machineCheck) checkFiles(ctx context.Context) {
	for _, a := range m.Addons {
		if a.Namespace != "" {
			m.reportNotChecked(m.addonPosition(a), "the container images of the chart %s, because Helm renders it on the machine", a.Name)
		}
	}
	forEachParallel(m.remoteFiles(), func(f remoteFile) {
		if _, err := m.fetchAndVerify(ctx, f); err != nil {
			m.reportFailure(finding{m.filePosition(f.url), f.impact, urltext.Hide(f.url), "correct the URL, the version or the digest"},
				err)
			return
		}
		m.recordVerified(artifactFile, f.url)
	})
	if m.beforeBoot {
		return
	}
	forEachParallel(m.uploadedFileURLs(), func(address string) {
		if err := m.checkURLExists(ctx, m.route, address); err != nil {
			at := m.result.Cluster.Spec.Rendezvous.At.Or(m.profilePosition())
			m.reportFailure(finding{at, impactUncertain, urltext.Hide(address),
				"serve rendezvous/ from the output directory there before the machines boot"}, err)
			return
		}
		m.recordVerified(artifactFile, address)
	})
}

// filePosition returns the position in the spec that causes a download. It also handles the CNI plugin's charts, whose
// URLs are derived from the plugin's version.
func (m *machineCheck) filePosition(address string) problem.At {
	if i := slices.IndexFunc(m.Addons, func(a plan.Addon) bool { return a.URL == address }); i >= 0 {
		return m.addonPosition(m.Addons[i])
	}
	return m.positionInSpec(address)
}

func (m *machineCheck) addonPosition(a plan.Addon) problem.At {
	s := m.result.Cluster.Spec
	at := m.positions[a.URL]
	for _, chart := range s.Charts.Items {
		if chart.Name.V == a.Name {
			at = at.Or(chart.At)
		}
	}
	return at.Or(s.CNI.At).Or(m.profilePosition())
}

// uploadedFileURLs returns the URLs of the generated files that the user must upload to a web server.
func (m *machineCheck) uploadedFileURLs() (urls []string) {
	if address := m.setting("RENDEZVOUS_URL"); address != "" {
		urls = append(urls, address)
	}
	if dirURL := m.setting("FILES_URL"); dirURL != "" {
		for _, f := range m.FetchedFiles() {
			urls = append(urls, joinURL(dirURL, plan.FileDigest(f)))
		}
	}
	return urls
}

// fetchAndVerify downloads a file, verifies its digest, and returns its contents. For a file larger than f.limit, it
// checks only that the file exists, and returns nil.
func (m *machineCheck) fetchAndVerify(ctx context.Context, f remoteFile) ([]byte, error) {
	a, err := m.fetchPrefix(ctx, m.route, f.url, f.limit)
	if err != nil {
		return nil, err
	}
	if a.complete && hasDigest(a.body, f.digest) {
		return a.body, nil
	}
	if err := a.captivePortalError(); err != nil {
		return nil, err
	}
	if a.complete && f.digest != "" {
		return nil, fmt.Errorf("it does not have the digest %s; its SHA-256 is %x", f.digest, sha256.Sum256(a.body))
	}
	return nil, nil
}

// hasDigest reports whether data has the given SHA-256 or SHA-512 digest.
func hasDigest(data []byte, digest string) bool {
	if len(digest) == 2*sha512.Size {
		return strings.EqualFold(digest, fmt.Sprintf("%x", sha512.Sum512(data)))
	}
	return strings.EqualFold(digest, fmt.Sprintf("%x", sha256.Sum256(data)))
}

// imagesOfFetchedManifests returns the container images in the manifests that a control plane downloads. It ignores
// missing manifests, which checkFiles reports.
func (m *machineCheck) imagesOfFetchedManifests(ctx context.Context) (images []mirror.Image) {
	for _, a := range m.Addons {
		if a.URL == "" || a.Namespace != "" {
			continue
		}
		text, err := m.fetchAndVerify(ctx, remoteFile{url: a.URL, digest: a.SHA256, limit: maxManifestSize})
		if err == nil && text == nil {
			m.reportNotChecked(m.positionInSpec(a.URL), "the container images of %s, because %v", urltext.Hide(a.URL), errTooLarge)
		}
		images = append(images, mirror.AddonManifestImages(text, m.positionInSpec(a.URL))...)
	}
	return images
}

// checkCloudImage checks that the profile's cloud image can be downloaded. Like gen up and gen serve, it does not use
// the machines' proxy.
func (m *machineCheck) checkCloudImage(ctx context.Context) {
	if m.beforeBoot || m.Target.IsInstalled() {
		return
	}
	if site := m.result.Cluster.Spec.AirGapped; site.Known() {
		m.reportNotChecked(site.At, "the cloud image, because its server is outside the air-gapped site")
		return
	}
	architecture := m.Target.Architecture.V
	named, has := m.Profile.Image.Sources.Get(architecture)
	if !has {
		m.reportNotChecked(m.profilePosition(), "the cloud image, because the profile names none for %s", architecture)
		return
	}
	g := finding{m.profilePosition(), impactDegraded, "the cloud image " + urltext.Hide(named.URL.V),
		"use an image that you have, or a newer gen"}
	if m.Target.Platform.Known() || m.Target.Packages.Preinstalled.V { // these machines often boot a different image
		g.impact = impactUncertain
	}
	address, err := m.cloudImageURL(ctx, download.Source{URL: named.URL.V, Checksums: named.Checksums.V, SHA256: named.SHA256.V})
	if err != nil {
		m.reportFailure(g, err)
		return
	}
	if err := m.checkURLExists(ctx, networkSettings{isGenRequest: true}, address); err != nil {
		m.reportFailure(g, err)
		return
	}
	m.recordVerified(artifactFile, address)
}

func (r *checkRun) cloudImageURL(ctx context.Context, s download.Source) (string, error) {
	if s.SHA256 != "" || s.Checksums == "" {
		return s.URL, nil
	}
	list, err := r.fetchFile(ctx, networkSettings{isGenRequest: true}, s.Checksums, maxManifestSize)
	if err != nil {
		return "", fmt.Errorf("its checksums %s: %w", download.URLBaseName(s.Checksums), err)
	}
	return s.ResolveURL(list)
}
