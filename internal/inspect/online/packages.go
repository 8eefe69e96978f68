package online

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/node"
)

// packageSource is an apt or yum repository that a machine uses, together with the result of reading it.
type packageSource struct {
	at problem.At
	// rawURL is the URL as written in the machine's configuration. url has variables expanded and credentials added.
	rawURL, url string
	// suite and components are set only for apt.
	suite      string
	components []string
	// keys are the paths of the source's keys on the machine. A signed source without keys uses the keys in the OS
	// image.
	keys   []string
	signed bool

	packages []packageEntry
	// refusal is the reason why the machine cannot use the source. packages may be filled even if it is set.
	refusal error
	advice  string
	// incomplete is true if gen could not read all package lists of the source.
	incomplete bool
}

func (s *packageSource) description() string {
	return "the package source " + strings.TrimSpace(urltext.Hide(s.url)+" "+strings.Trim(s.suite, "./"))
}

// sourcePosition returns the position in the spec of a package source that one of the machine's files defines.
func (m *machineCheck) sourcePosition(f node.File, address string) problem.At {
	if slices.Contains(m.userFilePaths(f.Path), f.Path) {
		return f.At
	}
	return m.positionInSpec(address)
}

// packageEntry is one entry in a repository's package list.
type packageEntry struct {
	name, version, architecture string
	// epoch and release are set only for rpm packages.
	epoch, release string
	provides       []string
	// path is the package file's path relative to the source's URL. headerSize is the number of bytes at the start of
	// an rpm file that hold the signature and the signed header.
	path       string
	headerSize int64
	// digest and size describe the package file. digest is empty if the list has no strong one.
	digest string
	size   int64
	// relations are a deb package's Depends, Pre-Depends and Recommends, or the capabilities that an rpm package
	// requires or recommends. isBase is true if every Debian system has the package.
	relations []string
	isBase    bool
}

// packageCandidate is a package together with the source that provides it.
type packageCandidate struct {
	packageEntry
	from *packageSource
}

// packageManager holds the functions that differ between apt and yum.
type packageManager struct {
	// sources returns the package sources that the machine's files configure.
	sources func(*machineCheck) []*packageSource
	// read fills in the packages of a source. An error applies to the whole source.
	read func(*machineCheck, context.Context, *packageSource, map[string]*keyFile) error
	// matches reports whether a package satisfies a package name as it is written in a spec or profile.
	matches func(p packageEntry, written string) bool
	// check verifies that the package's file exists and, for rpm, that its signature is valid.
	check func(*machineCheck, context.Context, packageCandidate, map[string]*keyFile) error
}

var packageManagers = map[string]packageManager{
	"apt": {(*machineCheck).aptSources, (*machineCheck).readAptSource, matchesDeb, (*machineCheck).checkDeb},
	"yum": {(*machineCheck).yumSources, (*machineCheck).readYumSource, matchesRPM, (*machineCheck).checkRPM},
}

// packageCheck holds the state for checking one machine's packages.
type packageCheck struct {
	*machineCheck
	packageManager
	keys map[string]*keyFile
	all  []*packageSource
}

func (m *machineCheck) checkPackages(ctx context.Context) {
	manager, has := packageManagers[m.Profile.Packages.Manager.V]
	if !has || m.Target.Packages.Preinstalled.V {
		return
	}
	c := packageCheck{machineCheck: m, packageManager: manager, keys: m.fetchKeyFiles(ctx), all: manager.sources(m)}
	forEachParallel(c.all, func(s *packageSource) { c.readSource(ctx, s) })
	wanted := m.wantedPackages()
	for _, s := range c.all {
		c.reportSource(s, wanted)
	}
	forEachParallel(wanted, func(written string) { c.checkPackage(ctx, written) })

	elsewhere := slices.DeleteFunc(wanted, func(written string) bool {
		return len(c.findCandidates(written)) > 0 || c.shouldBeInFetchedSources(written)
	})
	for _, name := range decode.Strings(m.Target.Packages.Extra) {
		if strings.HasPrefix(name, "@") {
			elsewhere = append(elsewhere, name)
		}
	}
	if len(elsewhere) > 0 {
		slices.Sort(elsewhere)
		m.reportNotChecked(m.profilePosition(), "%s, because gen does not know the package sources of the machine's image",
			strings.Join(slices.Compact(elsewhere), ", "))
	}
}

