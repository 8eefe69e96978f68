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

	"muster/internal/plan/mirror"
)

func (m *machine) yumSources() (all []*source) {
	architecture := mirror.RPMArchitectures[m.Target.Architecture.V]
	variables := strings.NewReplacer("$basearch", architecture, "${basearch}", architecture, "$arch", architecture, "${arch}", architecture)
	for _, f := range m.filesIn("/etc/yum.repos.d/") {
		for section := range strings.SplitSeq(string(f.Contents), "\n[") {
			values := map[string]string{}
			for line := range strings.Lines(section) {
				name, value, _ := strings.Cut(line, "=")
				values[strings.TrimSpace(name)] = strings.TrimSpace(value)
			}
			written, _, _ := strings.Cut(values["baseurl"], " ")
			if written == "" || values["enabled"] == "0" {
				continue
			}
			s := &source{at: m.placeOf(written), written: written, url: variables.Replace(written), signed: values["gpgcheck"] == "1",
				keys: strings.Fields(strings.ReplaceAll(values["gpgkey"], "file://", ""))}
			s.url = withLogin(s.url, values["username"], values["password"])
			if slices.Contains(m.ownFiles(f.Path), f.Path) {
				s.at = f.At
			}
			all = append(all, s)
		}
	}
	return all
}

type location struct {
	Href string `xml:"href,attr"`
}

// repomd is the index of a yum source.
type repomd struct {
	Data []struct {
		Type     string   `xml:"type,attr"`
		Checksum string   `xml:"checksum"`
		Location location `xml:"location"`
		Size     int64    `xml:"size"`
	} `xml:"data"`
}

func (m *machine) readYum(ctx context.Context, s *source, keys map[string]*keyFile) error {
	text, err := m.get(ctx, m.route, below(s.url, "repodata/repomd.xml"), documentSize)
	if err != nil {
		return fmt.Errorf("its repodata/repomd.xml: %w", err)
	}
	var index repomd
	if err := xml.Unmarshal(text, &index); err != nil {
		return doubtf("gen cannot read its repomd.xml: %w", err)
	}
	m.checkRepomd(ctx, s, text, keysAt(s.keys, keys))
	for _, list := range index.Data {
		if list.Type != "primary" {
			continue
		}
		if list.Size > m.List {
			return errTooLarge
		}
		digest := list.Checksum
		if len(digest) != 64 && len(digest) != 128 { // old sources have SHA-1
			digest = ""
		}
		packages, err := m.readList(ctx, below(s.url, list.Location.Href), list.Location.Href, digest, parsePrimary)
		for _, p := range packages {
			if p.architecture == mirror.RPMArchitectures[m.Target.Architecture.V] || p.architecture == "noarch" {
				s.packages = append(s.packages, p)
			}
		}
		return err
	}
	return doubtf("its repomd.xml names no list of packages")
}

// checkRepomd looks at the signature of the index. The machines check only those of the packages, because mirrors often
// have none for the index, or an old one. So one that does not fit is a notice.
func (m *machine) checkRepomd(ctx context.Context, s *source, text []byte, keys []*keyFile) {
	if !s.signed {
		return
	}
	signature, err := m.get(ctx, m.route, below(s.url, "repodata/repomd.xml.asc"), documentSize)
	if isSilence(err) {
		m.failed(gap{at: s.at, what: "the signature of " + s.name()}, err)
	}
	if err != nil {
		return
	}
	if err := m.verifyWith(keys, text, signature); err != nil && !errors.Is(err, errNoKeys) {
		m.cannotCheck(s.at, "whether the repomd.xml of %s is authentic: %v; the machines verify only the packages", s.name(), err)
	}
}

// primaryPackage is a package in primary.xml.
type primaryPackage struct {
	Name    string `xml:"name"`
	Arch    string `xml:"arch"`
	Version struct {
		Epoch   string `xml:"epoch,attr"`
		Version string `xml:"ver,attr"`
		Release string `xml:"rel,attr"`
	} `xml:"version"`
	Location location `xml:"location"`
	Headers  struct {
		End int64 `xml:"end,attr"`
	} `xml:"format>header-range"`
	Provides []struct {
		Name string `xml:"name,attr"`
	} `xml:"format>provides>entry"`
	Files []string `xml:"format>file"`
}

