package advice

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

var airGapRules = []func(*checker, plan.Machine){ruleAirGapped}

// Rule: With airGapped, machines reach only hosts inside the site: for packages, keys, container images, files,
// charts, mounts, time and names. What gen cannot see, such as the images in a chart, is a warning.
func ruleAirGapped(c *checker, m plan.Machine) {
	if !c.cluster.Spec.AirGapped.Known() {
		return
	}
	if c.site == nil {
		c.site = newSite(c)
	}
	c.site.checkSources(m)
	c.site.checkFiles(m)
	c.site.checkCharts(m)
	c.site.checkImages(m)
	c.site.checkHiddenImages(m)
	c.site.checkServers(m)
	c.site.checkClock(m)
	c.site.checkCommands(m)
}

// site is what the checks of all machines in an air-gapped site share.
type site struct {
	spec.AirGapped
	spec     *spec.Spec
	problems *problem.List
	places   mirror.Places
	// everywhere and ofControlPlanes are the cluster's container images.
	everywhere, ofControlPlanes []mirror.Image
	// told has the paths and hosts with a problem.
	told map[[2]string]bool
}

func newSite(c *checker) *site {
	first := slices.IndexFunc(c.machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() }) // a spec has one
	s := &site{AirGapped: c.cluster.Spec.AirGapped, spec: &c.cluster.Spec, problems: c.problems, places: mirror.PlacesOf(c.cluster),
		told: map[[2]string]bool{}}
	s.everywhere, s.ofControlPlanes = mirror.SharedImages(c.machines[first])
	return s
}

// use is a reason for which a machine connects to a host.
type use struct {
	at problem.At
	// address is a URL or a host.
	address       string
	what, instead string
	// unless says why the machine may do without the host, or is empty.
	unless string
}

// check reports a host outside the site, once for each place in the spec.
func (s *site) check(m plan.Machine, u use) {
	host := spec.ExtractHost(u.address)
	key := [2]string{u.at.Path, host}
	if s.told[key] || s.IsInsideSite(host, m.Target.System.Hosts.Items) {
		return
	}
	s.told[key] = true
	instead := u.instead + "; or add " + host + " to airGapped.hosts if it is inside"
	const what = "%s is outside the air-gapped site, and machines need it for %s"
	if spec.IsInSnippet(u.at) { // see advise
		s.problems.Add(problem.Problem{Severity: problem.Notice, At: u.at, Instead: instead, Message: fmt.Sprintf(what, host, u.what)})
		return
	}
	if u.unless != "" {
		s.problems.Warnf(u.at, instead, what+", unless %s", host, u.what, u.unless)
		return
	}
	s.problems.ProgramErrorf(u.at, instead, what, host, u.what)
}

// field returns the place of a field. One that the spec lacks is shown at airGapped.
func (s *site) field(at problem.At, path string) problem.At {
	return at.Or(problem.At{Path: path, Line: s.Line, Column: s.Column})
}

// download returns the use of a URL. If the spec does not write it, Muster or the profile has chosen it.
func (s *site) download(m plan.Machine, url, what string) use {
	u := use{at: s.places[url], address: url, what: what, instead: "use the URL of a copy inside the site"}
	switch {
	case !u.at.Known():
		u.at = s.field(s.Mirror.At, "spec.airGapped.mirror")
		u.instead = "set mirror: URL under airGapped, and fill that mirror as docs/air-gapped.md shows"
	case s.Mirror.Set && !strings.ContainsAny(url, "?@"): // these may have a secret
		u.instead = "use " + s.MirrorURL(url, m.Target.System.Hosts.Items)
	}
	return u
}

