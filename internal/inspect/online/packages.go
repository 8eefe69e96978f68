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
)

// source is a package source of a machine, and what its server has said.
type source struct {
	at problem.At
	// written is the URL as the machine's file has it, and url has the values of its variables, and its login.
	written, url string
	// suite and components are for apt.
	suite      string
	components []string
	// keys are the paths of its keys on the machine. If there is none and it is signed, the image has them.
	keys   []string
	signed bool

	packages []pkg
	// refusal says why the machine cannot use it. Its packages may be known nevertheless.
	refusal error
	instead string
	// unread is true if it may have more packages.
	unread bool
}

func (s *source) name() string {
	return "the package source " + strings.TrimSpace(urltext.Hide(s.url)+" "+strings.Trim(s.suite, "./"))
}

// pkg is a package in a list.
type pkg struct {
	name, version, architecture string
	// epoch and release are for rpm.
	epoch, release string
	provides       []string
	// path leads from the source's URL to the file. Its first headers bytes have an rpm's signature and what that signs.
	path    string
	headers int64
}

// offer is a package at a source.
type offer struct {
	pkg
	from *source
}

// manager is what differs between apt and yum.
type manager struct {
	// sources returns those in the machine's files.
	sources func(*machine) []*source
	// read fills in the packages. Its error is that of the whole source.
	read func(*machine, context.Context, *source, map[string]*keyFile) error
	// matches reports whether a package is one that the manager takes for what a spec or profile writes.
	matches func(p pkg, written string) bool
	// check looks at the package's file.
	check func(*machine, context.Context, offer, map[string]*keyFile) error
}

var managers = map[string]manager{
	"apt": {(*machine).aptSources, (*machine).readApt, matchesDeb, (*machine).checkDeb},
	"yum": {(*machine).yumSources, (*machine).readYum, matchesRPM, (*machine).checkRPM},
}

// packageCheck is the check of one machine's packages.
type packageCheck struct {
	*machine
	manager
	keys map[string]*keyFile
	all  []*source
}

func (m *machine) checkPackages(ctx context.Context) {
	manager, has := managers[m.Profile.Packages.Manager.V]
	if !has || m.Target.Packages.Preinstalled.V {
		return
	}
	c := packageCheck{machine: m, manager: manager, keys: m.keyFiles(ctx), all: manager.sources(m)}
	each(c.all, func(s *source) { c.readSource(ctx, s) })
	var wanted []string
	for _, list := range []string{"PACKAGES_BASE", "PACKAGES_RUNTIME", "PACKAGES_KUBERNETES", "PACKAGES_EXTRA"} {
		wanted = append(wanted, m.settings[list]...)
	}
	for _, s := range c.all {
		c.reportSource(s, wanted)
	}
	each(wanted, func(written string) { c.checkPackage(ctx, written) })

	elsewhere := slices.DeleteFunc(wanted, func(written string) bool { return len(c.offers(written)) > 0 || c.isExpected(written) })
	for _, name := range decode.Strings(m.Target.Packages.Extra) {
		if strings.HasPrefix(name, "@") {
			elsewhere = append(elsewhere, name)
		}
	}
	if len(elsewhere) > 0 {
		slices.Sort(elsewhere)
		m.cannotCheck(m.profileAt(), "%s, because gen does not know the package sources of the machine's image",
			strings.Join(slices.Compact(elsewhere), ", "))
	}
}

func (c packageCheck) readSource(ctx context.Context, s *source) {
	if strings.Contains(urltext.Hide(s.url), "$") || !hasPrefix(s.url, "http://", "https://") {
		s.unread = true
		c.cannotCheck(s.at, "%s, because only the machine knows where that is", s.name())
		return
	}
	err := c.read(c.machine, ctx, s, c.keys)
	switch {
	case errors.Is(err, errTooLarge):
		s.unread = true
		c.cannotCheck(s.at, "the packages in %s, because their list has more than %d MiB", s.name(), c.List>>20)
	case isUnknown(err):
		s.unread = true
		c.failed(gap{s.at, likely, s.name(), ""}, err)
	case err != nil:
		s.refusal = err
		s.instead = "correct its URL or the version of Kubernetes, or fill the mirror"
	case s.refusal == nil:
		c.found(goodSource, s.name())
	}
}

