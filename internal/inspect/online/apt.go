package online

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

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

// aptReleaseIndex is the parsed Release or InRelease file of an apt source.
type aptReleaseIndex struct {
	repository.Release
	text, signature []byte
}

// aptListPaths returns the URL of the directory with a source's Release file, and the paths of the package lists in it.
func (m *machineCheck) aptListPaths(s *packageSource) (dirURL string, lists []string) {
	if strings.HasSuffix(s.suite, "/") {
		return joinURL(s.url, escapePackagePath(s.suite)), []string{"Packages"}
	}
	for _, component := range s.components {
		lists = append(lists, component+"/binary-"+m.Target.Architecture.V+"/Packages", component+"/binary-all/Packages")
	}
	return joinURL(s.url, "dists/"+escapePackagePath(s.suite)), lists
}

func (m *machineCheck) readAptSource(ctx context.Context, s *packageSource, keys map[string]*keyFile) error {
	dirURL, lists := m.aptListPaths(s)
	index, err := m.fetchAptRelease(ctx, dirURL, s.signed)
	if errors.Is(err, errNotFound) && !s.signed {
		return m.readListsWithoutRelease(ctx, s, dirURL, lists)
	}
	if err != nil {
		return err
	}
	m.verifyAptRelease(s, index, keys)
	if len(index.Lists) == 0 {
		return m.readListsWithoutRelease(ctx, s, dirURL, lists)
	}
	for _, list := range lists {
		packages, err := m.readIndexedPackageList(ctx, dirURL, list, index)
		if err != nil {
			return err
		}
		m.addDebsForArchitecture(s, packages)
	}
	return nil
}

func (m *machineCheck) addDebsForArchitecture(s *packageSource, packages []packageEntry) {
	for _, p := range packages {
		if p.architecture == m.Target.Architecture.V || p.architecture == "all" {
			s.packages = append(s.packages, p)
		}
	}
}

// fetchAptRelease fetches InRelease. Like apt, it falls back to Release and Release.gpg after any HTTP error response.
func (m *machineCheck) fetchAptRelease(ctx context.Context, dirURL string, signed bool) (index aptReleaseIndex, err error) {
	data, err := m.fetchFile(ctx, m.route, joinURL(dirURL, "InRelease"), maxMetadataSize)
	if isNoAnswer(err) {
		return index, err
	}
	if err == nil {
		block, _ := clearsign.Decode(data)
		if block == nil {
			return index, inconclusiveErrorf("its InRelease is no signed text")
		}
		index = parseAptRelease(block.Bytes)
		index.signature, _ = io.ReadAll(block.ArmoredSignature.Body) // a truncated signature fails verification later
		return index, nil
	}
	data, err = m.fetchFile(ctx, m.route, joinURL(dirURL, "Release"), maxMetadataSize)
	if err != nil {
		return index, fmt.Errorf("its InRelease or Release: %w", err)
	}
	index = parseAptRelease(data)
	if !signed {
		return index, nil
	}
	index.signature, err = m.fetchFile(ctx, m.route, joinURL(dirURL, "Release.gpg"), maxMetadataSize)
	if err != nil {
		return index, fmt.Errorf("its signature, InRelease or Release.gpg: %w", err)
	}
	return index, nil
}

func parseAptRelease(text []byte) aptReleaseIndex {
	return aptReleaseIndex{Release: repository.ParseRelease(text), text: text}
}

// verifyAptRelease sets s.refusal if apt would reject the source's Release file because it has expired or has a bad
// signature.
func (m *machineCheck) verifyAptRelease(s *packageSource, index aptReleaseIndex, keys map[string]*keyFile) {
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
	if err := m.verifyWithKeyFiles(files, index.text, index.signature); err != nil {
		s.refusal = err
		s.advice = adviceRenewKey
	}
}

// compressionSuffixes are the possible file extensions of a package list, ordered from the fastest to read to the
// slowest.
var compressionSuffixes = []string{".gz", ".xz", ".zst", ".bz2", ""}

// readIndexedPackageList reads a package list in the first compression format that the Release file lists and the
// server has. It returns no packages if the Release file does not mention the list.
func (m *machineCheck) readIndexedPackageList(ctx context.Context, dirURL, list string, index aptReleaseIndex) (packages []packageEntry,
	err error) {
	for _, suffix := range compressionSuffixes {
		name := list + suffix
		file, isListed := index.Lists[name]
		if !isListed {
			continue
		}
		if file.Size > m.MaxListSize {
			err = errTooLarge
			continue
		}
		paths := []string{name}
		if index.ByHash {
			paths = []string{path.Join(path.Dir(name), "by-hash", file.Algorithm(), file.Digest()), name}
		}
		for _, at := range paths {
			packages, failure := m.fetchPackageList(ctx, joinURL(dirURL, at), name, file.Digest(), parseAptPackages)
			if failure == nil || isNoAnswer(failure) {
				return packages, failure
			}
			// "Not found" is the least useful error, because Release files often list formats that the server lacks.
			if err == nil || errors.Is(err, errNotFound) {
				err = failure
			}
		}
	}
	return nil, err
}

// readListsWithoutRelease reads the package lists of a source that has no Release file. apt accepts such a source if
// it does not check signatures.
func (m *machineCheck) readListsWithoutRelease(ctx context.Context, s *packageSource, dirURL string, lists []string) (err error) {
	for _, list := range lists {
		if strings.Contains(list, "/binary-all/") {
			continue
		}
		for _, suffix := range compressionSuffixes {
			var packages []packageEntry
			packages, err = m.fetchPackageList(ctx, joinURL(dirURL, list+suffix), list+suffix, "", parseAptPackages)
			m.addDebsForArchitecture(s, packages)
			if !errors.Is(err, errNotFound) {
				break
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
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
