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

// anyVersionKey is the key of binaries for versions that have no key of their own.
const anyVersionKey = "v{version}"

// digestsFile has a line for each program or archive, as sha256sum or sha512sum writes it, with the address in the place of a file's name.
// `make digests` adds to it.
//
//go:embed digests.txt
var digestsFile string

// digestsByURL are those of digestsFile, by address.
var digestsByURL = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(digestsFile) {
		digest, url, _ := strings.Cut(strings.TrimSpace(line), "  ")
		all[url] = digest
	}
	return all
})

// versionPattern finds versions in addresses.
var versionPattern = regexp.MustCompile(`v[0-9]+\.[0-9]+\.[0-9]+\b`)

// versionsWithDigests are all versions that the list of digests names, sorted. Not all of them are Kubernetes' own.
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

// BinaryDownload is a program, or an archive of programs, for one version of Kubernetes and one architecture.
type BinaryDownload struct {
	// Path is the program's path, or the folder that an archive is unpacked into.
	Path string
	// Extract is Whole for an archive, the name of one file in it if machines take only that, and empty for a program itself.
	Extract string
	// URL is empty if the profile has no build for the architecture. Digest is a SHA-256 or SHA-512, and empty if none is known.
	URL, Digest string
}

// ExtractAll says that all of an archive is unpacked.
const ExtractAll = "."

// kubernetesBinaryURLPattern matches the address of one of Kubernetes' programs.
var kubernetesBinaryURLPattern = regexp.MustCompile(`^https://dl\.k8s\.io/release/(v[0-9.]+)/bin/linux/([a-z0-9]+)/(kube[a-z]+)$`)

// OrFromReleaseArchive returns the program as it is if its digest is known. Otherwise it returns the program out of
// the archive of its release, if
// the digest of that is known and the program keeps its name.
func (p BinaryDownload) OrFromReleaseArchive() BinaryDownload {
	archive := kubernetesBinaryURLPattern.ReplaceAllString(p.URL, "https://dl.k8s.io/$1/kubernetes-node-linux-$2.tar.gz")
	name := path.Base(p.URL)
	if p.Digest == "" && archive != p.URL && digestsByURL()[archive] != "" && path.Base(p.Path) == name {
		return BinaryDownload{Path: path.Dir(p.Path), Extract: "kubernetes/node/bin/" + name, URL: archive, Digest: digestsByURL()[archive]}
	}
	return p
}

// BinaryDownloads are the programs that a machine of an architecture fetches. Without Kubernetes' own, which the
// profile may not have for the
// version, they are not complete.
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

// KeepalivedExtension is the system extension with keepalived for an architecture. Its URL is empty if the profile has none.
func (p *Profile) KeepalivedExtension(architecture string) BinaryDownload {
	source, _ := p.Keepalived.Sources.Get(architecture)
	return p.Keepalived.resolveDownload(source, kube.Version{})
}

// resolveDownload is what a machine fetches from a source. Its digest is the source's own one, or the one that Muster supports.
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

// PinnedVersions are the versions of Kubernetes whose programs the profile fetches with a digest that is known for
// every architecture. It is
// empty for a profile with packages.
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

// SupportsVersion reports whether a version of Kubernetes is in the range of the profile.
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

// ReportMissingDigests returns a line for each newest patch among the releases that there are which a built-in profile
// fits, and cannot fetch
// since its digests are not known.
func ReportMissingDigests(there []string) []string {
	newest := map[int]kube.Version{}
	for _, text := range there {
		if v, err := kube.Parse(text); err == nil && v.Compare(newest[v.Minor]) > 0 {
			newest[v.Minor] = v
		}
	}
	var lines []string
	for _, name := range Names(Builtin) {
		data, _ := Builtin.ReadFile(name + ".yaml") // it is there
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