// reportSource reports why the machine cannot use a source. apt goes on without it, unless Kubernetes is only there.
func (c packageCheck) reportSource(s *source, wanted []string) {
	if s.refusal != nil && !errors.Is(s.refusal, errNoKeys) {
		g := gap{s.at, harmful, s.name(), s.instead}
		for _, written := range c.settings["PACKAGES_KUBERNETES"] {
			offers := c.offers(written)
			isHere := slices.ContainsFunc(offers, func(o offer) bool { return o.from == s })
			if (isHere || len(offers) == 0) && !slices.ContainsFunc(offers, offer.isUsable) && c.knowsSources() {
				g.weight = fatal
			}
		}
		c.failed(g, s.refusal)
	}
	if s.refusal != nil || s.unread || !c.isVendors(s) {
		return
	}
	for _, written := range wanted {
		name, _ := c.Profile.Packages.NameOf(written)
		if slices.ContainsFunc(s.packages, func(p pkg) bool { return c.matches(p, name) }) {
			return
		}
	}
	c.lacks(gap{s.at, likely, s.name() + " has none of the machine's packages for " + c.Target.Architecture.V,
		"they may have moved: add a source with the same name under packages.repositories"})
}

// isVendors reports whether the profile has a source for the sake of its own packages, and not as a part of the system.
func (c packageCheck) isVendors(s *source) bool {
	for _, r := range c.Profile.Packages.Repositories.Items {
		if c.Version.Fill(r.BaseURL.V) == s.written {
			return !r.File.Set && !c.Profile.IsImageSource(r.Name.V)
		}
	}
	return false
}

// isUsable is also true if gen does not know whether the machine can use the source.
func (o offer) isUsable() bool { return o.from.refusal == nil || isUnknown(o.from.refusal) }

func (c packageCheck) offers(written string) (all []offer) {
	for _, s := range c.all {
		for _, p := range s.packages {
			if c.matches(p, written) {
				all = append(all, offer{p, s})
			}
		}
	}
	return all
}

// knowsSources reports whether gen has read all sources that the spec gives the machine.
func (c packageCheck) knowsSources() bool {
	own := slices.DeleteFunc(c.ownFiles(packageFolders...), func(file string) bool {
		return hasPrefix(file, "/etc/apt/keyrings/", "/etc/apt/trusted.gpg.d/", aptLogins)
	})
	return len(own) == 0 && !slices.ContainsFunc(c.all, func(s *source) bool { return s.unread })
}

// isOnlyHere reports whether no source of the image can have a package: they are switched off, or it is one of Kubernetes.
func (c packageCheck) isOnlyHere(written string) bool {
	if strings.HasPrefix(written, "/") { // a file, for which yum reads other lists
		return false
	}
	return len(c.settings["SOURCES_OFF"]) > 0 || (len(c.all) > 0 && slices.Contains(c.settings["PACKAGES_KUBERNETES"], written))
}

// isExpected reports whether a package should be in the sources that gen knows.
func (c packageCheck) isExpected(written string) bool {
	name, _ := c.Profile.Packages.NameOf(written)
	return c.isOnlyHere(written) || len(c.offers(name)) > 0
}

func (c packageCheck) checkPackage(ctx context.Context, written string) {
	_, hasVersion := c.Profile.Packages.NameOf(written)
	g := gap{c.placeOfPackage(written), likely, "the package " + written, "fill the mirror, or use an available version"}
	switch {
	case slices.Contains(c.settings["PACKAGES_KUBERNETES"], written) && c.knowsSources():
		g.weight = fatal
	case c.isOnlyHere(written) && hasVersion && c.knowsSources():
		g.weight = harmful // the image may have it installed
	}
	offers := c.offers(written)
	if len(offers) == 0 {
		c.reportMissing(written, g)
		return
	}
	offers = slices.DeleteFunc(offers, func(o offer) bool { return !o.isUsable() && !errors.Is(o.from.refusal, errNoKeys) })
	if len(offers) == 0 { // that is reported with the sources
		return
	}
	if len(offers) > 1 { // the machine may take another one
		g.weight = min(g.weight, harmful)
	}
	slices.SortStableFunc(offers, func(a, b offer) int { return compareOffers(a.pkg, b.pkg) })
	newest := offers[len(offers)-1]
	switch err := c.manager.check(c.machine, ctx, newest, c.keys); {
	case errors.Is(err, errNoKeys):
	case err != nil:
		g.what += " in " + newest.from.name()
		g.instead = renewKey
		if errors.Is(err, errMissing) {
			g.instead = "it is in the source's list, so copy its file to the mirror"
		}
		c.failed(g, err)
	default:
		c.found(goodPackage, written+" "+c.Target.Architecture.V)
	}
}

