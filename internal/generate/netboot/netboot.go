// Package netboot decides what machines boot over the network and which files are served to them. It fills a
// machine's values into the texts of its profile's pxe block, and makes the documents of a system that installs
// another. Package pxe makes the files. netboot writes nothing.
//
// Placeholders are replaced without quoting, so that a profile's script can have them inside or outside of double
// quotes. Rules of the spec keep the values harmless: a disk is a path below /dev of letters, digits and ._:+-, and
// pxe.baseURL has no quotes, blanks, backslashes, $ or backquotes. A new placeholder needs such a rule.
package netboot

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/pxe"
	"muster/internal/spec"
	"muster/profiles"
)

// InstallFolder is where an installing system finds the documents of the machine.
const InstallFolder = "/etc/muster/install"

// Plan collects what is served, machine by machine. It reports problems at the lines of the spec.
type Plan struct {
	settings spec.PXE
	encode   Encode
	problems *problem.List
	findings []finding
	tree     pxe.Tree
	// booting are the machines of tree, with the assets of each.
	booting []booting
	// guarded says that gen serve chooses the disks. It does so even for a system with its own installer, because a
	// second copy of the rule could miss safety checks.
	guarded bool
}

type booting struct {
	machine plan.Machine
	assets  []string
}

// finding is a problem that several machines may have. In its message, theirs stands for their names.
type finding struct {
	problem.Problem
	machines []string
}

const theirs = "{machines}"

// find notes a problem of a machine. If several machines have the same problem, it is reported once, at the place of
// the first. Mostly one line of the spec causes it, or a missing one.
func (p *Plan) find(m plan.Machine, found problem.Problem) {
	i := slices.IndexFunc(p.findings, func(f finding) bool {
		return f.Severity == found.Severity && f.Message == found.Message && f.Instead == found.Instead
	})
	if i < 0 {
		i = len(p.findings)
		p.findings = append(p.findings, finding{Problem: found})
	}
	p.findings[i].machines = append(p.findings[i].machines, m.Config.Name)
}

// errorf notes an error of a machine.
func (p *Plan) errorf(m plan.Machine, at decode.At, instead, format string, args ...any) {
	p.find(m, problem.Problem{At: at, Instead: instead, Message: fmt.Sprintf(format, args...)})
}

// noticef notes something that the owner of a machine may not expect.
func (p *Plan) noticef(m plan.Machine, at decode.At, format string, args ...any) {
	p.find(m, problem.Problem{Severity: problem.Notice, At: at, Message: fmt.Sprintf(format, args...)})
}

// report adds the findings to the problems.
func (p *Plan) report() {
	for _, f := range p.findings {
		f.Message = strings.ReplaceAll(f.Message, theirs, problem.Names(f.machines))
		p.problems.Add(f.Problem)
	}
	p.findings = nil
}

// Encode makes the document of a configuration in the format of a machine's profile.
type Encode func(plan.Machine, node.Config) (render.Document, error)

// New returns a plan for the static files. Nothing is served if the spec has no base URL.
func New(settings spec.PXE, encode Encode, problems *problem.List) *Plan {
	return &Plan{settings: settings, encode: encode, problems: problems, tree: pxe.Tree{BaseURL: settings.BaseURL.V}}
}

// Add adds a machine, if the spec wants a network boot. doc is the machine's own document.
func (p *Plan) Add(m plan.Machine, doc render.Document) error {
	base := p.settings.BaseURL
	if !base.Set || m.Installation != nil {
		return nil
	}
	if err := pxe.CheckBaseURL(base.V); err != nil {
		p.problems.Errorf(base.At, "", "%v", err)
		return nil
	}
	if m.Target.Node != nil && !m.Target.Node.MAC.Set {
		p.noticef(m, m.Config.At, "nothing is served to "+theirs+": no PXE script finds a machine without a mac")
		return nil
	}
	if m.Target.NeedsGenServe(m.Profile) {
		if !p.settings.ServeURL.Set {
			p.adviseGenServe(m)
		}
		return nil
	}
	way, ok := p.way(m)
	if !ok {
		return nil
	}
	if !installs(m) {
		p.checkMemory(m, doc)
	}
	w := words{Plan: p, machine: m}
	served, err := doc, error(nil)
	switch {
	case installs(m):
		served, err = w.installer(way, doc)
	case len(m.Config.KernelArguments) > 0: // Ignition has no boot loader to give them to, and would fail
		m.Config.KernelArguments = nil
		served, err = p.encode(m, m.Config)
	}
	if err != nil {
		return err
	}
	boot := w.boot(way, served)
	for _, err := range boot.Problems() {
		p.errorf(m, m.Config.At, "", "the network boot of "+theirs+" does not work: %v", err)
	}
	p.tree.Machines = append(p.tree.Machines, boot)
	p.addAssets(m, way)
	return nil
}

