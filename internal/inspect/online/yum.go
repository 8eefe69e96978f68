package online

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"muster/internal/download/repository"
	"muster/internal/plan/mirror"
)

func (m *machineCheck) yumSources() (all []*packageSource) {
	architecture := mirror.RPMArchitectures[m.Target.Architecture.V]
	variables := strings.NewReplacer("$basearch", architecture, "${basearch}", architecture, "$arch", architecture, "${arch}", architecture)
	for _, f := range m.filesWithPrefix("/etc/yum.repos.d/") {
		for _, written := range repository.ParseYumSources(string(f.Contents)) {
			address := itemOrEmpty(written.URLs("baseurl"), 0)
			if address == "" {
				continue
			}
			s := &packageSource{at: m.sourcePosition(f, address), rawURL: address, signed: written.Options["gpgcheck"] == "1",
				url: addLoginToURL(variables.Replace(address), written.Options["username"], written.Options["password"])}
			for _, key := range written.URLs("gpgkey") {
				s.keys = append(s.keys, strings.TrimPrefix(key, "file://"))
			}
			all = append(all, s)
		}
	}
	return all
}

type yumLocation struct {
	Href string `xml:"href,attr"`
}

// repomd is the parsed repomd.xml, the index of a yum repository.
type repomd struct {
	Data []struct {
		Type     string      `xml:"type,attr"`
		Checksum string      `xml:"checksum"`
		Location yumLocation `xml:"location"`
		Size     int64       `xml:"size"`
	} `xml:"data"`
}

func (m *machineCheck) readYumSource(ctx context.Context, s *packageSource, keys map[string]*keyFile) error {
	text, err := m.fetchFile(ctx, m.route, joinURL(s.url, "repodata/repomd.xml"), maxMetadataSize)
	if err != nil {
		return fmt.Errorf("its repodata/repomd.xml: %w", err)
	}
	var index repomd
	if err := xml.Unmarshal(text, &index); err != nil {
		return inconclusiveErrorf("gen cannot read its repomd.xml: %w", err)
	}
	m.checkRepomdSignature(ctx, s, text, lookUpKeyFiles(s.keys, keys))
	for _, list := range index.Data {
		if list.Type != "primary" {
			continue
		}
		if list.Size > m.MaxListSize {
			return errTooLarge
		}
		digest := strongDigest(list.Checksum)
		packages, err := m.fetchPackageList(ctx, joinURL(s.url, list.Location.Href), list.Location.Href, digest, parsePrimaryXML)
		for _, p := range packages {
			if p.architecture == mirror.RPMArchitectures[m.Target.Architecture.V] || p.architecture == "noarch" {
				s.packages = append(s.packages, p)
			}
		}
		return err
	}
	return inconclusiveErrorf("its repomd.xml names no list of packages")
}

// strongDigest returns a SHA-256 or SHA-512 digest unchanged, and "" for the SHA-1 checksums of old repositories.
func strongDigest(checksum string) string {
	if len(checksum) != 64 && len(checksum) != 128 {
		return ""
	}
	return checksum
}

// checkRepomdSignature verifies the signature of repomd.xml. A bad signature is only a notice. The machines verify
// only package signatures, because mirrors often have a missing or stale signature for repomd.xml.
func (m *machineCheck) checkRepomdSignature(ctx context.Context, s *packageSource, text []byte, keys []*keyFile) {
	if !s.signed {
		return
	}
	signature, err := m.fetchFile(ctx, m.route, joinURL(s.url, "repodata/repomd.xml.asc"), maxMetadataSize)
	if isNoAnswer(err) {
		m.reportFailure(finding{at: s.at, subject: "the signature of " + s.description()}, err)
	}
	if err != nil {
		return
	}
	if err := m.verifyWithKeyFiles(keys, text, signature); err != nil && !errors.Is(err, errKeyUnavailable) {
		m.reportNotChecked(s.at, "whether the repomd.xml of %s is authentic: %v; the machines verify only the packages", s.description(),
			err)
	}
}

// primaryXMLPackage is a package entry in a yum repository's primary.xml.
type primaryXMLPackage struct {
	Name    string `xml:"name"`
	Arch    string `xml:"arch"`
	Version struct {
		Epoch   string `xml:"epoch,attr"`
		Version string `xml:"ver,attr"`
		Release string `xml:"rel,attr"`
	} `xml:"version"`
	Checksum string `xml:"checksum"`
	Size     struct {
		Package int64 `xml:"package,attr"`
	} `xml:"size"`
	Location yumLocation `xml:"location"`
	Headers  struct {
		End int64 `xml:"end,attr"`
	} `xml:"format>header-range"`
	Provides   []rpmCapability `xml:"format>provides>entry"`
	Requires   []rpmCapability `xml:"format>requires>entry"`
	Recommends []rpmCapability `xml:"format>recommends>entry"`
	Files      []string        `xml:"format>file"`
}

type rpmCapability struct {
	Name string `xml:"name,attr"`
}

