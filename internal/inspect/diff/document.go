package diff

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"

	"muster/internal/generate/netboot"
	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/cloudinit"
	"muster/templates"
)

// document describes what differs in a document. The files that it embeds are also in files/, and are compared there.
// The rest is described in words, because the document has compressed files and secrets.
func (c *comparison) document(f *File) error {
	name, served := strings.CutPrefix(f.Path, layout.PXEDir+"/")
	machine, _ := layout.SplitMachineDir(name)
	switch {
	case served && (machine == "" || f.Change != Changed || c.isServedCopy(f.Path)):
		f.Note = "a boot config, or a copy of one, that is served over the network; its contents are compared in the machine's own " +
			"directory"
		return nil
	case f.Change != Changed:
		f.Note = "its files are in " + path.Join(machine, layout.FilesDir)
		return nil
	}
	folder := path.Dir(f.Path)
	old, err := c.before(folder)
	if err != nil {
		f.Note = fmt.Sprintf("the old boot config cannot be read: it was edited, or written by another gen (%v)", err)
		return nil
	}
	wanted, err := c.config(folder, c.inTree)
	if err != nil {
		return fmt.Errorf("%s: the new boot config cannot be read back: %w", f.Path, err)
	}
	old = inOneForm(old)
	wanted = inOneForm(wanted)
	if served {
		f.onlyForm = reflect.DeepEqual(withoutInstalled(old), withoutInstalled(wanted))
		v := c.newBootConfigVersions(folder, old, wanted)
		f.Words = append(c.changedSettingLines(v), c.embeddedLines(v)...)
		f.Note = "the live system that installs " + machine + ", whose own boot config is compared in that directory"
		return nil
	}
	f.onlyForm = reflect.DeepEqual(old, wanted)
	c.clusterWide[folder] = compareClusterWide(withFetched(old, folder, c.onDisk), withFetched(wanted, folder, c.inTree))
	describedOld, describedWanted := old, wanted
	if path.Base(f.Path) == render.UserData {
		describedOld.Network, describedWanted.Network = nil, nil // a text of its own, that is compared line by line
	}
	f.Words = c.changedSettingLines(c.newBootConfigVersions(folder, describedOld, describedWanted))
	f.Note = strings.Join(documentNotes(old, wanted, len(f.Words) > 0), "; ")
	f.parts = changedItemNames(f.Words)
	for _, u := range wanted.Users {
		if passwordDiffers(old, u) {
			f.parts = append(f.parts, "the password of user "+u.Name)
		}
	}
	return nil
}

// inOneForm returns a configuration without what means nothing to a machine: the order of the files, and the comments of
// Muster's scripts.
func inOneForm(cfg node.Config) node.Config {
	cfg.Files = slices.SortedFunc(slices.Values(cfg.Files), func(a, b node.File) int { return strings.Compare(a.Path, b.Path) })
	for i, f := range cfg.Files {
		cfg.Files[i].Contents = templates.VariantsOf(f.Contents).Compact
	}
	return cfg
}

// withoutInstalled returns the configuration of an installing system without the documents that it installs. These are
// compared in the machine's own folder.
func withoutInstalled(cfg node.Config) node.Config {
	installed := func(f node.File) bool { return path.Dir(f.Path) == netboot.InstallFolder }
	cfg.Files = slices.DeleteFunc(slices.Clone(cfg.Files), installed)
	return cfg
}

// withFetched returns a configuration in which the files that the machine fetches take the place of their list. Their
// contents are those of the copies in the machine's folder. If a copy is missing or was edited, its digest stands for it.
func withFetched(cfg node.Config, folder string, read func(string) ([]byte, error)) node.Config {
	i := slices.IndexFunc(cfg.Files, func(f node.File) bool { return f.Path == plan.FetchList })
	if i < 0 {
		return cfg
	}
	digests := plan.ParseFetchList(cfg.Files[i].Contents)
	cfg.Files = slices.DeleteFunc(slices.Clone(cfg.Files), func(f node.File) bool {
		return f.Path == plan.FetchList || f.Path == plan.FetchIndex
	})
	for _, name := range slices.Sorted(maps.Keys(digests)) {
		data, err := read(folder + "/" + layout.Embedded(name))
		f := node.File{Path: name, Contents: data}
		if err != nil || plan.FileDigest(f) != digests[name] {
			f.Contents = []byte(digests[name])
		}
		cfg.Files = append(cfg.Files, f)
	}
	return cfg
}

// isServedCopy reports whether a served file is a copy of one in a machine's own folder.
func (c *comparison) isServedCopy(name string) bool {
	original, served := strings.CutPrefix(name, layout.PXEDir+"/")
	return served && bytes.Equal(c.wanted[name].Bytes(), c.wanted[original].Bytes())
}

