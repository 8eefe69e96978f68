// Package pin implements gen pin. It finds the downloads in a spec that have no digest, and fetches them to compute
// their digests. Start reading at FindMissingDigests and Fetcher.FetchDigests.
//
// A chart needs only a registry's manifest or a repository's index, so the package does without Helm's library.
package pin

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/spec"
)

// MissingDigest describes a download that has no digest in the spec.
type MissingDigest struct {
	// At has the line and column of the URL in the spec, and the path of the key to add.
	At  problem.At
	URL string
	// Syntax selects how the digest is written in the spec.
	Syntax DigestSyntax
	// Chart is set for a chart from a registry or repository. URL is then the chart's key in kubernetes.digests.
	Chart spec.ChartRef
	// Outdated lists the unused keys in kubernetes.digests that belong to other versions of the same download.
	Outdated []string
	// urlKey is the YAML key that holds the URL, in the mapping to which sha256 is added.
	urlKey string
}

// DigestSyntax specifies how a digest is written in the spec.
type DigestSyntax int

// These are the ways to write a digest.
const (
	SyntaxSHA256Key       DigestSyntax = iota // sha256: DIGEST, next to the URL
	SyntaxManifestMapping                     // {url: URL, sha256: DIGEST}, in place of the URL
	SyntaxChartMapping                        // {chart: URL, sha256: DIGEST}, in place of the URL
	SyntaxDigestsEntry                        // "URL": DIGEST, in kubernetes.digests
)

// FindMissingDigests returns the downloads that have no digest, in the order of the spec. The spec may have validation
// errors.
func FindMissingDigests(read *generate.Result) []MissingDigest {
	var all []MissingDigest
	decode.Walk(read.Cluster, func(part decode.Part) bool {
		if part.IsBlock() {
			if m, lacks := findMissingInBlock(part); lacks {
				all = append(all, m)
			}
		}
		return true
	})
	all = append(all, findMissingDigestsEntries(read)...)
	slices.SortStableFunc(all, func(a, b MissingDigest) int {
		return cmp.Or(cmp.Compare(a.At.Line, b.At.Line), cmp.Compare(a.At.Column, b.At.Column))
	})
	return all
}

// findMissingInBlock returns a MissingDigest if a block of the spec has an HTTP or HTTPS URL and an unset sha256
// field.
func findMissingInBlock(part decode.Part) (MissingDigest, bool) {
	if _, ours := part.Value.(*spec.Rendezvous); ours { // gen already knows the digest of the rendezvous binary
		return MissingDigest{}, false
	}
	block := reflect.ValueOf(part.Value).Elem()
	field := func(name string) spec.Value[string] {
		if f := block.FieldByName(name); f.IsValid() {
			value, _ := f.Interface().(spec.Value[string])
			return value
		}
		return spec.Value[string]{}
	}
	if _, has := block.Type().FieldByName("SHA256"); !has || field("SHA256").Known() {
		return MissingDigest{}, false
	}
	for _, name := range []string{"URL", "Chart", "Source", "File"} {
		source := field(name)
		if !source.Known() || (!strings.HasPrefix(source.V, "http://") && !strings.HasPrefix(source.V, "https://")) {
			continue
		}
		m := MissingDigest{At: source.At, URL: source.V, urlKey: strings.ToLower(name)}
		m.At.Path = decode.JoinPath(part.At.Path, "sha256")
		switch alone := source.Line == part.At.Line && source.Column == part.At.Column; {
		case name == "File":
			m.Syntax, m.At.Path = SyntaxManifestMapping, part.At.Path
			m.urlKey = "url"
		case name == "Chart" && alone:
			m.Syntax, m.At.Path = SyntaxChartMapping, part.At.Path
		}
		return m, true
	}
	return MissingDigest{}, false
}

// digestsEntry is a chart or binary whose digest can be set in kubernetes.digests.
type digestsEntry struct {
	MissingDigest
	hasDigest bool
}

var versionPattern = regexp.MustCompile(`v?[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?`)

// stripVersion removes the version from a kubernetes.digests key, so that all versions of a chart or binary compare
// equal.
func stripVersion(key string) string {
	if colon := strings.LastIndexByte(key, ':'); colon > strings.LastIndexByte(key, '/') {
		return key[:colon]
	}
	return versionPattern.ReplaceAllString(key, "")
}

