// Package ignition owns the document of a machine that boots with Ignition. It makes Butane's configuration from the
// neutral one, has Butane translate and check it, and reads the result back with Ignition's own parser. Only this
// package imports Butane, whose repository is archived, so that replacing Butane changes nothing else. The package
// knows nothing of specs, profiles and boot media, and decides nothing that the configuration leaves open.
//
// On the machine everything happens in the initramfs of the first boot, and again as a whole after a cut. First users
// are made. Their groups must exist, because Ignition makes none. Then files are written with their owners, then
// units. The units' states become presets and links before systemd starts from the real root. Nothing here runs at
// later boots. The static hostname is the file /etc/hostname, and the static network is files of systemd-networkd or
// NetworkManager. Ignition syncs nothing, so every document has syncFile and the link at resultFile.
//
// A document has two forms. The plain one is indented, and has its texts in data URLs without base64. Ignition takes no blank
// and no line feed there, so these are %20 and %0A. In the compact form, a document of more than payload.Limit bytes is
// compressed as a whole: see pack. A document with a program is not. It is far too large for the platforms with such a limit
// anyway, and compressing the program again takes a second and gains nothing.
package ignition

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	butane "github.com/coreos/butane/base/v0_4"
	"github.com/coreos/butane/config/common"
	"github.com/coreos/vcontext/path"
	"github.com/coreos/vcontext/report"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/render/payload"
)

// Butane is the variant and the version of Butane's configuration that a document is translated from. The version of
// Ignition's specification follows from them.
type Butane struct {
	Variant, Version string
}

// hostnameFile is where systemd reads the static hostname at boot.
const hostnameFile = "/etc/hostname"

// syncFile is a generator of systemd, which runs before any unit is loaded. After it everything that Ignition wrote
// is on the disk. On ext4 new files would otherwise be empty after a power cut for up to half a minute. Ignition runs
// at the first start only. systemd tells generators which start it is from release 251 on.
const (
	syncFile   = "/etc/systemd/system-generators/muster-sync"
	syncScript = "#!/bin/sh\n[ \"$SYSTEMD_FIRST_BOOT\" = 0 ] || exec sync\n"
)

// resultFile is Ignition's own report. A power cut can leave it empty, and Ignition fails on an empty one when it runs again. So every
// document makes it a link to a file that does not exist, which Ignition takes for no report, and replaces by its new one.
const (
	resultFile = "/etc/.ignition-result.json"
	noResult   = "none"
)

// Encode writes cfg, which package render has checked, as an Ignition document: JSON with a line feed at its end.
// refused gets what Ignition cannot express and every entry of Butane's report, warnings too, with the place in the
// spec. The document cannot be used then. An error is a fault of the encoder.
func Encode(kind Butane, cfg node.Config, refused *problem.List) (payload.Pieces, error) {
	if message, instead := kind.Refusal(); message != "" {
		refused.Errorf(cfg.At, instead, "%s", message)
		return nil, nil
	}
	var network []node.File
	if cfg.Network != nil && kind.HasNetworkd() {
		network = networkFiles(*cfg.Network)
	} else if cfg.Network != nil {
		network = networkManagerKeyfiles(*cfg.Network)
	}
	if cfg.Readable {
		doc, from := document(cfg, network, memoizeLarge(&textURLCache, textFiles))
		plain, err := encode(kind, doc, from, indented, refused)
		if err != nil || refused.Failed() || cfg.HasRoom(plain.Size()) {
			return plain, err
		}
	}
	return compact(kind, cfg, network, refused)
}

// compact returns the document in few bytes.
func compact(kind Butane, cfg node.Config, network []node.File, refused *problem.List) (payload.Pieces, error) {
	doc, from := document(cfg, network, memoizeLarge(&compressedURLCache, compressedFiles))
	readable, err := encode(kind, doc, from, oneLine, refused)
	if err != nil || refused.Failed() || readable.Size() <= payload.Limit || len(cfg.Programs) > 0 {
		return readable, err
	}
	doc, from = document(cfg, network, memoizeLarge(&plainURLCache, plainFiles))
	whole, err := encode(kind, doc, from, oneLine, refused)
	if err != nil || refused.Failed() {
		return nil, err
	}
	packed, err := encode(kind, pack(whole.Gzip()), places{}, oneLine, refused)
	if cfg.UserDataLimit > 0 && packed.Size() > cfg.UserDataLimit { // every byte counts
		packed, err = encode(kind, pack(payload.Gzip(whole.Bytes())), places{}, oneLine, refused)
	}
	if err != nil || packed.Size() < readable.Size() {
		return packed, err
	}
	return readable, nil
}

// pack returns a configuration with the compressed document, which Ignition puts in its own place. That is smaller
// than compressing files one by one, because machines' files resemble each other and base64 is paid for once.
func pack(compressed []byte) butane.Config {
	var doc butane.Config
	doc.Ignition.Config.Replace = butane.Resource{Source: new(base64URL + payload.Base64(compressed)), Compression: new(gzipCompression)}
	return doc
}

