// Package pin finds what a spec names by URL without a digest, and fetches it to learn the digest.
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

// Missing is a digest that a spec lacks.
type Missing struct {
	// At is the place of the URL in the spec, with the path of the key to write.
	At  problem.At
	URL string
	// Kind says how the digest is written.
	Kind Kind
	// Chart is known for a chart from a registry or repository. URL is then its key in kubernetes.digests.
	Chart spec.ChartRef
	// Outdated are the keys in kubernetes.digests for other versions of it, which the spec does not use.
	Outdated []string
	// field is the key that the URL has next to sha256.
	field string
}

// Kind says how a digest is written.
type Kind int

// The kinds.
const (
	Key      Kind = iota // sha256: DIGEST, next to the URL
	Manifest             // {url: URL, sha256: DIGEST}, in place of the URL
	Chart                // {chart: URL, sha256: DIGEST}, in place of the URL
	Program              // "URL": DIGEST, in kubernetes.digests
)

// Of returns the digests that a spec lacks, in the order of the file. The spec may have errors.
func Of(read *generate.Result) []Missing {
	var all []Missing
	decode.Walk(read.Cluster, func(part decode.Part) bool {
		if part.IsBlock() {
			if m, lacks := ofBlock(part); lacks {
				all = append(all, m)
			}
		}
		return true
	})
	all = append(all, ofDigests(read)...)
	slices.SortStableFunc(all, func(a, b Missing) int {
		return cmp.Or(cmp.Compare(a.At.Line, b.At.Line), cmp.Compare(a.At.Column, b.At.Column))
	})
	return all
}

// ofBlock looks at a block that has a key sha256 next to a key with a URL.
func ofBlock(part decode.Part) (Missing, bool) {
	if _, ours := part.Value.(*spec.Rendezvous); ours { // gen knows the digest of its own program
		return Missing{}, false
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
		return Missing{}, false
	}
	for _, name := range []string{"URL", "Chart", "Source", "File"} {
		source := field(name)
		if !source.Known() || (!strings.HasPrefix(source.V, "http://") && !strings.HasPrefix(source.V, "https://")) {
			continue
		}
		m := Missing{At: source.At, URL: source.V, field: strings.ToLower(name)}
		m.At.Path = decode.JoinPath(part.At.Path, "sha256")
		switch alone := source.Line == part.At.Line && source.Column == part.At.Column; {
		case name == "File":
			m.Kind, m.At.Path = Manifest, part.At.Path
			m.field = "url"
		case name == "Chart" && alone:
			m.Kind, m.At.Path = Chart, part.At.Path
		}
		return m, true
	}
	return Missing{}, false
}

// keyed is something whose digest can be in kubernetes.digests.
type keyed struct {
	Missing
	known bool
}

var anyVersion = regexp.MustCompile(`v?[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?`)

// withoutVersion is the same for all versions of a chart or a program.
func withoutVersion(key string) string {
	if colon := strings.LastIndexByte(key, ':'); colon > strings.LastIndexByte(key, '/') {
		return key[:colon]
	}
	return anyVersion.ReplaceAllString(key, "")
}

// ofDigests returns what kubernetes.digests lacks.
func ofDigests(read *generate.Result) (all []Missing) {
	used := programs(read)
	for _, r := range read.Cluster.Spec.AllReleases() {
		if r.DigestKey() != "" && (!r.Named.Known() || r.Named.IsWellFormed()) {
			used = append(used, keyed{Missing{At: r.VersionAt, URL: r.DigestKey(), Chart: r.Named}, r.SHA256 != ""})
		}
	}
	firstUse := func(key string) int { return slices.IndexFunc(used, func(k keyed) bool { return k.URL == key }) }
	for i, k := range used {
		if k.known || firstUse(k.URL) != i {
			continue
		}
		k.Kind = Program
		k.At.Path = decode.JoinPath("spec.kubernetes.digests", k.URL)
		for _, e := range read.Cluster.Spec.Kubernetes.Digests.Entries {
			if firstUse(e.Key) < 0 && withoutVersion(e.Key) == withoutVersion(k.URL) {
				k.Outdated = append(k.Outdated, e.Key)
			}
		}
		all = append(all, k.Missing)
	}
	return all
}

// programs returns the programs that machines fetch.
func programs(read *generate.Result) (all []keyed) {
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
		fetched, _ := profile.Fetched(version, t.Architecture.V)
		if t.IsControlPlane() && kubernetes.VirtualIP.Set {
			fetched = append(fetched, profile.Extension(t.Architecture.V))
		}
		for _, program := range fetched {
			_, given := kubernetes.Digests.Get(program.URL)
			if program.URL == "" || seen[program.URL] {
				continue
			}
			seen[program.URL] = true
			all = append(all, keyed{Missing{At: at, URL: program.URL}, given || program.OrInRelease().Digest != ""})
		}
	}
	return all
}

// Line is what to write into the spec.
func (m Missing) Line(digest string) string {
	digest = quoted(digest)
	switch m.Kind {
	case Manifest:
		return "{url: " + quoted(urltext.HideLogins(m.URL)) + ", sha256: " + digest + "}"
	case Chart:
		return "{chart: " + quoted(urltext.HideLogins(m.URL)) + ", sha256: " + digest + "}"
	case Program:
		return `"` + m.URL + `": ` + digest
	default:
		return "sha256: " + digest
	}
}

// WriteInto returns a file of the spec with the digest. At has to be a place in that file.
func (m Missing) WriteInto(file []byte, digest string) ([]byte, error) {
	if m.Kind == Program {
		return decode.SetNestedString(file, []string{"spec", "kubernetes", "digests", m.URL}, digest, m.Outdated)
	}
	return decode.AddSiblingEntry(file, strings.TrimSuffix(m.At.Path, ".sha256"), [2]string{m.field, m.URL}, [2]string{"sha256", digest})
}

// quoted returns a text with quotes if YAML would not read it as a text inside braces. A digest may look like a number.
func quoted(text string) string {
	if strings.Trim(text, "0123456789e") == "" || strings.ContainsAny(text, "{}[],#\"' ") {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
	}
	return text
}