// findMissingDigestsEntries returns the charts and binaries that need an entry in kubernetes.digests.
func findMissingDigestsEntries(read *generate.Result) (all []MissingDigest) {
	used := downloadedBinaries(read)
	for _, r := range read.Cluster.Spec.AllReleases() {
		if r.DigestKey() != "" && (!r.Named.Known() || r.Named.IsWellFormed()) {
			used = append(used, digestsEntry{MissingDigest{At: r.VersionAt, URL: r.DigestKey(), Chart: r.Named}, r.SHA256 != ""})
		}
	}
	firstUse := func(key string) int { return slices.IndexFunc(used, func(k digestsEntry) bool { return k.URL == key }) }
	for i, k := range used {
		if k.hasDigest || firstUse(k.URL) != i {
			continue
		}
		k.Syntax = SyntaxDigestsEntry
		k.At.Path = decode.JoinPath("spec.kubernetes.digests", k.URL)
		for _, e := range read.Cluster.Spec.Kubernetes.Digests.Entries {
			if firstUse(e.Key) < 0 && stripVersion(e.Key) == stripVersion(k.URL) {
				k.Outdated = append(k.Outdated, e.Key)
			}
		}
		all = append(all, k.MissingDigest)
	}
	return all
}

// downloadedBinaries returns the binaries that the machines download.
func downloadedBinaries(read *generate.Result) (all []digestsEntry) {
	kubernetes := read.Cluster.Spec.Kubernetes
	version, err := kube.Parse(kubernetes.Version.V)
	if err != nil {
		return nil
	}
	at := kubernetes.Version.At
	if !at.Known() {
		at = read.Cluster.Spec.At
	}
	seen := map[string]bool{}
	for _, t := range read.Cluster.Targets() {
		profile := read.Input.Profiles[t.Profile.V]
		if profile == nil || t.Packages.Preinstalled.V {
			continue
		}
		fetched, _ := profile.BinaryDownloads(version, t.Architecture.V)
		if t.IsControlPlane() && kubernetes.VirtualIP.Set {
			fetched = append(fetched, profile.KeepalivedExtension(t.Architecture.V))
		}
		for _, program := range fetched {
			_, given := kubernetes.Digests.Get(program.URL)
			if program.URL == "" || seen[program.URL] {
				continue
			}
			seen[program.URL] = true
			all = append(all, digestsEntry{MissingDigest{At: at, URL: program.URL}, given || program.OrFromReleaseArchive().Digest != ""})
		}
	}
	return all
}

// FormatYAML returns the YAML text that adds the digest to the spec.
func (m MissingDigest) FormatYAML(digest string) string {
	digest = quoteIfNeeded(digest)
	switch m.Syntax {
	case SyntaxManifestMapping:
		return "{url: " + quoteIfNeeded(urltext.HideLogins(m.URL)) + ", sha256: " + digest + "}"
	case SyntaxChartMapping:
		return "{chart: " + quoteIfNeeded(urltext.HideLogins(m.URL)) + ", sha256: " + digest + "}"
	case SyntaxDigestsEntry:
		return `"` + m.URL + `": ` + digest
	default:
		return "sha256: " + digest
	}
}

// InsertIntoSpec returns the contents of a spec file with the digest added. m.At must be a position in that file.
func (m MissingDigest) InsertIntoSpec(file []byte, digest string) ([]byte, error) {
	if m.Syntax == SyntaxDigestsEntry {
		return decode.SetNestedString(file, []string{"spec", "kubernetes", "digests", m.URL}, digest, m.Outdated)
	}
	return decode.AddSiblingEntry(file, strings.TrimSuffix(m.At.Path, ".sha256"), [2]string{m.urlKey, m.URL}, [2]string{"sha256", digest})
}

// quoteIfNeeded quotes a text that YAML would not parse as a string in a flow mapping, such as a digest that looks
// like a number.
func quoteIfNeeded(text string) string {
	if strings.Trim(text, "0123456789e") == "" || strings.ContainsAny(text, "{}[],#\"' ") {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
	}
	return text
}