// wantedPackages returns the packages of the first boot, as they are written.
func (m *machineCheck) wantedPackages() []string {
	return slices.Concat(m.settings["PACKAGES_BASE"], m.settings["PACKAGES_RUNTIME"], m.settings["PACKAGES_KUBERNETES"],
		m.settings["PACKAGES_EXTRA"])
}

func (c packageCheck) readSource(ctx context.Context, s *packageSource) {
	if strings.Contains(urltext.Hide(s.url), "$") || !hasAnyPrefix(s.url, "http://", "https://") {
		s.incomplete = true
		c.reportNotChecked(s.at, "%s, because only the machine knows where that is", s.description())
		return
	}
	err := c.read(c.machineCheck, ctx, s, c.keys)
	switch {
	case errors.Is(err, errTooLarge):
		s.incomplete = true
		c.reportNotChecked(s.at, "the packages in %s, because their list has more than %d MiB", s.description(), c.MaxListSize>>20)
	case isInconclusive(err):
		s.incomplete = true
		c.reportFailure(finding{s.at, impactUncertain, s.description(), ""}, err)
	case err != nil:
		s.refusal = err
		s.advice = "correct its URL or the version of Kubernetes, or fill the mirror"
	case s.refusal == nil:
		c.recordVerified(artifactSource, s.description())
	}
}

// reportSource reports a source that the machine cannot use, or a vendor source that has none of the wanted packages.
// apt skips an unusable source, so that is fatal only if no other source has the Kubernetes packages.
func (c packageCheck) reportSource(s *packageSource, wanted []string) {
	if s.refusal != nil && !errors.Is(s.refusal, errKeyUnavailable) {
		g := finding{s.at, impactDegraded, s.description(), s.advice}
		for _, written := range c.settings["PACKAGES_KUBERNETES"] {
			offers := c.findCandidates(written)
			isHere := slices.ContainsFunc(offers, func(o packageCandidate) bool { return o.from == s })
			if (isHere || len(offers) == 0) && !slices.ContainsFunc(offers, packageCandidate.isUsable) && c.hasReadAllSources() {
				g.impact = impactFatal
			}
		}
		c.reportFailure(g, s.refusal)
	}
	if s.refusal != nil || s.incomplete || !c.isVendorSource(s) {
		return
	}
	for _, written := range wanted {
		name, _ := c.Profile.Packages.ParseName(written)
		if slices.ContainsFunc(s.packages, func(p packageEntry) bool { return c.matches(p, name) }) {
			return
		}
	}
	c.reportFinding(finding{s.at, impactUncertain, s.description() + " has none of the machine's packages for " + c.Target.Architecture.V,
		"they may have moved: add a source with the same name under packages.repositories"})
}

// isVendorSource reports whether the profile adds a source for specific packages, as opposed to a repository of the OS
// itself.
func (c packageCheck) isVendorSource(s *packageSource) bool {
	for _, r := range c.Profile.Packages.Repositories.Items {
		if c.Version.Fill(r.BaseURL.V) == s.rawURL {
			return !r.File.Set && !c.Profile.IsImageSource(r.Name.V)
		}
	}
	return false
}

// isUsable reports whether the machine can use the candidate's source. It also returns true if the check was
// inconclusive.
func (o packageCandidate) isUsable() bool {
	return o.from.refusal == nil || isInconclusive(o.from.refusal)
}

func (c packageCheck) findCandidates(written string) (all []packageCandidate) {
	for _, s := range c.all {
		for _, p := range s.packages {
			if c.matches(p, written) {
				all = append(all, packageCandidate{p, s})
			}
		}
	}
	return all
}