func (c packageCheck) reportMissing(written string, g gap) {
	name, _ := c.Profile.Packages.NameOf(written)
	others := c.offers(name)
	isSilent := func(s *source) bool { return len(s.packages) == 0 && (s.unread || s.refusal != nil) }
	if !c.isExpected(written) || (len(others) == 0 && slices.ContainsFunc(c.all, isSilent)) {
		return // a notice or the source's own problem says so
	}
	g.what = fmt.Sprintf("no package source that gen has read has %s for %s", written, c.Target.Architecture.V)
	if len(others) == 0 {
		g.instead = "correct its name, or add it or its source, unless the machine's image has it"
		c.lacks(g)
		return
	}
	newest := slices.MaxFunc(others, func(a, b offer) int { return compareOffers(a.pkg, b.pkg) })
	g.what += fmt.Sprintf("; the newest version in %s is %s", urltext.Hide(newest.from.url), newest.version)
	g.instead = "use an available version"
	c.lacks(g)
}

func (m *machine) placeOfPackage(written string) problem.At {
	for _, extra := range m.Target.Packages.Extra.Items {
		if extra.V == written {
			return extra.At
		}
	}
	if slices.Contains(m.settings["PACKAGES_KUBERNETES"], written) {
		return m.versionAt()
	}
	return m.profileAt()
}

// compareOffers orders packages by the numbers in their versions. That is not exactly the order of dpkg or rpm, and only
// chooses the one to look at or to name.
func compareOffers(a, b pkg) int {
	numbers := func(p pkg) []string {
		return strings.FieldsFunc(p.version+"-"+p.release, func(r rune) bool { return r < '0' || r > '9' })
	}
	return slices.CompareFunc(numbers(a), numbers(b), func(x, y string) int {
		if len(x) != len(y) {
			return len(x) - len(y)
		}
		return strings.Compare(x, y)
	})
}

// listKey names a parsed list of packages.
type listKey struct {
	route route
	url   string
}

// unpackedSize is more than any real list has.
const unpackedSize = 1 << 30

// readList fetches a list of packages. name has the ending of its compression. digest may be empty.
func (m *machine) readList(ctx context.Context, address, name, digest string, parse func(io.Reader) ([]pkg, error)) ([]pkg, error) {
	return once(m.run, listKey{m.route, address}, func() ([]pkg, error) {
		data, err := m.get(ctx, m.route, address, m.List)
		if err != nil {
			return nil, fmt.Errorf("its list %s: %w", name, err)
		}
		if digest != "" && !hasDigest(data, digest) {
			return nil, doubtf("its list %s does not have the digest in its index, as while a mirror is being updated", name)
		}
		text, err := unpack(name, bytes.NewReader(data))
		if err != nil {
			return nil, doubtf("gen cannot unpack its list %s: %w", name, err)
		}
		defer func() { _ = text.Close() }() // it was only read
		packages, err := parse(io.LimitReader(whileAlive{ctx, text}, unpackedSize))
		if err != nil {
			return nil, doubtf("gen cannot read its list %s: %w", name, err)
		}
		return packages, nil
	})
}

// whileAlive ends a long reading with the check's time.
type whileAlive struct {
	ctx  context.Context
	from io.Reader
}

func (r whileAlive) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.from.Read(p)
}

func unpack(name string, from io.Reader) (io.ReadCloser, error) {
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

func withLogin(address, user, password string) string {
	u, err := url.Parse(address)
	if err != nil || u.User != nil || user == "" {
		return address
	}
	u.User = url.UserPassword(user, password)
	return u.String()
}

func keysAt(paths []string, keys map[string]*keyFile) (files []*keyFile) {
	for _, file := range paths {
		files = append(files, keys[file])
	}
	return files
}

// fits reports whether a text fits a pattern of the shell.
func fits(pattern, text string) bool {
	matches, _ := path.Match(pattern, text) // a wrong pattern fits nothing
	return matches
}