// changedLines returns the added and removed lines of a unified diff.
func changedLines(hunks string) []string {
	var lines []string
	for line := range strings.Lines(hunks) {
		if line[0] == '-' || line[0] == '+' {
			lines = append(lines, line[:1]+" "+strings.TrimSuffix(line[1:], "\n"))
		}
	}
	return lines
}

// embeddedLines returns the lines that differ in files and units which two configurations share, each with its path.
// It is for documents without readable copies of these files.
func (c *comparison) embeddedLines(v bootConfigVersions) []string {
	var lines []string
	before, after := contents(v.old), contents(v.wanted)
	for _, f := range slices.Concat(v.old.Files, v.wanted.Files) {
		if plan.Secret(f.Path, f.Mode) {
			delete(after, f.Path)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		was, both := before[name]
		if !both || was == after[name] || !isText([]byte(was)) || !isText([]byte(after[name])) {
			continue
		}
		_, hunks := splitHeader(unified("old", "new", []byte(was), []byte(after[name])))
		if !c.policy.Reveal {
			public := redact.RenderedText(contents(v.public())[name])
			now := redact.NewMask(after[name], public)
			hunks = maskHunks(hunks, now, func() redact.Mask { return c.inferMask(was, public, c.policy.OldTextMayBePrivate(now)) })
		}
		for _, line := range changedLines(hunks) {
			lines = append(lines, line[:2]+c.policy.Values.Hide(name)+": "+line[2:])
		}
	}
	return lines
}

func passwordDiffers(old node.Config, u node.User) bool {
	i := slices.IndexFunc(old.Users, func(o node.User) bool { return o.Name == u.Name })
	return i >= 0 && old.Users[i].PasswordHash != u.PasswordHash
}

// documentNotes describe what the other descriptions leave out.
func documentNotes(old, wanted node.Config, described bool) []string {
	var notes []string
	if !reflect.DeepEqual(contents(old), contents(wanted)) {
		notes = append(notes, "see the files below")
	}
	for _, u := range wanted.Users {
		if passwordDiffers(old, u) {
			notes = append(notes, "secret content differs: the password of user "+u.Name)
		}
	}
	if !described && !reflect.DeepEqual(old.Snippets, wanted.Snippets) {
		notes = append(notes, "secret content differs: a snippet")
	}
	switch {
	case len(notes) > 0 || described:
	case !reflect.DeepEqual(old.Network, wanted.Network): // user-data, which waits for the addresses that network-config gives
		notes = append(notes, "its check of the network's addresses differs")
	default:
		notes = append(notes, "only its encoding differs")
	}
	return notes
}

// config reads a machine's documents from the folder or from the new tree.
func (c *comparison) config(machine string, read func(string) ([]byte, error)) (node.Config, error) {
	if data, err := read(path.Join(machine, render.IgnitionConfig)); err == nil {
		return render.ReadBack(render.Ignition, render.Document{Files: []render.File{{Name: render.IgnitionConfig, Data: data}}})
	}
	var doc render.Document
	for _, name := range []string{render.UserData, render.MetaData, render.NetworkConfig} {
		data, err := read(path.Join(machine, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // no network-config: DHCP
		}
		if err != nil {
			return node.Config{}, err
		}
		doc.Files = append(doc.Files, render.File{Name: name, Data: data})
	}
	return render.ReadBack(render.CloudInit, doc)
}

func (c *comparison) inTree(name string) ([]byte, error) {
	f, there := c.wanted[name]
	if !there {
		return nil, fs.ErrNotExist
	}
	return f.Bytes(), nil
}

// contents returns what a configuration embeds, by path or unit.
func contents(cfg node.Config) map[string]string {
	all := map[string]string{}
	for _, f := range cfg.Files {
		all[f.Path] = string(f.Contents)
	}
	for _, u := range cfg.Units {
		all[u.Name] = u.Contents
		for _, d := range u.DropIns {
			all[u.Name+"/"+d.Name] = d.Contents
		}
	}
	return all
}

// describe writes a configuration as text, one line for each thing, without embedded contents and secrets.
func describe(cfg node.Config) []byte {
	var b bytes.Buffer
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	if cfg.PreferFQDN != nil {
		line("hostname of the platform, with its domain: %t", *cfg.PreferFQDN)
	}
	if cfg.Hostname != "" {
		line("hostname %s", cfg.Hostname)
	}
	for _, f := range slices.SortedFunc(slices.Values(cfg.Files), func(a, b node.File) int { return strings.Compare(a.Path, b.Path) }) {
		line("file %s mode %04o owner %s:%s", f.Path, f.Mode, f.Owner, f.Group)
	}
	for _, l := range slices.SortedFunc(slices.Values(cfg.Symlinks), func(a, b node.Symlink) int { return cmp.Compare(a.Path, b.Path) }) {
		line("link %s to %s", l.Path, l.Target)
	}
	for _, p := range cfg.Programs {
		line("program %s mode %04o sha256 %s", p.Path, p.Mode, p.SHA256)
	}
	for _, u := range slices.SortedFunc(slices.Values(cfg.Units), func(a, b node.Unit) int { return strings.Compare(a.Name, b.Name) }) {
		line("unit %s%s", u.Name, unitState(u))
		for _, d := range u.DropIns {
			line("unit %s drop-in %s", u.Name, d.Name)
		}
	}
	for _, u := range cfg.Users {
		describeUser(line, u)
	}
	if cfg.Network != nil {
		describeNetwork(line, *cfg.Network)
	}
	if cfg.Start != "" {
		line("start %s unless %s is there", cfg.Start, cfg.Done)
	}
	return b.Bytes()
}

func (c *comparison) describeSnippets(cfg node.Config) (text []byte) {
	for _, s := range cfg.Snippets {
		described, _ := c.snippets.LoadOrStore(string(s.Contents), sync.OnceValue(func() []byte { return describeSnippet(s) }))
		text = append(text, described.(func() []byte)()...)
	}
	return text
}

func describeSnippet(s node.Snippet) (text []byte) {
	for line := range bytes.Lines(cloudinit.ReadableSnippet(redact.Snippet(s.Contents))) {
		text = fmt.Appendf(text, "%s %s", node.SnippetPart, line)
	}
	return text
}

func unitState(u node.Unit) string {
	state := ""
	if u.Enabled != nil && *u.Enabled {
		state = " enabled"
	}
	if u.Enabled != nil && !*u.Enabled {
		state = " disabled"
	}
	if u.Mask {
		state += " masked"
	}
	return state
}

type printf func(format string, args ...any)

func describeUser(line printf, u node.User) {
	password := "no password"
	if u.PasswordHash != "" {
		password = "a password"
	}
	line("user %s shell %s with %s", u.Name, u.Shell, password)
	if u.NoOwnGroup {
		line("user %s has no group of that name", u.Name)
	}
	for _, g := range u.Groups {
		line("user %s group %s", u.Name, g)
	}
	for _, k := range u.SSHAuthorizedKeys {
		line("user %s key %s", u.Name, k)
	}
}

func describeNetwork(line printf, n node.Network) {
	for _, e := range n.Ethernets {
		if e.MAC != "" {
			line("ethernet %s mac %s", e.Name, e.MAC)
		}
		if e.NamedLater {
			line("ethernet %s is named by the first boot", e.Name)
		}
		describeLink(line, "ethernet "+e.Name, e.Link)
	}
	for _, b := range n.Bonds {
		line("bond %s of %s", b.Name, strings.Join(b.Interfaces, " "))
		line("bond %s mode %q monitor %d ms rate %q hash %q", b.Name, b.Mode, b.MIIMonitorMillis, b.LACPRate, b.TransmitHash)
		describeLink(line, "bond "+b.Name, b.Link)
	}
	for _, v := range n.VLANs {
		line("vlan %s id %d over %s", v.Name, v.ID, v.Parent)
		describeLink(line, "vlan "+v.Name, v.Link)
	}
}

func describeLink(line printf, name string, l node.Link) {
	line("%s dhcp %t", name, l.DHCP4)
	if l.DHCPMetric != 0 || l.DHCPWithoutDNS {
		line("%s dhcp metric %d without nameservers %t", name, l.DHCPMetric, l.DHCPWithoutDNS)
	}
	if l.Optional {
		line("%s optional", name)
	}
	if l.WithoutRA {
		line("%s ignores router advertisements", name)
	}
	if l.WithoutCarrier {
		line("%s waits for no router of IPv6, and keeps its addresses without a cable", name)
	}
	if l.MTU != 0 {
		line("%s mtu %d", name, l.MTU)
	}
	for _, a := range l.Addresses {
		line("%s address %s", name, a)
	}
	if l.Gateway.IsValid() {
		line("%s gateway %s", name, l.Gateway)
	}
	if l.Gateway6.IsValid() {
		line("%s gateway %s", name, l.Gateway6)
	}
	for _, r := range l.Routes {
		onLink := ""
		if r.OnLink {
			onLink = " on-link"
		}
		line("%s route %s via %s metric %d%s", name, r.To, r.Via, r.Metric, onLink)
	}
	for _, s := range l.Nameservers {
		line("%s nameserver %s", name, s)
	}
	for _, s := range l.Search {
		line("%s search %s", name, s)
	}
}