// The indentations of JSON.
const (
	oneLine  = ""
	indented = "  "
)

// encode has Butane translate a configuration.
func encode(kind Butane, doc butane.Config, from places, indent string, refused *problem.List) (payload.Pieces, error) {
	var large largeURLs
	translated, complaints, err := translators[kind](large.extractFromConfig(doc))
	for _, c := range complaints.Entries {
		refuse(refused, from, c)
	}
	if err != nil && !refused.Failed() {
		return nil, fmt.Errorf("butane %s %s: %w", kind.Variant, kind.Version, err)
	}
	if refused.Failed() {
		return nil, nil
	}
	short, err := canonical(translated, indent)
	if err != nil {
		return nil, err
	}
	return large.restoreInJSON(short)
}

// canonical encodes one of Ignition's structures as JSON with sorted keys. It leaves out the empty objects that
// encoding/json writes for structures that set nothing. They are a fifth of a small document.
func canonical(structure any, indent string) ([]byte, error) {
	encoded, err := json.Marshal(structure)
	if err != nil {
		return nil, fmt.Errorf("ignition: %w", err)
	}
	d := json.NewDecoder(bytes.NewReader(encoded))
	d.UseNumber()
	var tree map[string]any
	if err := d.Decode(&tree); err != nil {
		return nil, fmt.Errorf("ignition: %w", err)
	}
	prune(tree)
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	if err := e.Encode(tree); err != nil {
		return nil, fmt.Errorf("ignition: %w", err)
	}
	return slices.Clip(b.Bytes()), nil
}

// prune removes empty objects from a tree, and what becomes empty by that. Elements of lists stay. It reports whether
// value itself is then an empty object.
func prune(value any) bool {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			prune(element)
		}
	case map[string]any:
		for key, inner := range v {
			if prune(inner) {
				delete(v, key)
			}
		}
		return len(v) == 0
	}
	return false
}

// places are the origins of all files, links, units and users of Butane's configuration.
type places struct {
	files, links, units, users []place
}

type place struct {
	name string
	at   problem.At
}

// refuse turns an entry of a report into a problem at the line of the spec that caused it. The texts of Butane and
// Ignition never have contents of files.
func refuse(refused *problem.List, in places, c report.Entry) {
	from := in.find(c.Context)
	subject := from.name
	if subject == "" {
		subject = c.Context.String()
	}
	refused.Errorf(from.at, "", "%s: ignition: %s", subject, c.Message)
}

// find returns the place of the file, unit or user in a path of Butane's, such as $.storage.files.3.mode, or an empty
// one.
func (p places) find(context path.ContextPath) place {
	if len(context.Path) < 3 {
		return place{}
	}
	index, isIndex := context.Path[2].(int)
	var list []place
	switch context.Path[1] {
	case "files":
		list = p.files
	case "links":
		list = p.links
	case "units":
		list = p.units
	case "users":
		list = p.users
	}
	if !isIndex || index >= len(list) {
		return place{}
	}
	return list[index]
}

// document makes the oldest Butane configuration that can say everything we need. carry gives the form of the files'
// bytes.
func document(cfg node.Config, network []node.File, carry func([]byte) butane.Resource) (butane.Config, places) {
	var doc butane.Config
	var from places
	files := append(slices.Clone(cfg.Files), node.File{Path: syncFile, Mode: 0o755, Contents: []byte(syncScript), At: cfg.At})
	if cfg.Hostname != "" {
		files = append(files, node.File{Path: hostnameFile, Mode: 0o644, Contents: []byte(cfg.Hostname + "\n"), At: cfg.At})
	}
	for _, f := range append(files, network...) {
		doc.Storage.Files = append(doc.Storage.Files, file(f, carry(f.Contents)))
		from.files = append(from.files, place{f.Path, f.At})
	}
	doc.Storage.Links = []butane.Link{{Path: resultFile, Target: new(noResult), Overwrite: new(true)}}
	from.links = []place{{resultFile, cfg.At}}
	for _, l := range cfg.Symlinks {
		doc.Storage.Links = append(doc.Storage.Links, butane.Link{Path: l.Path, Target: new(l.Target), Overwrite: new(true)})
		from.links = append(from.links, place{l.Path, l.At})
	}
	for _, p := range cfg.Programs {
		doc.Storage.Files = append(doc.Storage.Files, program(p))
		from.files = append(from.files, place{p.Path, p.At})
	}
	for _, s := range cfg.Snippets {
		doc.Ignition.Config.Merge = append(doc.Ignition.Config.Merge, carry(s.Contents))
	}
	for _, a := range cfg.KernelArguments {
		doc.KernelArguments.ShouldExist = append(doc.KernelArguments.ShouldExist, butane.KernelArgument(a))
	}
	for _, u := range cfg.Units {
		doc.Systemd.Units = append(doc.Systemd.Units, unit(u, cfg.Start))
		from.units = append(from.units, place{u.Name, u.At})
	}
	for _, u := range cfg.Users {
		doc.Passwd.Users = append(doc.Passwd.Users, user(u))
		from.users = append(from.users, place{u.Name, u.At})
	}
	return doc, from
}

