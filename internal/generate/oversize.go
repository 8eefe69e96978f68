package generate

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/payload"
	"muster/internal/spec"
)

// fits reports whether a machine's platform takes a boot config of a size.
func fits(m plan.Machine, size int) bool {
	return m.Config.UserDataLimit == 0 || size <= m.Config.UserDataLimit
}

// bootsFromSeed reports whether a machine boots from seed.iso, which has no limit, or may as well. Its boot config stays
// complete, so that it needs no server.
func bootsFromSeed(c *spec.Cluster, m plan.Machine) bool {
	return isOnProxmox(m) || (c.Spec.Rendezvous.Delivery.V == "media" && c.CanBootFromSeedISO(m.Target, m.Profile))
}

// isOnProxmox reports whether a machine's limit applies only to a snippet of the cloud-init drive.
func isOnProxmox(m plan.Machine) bool { return m.Target.Platform.V == "proxmox" }

// oversize are the documents that a platform refuses, by the place in the spec that names the platform.
type oversize struct {
	spec.At
	platform string
	limit    int
	// hasSeed is true if the machines can boot from seed.iso instead.
	hasSeed  bool
	machines []plan.Machine
	// largest is in bytes.
	largest int
	// lacksFolder is true if a machine has to fetch Muster's own files, and the spec does not say from where.
	lacksFolder bool
}

type oversizes []*oversize

// check adds a machine whose document is too large.
func (o *oversizes) check(c *spec.Cluster, m plan.Machine, size int, lacksFolder bool) {
	if fits(m, size) || hasOnlySeed(c, m) {
		return
	}
	at := m.Target.Platform.At.Or(m.Config.At)
	hasSeed := bootsFromSeed(c, m)
	i := slices.IndexFunc(*o, func(known *oversize) bool { return known.At == at && known.hasSeed == hasSeed })
	if i < 0 {
		i = len(*o)
		*o = append(*o, &oversize{At: at, platform: m.Target.Platform.V, limit: m.Config.UserDataLimit, hasSeed: hasSeed})
	}
	found := (*o)[i]
	found.machines, found.largest = append(found.machines, m), max(found.largest, size)
	found.lacksFolder = found.lacksFolder || lacksFolder
}

// hasOnlySeed reports whether a control plane gets the rendezvous binary from its seed.iso, and the spec shows no other
// intention. The size of its boot config then does not matter.
func hasOnlySeed(c *spec.Cluster, m plan.Machine) bool {
	r := c.Spec.Rendezvous
	isOnSeed := r.Delivery.V == "media" || (r.Delivery.V == "embed" && !r.FilesURL.Set)
	return m.Target.IsControlPlane() && isOnSeed && bootsFromSeed(c, m) && c.CanBootFromSeedISO(m.Target, m.Profile)
}

// report adds a problem for each platform.
func (o oversizes) report(c *spec.Cluster, problems *problem.List) {
	for _, large := range o {
		first := large.machines[0]
		switch {
		case !large.hasSeed:
			problems.Errorf(large.At, large.smaller(c), "%s, and the limit of %s is %d", large, large.platform, large.limit)
		case !isOnProxmox(first):
			problems.Noticef(large.At, "%s, too many for user-data on %s: attach seed.iso as a CD", large, large.platform)
		case first.Profile.Format.V == render.Ignition: // it has no seed.iso
			problems.Noticef(large.At, "%s, too many for a Proxmox snippet: %s", large, large.smaller(c))
		case len(first.Config.Programs) > 0:
			problems.Noticef(large.At, "%s, too many for a Proxmox snippet: attach seed.iso as a CD, or %s", large, large.smaller(c))
		default:
			problems.Noticef(large.At, "%s, too many for a Proxmox snippet: attach seed.iso as a CD", large)
		}
	}
}

// String says which documents are too large, and how large they are.
func (o *oversize) String() string {
	var names []string
	for _, m := range o.machines {
		names = append(names, m.Config.Name)
	}
	if len(names) == 1 {
		return fmt.Sprintf("the boot config of %s has %d bytes", names[0], o.largest)
	}
	return fmt.Sprintf("the boot configs of %s have up to %d bytes", problem.Names(names), o.largest)
}

// smaller says how the documents come to fit.
func (o *oversize) smaller(c *spec.Cluster) string {
	lacksSeed := func(m plan.Machine) bool { return !c.CanBootFromSeedISO(m.Target, m.Profile) }
	if o.hasSeed || slices.ContainsFunc(o.machines, lacksSeed) {
		return o.shrink(c.Spec.Rendezvous)
	}
	return o.shrink(c.Spec.Rendezvous) + "; or boot the nodes from their seed.iso, with rendezvous: {delivery: media}"
}

// shrink says what to take out of the boot configs.
func (o *oversize) shrink(r spec.Rendezvous) string {
	if slices.ContainsFunc(o.machines, func(m plan.Machine) bool { return len(m.Config.Programs) > 0 }) {
		fields := `filesURL: "https://files.example.com/muster"`
		if r.Delivery.Known() || o.hasSeed {
			fields = "delivery: url, " + fields
		}
		return "let control planes fetch the rendezvous (rendezvous: {" + fields + "}, where you serve " + layout.ServedDir +
			"/ of the output directory)"
	}
	var ways []string
	if o.lacksFolder {
		line := `filesURL: "https://files.example.com/muster"`
		if r.At.Known() {
			line += " below rendezvous"
		} else {
			line = "rendezvous: {" + line + "}"
		}
		ways = append(ways, "let the machines fetch Muster's scripts: set "+line+", and serve "+layout.ServedDir+
			"/ of the output directory there")
	}
	// A machine that would fit if it had a folder to fetch from is still the complete one.
	if i := slices.IndexFunc(o.machines, func(m plan.Machine) bool { return len(m.FetchedFiles()) > 0 || o.hasSeed }); i >= 0 {
		ways = append(ways, "move large files and manifests to a URL (source with sha256), or remove something: the largest parts "+
			"are "+largestParts(o.machines[i]))
	}
	return strings.Join(ways, "; also ")
}

// largestParts names the three parts that take the most room in a machine's boot config.
func largestParts(m plan.Machine) string {
	type part struct {
		name string
		size int
	}
	var parts []part
	add := func(name string, text []byte) { parts = append(parts, part{name, len(payload.Gzip(text))}) }
	files := m.Config.Carried().Files
	for _, u := range m.Config.Carried().Units {
		files = append(files, u.Files()...)
	}
	for _, f := range files {
		add(f.Path, f.Contents)
	}
	for _, s := range m.Config.Snippets {
		add("a snippet", s.Contents)
	}
	var keys []string
	for _, u := range m.Config.Users {
		keys = append(keys, u.SSHAuthorizedKeys...)
	}
	add("the SSH keys", []byte(strings.Join(keys, "\n")))
	slices.SortStableFunc(parts, func(a, b part) int { return b.size - a.size })
	var names []string
	for _, p := range parts[:min(3, len(parts))] {
		names = append(names, fmt.Sprintf("%s (%d bytes compressed)", p.name, p.size))
	}
	return problem.Names(names)
}