func parsePrimary(from io.Reader) (all []pkg, err error) {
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
		var listed primaryPackage
		if err := decoder.DecodeElement(&listed, &start); err != nil {
			return nil, err
		}
		p := pkg{name: listed.Name, architecture: listed.Arch, epoch: cmp.Or(listed.Version.Epoch, "0"), version: listed.Version.Version,
			release: listed.Version.Release, path: listed.Location.Href, headers: listed.Headers.End, provides: listed.Files}
		for _, provided := range listed.Provides {
			p.provides = append(p.provides, provided.Name)
		}
		all = append(all, p)
	}
}

// matchesRPM knows the forms of find_missing in templates/scripts/yum.sh.
func matchesRPM(p pkg, written string) bool {
	if slices.Contains(p.provides, written) {
		return true
	}
	if !strings.Contains(written, p.name) && !strings.ContainsAny(written, "*?[") {
		return false
	}
	for _, version := range []string{"", "-" + p.version, "-" + p.version + "-" + p.release, "-" + p.epoch + ":" + p.version,
		"-" + p.epoch + ":" + p.version + "-" + p.release} {
		form := p.name + version
		if fits(written, form) || fits(written, form+"."+p.architecture) || fits(written, p.epoch+":"+form+"."+p.architecture) {
			return true
		}
	}
	return false
}

// checkRPM reads the headers at the beginning of a package, and judges their signature. rpm takes that of any key
// that the machine has imported.
func (m *machine) checkRPM(ctx context.Context, o offer, keys map[string]*keyFile) error {
	address := below(o.from.url, escaped(o.path))
	if !o.from.signed {
		return m.exists(ctx, m.route, address)
	}
	a, err := m.beginning(ctx, m.route, address, min(cmp.Or(max(o.headers, 0), smallFile), documentSize))
	if err := cmp.Or(err, a.portal()); err != nil {
		return err
	}
	header, signature, err := signedHeader(a.body)
	if err != nil {
		return err
	}
	files := keysAt(slices.Concat(slices.Sorted(maps.Keys(keys)), o.from.keys), keys)
	if len(o.from.keys) == 0 {
		files = append(files, nil)
	}
	return m.verifyWith(files, header, signature)
}

// The parts of an rpm file, and tags of its signature header, as "RPM V4 Package format" of rpm's manual has them.
const (
	leadSize, introSize, entrySize = 96, 16, 16
	headerMagic                    = "\x8e\xad\xe8\x01"
	tagDSA, tagRSA                 = 267, 268
)

// signedHeader returns the main header of a package, and its OpenPGP signature.
func signedHeader(file []byte) (header, signature []byte, err error) {
	unreadable := doubtf("gen cannot read its headers")
	first, entries := headerAt(file, leadSize)
	if first == nil {
		return nil, nil, unreadable
	}
	header, _ = headerAt(file, leadSize+(len(first)+7)/8*8)
	if header == nil {
		return nil, nil, unreadable
	}
	store := first[introSize+entries*entrySize:]
	for entry := range slices.Chunk(first[introSize:introSize+entries*entrySize], entrySize) {
		tag := binary.BigEndian.Uint32(entry)
		begin := int64(binary.BigEndian.Uint32(entry[8:]))
		end := begin + int64(binary.BigEndian.Uint32(entry[12:]))
		if (tag == tagRSA || tag == tagDSA) && end <= int64(len(store)) {
			return header, store[begin:end], nil
		}
	}
	return nil, nil, doubtf("its header has no signature that gen knows")
}

// headerAt returns a whole header and the number of its entries, or nil.
func headerAt(file []byte, at int) (header []byte, entries int) {
	if at+introSize > len(file) || string(file[at:at+len(headerMagic)]) != headerMagic {
		return nil, 0
	}
	count := int64(binary.BigEndian.Uint32(file[at+8:]))
	size := introSize + count*entrySize + int64(binary.BigEndian.Uint32(file[at+12:]))
	if size > int64(len(file)-at) {
		return nil, 0
	}
	return file[at : at+int(size)], int(count)
}
