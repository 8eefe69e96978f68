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

// everyVersion is the key of binaries for versions that have no key of their own.
const everyVersion = "v{version}"

// digestList has a line for each program or archive, as sha256sum or sha512sum writes it, with the address in the place of a file's name.
// `make digests` adds to it.
//
//go:embed digests.txt
var digestList string

// digests are those of digestList, by address.
var digests = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(digestList) {
		digest, url, _ := strings.Cut(strings.TrimSpace(line), "  ")
		all[url] = digest
	}
	return all
})

// release finds versions in addresses.
var release = regexp.MustCompile(`v[0-9]+\.[0-9]+\.[0-9]+\b`)

// releases are all versions that the list of digests names, sorted. Not all of them are Kubernetes' own.
var releases = sync.OnceValue(func() []kube.Version {
	var all []kube.Version
	for url := range digests() {
		if version, err := kube.Parse(release.FindString(url)); err == nil {
			all = append(all, version)
		}
	}
	slices.SortFunc(all, kube.Version.Compare)
	return slices.Compact(all)
})

// Program is a program, or an archive of programs, for one version of Kubernetes and one architecture.
type Program struct {
	// Path is the program's path, or the folder that an archive is unpacked into.
	Path string
	// Extract is Whole for an archive, the name of one file in it if machines take only that, and empty for a program itself.
	Extract string
	// URL is empty if the profile has no build for the architecture. Digest is a SHA-256 or SHA-512, and empty if none is known.
	URL, Digest string
}

// Whole says that all of an archive is unpacked.
const Whole = "."

// ofKubernetes matches the address of one of Kubernetes' programs.
var ofKubernetes = regexp.MustCompile(`^https://dl\.k8s\.io/release/(v[0-9.]+)/bin/linux/([a-z0-9]+)/(kube[a-z]+)$`)

// OrInRelease returns the program as it is if its digest is known. Otherwise it returns the program out of the archive of its release, if
// the digest of that is known and the program keeps its name.
func (p Program) OrInRelease() Program {
	archive := ofKubernetes.ReplaceAllString(p.URL, "https://dl.k8s.io/$1/kubernetes-node-linux-$2.tar.gz")
	name := path.Base(p.URL)
	if p.Digest == "" && archive != p.URL && digests()[archive] != "" && path.Base(p.Path) == name {
		return Program{Path: path.Dir(p.Path), Extract: "kubernetes/node/bin/" + name, URL: archive, Digest: digests()[archive]}
	}
	return p
}

// Fetched are the programs that a machine of an architecture fetches. Without Kubernetes' own, which the profile may not have for the
// version, they are not complete.
func (p *Profile) Fetched(version kube.Version, architecture string) (programs []Program, complete bool) {
	binaries, complete := p.Binaries.Get(version.String())
	if !complete {
		binaries, complete = p.Binaries.Get(everyVersion)
	}
	for _, b := range slices.Concat(p.Programs.Items, binaries.Items) {
		source, _ := b.Sources.Get(architecture)
		programs = append(programs, b.program(source, version))
	}
	return programs, complete || !p.Binaries.Set
}

// Extension is the system extension with keepalived for an architecture. Its URL is empty if the profile has none.
func (p *Profile) Extension(architecture string) Program {
	source, _ := p.Keepalived.Sources.Get(architecture)
	return p.Keepalived.program(source, kube.Version{})
}

// program is what a machine fetches from a source. Its digest is the source's own one, or the one that Muster supports.
func (b Binary) program(source Source, version kube.Version) Program {
	url := version.Fill(source.URL.V)
	p := Program{Path: b.Path.V, URL: url, Digest: digests()[url]}
	if source.SHA256.Set {
		p.Digest = source.SHA256.V
	}
	if b.Extract.V {
		p.Extract = Whole
	}
	return p
}

// Pinned are the versions of Kubernetes whose programs the profile fetches with a digest that is known for every architecture. It is
// empty for a profile with packages.
func (p *Profile) Pinned() []string {
	var all []string
	for _, e := range p.Binaries.Entries {
		if e.Key != everyVersion {
			all = append(all, e.Key)
		}
	}
	general, _ := p.Binaries.Get(everyVersion)
	for _, version := range releases() {
		if len(general.Items) > 0 && p.Fits(version) && !slices.Contains(all, version.String()) && hasDigests(general.Items, version) {
			all = append(all, version.String())
		}
	}
	return all
}

// Fits reports whether a version of Kubernetes is in the range of the profile.
func (p *Profile) Fits(version kube.Version) bool {
	return version.Fits(kube.MinorOf(p.Kubernetes.Min.V), kube.MinorOf(p.Kubernetes.Max.V))
}

func hasDigests(programs []Binary, version kube.Version) bool {
	for _, b := range programs {
		for _, s := range b.Sources.Entries {
			if b.program(s.Value, version).OrInRelease().Digest == "" {
				return false
			}
		}
	}
	return true
}

// WithoutDigests returns a line for each newest patch among the releases that there are which a built-in profile fits, and cannot fetch
// since its digests are not known.
func WithoutDigests(there []string) []string {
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
			if p.Binaries.Set && p.Fits(v) && !slices.Contains(p.Pinned(), v.String()) {
				lines = append(lines, fmt.Sprintf("%s has no digests of %s: make digests adds them, if a later release lists them already",
					name, v))
			}
		}
	}
	slices.Sort(lines)
	return lines
}