// hasReadAllSources reports whether gen has read every package source that the spec configures for the machine.
func (c packageCheck) hasReadAllSources() bool {
	own := slices.DeleteFunc(c.userFilePaths(packageManagerPaths...), func(file string) bool {
		return hasAnyPrefix(file, "/etc/apt/keyrings/", "/etc/apt/trusted.gpg.d/", aptAuthConfPath)
	})
	return len(own) == 0 && !slices.ContainsFunc(c.all, func(s *packageSource) bool { return s.incomplete })
}

// isOnlyInConfiguredSources reports whether a package cannot come from the OS image's default sources. That is the
// case if these sources are disabled, or if it is a Kubernetes package.
func (c packageCheck) isOnlyInConfiguredSources(written string) bool {
	if strings.HasPrefix(written, "/") { // a file path, which yum resolves with lists that gen does not read
		return false
	}
	return len(c.settings["SOURCES_OFF"]) > 0 || (len(c.all) > 0 && slices.Contains(c.settings["PACKAGES_KUBERNETES"], written))
}

// shouldBeInFetchedSources reports whether a package should be available from the sources that gen has read.
func (c packageCheck) shouldBeInFetchedSources(written string) bool {
	name, _ := c.Profile.Packages.ParseName(written)
	return c.isOnlyInConfiguredSources(written) || len(c.findCandidates(name)) > 0
}

func (c packageCheck) checkPackage(ctx context.Context, written string) {
	_, hasVersion := c.Profile.Packages.ParseName(written)
	g := finding{c.packagePosition(written), impactUncertain, "the package " + written, "fill the mirror, or use an available version"}
	switch {
	case slices.Contains(c.settings["PACKAGES_KUBERNETES"], written) && c.hasReadAllSources():
		g.impact = impactFatal
	case c.isOnlyInConfiguredSources(written) && hasVersion && c.hasReadAllSources():
		g.impact = impactDegraded // the package may be preinstalled in the OS image
	}
	offers := c.findCandidates(written)
	if len(offers) == 0 {
		c.reportMissingPackage(written, g)
		return
	}
	offers = slices.DeleteFunc(offers, func(o packageCandidate) bool {
		return !o.isUsable() &&
			!errors.Is(o.from.refusal, errKeyUnavailable)
	})
	if len(offers) == 0 { // reportSource has already reported the unusable sources
		return
	}
	if len(offers) > 1 { // the machine may install a different candidate
		g.impact = min(g.impact, impactDegraded)
	}
	slices.SortStableFunc(offers, func(a, b packageCandidate) int { return comparePackageVersions(a.packageEntry, b.packageEntry) })
	newest := offers[len(offers)-1]
	switch err := c.packageManager.check(c.machineCheck, ctx, newest, c.keys); {
	case errors.Is(err, errKeyUnavailable):
	case err != nil:
		g.subject += " in " + newest.from.description()
		g.advice = adviceRenewKey
		if errors.Is(err, errNotFound) {
			g.advice = "it is in the source's list, so copy its file to the mirror"
		}
		c.reportFailure(g, err)
	default:
		c.recordVerified(artifactPackage, written+" "+c.Target.Architecture.V)
	}
}

func (c packageCheck) reportMissingPackage(written string, g finding) {
	name, _ := c.Profile.Packages.ParseName(written)
	others := c.findCandidates(name)
	isSilent := func(s *packageSource) bool { return len(s.packages) == 0 && (s.incomplete || s.refusal != nil) }
	if !c.shouldBeInFetchedSources(written) || (len(others) == 0 && slices.ContainsFunc(c.all, isSilent)) {
		return // a notice or the source's error already covers this package
	}
	g.subject = fmt.Sprintf("no package source that gen has read has %s for %s", written, c.Target.Architecture.V)
	if len(others) == 0 {
		g.advice = "correct its name, or add it or its source, unless the machine's image has it"
		c.reportFinding(g)
		return
	}
	newest := slices.MaxFunc(others, func(a, b packageCandidate) int { return comparePackageVersions(a.packageEntry, b.packageEntry) })
	g.subject += fmt.Sprintf("; the newest version in %s is %s", urltext.Hide(newest.from.url), newest.version)
	g.advice = "use an available version"
	c.reportFinding(g)
}