// file always overwrites, because Ignition runs again as a whole after a cut, and would otherwise fail on the files
// of its first try.
func file(f node.File, contents butane.Resource) butane.File {
	out := butane.File{Path: f.Path, Mode: new(int(f.Mode.Perm())), Overwrite: new(true), Contents: contents}
	if f.Owner != "" && f.Owner != root {
		out.User.Name = &f.Owner
	}
	if f.Group != "" && f.Group != root {
		out.Group.Name = &f.Group
	}
	return out
}

// program returns the file of a program. Ignition compares the digest with
// what it unpacked. The digest also tells a program from a file.
func program(p node.Program) butane.File {
	contents := butane.Resource{Source: new(base64URL + payload.Base64(p.Gzip)), Compression: new(gzipCompression)}
	contents.Verification.Hash = new(programHash + p.SHA256)
	return file(node.File{Path: p.Path, Mode: p.Mode}, contents)
}

// programHash begins the digest of a program.
const programHash = "sha256-"

// root owns files that name nobody else, because Ignition's default is user 0 and group 0.
const root = "root"

const gzipCompression = "gzip"

// textURL and base64URL begin a data URL of escaped text or of base64.
const (
	textURL   = "data:,"
	base64URL = "data:;base64,"
)

// compressedFiles returns contents as the shortest data URL.
func compressedFiles(contents []byte) butane.Resource {
	text := textURL + escape(contents)
	body, compressed := payload.Shorter(contents, len(`"compression":"",`)+len(gzipCompression))
	packed := base64URL + body
	switch {
	case len(text) <= len(packed):
		return butane.Resource{Source: &text}
	case compressed:
		return butane.Resource{Source: &packed, Compression: new(gzipCompression)}
	default:
		return butane.Resource{Source: &packed}
	}
}

// plainFiles returns text uncompressed, for a document that is compressed as a whole. It returns anything else like
// compressedFiles.
func plainFiles(contents []byte) butane.Resource {
	if payload.Plain(contents) {
		return butane.Resource{Source: new(textURL + escape(contents))}
	}
	return compressedFiles(contents)
}

// textFiles returns every text uncompressed, and binaries like compressedFiles.
func textFiles(contents []byte) butane.Resource {
	if payload.IsText(contents) {
		return butane.Resource{Source: new(textURL + escape(contents))}
	}
	return compressedFiles(contents)
}

// escape writes bytes as the data of a data URL (RFC 2397). It escapes only what RFC 3986 allows neither in a path
// nor in a query, because escapes are hard to read and to compress.
func escape(contents []byte) string {
	const allowed = "-._~!$&'()*+,;=:@/?"
	const digits = "0123456789ABCDEF"
	var b strings.Builder
	for _, c := range contents {
		if ('0' <= c && c <= '9') || ('A' <= c && c <= 'Z') || ('a' <= c && c <= 'z') || strings.IndexByte(allowed, c) >= 0 {
			b.WriteByte(c)
		} else {
			b.Write([]byte{'%', digits[c>>4], digits[c&15]})
		}
	}
	return b.String()
}

func unit(u node.Unit, start string) butane.Unit {
	out := butane.Unit{Name: u.Name, Enabled: u.Enabled}
	if u.Name == start {
		out.Enabled = new(true)
	}
	if u.Contents != "" {
		out.Contents = &u.Contents
	}
	if u.Mask {
		out.Mask = new(true)
	}
	for _, d := range u.DropIns {
		out.Dropins = append(out.Dropins, butane.Dropin{Name: d.Name, Contents: &d.Contents})
	}
	return out
}

// user also sets an empty hash, which locks the password of a user that the image already has.
func user(u node.User) butane.PasswdUser {
	out := butane.PasswdUser{Name: u.Name, PasswordHash: &u.PasswordHash}
	for _, key := range u.SSHAuthorizedKeys {
		out.SSHAuthorizedKeys = append(out.SSHAuthorizedKeys, butane.SSHAuthorizedKey(key))
	}
	for _, group := range u.Groups {
		out.Groups = append(out.Groups, butane.Group(group))
	}
	if u.NoOwnGroup {
		out.NoUserGroup = new(true)
	}
	if u.Shell != "" {
		out.Shell = &u.Shell
	}
	return out
}

// options switch off Butane's compression. payload compresses the same in both formats.
var options = common.TranslateOptions{NoResourceAutoCompression: true}
