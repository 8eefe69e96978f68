package profiles

import (
	_ "embed" // for the list of digests
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/kube"
)

// anyVersionKey is the fallback key in a profile's binaries, for Kubernetes versions that are not listed explicitly.
const anyVersionKey = "v{version}"

// digestsFile has one line for each binary or archive, in the format of sha256sum or sha512sum, with a URL in place of
// the file name. `make digests` adds new entries.
//
//go:embed digests.txt
var digestsFile string

// digestsByURL returns digestsFile as a map from URL to digest.
var digestsByURL = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(digestsFile) {
		digest, url, _ := strings.Cut(strings.TrimSpace(line), "  ")
		all[url] = digest
	}
	return all
})

// versionPattern matches a version such as v1.34.4 in a URL.
var versionPattern = regexp.MustCompile(`v[0-9]+\.[0-9]+\.[0-9]+\b`)

// versionsWithDigests returns all versions that appear in digestsFile, sorted. Some are versions of other projects
// than Kubernetes.
var versionsWithDigests = sync.OnceValue(func() []kube.Version {
	var all []kube.Version
	for url := range digestsByURL() {
		if version, err := kube.Parse(versionPattern.FindString(url)); err == nil {
			all = append(all, version)
		}
	}
	slices.SortFunc(all, kube.Version.Compare)
	return slices.Compact(all)
})

// BinaryDownload is a binary, or an archive of binaries, for one Kubernetes version and one architecture.
type BinaryDownload struct {
	// Path is the binary's path, or the directory into which an archive is unpacked.
	Path string
	// Extract is ExtractAll to unpack an entire archive, a file name to extract only that file, and empty if the
	// download is the binary itself.
	Extract string
	// URL is empty if the profile has no build for the architecture. Digest is a SHA-256 or SHA-512, or empty if it is
	// unknown.
	URL, Digest string
}

// ExtractAll is the value of BinaryDownload.Extract that unpacks the entire archive.
const ExtractAll = "."

// kubernetesBinaryURLPattern matches the upstream URL of a Kubernetes binary.
var kubernetesBinaryURLPattern = regexp.MustCompile(`^https://dl\.k8s\.io/release/(v[0-9.]+)/bin/linux/([a-z0-9]+)/(kube[a-z]+)$`)

// OrFromReleaseArchive returns p unchanged if its digest is known. Otherwise it returns a download that extracts the
// binary from the Kubernetes release archive, provided that the archive's digest is known and the binary is not
// renamed.
func (p BinaryDownload) OrFromReleaseArchive() BinaryDownload {
	archive := kubernetesBinaryURLPattern.ReplaceAllString(p.URL, "https://dl.k8s.io/$1/kubernetes-node-linux-$2.tar.gz")
	name := path.Base(p.URL)
	if p.Digest == "" && archive != p.URL && digestsByURL()[archive] != "" && path.Base(p.Path) == name {
		return BinaryDownload{Path: path.Dir(p.Path), Extract: "kubernetes/node/bin/" + name, URL: archive, Digest: digestsByURL()[archive]}
	}
	return p
}

// BinaryDownloads returns the binaries that a machine of the given architecture downloads. complete is false if the
// profile has no Kubernetes binaries for the version.
func (p *Profile) BinaryDownloads(version kube.Version, architecture string) (programs []BinaryDownload, complete bool) {
	binaries, complete := p.Binaries.Get(version.String())
	if !complete {
		binaries, complete = p.Binaries.Get(anyVersionKey)
	}
	for _, b := range slices.Concat(p.Programs.Items, binaries.Items) {
		source, _ := b.Sources.Get(architecture)
		programs = append(programs, b.resolveDownload(source, version))
	}
	return programs, complete || !p.Binaries.Set
}

// KeepalivedExtension returns the download of keepalived's system extension for an architecture. Its URL is empty if
// the profile has none.
func (p *Profile) KeepalivedExtension(architecture string) BinaryDownload {
	source, _ := p.Keepalived.Sources.Get(architecture)
	return p.Keepalived.resolveDownload(source, kube.Version{})
}

// resolveDownload returns the download of this binary from a source. It uses the source's sha256 if that is set, and
// Muster's built-in digest otherwise.
func (b Binary) resolveDownload(source Source, version kube.Version) BinaryDownload {
	url := version.Fill(source.URL.V)
	p := BinaryDownload{Path: b.Path.V, URL: url, Digest: digestsByURL()[url]}
	if source.SHA256.Set {
		p.Digest = source.SHA256.V
	}
	if b.Extract.V {
		p.Extract = ExtractAll
	}
	return p
}

// PinnedVersions returns the Kubernetes versions whose binaries have known digests for all of the profile's
// architectures. It is empty for a profile that installs Kubernetes from packages.
func (p *Profile) PinnedVersions() []string {
	var all []string
	for _, e := range p.Binaries.Entries {
		if e.Key != anyVersionKey {
			all = append(all, e.Key)
		}
	}
	general, _ := p.Binaries.Get(anyVersionKey)
	for _, version := range versionsWithDigests() {
		if len(general.Items) > 0 && p.SupportsVersion(version) && !slices.Contains(all, version.String()) &&
			hasDigests(general.Items, version) {
			all = append(all, version.String())
		}
	}
	return all
}

// SupportsVersion reports whether a Kubernetes version is within the profile's range.
func (p *Profile) SupportsVersion(version kube.Version) bool {
	return version.Fits(kube.MinorOf(p.Kubernetes.Min.V), kube.MinorOf(p.Kubernetes.Max.V))
}

func hasDigests(programs []Binary, version kube.Version) bool {
	for _, b := range programs {
		for _, s := range b.Sources.Entries {
			if b.resolveDownload(s.Value, version).OrFromReleaseArchive().Digest == "" {
				return false
			}
		}
	}
	return true
}

// ReportMissingDigests takes a list of upstream Kubernetes releases. For the newest patch of each minor version, it
// returns one message per built-in profile that supports the release but lacks its digests.
func ReportMissingDigests(there []string) []string {
	newest := map[int]kube.Version{}
	for _, text := range there {
		if v, err := kube.Parse(text); err == nil && v.Compare(newest[v.Minor]) > 0 {
			newest[v.Minor] = v
		}
	}
	var lines []string
	for _, name := range Names(Builtin) {
		data, _ := Builtin.ReadFile(name + ".yaml") // Names lists only files that exist
		p := Read(data, name+".yaml", &problem.List{})
		for _, v := range newest {
			if p.Binaries.Set && p.SupportsVersion(v) && !slices.Contains(p.PinnedVersions(), v.String()) {
				lines = append(lines, fmt.Sprintf("%s has no digests of %s: make digests adds them, if a later release lists them already",
					name, v))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