func (s *site) checkSources(m plan.Machine) {
	hasOwnFile := false
	for _, source := range mirror.Sources(m) {
		u := s.download(m, source.URL, "the package source "+source.Name)
		if i := slices.IndexFunc(m.Target.AllFiles(), func(f spec.File) bool { return f.Path.V == source.File }); i >= 0 {
			u.at = m.Target.AllFiles()[i].Path.At
			u.instead = "in this file, use the URL of a copy inside the site"
			hasOwnFile = true
		}
		s.check(m, u)
	}
	if !mirror.KeepsImageSources(m) {
		return
	}
	_, own := m.Target.Packages.Sources()
	lacking := slices.DeleteFunc(decode.Strings(m.Profile.Packages.ImageSources), func(name string) bool {
		return slices.ContainsFunc(own, func(r spec.Repository) bool { return strings.EqualFold(r.Name.V, name) })
	})
	instead := "add " + problem.Names(lacking) + " to packages.repositories: see docs/air-gapped.md"
	if len(lacking) == 0 {
		instead = "list their names under packages.imageSources in the profile, and add those to packages.repositories"
	}
	// The path is not that of the repositories, where check.accept would also silence their URLs.
	at := s.field(m.Target.Packages.Source.At, "spec.packages.source")
	const what = "machines of profile %s keep the package sources of their image, which are outside the air-gapped site"
	if hasOwnFile {
		s.problems.Warnf(at, instead, what+", unless the spec's files replace them all", m.Profile.Name.V)
		return
	}
	s.problems.ProgramErrorf(at, instead, what, m.Profile.Name.V)
}

func (s *site) checkFiles(m plan.Machine) {
	for _, url := range mirror.Files(m) {
		withoutQuery, _, _ := strings.Cut(url, "?")
		s.check(m, s.download(m, url, "the file "+withoutQuery[strings.LastIndexByte(withoutQuery, '/')+1:]))
	}
}

func (s *site) checkCharts(m plan.Machine) {
	releases := s.spec.AllReleases()
	for _, a := range m.Addons {
		for _, source := range a.Sources {
			release := releases[slices.IndexFunc(releases, func(r spec.HelmRelease) bool { return r.Named == a.Chart })]
			u := use{at: release.Chart.At, address: source.Server, what: "the chart " + a.Name}
			switch host, _, _ := source.OCIReference(); {
			case source.Mirror != "":
				u.at = s.places[source.Mirror]
				u.instead = "use a mirror inside the site"
			case source.Repo != "":
				u.instead = "set mirror: URL under airGapped, or use a repo inside the site"
			case m.Runtime.Name == "docker":
				u.instead = "name a copy inside the site"
			default:
				u.instead = mirrorAdvice(m, spec.NormalizeRegistryName(host))
			}
			s.check(m, u)
		}
	}
}

// checkImages takes no offence at a registry that has a mirror. A runtime asks it only for what the mirror lacks.
func (s *site) checkImages(m plan.Machine) {
	unless := mirror.ImagesDoubt(m)
	for _, image := range mirror.ImagesOf(m, s.everywhere, s.ofControlPlanes) {
		registry := mirror.RegistryOf(image.Name)
		mirrors := mirror.OfRegistry(m, registry)
		for _, url := range mirrors {
			s.check(m, use{s.places[url], url, "container images", "use a mirror inside the site", unless})
		}
		if len(mirrors) == 0 {
			at := s.field(s.places.OfImage(image.Name), "spec.registries")
			if spec.IsInSnippet(image.At) {
				at = image.At
			}
			s.check(m, use{at, registry, "the container image " + image.Name, mirrorAdvice(m, registry), unless})
		}
	}
}

// mirrorAdvice says how a machine gets the images of a registry from a mirror.
func mirrorAdvice(m plan.Machine, registry string) string {
	if m.Runtime.Name == "docker" && registry != spec.DockerHub {
		return "Docker has no mirrors for this registry, so name a copy: with kubernetes.imageRepository, under cni.flannel, " +
			"or in the manifest"
	}
	if m.Runtime.Name == "containerd" && !slices.ContainsFunc(m.Target.Registries.Entries, isForAll) {
		registry = spec.AllRegistries
	}
	return `set registries: {"` + registry + `": {mirrors: [URL]}}`
}

func isForAll(e decode.Entry[spec.Registry]) bool { return e.Key == spec.AllRegistries }

