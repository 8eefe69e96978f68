// Package pin finds what a spec names by URL without a digest, and fetches it to learn the digest.
package pin

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/download"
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
	all = append(all, programs(read)...)
	for _, url := range read.Cluster.Spec.UnpinnedCharts() {
		at := read.Cluster.Spec.CNI.VersionAt()
		at.Path = decode.JoinPath("spec.kubernetes.digests", url)
		all = append(all, Missing{At: at, URL: url, Kind: Program})
	}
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
		m := Missing{At: source.At, URL: source.V}
		m.At.Path = decode.JoinPath(part.At.Path, "sha256")
		switch alone := source.Line == part.At.Line && source.Column == part.At.Column; {
		case name == "File":
			m.Kind, m.At.Path = Manifest, part.At.Path
		case name == "Chart" && alone:
			m.Kind, m.At.Path = Chart, part.At.Path
		}
		return m, true
	}
	return Missing{}, false
}

// programs returns the programs of Kubernetes whose digest neither gen nor the spec has.
func programs(read *generate.Result) (all []Missing) {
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
			if program.URL == "" || given || seen[program.URL] || program.OrInRelease().Digest != "" {
				continue
			}
			seen[program.URL] = true
			at.Path = decode.JoinPath("spec.kubernetes.digests", program.URL)
			all = append(all, Missing{At: at, URL: program.URL, Kind: Program})
		}
	}
	return all
}

// Line is what to write into the spec.
func (m Missing) Line(digest string) string {
	digest = quoted(digest)
	switch m.Kind {
	case Manifest:
		return "{url: " + quoted(download.Shown(m.URL)) + ", sha256: " + digest + "}"
	case Chart:
		return "{chart: " + quoted(download.Shown(m.URL)) + ", sha256: " + digest + "}"
	case Program:
		return `"` + m.URL + `": ` + digest
	default:
		return "sha256: " + digest
	}
}

// quoted returns a text with quotes if YAML would not read it as a text inside braces. A digest may look like a number.
func quoted(text string) string {
	if strings.Trim(text, "0123456789e") == "" || strings.ContainsAny(text, "{}[],#\"' ") {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
	}
	return text
}