// boot returns what the machine boots and which documents it is served.
func (w words) boot(way profiles.NetBoot, served render.Document) pxe.Machine {
	c := w.machine.Config
	b := identify(w.machine)
	b.Kernel = way.Kernel.V
	b.Initrds = decode.Strings(way.Initrds)
	b.Documents, b.Ignition = documentsOf(served)
	hostname := c.Hostname
	if c.Pool {
		hostname = c.Name + "-" + pxe.OwnMAC
		if longest := 63 - len("-52-54-00-12-34-56"); len(c.Name) > longest {
			w.problems.Errorf(c.At, fmt.Sprintf("give the pool a name of %d letters at most", longest),
				"the name of pool %s and a MAC address are too long for a host name", c.Name)
		}
	}
	config := w.tree.DocumentsURL(b.Pool, b.Name) + "/" + b.Ignition
	for _, arg := range way.Args.Items {
		b.Args = append(b.Args, w.fill("args", arg.V, "{instance}", w.instance(), "{hostname}", hostname, "{config}", config))
		b.MatchboxArgs = append(b.MatchboxArgs, w.fill("args", arg.V, "{instance}", w.instance(), "{hostname}", hostname,
			"{config}", w.tree.MatchboxIgnitionURL(b.MAC)))
	}
	if !installs(w.machine) {
		own := decode.Strings(w.machine.Target.System.KernelArguments)
		b.Args, b.MatchboxArgs = append(b.Args, own...), append(b.MatchboxArgs, own...)
	}
	return b
}

// installs reports whether the operating system is written to the machine's disk.
func installs(m plan.Machine) bool { return m.Target.Node != nil && m.Target.Node.Disk.Set }

// way chooses one of the profile's two ways of booting over the network.
func (p *Plan) way(m plan.Machine) (profiles.NetBoot, bool) {
	boot, install := m.Profile.PXE.Boot, m.Profile.PXE.Install
	profile := m.Target.Profile
	switch {
	case !boot.Known() && !install.Known():
		p.errorf(m, profile.At.Or(m.Config.At), "use a profile that supports it, remove mac from that node, or remove pxe",
			"profile %s does not support booting "+theirs+" over the network", profile.V)
	case installs(m) && !install.Known():
		p.errorf(m, m.Target.Node.Disk.At, "remove disk to run the OS from the network, or install it another way and remove mac",
			"profile %s installs nothing over the network, and "+theirs+" would need that", profile.V)
	case !installs(m) && !boot.Known():
		p.errorf(m, m.Config.At, "set disk: /dev/vda, or remove mac from that node",
			"profile %s only installs over the network, and there is no disk for "+theirs, profile.V)
	case installs(m) && p.guarded:
		return install, true
	case installs(m):
		return withDiskCheck(m, install), true
	default:
		return boot, true
	}
	return profiles.NetBoot{}, false
}

