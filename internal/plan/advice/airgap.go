package advice

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

var airGapRules = []func(*checker, plan.Machine){ruleAirGappedHostsInsideSite}

// Rule: With airGapped, machines must connect only to hosts inside the site. This covers packages, keys, container
// images, files, charts, mounts, NTP and DNS. Sources that gen cannot inspect, such as the images in a chart, get a
// warning.
func ruleAirGappedHostsInsideSite(c *checker, m plan.Machine) {
	if !c.cluster.Spec.AirGapped.Known() {
		return
	}
	if c.airGap == nil {
		c.airGap = newAirGapChecker(c)
	}
	c.airGap.checkPackageSources(m)
	c.airGap.checkDownloads(m)
	c.airGap.checkCharts(m)
	c.airGap.checkImages(m)
	c.airGap.checkUnknownAddonImages(m)
	c.airGap.checkServers(m)
	c.airGap.checkTimeServers(m)
	c.airGap.checkCommands(m)
}

// airGapChecker checks that machines connect only to hosts inside the air-gapped site. One instance serves all
// machines.
type airGapChecker struct {
	spec.AirGapped
	spec      *spec.Spec
	problems  *problem.List
	positions mirror.SpecPositions
	// allNodeImages and controlPlaneImages are the cluster's container images, grouped by the machines that pull them.
	allNodeImages, controlPlaneImages []mirror.Image
	// reported holds the pairs of spec path and host that already have a problem.
	reported map[[2]string]bool
}

func newAirGapChecker(c *checker) *airGapChecker {
	// A valid spec has a control plane.
	first := slices.IndexFunc(c.machines, func(m plan.Machine) bool { return m.Target.IsControlPlane() })
	s := &airGapChecker{AirGapped: c.cluster.Spec.AirGapped, spec: &c.cluster.Spec, problems: c.problems,
		positions: mirror.IndexSpecPositions(c.cluster),
		reported:  map[[2]string]bool{}}
	s.allNodeImages, s.controlPlaneImages = mirror.ClusterImages(c.machines[first])
	return s
}

// hostAccess describes one connection from a machine to a host, and its purpose.
type hostAccess struct {
	at problem.At
	// address is a URL, a host name or an IP address.
	address       string
	what, instead string
	// unless describes when the machine does not need the host. If it is set, the problem is only a warning.
	unless string
}

// checkHost reports a host outside the air-gapped site, once for each position in the spec.
func (s *airGapChecker) checkHost(m plan.Machine, u hostAccess) {
	host := spec.ExtractHost(u.address)
	key := [2]string{u.at.Path, host}
	if s.reported[key] || s.IsInsideSite(host, m.Target.System.Hosts.Items) {
		return
	}
	s.reported[key] = true
	instead := u.instead + "; or add " + host + " to airGapped.hosts if it is inside"
	const what = "%s is outside the air-gapped site, and machines need it for %s"
	if u.unless != "" {
		s.problems.Warnf(u.at, instead, what+", unless %s", host, u.what, u.unless)
		return
	}
	s.problems.ProgramErrorf(u.at, instead, what, host, u.what)
}

// fieldPosition returns the position of a field, or the position of airGapped if the spec does not set the field.
func (s *airGapChecker) fieldPosition(at problem.At, path string) problem.At {
	return at.Or(problem.At{Path: path, Line: s.Line, Column: s.Column})
}

// downloadAccess returns the hostAccess for downloading a URL. A URL that is not in the spec comes from Muster or the
// profile, and is reported at airGapped.mirror.
func (s *airGapChecker) downloadAccess(m plan.Machine, url, what string) hostAccess {
	u := hostAccess{at: s.positions[url], address: url, what: what, instead: "use the URL of a copy inside the site"}
	switch {
	case !u.at.Known():
		u.at = s.fieldPosition(s.Mirror.At, "spec.airGapped.mirror")
		u.instead = "add mirror: {address: IP} under spec, or mirror: URL under airGapped for your own mirror; see docs/boot/air-gapped.md"
	case s.Mirror.Set && !strings.ContainsAny(url, "?@"): // do not print a URL whose query or user info may hold a secret
		u.instead = "use " + s.spec.URLMirror(m.Target.System.Hosts.Items).BuiltinURL(url)
	}
	return u
}

