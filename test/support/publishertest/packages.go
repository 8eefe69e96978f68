package publishertest

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
)

// Repository is a package source.
type Repository struct {
	// Folder is HOST/PATH, without a slash at the end.
	Folder string
	// Suite makes an apt source a pooled one, with one Component, by default main.
	Suite, Component string
	// Detached gives it Release.gpg in place of InRelease. Fields are more lines of its index.
	Detached bool
	Fields   string
	// Key signs at the time Signed. Without a key nothing is signed.
	Key    *Key
	Signed time.Time
	// Packages are "NAME VERSION-RELEASE ARCHITECTURE".
	Packages []string
	// Control has more lines for the entries of deb packages, such as Depends, by the package's name.
	Control map[string]string
	// Requires has one requirement of an rpm package, by the package's name.
	Requires map[string]string
}

func gzipped(data []byte) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level exists, and a buffer takes everything
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}

// Apt serves a source for apt. Like Debian's, a pooled one names its lists without compression too, and
// does not have them so.
func (i *Internet) Apt(r Repository) {
	lists := map[string][]byte{}
	for _, p := range r.Packages {
		words := strings.Fields(p)
		list := "Packages"
		file := fmt.Sprintf("%[3]s/%[1]s_%[2]s_%[3]s.deb", words[0], words[1], words[2])
		if r.Suite != "" {
			component := cmp.Or(r.Component, "main")
			list = component + "/binary-" + words[2] + "/Packages"
			file = "pool/" + component + "/" + file
		}
		deb := []byte("!<arch>\n" + p)
		architecture := strings.TrimSuffix(words[2], "v3") // only the list and the file have the variant in their names
		lists[list] = fmt.Appendf(lists[list],
			"Package: %s\nVersion: %s\nArchitecture: %s\nFilename: %s\nSize: %d\nSHA256: %x\n%sDescription: a test\n Package: no\n\n",
			words[0], words[1], architecture, file, len(deb), sha256.Sum256(deb), r.Control[words[0]])
		i.Put(r.Folder+"/"+file, deb)
	}
	folder := r.Folder
	if r.Suite != "" {
		folder += "/dists/" + r.Suite
	}
	index := fmt.Appendf(nil, "Origin: tests\nDate: %s\n%sSHA256:\n", r.Signed.Format(time.RFC1123), r.Fields)
	for name, list := range lists {
		packed := gzipped(list)
		index = fmt.Appendf(index, " %x %d %s\n %x %d %[3]s.gz\n", sha256.Sum256(list), len(list), name, sha256.Sum256(packed), len(packed))
		if strings.Contains(r.Fields, "Acquire-By-Hash: yes") {
			i.Put(fmt.Sprintf("%s/by-hash/SHA256/%x", path.Dir(folder+"/"+name), sha256.Sum256(packed)), packed)
		} else {
			i.Put(folder+"/"+name+".gz", packed)
		}
	}
	i.Put(folder+"/Release", index)
	switch {
	case r.Key == nil:
	case r.Detached:
		i.Put(folder+"/Release.gpg", r.Key.signArmored(index, r.Signed))
	default:
		i.Put(folder+"/InRelease", r.Key.signInline(index, r.Signed))
	}
}

// Yum serves a source for yum. Its packages have only their signed headers, and their names.
func (i *Internet) Yum(r Repository) {
	headers := rpmFile(r.Key, r.Signed)
	list := []byte(`<?xml version="1.0" encoding="UTF-8"?>
<metadata xmlns="http://linux.duke.edu/metadata/common" xmlns:rpm="http://linux.duke.edu/metadata/rpm">`)
	for _, p := range r.Packages {
		words := strings.Fields(p)
		version, release, _ := strings.Cut(words[1], "-")
		name := fmt.Sprintf("%[3]s/%[1]s-%[2]s.%[3]s.rpm", words[0], words[1], words[2])
		file := append(slices.Clip(headers), p...)
		list = fmt.Appendf(list, `<package type="rpm"><name>%s</name><arch>%s</arch><version epoch="0" ver="%s" rel="%s"/>
<location href="%s"/><format><rpm:header-range start="96" end="%d"/><rpm:provides><rpm:entry name="%[1]s"/></rpm:provides>
<rpm:requires><rpm:entry name="%[8]s"/></rpm:requires></format><checksum type="sha256">%[7]x</checksum></package>`,
			words[0], words[2], version, release, name, len(headers), sha256.Sum256(file), cmp.Or(r.Requires[words[0]], "/bin/sh"))
		i.Put(r.Folder+"/"+name, file)
	}
	packed := gzipped(append(list, "</metadata>"...))
	name := fmt.Sprintf("repodata/%x-primary.xml.gz", sha256.Sum256(packed))
	index := fmt.Appendf(nil, `<?xml version="1.0" encoding="UTF-8"?>
<repomd xmlns="http://linux.duke.edu/metadata/repo"><data type="primary"><checksum type="sha256">%x</checksum>
<location href="%s"/><size>%d</size></data></repomd>`, sha256.Sum256(packed), name, len(packed))
	i.Put(r.Folder+"/"+name, packed)
	i.Put(r.Folder+"/repodata/repomd.xml", index)
	i.Put(r.Folder+"/repodata/repomd.xml.asc", r.Key.signArmored(index, r.Signed))
}

func rpmFile(key *Key, signed time.Time) []byte {
	const tagName, tagDSA, binaryType = 1000, 267, 7
	header := func(tag uint32, value []byte) []byte {
		out := []byte("\x8e\xad\xe8\x01\x00\x00\x00\x00")
		for _, number := range []uint32{1, uint32(len(value)), tag, binaryType, 0, uint32(len(value))} {
			out = binary.BigEndian.AppendUint32(out, number)
		}
		return append(out, value...)
	}
	main := header(tagName, []byte("test"))
	file := append(make([]byte, 96), header(tagDSA, key.Sign(main, signed))...)
	file = append(file, make([]byte, -len(file)&7)...)
	return append(file, main...)
}