// checkMemory reports what happens to a machine whose system runs from memory. It refuses a static network for
// cloud-init. The interface is in use since the root file system was fetched, so cloud-init (22.4) cannot rename it,
// and stops if it has to. It also does not fetch network-config with the other documents.
func (p *Plan) checkMemory(m plan.Machine, doc render.Document) {
	disk, installable := "set disk: /dev/vda", m.Profile.PXE.Install.Known() && !m.Config.Pool
	if m.Profile.Format.V == render.CloudInit {
		disk, installable = "set pxe.serveURL and disk: /dev/vda", !m.Config.Pool
	}
	if upgrade := m.Target.Packages.Upgrade; upgrade.V {
		p.errorf(m, upgrade.At, "set upgrade: false there, and serve a current image",
			"the OS of "+theirs+" runs from memory, so each reboot for the updates would lose them")
	}
	if slices.ContainsFunc(doc.Files, func(f render.File) bool { return f.Name == render.NetworkConfig }) {
		instead := "remove network and create a DHCP reservation"
		if installable {
			instead = disk + ", or " + instead
		}
		p.errorf(m, m.Target.Network.At.Or(m.Config.At), instead,
			"a static network does not work for "+theirs+", because diskless PXE machines use DHCP")
		return
	}
	instead := "let the image keep /etc, /opt and /var on a disk"
	if installable {
		instead = disk + ", which the operating system is then installed to"
	}
	p.find(m, problem.Problem{Severity: problem.Warning, At: m.Config.At, Instead: instead,
		Message: "a reboot makes " + theirs + " forget the cluster, because the OS runs from memory, and the rendezvous rejects a " +
			"machine that has already joined"})
}

// addAssets notes the assets that people have to serve, each once.
func (p *Plan) addAssets(m plan.Machine, way profiles.NetBoot) {
	assets := slices.Concat([]string{way.Kernel.V}, decode.Strings(way.Initrds), decode.Strings(way.Assets))
	p.booting = append(p.booting, booting{m, assets})
	for _, asset := range assets {
		entry := pxe.Asset{Path: asset, Source: way.Source.V}
		if !slices.ContainsFunc(p.tree.Assets, func(a pxe.Asset) bool { return a.Path == asset }) {
			p.tree.Assets = append(p.tree.Assets, entry)
		}
	}
}

// checkArchitectures says what machines of other architectures than amd64 need. It warns if they would get the same
// file names as amd64 machines, because a file is one build. That is no error: they can be installed after the
// others, or boot in another way.
func (p *Plan) checkArchitectures() {
	amd64 := map[string]bool{}
	for _, b := range p.booting {
		if b.machine.Target.Architecture.V == "amd64" {
			for _, asset := range b.assets {
				amd64[asset] = true
			}
		}
	}
	for _, b := range p.booting {
		architecture := b.machine.Target.Architecture
		if architecture.V == "amd64" {
			continue
		}
		at := architecture.At.Or(b.machine.Config.At)
		if shared := slices.IndexFunc(b.assets, func(asset string) bool { return amd64[asset] }); shared >= 0 {
			p.find(b.machine, problem.Problem{Severity: problem.Warning, At: at,
				Message: fmt.Sprintf("assets/%s would have to be a build for amd64 and, for "+theirs+", one for %s",
					b.assets[shared], architecture.V),
				Instead: "give the machines of " + architecture.V + " a profile of their own, with other names in its pxe block"})
			continue
		}
		p.noticef(b.machine, at, "the architecture of "+theirs+" is %s: serve builds for it under the names of the profile's "+
			"assets, and give the firmware an iPXE for it; "+
			"the sources and DHCP options in the README of the tree are those of amd64", architecture.V)
	}
}

// Files returns the served files when all machines have been added. There are none if nothing boots over the network,
// or if there is an error.
func (p *Plan) Files() ([]pxe.File, error) {
	p.checkArchitectures()
	p.report()
	if len(p.tree.Machines) == 0 || p.problems.Failed() {
		return nil, nil
	}
	return p.tree.Files()
}

// documentsOf returns the machine's served documents, and the name of the one that Ignition asks for.
func documentsOf(doc render.Document) (files []pxe.File, ignition string) {
	for _, f := range doc.Files {
		files = append(files, pxe.File{Name: f.Name, Data: f.Data})
		if f.Name == render.IgnitionConfig {
			ignition = f.Name
		}
	}
	if ignition == "" {
		// cloud-init asks for this file, and may wait if a server does not answer at once that it does not exist.
		files = append(files, pxe.File{Name: "vendor-data"})
	}
	return files, ignition
}

