package apply

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
)

// downloadQuery asks a machine whether its mirrors have the packages, files and images that it would download.
// templates/scripts/missing-downloads.sh answers the query.
type downloadQuery struct {
	script string
	// titles has a display name for each item of the script's arrays. The names contain no URLs, because a URL may be
	// signed.
	titles map[string][]string
	answer string
}

var sourceFilePattern = regexp.MustCompile(
	`^/etc/(apt/(sources\.list|preferences|apt\.conf)\.d|dnf/vars|yum\.repos\.d|containerd/certs\.d)/`)

// packageSourceVariables returns the script variables from which a machine builds a temporary copy of the spec's package
// sources and mirrors.
func (b *jobBuilder) packageSourceVariables(m *comparedMachine) map[string][]string {
	j := b.newJob(m)
	j.addDownloadSources()
	arrays := map[string][]string{"manager": {m.packageManager()}}
	for _, file := range pick.Where(j.Variables["file_paths"], sourceFilePattern.MatchString) {
		arrays["source_paths"] = append(arrays["source_paths"], file)
		arrays["source_texts"] = append(arrays["source_texts"], string(m.Files[file].Contents))
	}
	return arrays
}

func (b *jobBuilder) newDownloadQuery(m *comparedMachine) *downloadQuery {
	needs := b.downloadJob(m).Variables
	q := &downloadQuery{titles: map[string][]string{}}
	arrays := b.packageSourceVariables(m)
	ask := func(array, item, title string) {
		arrays[array] = append(arrays[array], item)
		q.titles[array] = append(q.titles[array], title)
	}
	if !m.AddsOrRemovesOSMirror() { // the query would use the machine's present sources
		for _, name := range needs["packages"] {
			ask("packages", name, "the package "+name)
		}
	}
	urls := slices.Concat(needs["BINARY_URLS"], needs["urls"])
	archives := m.AddedItems("IMAGE_SHA256")
	for _, row := range m.Conf.Rows("IMAGE_SHA256", "IMAGE_URLS") {
		if row[1] != "" && slices.Contains(archives, row[0]) {
			urls = append(urls, row[1])
		}
	}
	for _, address := range urls {
		ask("urls", address, "the file "+urlFileName(address))
	}
	// Do not query images if a new image archive may contain them, or if the query would use an outdated proxy.
	if len(archives) == 0 && !m.HasEffect(change.EffectHTTPProxy) {
		for _, image := range needs["images"] {
			ask("images", image, "the image "+image)
		}
	}
	q.script = session.FormatBashArrays(arrays)
	return q
}

// urlFileName returns the last element of a URL's path.
func urlFileName(address string) string {
	address, _, _ = strings.Cut(address, "?")
	return path.Base(address[strings.LastIndex(address, "@")+1:])
}

// checkMissingDownloads refuses the run if a mirror lacks a package, file or image. Among machines with identical
// downloads, only one queries its mirrors. The download phase later runs on every machine.
func (in *preflight) checkMissingDownloads(ctx context.Context) error {
	var askers []*comparedMachine
	inquiries := map[*comparedMachine]*downloadQuery{}
	asked := map[string]bool{}
	for _, m := range pick.Where(in.machines, in.jobs.hasDownloads) {
		q := in.jobs.newDownloadQuery(m)
		if key := m.Object.Status.NodeInfo.Architecture + q.script; len(q.titles) > 0 && !asked[key] {
			asked[key] = true
			inquiries[m] = q
			askers = append(askers, m)
		}
	}
	err := session.InParallel(func(ctx context.Context, m *comparedMachine) error {
		in.Progressf("  %s: asking its mirrors", m.Name)
		seen, err := in.Call(ctx, m.Node, 0, m.diskFloorAssignment()+inquiries[m].script+"missing_downloads", nil)
		inquiries[m].answer = seen["missing_downloads"]
		if err != nil {
			inquiries[m].answer = "failed"
			in.Progressf("  %s: %v", m.Name, err)
		}
		return context.Cause(ctx)
	})(ctx, askers)
	for _, m := range askers {
		if lacks := inquiries[m].listItemsWithVerdict("lacks"); lacks != "" {
			in.plan.Refusals.Addf(code.DownloadMissing, m.Name, "its mirrors and sources lack %s: %s, or correct the spec", lacks,
				in.fillAdvice())
		}
		if unknown := inquiries[m].listItemsWithVerdict("unknown"); unknown != "" {
			in.plan.Warnings.Addf(code.DownloadUnverified, m.Name,
				"only the download, which comes before any change, can show whether it gets %s", unknown)
		}
	}
	return err
}

func (in *preflight) fillAdvice() string {
	if in.Spec.Cluster.Spec.Mirror.Known() {
		return "run " + in.Hints.Command("mirror", "-update") +
			", with -also image:NAME for an image that stays missing, and copy the directory"
	}
	return "copy what gen list prints there"
}

// listItemsWithVerdict returns the titles of the items with the given verdict, separated by commas. If the query has
// failed, every item is "unknown".
func (q *downloadQuery) listItemsWithVerdict(verdict string) string {
	var titles []string
	for _, array := range []string{"packages", "urls", "images"} {
		for i, title := range q.titles[array] {
			if strings.Contains(q.answer, fmt.Sprintln(verdict, array, i)) || (q.answer == "failed" && verdict == "unknown") {
				titles = append(titles, title)
			}
		}
	}
	return strings.Join(titles, ", ")
}