// checkHiddenImages is for add-ons whose manifests only the machine sees. Their images can be in any registry.
func (s *site) checkHiddenImages(m plan.Machine) {
	hidden := map[problem.At]string{}
	for _, release := range s.spec.AllReleases() {
		hidden[release.At] = "the chart " + release.Name
	}
	for _, manifest := range s.spec.Manifests.Items {
		if manifest.URL.Set {
			hidden[manifest.At] = "this manifest"
		}
	}
	forAll := mirror.OfRegistry(m, spec.AllRegistries)
	instead := "see them with " + s.problems.Hints.Command("list", "images") + ", and accept this warning if each is on a mirror"
	if m.Runtime.Name == "containerd" {
		instead = `set registries: {"*": {mirrors: [URL]}}; or ` + instead
	}
	for at, what := range hidden {
		for _, url := range forAll {
			s.check(m, use{at: s.places[url], address: url, what: "container images", instead: "use a mirror inside the site"})
		}
		if len(forAll) == 0 {
			s.problems.Warnf(at, instead, "gen cannot see the container images of %s, which may be outside the air-gapped site", what)
		}
	}
}

// checkServers is for the hosts that the spec names in fields of their own.
func (s *site) checkServers(m plan.Machine) {
	system := m.Target.System
	check := func(what string, values ...spec.Value[string]) {
		for _, v := range values {
			if v.Known() {
				s.check(m, use{at: v.At, address: v.V, what: what, instead: "use a server inside the site"})
			}
		}
	}
	check("the time", system.NTP.Servers.Items...)
	check("DNS", m.Target.Network.Nameservers.Items...)
	check("all downloads", system.Proxy.HTTP, system.Proxy.HTTPS)
	check("Muster's own files", s.spec.Rendezvous.URL, s.spec.Rendezvous.FilesURL)
	check("the network boot", s.spec.PXE.BaseURL)
	for _, mount := range system.Mounts.Items {
		if device := mount.Device; strings.Contains(device.V, ":/") || strings.HasPrefix(device.V, "//") { // NFS or SMB
			device.V = strings.TrimPrefix(device.V, "//")
			check(mount.Path.V, device)
		}
	}
}

// timeSettings matches the paths and units with which a spec takes care of the clock by itself.
var timeSettings = regexp.MustCompile(`chrony|timesyncd|\bntp`)

func (s *site) checkClock(m plan.Machine) {
	t := m.Target
	hasFile := slices.ContainsFunc(t.AllFiles(), func(f spec.File) bool { return timeSettings.MatchString(f.Path.V) })
	hasMask := slices.ContainsFunc(t.AllUnits(), func(u spec.Unit) bool { return u.Mask.V && timeSettings.MatchString(u.Name.V) })
	if servers := t.System.NTP.Servers; len(servers.Items) == 0 && !hasFile && !hasMask {
		s.problems.Warnf(s.field(servers.At, "spec.system.ntp.servers"), "set system: {ntp: {servers: [HOST]}}",
			"machines ask the time servers of their image, which are outside the air-gapped site, unless DHCP or the platform has others")
	}
}

// urlInCommand matches a URL up to the end of its host, unless a variable is a part of that.
var urlInCommand = regexp.MustCompile(`https?://([^\s/'"]*@)?[A-Za-z0-9.-]+([\s/:'";)|]|$)`)

func (s *site) checkCommands(m plan.Machine) {
	check := func(at problem.At, command string) {
		for _, url := range urlInCommand.FindAllString(command, -1) {
			s.check(m, use{at, strings.TrimRight(url, " \t\r\n'\";)|"), "this command", "use a URL inside the site",
				"it only mentions the URL"})
		}
	}
	for _, command := range m.Target.AllCommands() {
		check(command.At, command.V)
	}
	check(s.spec.Backup.Command.At, s.spec.Backup.Command.V)
	for _, unit := range m.Target.AllUnits() {
		texts := []spec.Value[string]{unit.Contents}
		for _, dropIn := range unit.DropIns.Items {
			texts = append(texts, dropIn.Contents)
		}
		for _, text := range texts {
			for _, line := range spec.JoinedLines(text.V, "#;") {
				if strings.HasPrefix(line, "Exec") {
					check(text.At, line)
				}
			}
		}
	}
}