func (s *airGapChecker) checkPackageSources(m plan.Machine) {
	hasOwnFile := false
	for _, source := range mirror.PackageSources(m) {
		u := s.downloadAccess(m, source.URL, "the package source "+source.Name)
		if i := slices.IndexFunc(m.Target.AllFiles(), func(f spec.File) bool { return f.Path.V == source.File }); i >= 0 {
			u.at = m.Target.AllFiles()[i].Path.At
			u.instead = "in this file, use the URL of a copy inside the site"
			hasOwnFile = true
		}
		s.checkHost(m, u)
	}
	if !mirror.UsesOSImageSources(m) {
		return
	}
	_, own := m.Target.Packages.Sources()
	lacking := slices.DeleteFunc(decode.Strings(m.Profile.Packages.ImageSources), func(name string) bool {
		return slices.ContainsFunc(own, func(r spec.Repository) bool { return strings.EqualFold(r.Name.V, name) })
	})
	instead := "add " + problem.Names(lacking) + " to packages.repositories: see docs/boot/air-gapped.md"
	if len(lacking) == 0 {
		instead = "list their names under packages.imageSources in the profile, and add those to packages.repositories"
	}
	// Report at packages.source, because a check.accept entry for packages.repositories would also silence problems
	// with their URLs.
	at := s.fieldPosition(m.Target.Packages.Source.At, "spec.packages.source")
	const what = "machines of profile %s keep the package sources of their image, which are outside the air-gapped site"
	if hasOwnFile {
		s.problems.Warnf(at, instead, what+", unless the spec's files replace them all", m.Profile.Name.V)
		return
	}
	s.problems.ProgramErrorf(at, instead, what, m.Profile.Name.V)
}

func (s *airGapChecker) checkDownloads(m plan.Machine) {
	for _, url := range mirror.FileURLs(m) {
		url = s.spec.URLMirror(m.Target.System.Hosts.Items).SpecURL(url) // for the URLs in packages.extra
		withoutQuery, _, _ := strings.Cut(url, "?")
		s.checkHost(m, s.downloadAccess(m, url, "the file "+withoutQuery[strings.LastIndexByte(withoutQuery, '/')+1:]))
	}
}

func (s *airGapChecker) checkCharts(m plan.Machine) {
	releases := s.spec.AllReleases()
	for _, a := range m.Addons {
		for _, source := range a.Sources {
			release := releases[slices.IndexFunc(releases, func(r spec.HelmRelease) bool { return r.Named == a.Chart })]
			u := hostAccess{at: release.Chart.At, address: source.Server, what: "the chart " + a.Name}
			switch host, _, _ := source.OCIReference(); {
			case source.Mirror != "":
				u.at = s.positions[source.Mirror]
				u.instead = "use a mirror inside the site"
			case source.Repo != "":
				u.instead = "set mirror: URL under airGapped, or use a repo inside the site"
			case m.Runtime.Name == "docker":
				u.instead = "name a copy inside the site"
			default:
				u.instead = mirrorAdvice(m, spec.NormalizeRegistryName(host))
			}
			s.checkHost(m, u)
		}
	}
}

// checkImages checks the hosts from which the machine pulls container images. A registry that has a mirror is
// accepted, because the runtime contacts it only for images that the mirror lacks.
func (s *airGapChecker) checkImages(m plan.Machine) {
	unless := mirror.AlternativeImageSource(m)
	for _, image := range mirror.MachineImages(m, s.allNodeImages, s.controlPlaneImages) {
		registry := mirror.ImageRegistry(image.Name)
		mirrors := mirror.RegistryMirrorURLs(m, registry)
		for _, url := range mirrors {
			s.checkHost(m, hostAccess{s.positions[url], url, "container images", "use a mirror inside the site", unless})
		}
		if len(mirrors) == 0 {
			at := s.fieldPosition(s.positions.ImagePosition(image.Name), "spec.registries")
			if spec.IsInSnippet(image.At) {
				at = image.At
			}
			s.checkHost(m, hostAccess{at, registry, "the container image " + image.Name, mirrorAdvice(m, registry), unless})
		}
	}
}