func parsePrimaryXML(from io.Reader) (all []packageEntry, err error) {
	for decoder := xml.NewDecoder(from); ; {
		token, err := decoder.Token()
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		start, is := token.(xml.StartElement)
		if !is || start.Name.Local != "package" {
			continue
		}
		var listed primaryXMLPackage
		if err := decoder.DecodeElement(&listed, &start); err != nil {
			return nil, err
		}
		p := packageEntry{name: listed.Name, architecture: listed.Arch, epoch: cmp.Or(listed.Version.Epoch, "0"),
			version: listed.Version.Version,
			release: listed.Version.Release, path: listed.Location.Href, headerSize: listed.Headers.End, provides: listed.Files,
			digest: strongDigest(listed.Checksum), size: listed.Size.Package}
		for _, provided := range listed.Provides {
			p.provides = append(p.provides, provided.Name)
		}
		for _, needed := range slices.Concat(listed.Requires, listed.Recommends) {
			p.relations = append(p.relations, needed.Name)
		}
		all = append(all, p)
	}
}

// matchesRPM reports whether a package matches a requested name. It accepts the same forms as find_missing in
// templates/scripts/yum.sh.
func matchesRPM(p packageEntry, written string) bool {
	if slices.Contains(p.provides, written) {
		return true
	}
	if !strings.Contains(written, p.name) && !strings.ContainsAny(written, "*?[") {
		return false
	}
	for _, version := range []string{"", "-" + p.version, "-" + p.version + "-" + p.release, "-" + p.epoch + ":" + p.version,
		"-" + p.epoch + ":" + p.version + "-" + p.release} {
		form := p.name + version
		if matchesGlob(written, form) || matchesGlob(written, form+"."+p.architecture) ||
			matchesGlob(written, p.epoch+":"+form+"."+p.architecture) {
			return true
		}
	}
	return false
}

// checkRPM downloads the headers at the start of an rpm package, and verifies their signature. Like rpm, it accepts a
// signature from any key that the machine has imported.
func (m *machineCheck) checkRPM(ctx context.Context, o packageCandidate, keys map[string]*keyFile) error {
	address := joinURL(o.from.url, escapePackagePath(o.path))
	if !o.from.signed {
		return m.checkURLExists(ctx, m.route, address)
	}
	a, err := m.fetchPrefix(ctx, m.route, address, min(cmp.Or(max(o.headerSize, 0), maxSmallFileSize), maxMetadataSize))
	if err := cmp.Or(err, a.captivePortalError()); err != nil {
		return err
	}
	header, signature, err := extractRPMHeaderAndSignature(a.body)
	if err != nil {
		return err
	}
	files := lookUpKeyFiles(slices.Concat(slices.Sorted(maps.Keys(keys)), o.from.keys), keys)
	if len(o.from.keys) == 0 {
		files = append(files, nil)
	}
	return m.verifyWithKeyFiles(files, header, signature)
}

// These constants describe the layout of an rpm file and the tags of its signature header. Source: "RPM V4 Package
// format" in the rpm manual.
const (
	rpmLeadSize, rpmHeaderIntroSize, rpmIndexEntrySize = 96, 16, 16
	rpmHeaderMagic                                     = "\x8e\xad\xe8\x01"
	rpmTagDSA, rpmTagRSA                               = 267, 268
)

// extractRPMHeaderAndSignature returns the main header of an rpm package, and the header's OpenPGP signature.
func extractRPMHeaderAndSignature(file []byte) (header, signature []byte, err error) {
	unreadable := inconclusiveErrorf("gen cannot read its headers")
	first, entries := readRPMHeader(file, rpmLeadSize)
	if first == nil {
		return nil, nil, unreadable
	}
	header, _ = readRPMHeader(file, rpmLeadSize+(len(first)+7)/8*8)
	if header == nil {
		return nil, nil, unreadable
	}
	store := first[rpmHeaderIntroSize+entries*rpmIndexEntrySize:]
	for entry := range slices.Chunk(first[rpmHeaderIntroSize:rpmHeaderIntroSize+entries*rpmIndexEntrySize], rpmIndexEntrySize) {
		tag := binary.BigEndian.Uint32(entry)
		begin := int64(binary.BigEndian.Uint32(entry[8:]))
		end := begin + int64(binary.BigEndian.Uint32(entry[12:]))
		if (tag == rpmTagRSA || tag == rpmTagDSA) && end <= int64(len(store)) {
			return header, store[begin:end], nil
		}
	}
	return nil, nil, inconclusiveErrorf("its header has no signature that gen knows")
}

// readRPMHeader returns the rpm header at an offset and its number of index entries, or nil if the header is invalid
// or truncated.
func readRPMHeader(file []byte, at int) (header []byte, entries int) {
	if at+rpmHeaderIntroSize > len(file) || string(file[at:at+len(rpmHeaderMagic)]) != rpmHeaderMagic {
		return nil, 0
	}
	count := int64(binary.BigEndian.Uint32(file[at+8:]))
	size := rpmHeaderIntroSize + count*rpmIndexEntrySize + int64(binary.BigEndian.Uint32(file[at+12:]))
	if size > int64(len(file)-at) {
		return nil, 0
	}
	return file[at : at+int(size)], int(count)
}
