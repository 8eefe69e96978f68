package online

import (
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"

	"muster/internal/download/repository"
	"muster/internal/node"
)

func (m *machineCheck) aptSources() (all []*packageSource) {
	architecture := strings.NewReplacer("$(ARCH)", m.Target.Architecture.V)
	for _, f := range m.filesWithPrefix("/etc/apt/sources.list") {
		for _, written := range repository.ParseAptSources(f.Path, string(f.Contents)) {
			all = append(all, &packageSource{at: m.sourcePosition(f, written.URL), rawURL: written.URL,
				url:   m.withAptLogin(architecture.Replace(written.URL)),
				suite: architecture.Replace(written.Suite), components: written.Components,
				signed: written.Trusted != "yes", keys: strings.Fields(strings.ReplaceAll(written.SignedBy, ",", " "))})
		}
	}
	return all
}

// aptAuthConfPath is the path of apt's credentials file (see apt_auth.conf(5)), and a prefix of the auth.conf.d
// directory.
const aptAuthConfPath = "/etc/apt/auth.conf"

// withAptLogin adds the credentials of the first matching auth.conf entry to a URL. An entry without a scheme matches
// only https.
func (m *machineCheck) withAptLogin(address string) string {
	files := m.filesWithPrefix(aptAuthConfPath)
	slices.SortFunc(files, func(a, b node.File) int { return strings.Compare(a.Path, b.Path) })
	for _, f := range files {
		words := strings.Fields(string(f.Contents))
		for i, word := range words {
			if word != "machine" || !authEntryMatchesURL(itemOrEmpty(words, i+1), address) {
				continue
			}
			values := map[string]string{}
			for at := i + 2; at < len(words) && words[at] != "machine"; at += 2 {
				values[words[at]] = itemOrEmpty(words, at+1)
			}
			return addLoginToURL(address, values["login"], values["password"])
		}
	}
	return address
}

func authEntryMatchesURL(machine, address string) bool {
	if !strings.Contains(machine, "://") {
		machine = "https://" + machine
	}
	entry, errEntry := url.Parse(machine)
	u, err := url.Parse(address)
	if errEntry != nil || err != nil {
		return false
	}
	isServer := entry.Scheme == u.Scheme && (entry.Host == u.Host || entry.Host == u.Hostname())
	return isServer && strings.HasPrefix(u.Path+"/", entry.Path)
}

// aptListPaths returns the URL of the directory with a source's Release file, and the paths of the package lists in it.
func (m *machineCheck) aptListPaths(s *packageSource) (dirURL string, lists []string) {
	if strings.HasSuffix(s.suite, "/") {
		return joinURL(s.url, escapePackagePath(s.suite)), []string{"Packages"}
	}
	for _, component := range s.components {
		lists = append(lists, repository.ListPath(component, m.Target.Architecture.V), repository.ListPath(component, "all"))
	}
	return joinURL(s.url, "dists/"+escapePackagePath(s.suite)), lists
}

func (m *machineCheck) readAptSource(ctx context.Context, s *packageSource, keys map[string]*keyFile) error {
	dirURL, lists := m.aptListPaths(s)
	walker := repository.Walker{
		IsAbsent: func(err error) bool { return errors.Is(err, errNotFound) },
		IsFinal:  isNoAnswer, // like apt, it tries the next file after any HTTP error response
		ReadIndexFile: func(path string) ([]byte, error) {
			return m.fetchFile(ctx, m.route, joinURL(dirURL, path), maxMetadataSize)
		},
		ReadList: func(list repository.ListCopy) error {
			if list.Size > m.MaxListSize {
				return errTooLarge
			}
			packages, err := m.fetchPackageList(ctx, joinURL(dirURL, list.Path), list.Name, list.Digest(), parseAptPackages)
			m.addDebsForArchitecture(s, packages)
			return err
		},
	}
	index, err := walker.Index(s.signed)
	if errors.Is(err, repository.ErrNotClearsigned) {
		return inconclusiveError{err}
	}
	if err != nil {
		return err
	}
	m.verifyAptRelease(s, index, keys)
	return walker.Lists(index.Release, lists...)
}

func (m *machineCheck) addDebsForArchitecture(s *packageSource, packages []packageEntry) {
	for _, p := range packages {
		if p.architecture == m.Target.Architecture.V || p.architecture == "all" {
			s.packages = append(s.packages, p)
		}
	}
}

// verifyAptRelease sets s.refusal if apt would reject the source's Release file because it has expired or has a bad
// signature.
func (m *machineCheck) verifyAptRelease(s *packageSource, index repository.Index, keys map[string]*keyFile) {
	// Air-gapped machines accept an expired index.
	if !m.result.Cluster.Spec.AirGapped.Known() && !index.ValidUntil.IsZero() && m.Now.After(index.ValidUntil) {
		s.refusal = inconclusiveErrorf("its index was valid until %s, so apt refuses it if the machine's clock is set",
			formatDate(index.ValidUntil))
		s.advice = "update the mirror"
	}
	if !s.signed {
		return
	}
	files := lookUpKeyFiles(s.keys, keys)
	if len(files) == 0 || slices.Contains(files, nil) {
		m.reportNotChecked(s.at, "the signature of %s, because its key is not under gpgKeys", s.description())
		return
	}
	if err := m.verifyWithKeyFiles(files, index.Text, index.Signature); err != nil {
		s.refusal = err
		s.advice = adviceRenewKey
	}
}

func parseAptPackages(from io.Reader) (all []packageEntry, err error) {
	for deb, err := range repository.Debs(from) {
		if err != nil {
			return nil, err
		}
		all = append(all, packageEntry{name: deb.Name, version: deb.Version, architecture: deb.Architecture, provides: deb.Provides,
			path: deb.Path, digest: deb.Digest(), size: deb.Size, relations: deb.Relations,
			isBase: deb.Priority == "required" || deb.Priority == "important"})
	}
	return all, nil
}

// matchesDeb reports whether a package matches a request of the form NAME, NAME:ARCHITECTURE, NAME=VERSION or
// NAME/RELEASE.
func matchesDeb(p packageEntry, written string) bool {
	name, version, hasVersion := strings.Cut(written, "=")
	name, _, _ = strings.Cut(name, "/")
	name, _, _ = strings.Cut(name, ":")
	if hasVersion {
		return p.name == name && matchesGlob(version, p.version)
	}
	return p.name == name || slices.Contains(p.provides, name)
}

func (m *machineCheck) checkDeb(ctx context.Context, o packageCandidate, _ map[string]*keyFile) error {
	return m.checkURLExists(ctx, m.route, joinURL(o.from.url, escapePackagePath(o.path)))
}