// words fills a machine's values into the texts of its profile.
type words struct {
	*Plan
	machine plan.Machine
}

// instance is cloud-init's instance-id of the system that boots over the network.
func (w words) instance() string {
	if installs(w.machine) {
		return w.machine.Config.InstanceID + ".install"
	}
	return w.machine.Config.InstanceID
}

// unfilled matches placeholders that fill left. ${name} belongs to a shell.
var unfilled = regexp.MustCompile(`(?:^|[^$])(\{[a-z]+\})`)

// fill replaces the placeholders of profiles.PXE. It refuses one that has no meaning for the machine.
func (w words) fill(field, text string, more ...string) string {
	c := w.machine.Config
	pairs := []string{"{assets}", w.tree.AssetsURL(), "{documents}", w.tree.DocumentsURL(c.Pool, c.Name)}
	if installs(w.machine) {
		pairs = append(pairs, "{disk}", w.machine.Target.Node.Disk.V)
	}
	out := strings.NewReplacer(append(pairs, more...)...).Replace(text)
	if left := unfilled.FindStringSubmatch(out); left != nil {
		w.errorf(w.machine, w.machine.Target.Profile.At.Or(c.At), "see the profile's pxe block",
			"profile %s: pxe: %s: %s means nothing for "+theirs, w.machine.Target.Profile.V, field, left[1])
	}
	return out
}

// installer encodes the installing system: the parts of the profile, and the documents of the machine that it
// installs.
func (w words) installer(way profiles.NetBoot, doc render.Document) (render.Document, error) {
	m := w.machine
	if len(way.Units.Items) == 0 {
		w.problems.Errorf(m.Target.Profile.At.Or(m.Config.At), "add the unit that installs the OS",
			"profile %s: pxe.install.units is empty", m.Target.Profile.V)
		return render.Document{}, nil
	}
	cfg := node.Config{Name: m.Config.Name, InstanceID: w.instance(), Hostname: m.Config.Hostname, At: m.Config.At,
		Start: way.Units.Items[0].Name.V, Done: m.Config.Done, Readable: m.Config.Readable}
	for _, f := range way.Files.Items {
		cfg.Files = append(cfg.Files, node.File{Path: f.Path.V, Mode: w.mode(f), Contents: []byte(w.fill(f.Path.V, f.Contents.V))})
	}
	for _, f := range doc.Files {
		cfg.Files = append(cfg.Files, node.File{Path: path.Join(InstallFolder, f.Name), Mode: 0o600, Contents: f.Data})
	}
	for _, u := range way.Units.Items {
		unit := node.Unit{Name: u.Name.V, Contents: w.fill(u.Name.V, u.Contents.V)}
		if u.Enabled.Set {
			unit.Enabled = &u.Enabled.V
		}
		for _, d := range u.DropIns.Items {
			unit.DropIns = append(unit.DropIns, node.DropIn{Name: d.Name.V, Contents: w.fill(d.Name.V, d.Contents.V)})
		}
		cfg.Units = append(cfg.Units, unit)
	}
	out, err := w.encode(m, cfg)
	var refused *render.Refused
	if !errors.As(err, &refused) {
		return out, err
	}
	for _, r := range refused.Problems {
		w.problems.Errorf(m.Target.Profile.At.Or(m.Config.At), r.Instead, "profile %s: pxe.install: %s", m.Target.Profile.V, r.Message)
	}
	return render.Document{}, nil
}

// mode returns the mode of a file of the profile, by default 0644.
func (w words) mode(f profiles.File) fs.FileMode {
	if !f.Mode.Set {
		return 0o644
	}
	mode, err := strconv.ParseUint(f.Mode.V, 8, 9)
	if err != nil {
		w.problems.Errorf(w.machine.Target.Profile.At.Or(w.machine.Config.At), "use a value such as \"0755\"",
			"profile %s: pxe.install: %s: %q is not a mode", w.machine.Target.Profile.V, f.Path.V, f.Mode.V)
	}
	return fs.FileMode(mode)
}