func (m *machineCheck) packagePosition(written string) problem.At {
	for _, extra := range m.Target.Packages.Extra.Items {
		if extra.V == written {
			return extra.At
		}
	}
	if slices.Contains(m.settings["PACKAGES_KUBERNETES"], written) {
		return m.versionPosition()
	}
	return m.profilePosition()
}

// comparePackageVersions orders packages by the numbers in their versions. This only approximates the order of dpkg
// and rpm, which is enough to choose the package to check or to mention in a message.
func comparePackageVersions(a, b packageEntry) int {
	numbers := func(p packageEntry) []string {
		return strings.FieldsFunc(p.version+"-"+p.release, func(r rune) bool { return r < '0' || r > '9' })
	}
	return slices.CompareFunc(numbers(a), numbers(b), func(x, y string) int {
		if len(x) != len(y) {
			return len(x) - len(y)
		}
		return strings.Compare(x, y)
	})
}

// packageListCacheKey is the memoize key of a parsed package list.
type packageListCacheKey struct {
	route networkSettings
	url   string
}

// maxDecompressedListSize limits a decompressed package list, in bytes. It is larger than any real list.
const maxDecompressedListSize = 1 << 30

// fetchPackageList downloads, decompresses and parses a package list. The extension of name selects the compression
// format. digest may be empty.
func (m *machineCheck) fetchPackageList(ctx context.Context, address, name, digest string,
	parse func(io.Reader) ([]packageEntry, error)) ([]packageEntry, error) {
	return memoize(m.checkRun, packageListCacheKey{m.route, address}, func() ([]packageEntry, error) {
		data, err := m.fetchFile(ctx, m.route, address, m.MaxListSize)
		if err != nil {
			return nil, fmt.Errorf("its list %s: %w", name, err)
		}
		if digest != "" && !hasDigest(data, digest) {
			return nil, inconclusiveErrorf("its list %s does not have the digest in its index, as while a mirror is being updated", name)
		}
		text, err := newDecompressor(name, bytes.NewReader(data))
		if err != nil {
			return nil, inconclusiveErrorf("gen cannot unpack its list %s: %w", name, err)
		}
		defer func() { _ = text.Close() }() // closing a reader cannot lose data
		packages, err := parse(io.LimitReader(contextReader{ctx, text}, maxDecompressedListSize))
		if err != nil {
			return nil, inconclusiveErrorf("gen cannot read its list %s: %w", name, err)
		}
		return packages, nil
	})
}

// contextReader is a reader that fails once its context is done, so that parsing a large list respects the check's
// timeout.
type contextReader struct {
	ctx  context.Context
	from io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}

func newDecompressor(name string, from io.Reader) (io.ReadCloser, error) {
	switch path.Ext(name) {
	case ".gz":
		return gzip.NewReader(from)
	case ".bz2":
		return io.NopCloser(bzip2.NewReader(from)), nil
	case ".xz":
		text, err := xz.NewReader(from)
		return io.NopCloser(text), err
	case ".zst":
		text, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return text.IOReadCloser(), nil
	}
	return io.NopCloser(from), nil
}

func addLoginToURL(address, user, password string) string {
	u, err := url.Parse(address)
	if err != nil || u.User != nil || user == "" {
		return address
	}
	u.User = url.UserPassword(user, password)
	return u.String()
}

func lookUpKeyFiles(paths []string, keys map[string]*keyFile) (files []*keyFile) {
	for _, file := range paths {
		files = append(files, keys[file])
	}
	return files
}

// matchesGlob reports whether a text matches a shell glob pattern.
func matchesGlob(pattern, text string) bool {
	matches, _ := path.Match(pattern, text) // an invalid pattern matches nothing
	return matches
}