// mirrorAdvice returns a suggestion for how to pull a registry's images from a mirror.
func mirrorAdvice(m plan.Machine, registry string) string {
	if m.Runtime.Name == "docker" && registry != spec.DockerHub {
		return "Docker has no mirrors for this registry, so name a copy: with kubernetes.imageRepository, under cni.flannel, " +
			"or in the manifest"
	}
	if m.Runtime.Name == "containerd" && !slices.ContainsFunc(m.Target.Registries.Entries, isWildcardRegistry) {
		registry = spec.AllRegistries
	}
	return `set registries: {"` + registry + `": {mirrors: [URL]}}`
}

func isWildcardRegistry(e decode.Entry[spec.Registry]) bool { return e.Key == spec.AllRegistries }

// checkUnknownAddonImages checks charts and remote manifests, whose contents gen cannot see. Their images can be in
// any registry.
func (s *airGapChecker) checkUnknownAddonImages(m plan.Machine) {
	hidden := map[problem.At]string{}
	for _, release := range s.spec.AllReleases() {
		hidden[release.At] = "the chart " + release.Name
	}
	for _, manifest := range s.spec.Manifests.Items {
		if manifest.URL.Set {
			hidden[manifest.At] = "this manifest"
		}
	}
	forAll := mirror.RegistryMirrorURLs(m, spec.AllRegistries)
	instead := "see them with " + s.problems.Hints.Command("list", "images") + ", and accept this warning if each is on a mirror"
	if m.Runtime.Name == "containerd" {
		instead = `set registries: {"*": {mirrors: [URL]}}; or ` + instead
	}
	for at, what := range hidden {
		for _, url := range forAll {
			s.checkHost(m, hostAccess{at: s.positions[url], address: url, what: "container images",
				instead: "use a mirror inside the site"})
		}
		if len(forAll) == 0 {
			s.problems.Warnf(at, instead, "gen cannot see the container images of %s, which may be outside the air-gapped site", what)
		}
	}
}

// checkServers checks the hosts that have dedicated fields in the spec, such as NTP servers, nameservers and proxies.
func (s *airGapChecker) checkServers(m plan.Machine) {
	system := m.Target.System
	check := func(what string, values ...spec.Value[string]) {
		for _, v := range values {
			if v.Known() {
				s.checkHost(m, hostAccess{at: v.At, address: v.V, what: what, instead: "use a server inside the site"})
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

// timeSyncPattern matches the file paths and unit names with which a spec configures time synchronization manually.
var timeSyncPattern = regexp.MustCompile(`chrony|timesyncd|\bntp`)

func (s *airGapChecker) checkTimeServers(m plan.Machine) {
	t := m.Target
	hasFile := slices.ContainsFunc(t.AllFiles(), func(f spec.File) bool { return timeSyncPattern.MatchString(f.Path.V) })
	hasMask := slices.ContainsFunc(t.AllUnits(), func(u spec.Unit) bool { return u.Mask.V && timeSyncPattern.MatchString(u.Name.V) })
	if servers := t.System.NTP.Servers; len(servers.Items) == 0 && !hasFile && !hasMask {
		s.problems.Warnf(s.fieldPosition(servers.At, "spec.system.ntp.servers"), "set system: {ntp: {servers: [HOST]}}",
			"machines ask the time servers of their image, which are outside the air-gapped site, unless DHCP or the platform has others")
	}
}

// commandURLPattern matches a URL up to the end of its host name. It does not match if the host name contains a shell
// variable.
var commandURLPattern = regexp.MustCompile(`https?://([^\s/'"]*@)?[A-Za-z0-9.-]+([\s/:'";)|]|$)`)

func (s *airGapChecker) checkCommands(m plan.Machine) {
	check := func(at problem.At, command string) {
		for _, url := range commandURLPattern.FindAllString(command, -1) {
			s.checkHost(m, hostAccess{at, strings.TrimRight(url, " \t\r\n'\";)|"), "this command", "use a URL inside the site",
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
