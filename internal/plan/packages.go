package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

// repository is a package source of the profile or of the spec.
type repository struct {
	name, file, url, suite string
	components, exclude    []string
	keys                   []gpgKey
	ofSpec                 bool
	at                     problem.At
}

type gpgKey struct{ url, fingerprint, file string }

// packageManager is how muster configures a package manager.
type packageManager struct {
	// keys is the folder for the keys that sign packages.
	keys string
	// anchors is the pattern of the files with CAs, on the systems that have this package manager.
	anchors string
	// sources are the patterns of the files with package sources.
	sources []string
	// addSources writes the package sources.
	addSources func(*machine, []repository)
}

// packageManagers has all package managers that muster implements, by their names in profiles. Each also has the steps
// prepare/packages-NAME, prepare/preinstalled-NAME and prepare/holds-NAME.
var packageManagers = map[string]packageManager{
	"apt": {"/etc/apt/keyrings", "/usr/local/share/ca-certificates/*.crt",
		[]string{"/etc/apt/sources.list", "/etc/apt/sources.list.d/*.list", "/etc/apt/sources.list.d/*.sources"}, (*machine).addAptSources},
	"yum": {"/etc/pki/rpm-gpg", "/etc/pki/ca-trust/source/anchors/*", []string{"/etc/yum.repos.d/*.repo"}, (*machine).addYumSources},
}

// planPackages writes the package sources (S12) and notes what is installed from them (S9, S11, S13).
func (m *machine) planPackages() {
	m.conf.setList("OS_RELEASES", decode.Strings(m.profile.OSReleases))
	if m.profile.Packages.Manager.V == "apt" && len(m.Commands.All()) > 0 {
		m.conf.setBool("APT_LISTS", true)
	}
	m.conf.setList("PACKAGES_PINNED", m.pinnedPackages())
	if m.Packages.Upgrade.V {
		m.conf.set("UPDATES_WITH", m.profile.Packages.Manager.V)
		m.conf.set("UPDATES_RELEASE", m.profile.Packages.UpdatesRelease())
	}
	m.acceptExpiredIndexes()
	if m.Packages.Preinstalled.V {
		m.noteKeys(nil)
		m.notePackages(false)
		m.notePrograms()
		return
	}
	repositories := m.repositories()
	var keys []gpgKey
	for _, r := range repositories {
		keys = append(keys, r.keys...)
	}
	if !m.Packages.GPGCheck.V {
		keys = nil
	}
	m.noteKeys(keys)
	m.notePackages(true)
	if manager := m.profile.Packages.Manager; manager.Set {
		packageManagers[manager.V].addSources(m, repositories)
		if m.mirrorsSystem = m.isMirror(repositories); m.mirrorsSystem {
			m.noteImageSources(packageManagers[manager.V].sources)
		}
	}
}

// isMirror reports whether the package sources take the place of the image's: some have the names of the system's
// own, and all are from the spec, or the site is air-gapped.
func (m *machine) isMirror(repositories []repository) bool {
	system := map[string]bool{}
	for _, r := range repositories {
		if !r.ofSpec && !m.Cluster.Spec.AirGapped.Known() {
			return false
		}
		if m.profile.IsImageSource(r.name) {
			system[strings.ToLower(r.name)] = true
		}
	}
	return len(system) > 0 && len(system) == len(m.profile.Packages.ImageSources.Items)
}

// noteImageSources notes where the image has package sources, and which files there come with the boot config and
// stay.
func (m *machine) noteImageSources(patterns []string) {
	var paths []string
	for _, f := range m.config.Files {
		paths = append(paths, f.Path)
	}
	for _, f := range m.profile.Files.Items {
		paths = append(paths, f.Path.V)
	}
	for _, f := range m.Files.Items {
		paths = append(paths, f.Path.V)
	}
	m.conf.setList("SOURCES_OFF", patterns)
	m.conf.setList("SOURCES_KEPT", slices.DeleteFunc(paths, func(file string) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := path.Match(pattern, file) // the patterns are well formed
			return matches
		})
	}))
}

func (m *machine) noteKeys(keys []gpgKey) {
	var urls, fingerprints, files []string
	seen := map[gpgKey]bool{}
	for _, k := range keys {
		if !seen[k] {
			seen[k] = true
			urls = append(urls, k.url)
			fingerprints = append(fingerprints, k.fingerprint)
			files = append(files, k.file)
		}
	}
	m.conf.setList("KEY_URLS", urls)
	m.conf.setList("KEY_FINGERPRINTS", fingerprints)
	m.conf.setList("KEY_FILES", files)
}

// notePackages notes the packages to install. If the image has them already, install is false.
func (m *machine) notePackages(install bool) {
	p := m.profile.Packages
	if install && p.Manager.V == "yum" {
		m.conf.set("KERNEL_MODULES", p.KernelModules.V)
	}
	if m.mayInstallModules() {
		m.conf.set("EXTRA_MODULES", p.KernelModules.V)
	}
	base := m.fill(decode.Strings(p.Base))
	if _, clock := m.clock(); clock != "" {
		base = append(base, clock)
	}
	if m.firewallManager() == "firewalld" && m.profile.Packages.Manager.Set {
		base = append(base, "firewalld")
	}
	if m.needsNftablesTable() && m.profile.Packages.Manager.Set {
		base = append(base, "nftables")
	}
	if m.installsSudo() {
		base = append(base, "sudo")
	}
	if m.hasVirtualIP() && m.profile.Packages.Manager.Set {
		base = append(base, keepalivedName)
	}
	extra, _ := m.extraPackages()
	kept, chosen := p.RuntimePackagesWith(extra)
	hold := decode.Strings(p.Hold)
	if p.Manager.V == "apt" {
		hold = m.withHeldRuntime(hold)
	}
	for _, l := range []struct {
		name  string
		items []string
	}{
		{"PACKAGES_BASE", base}, {"PACKAGES_RUNTIME", append(m.fill(kept), chosen...)},
		{"PACKAGES_KUBERNETES", m.fill(decode.Strings(p.Kubernetes))}, {"PACKAGES_HOLD", hold},
		{"PACKAGES_EXTRA", extra},
	} {
		if !install && l.name != "PACKAGES_EXTRA" { // the first boot checks these
			l.items = nil
		}
		m.conf.setList(l.name, l.items)
	}
}

// mayInstallModules reports whether the machine installs a package of kernel modules with apt, if its kernel lacks one.
func (m *machine) mayInstallModules() bool {
	p := m.profile.Packages
	return p.Manager.V == "apt" && p.KernelModules.Set && !m.Packages.Preinstalled.V && len(m.System.Modules.Items) > 0
}

// withHeldRuntime adds to names those packages of the runtime whose version the spec has chosen. Updates of the system
// would replace them.
func (m *machine) withHeldRuntime(names []string) []string {
	p := m.profile.Packages
	extra, _ := m.extraPackages()
	_, chosen := p.RuntimePackagesWith(extra)
	for _, written := range chosen {
		if name, hasVersion := p.ParseName(written); hasVersion && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// notePrograms notes the binaries that a preinstalled image needs for this spec, so that the first boot names a missing one early.
// The spec's files may bring one later, and a system without packages has keepalived in an extension.
func (m *machine) notePrograms() {
	var names []string
	for name, needed := range map[string]bool{keepalivedName: m.hasVirtualIP() &&
		m.profile.Packages.Manager.Set, "nft": m.needsNftablesTable(),
		"firewall-cmd": m.firewallManager() == "firewalld"} {
		if needed && !slices.ContainsFunc(m.AllFiles(), func(f spec.File) bool { return path.Base(f.Path.V) == name }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	m.conf.setList("PROGRAMS", names)
}

// extraPackages returns the spec's own packages. others are groups of yum, and URLs of packages: rpm cannot say later whether they
// are installed, so a command installs them once.
func (m *machine) extraPackages() (packages, others []string) {
	for _, name := range decode.Strings(m.Packages.Extra) {
		if strings.HasPrefix(name, "@") || strings.Contains(name, "://") {
			others = append(others, name)
		} else {
			packages = append(packages, name)
		}
	}
	return packages, others
}

// installOthers returns the command that installs groups and URLs. After a power cut it may find everything installed. yum 3 then
// fails if it only has URLs (installPkgs in 3.4.3), so rpm decides.
func installOthers(others []string) string {
	quoted := "'" + strings.Join(others, "' '") + "'"
	command := "yum -y install " + quoted
	if !slices.ContainsFunc(others, func(name string) bool { return strings.HasPrefix(name, "@") }) {
		command += " || { names=$(rpm -qp " + quoted + ") && rpm -q $names; }"
	}
	return command
}

// fill writes the Kubernetes version into the profile's texts.
func (m *machine) fill(texts []string) []string {
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = m.version.Fill(t)
		if candidate := m.version.Candidate; candidate != "" { // deb and rpm write 1.38.0~rc.0
			out[i] = strings.ReplaceAll(out[i], candidate, "~"+candidate[1:])
		}
	}
	return out
}

// repositories returns the machine's package sources: the profile's, without those that the spec replaces, and then
// the spec's.
func (m *machine) repositories() []repository {
	ofProfile, ofSpec := m.Packages.Sources()
	out := m.mirroredOSRepositories(ofSpec)
	for _, r := range m.profile.Packages.Repositories.Items {
		repo := repository{
			name: r.Name.V, file: or(r.File, r.Name).V, url: m.urlMirror().BuiltinURL(m.version.Fill(r.BaseURL.V)), suite: r.Suite.V,
			components: decode.Strings(r.Components), exclude: decode.Strings(r.Exclude), at: m.Packages.At,
		}
		if !ofProfile || slices.ContainsFunc(ofSpec, replaces(r)) {
			continue
		}
		if has := decode.Strings(m.profile.Packages.Architectures); len(has) > 0 && !slices.Contains(has, m.Architecture.V) {
			m.problems.Errorf(m.Architecture.At,
				"choose another profile, or set packages: {source: repositories} with repositories that have them",
				"the sources of profile %s have no packages for %s", m.profile.Name.V, m.Architecture.V)
		}
		for _, k := range r.GPGKeys.Items {
			url := m.urlMirror().BuiltinURL(m.version.Fill(k.URL.V))
			repo.keys = append(repo.keys, m.key(len(repo.keys), repo.file, url, k.Fingerprint.V))
		}
		out = append(out, repo)
	}
	for _, r := range ofSpec {
		repo := repository{name: r.Name.V, file: r.Name.V, url: m.urlMirror().SpecURL(m.version.Fill(r.BaseURL.V)), suite: r.Suite.V,
			components: decode.Strings(r.Components), exclude: m.heldIn(r), ofSpec: true, at: r.At}
		for _, k := range r.GPGKeys.Items {
			url := m.urlMirror().SpecURL(m.version.Fill(k.URL.V))
			repo.keys = append(repo.keys, m.key(len(repo.keys), repo.name, url, k.Fingerprint.V))
		}
		out = append(out, repo)
	}
	return out
}

// replaces returns the test of whether a source of the spec has the name, or the file, of this source of the profile.
func replaces(r profiles.Repository) func(spec.Repository) bool {
	return func(own spec.Repository) bool { return own.Replaces(r) }
}

// heldIn returns what a source of the spec excludes, so that dnf upgrade takes no new kubelet from a mirror: the same as
// the profile's source that it replaces. If the profile's source is only left out, any of the spec's may have its packages.
func (m *machine) heldIn(own spec.Repository) (names []string) {
	ofProfile, ofSpec := m.Packages.Sources()
	for _, r := range m.profile.Packages.Repositories.Items {
		isMirror := replaces(r)
		if isMirror(own) || (!ofProfile && !slices.ContainsFunc(ofSpec, isMirror)) {
			names = append(names, decode.Strings(r.Exclude)...)
		}
	}
	return names
}

// key returns a signing key, with the file in which the machine keeps it.
func (m *machine) key(i int, name, url, fingerprint string) gpgKey {
	folder := packageManagers[m.profile.Packages.Manager.V].keys
	return gpgKey{url: url, fingerprint: fingerprint, file: path.Join(folder, fmt.Sprintf("muster-%s-%d.asc", name, i))}
}

// addAptSources writes one file per source, in apt's one-line form.
func (m *machine) addAptSources(repositories []repository) {
	for _, r := range repositories {
		suite := r.suite
		if suite == "" {
			suite = "/"
		}
		line := strings.TrimRight(fmt.Sprintf("deb %s%s %s %s", m.aptOptions(r), r.url, suite, strings.Join(r.components, " ")), " ")
		m.addText("/etc/apt/sources.list.d/"+r.file+".list", line+"\n", r.at)
	}
}

// aptOptions returns the options of a source in brackets, with a space after them, or "" if it has none.
func (m *machine) aptOptions(r repository) string {
	var options []string // a mirror of the system is signed with the keys that the image has
	switch {
	case !m.Packages.GPGCheck.V:
		options = append(options, "trusted=yes")
	case len(r.keys) > 0:
		options = append(options, "signed-by="+strings.Join(keyFiles(r), ","))
	}
	// apt drops a whole source if a mirror lacks another list of a component, such as cnf/ or i18n/.
	if len(r.components) > 0 {
		options = append(options, "target=Packages")
	}
	if len(options) == 0 {
		return ""
	}
	return "[" + strings.Join(options, " ") + "] "
}

// addYumSources writes the sources for yum. Sources with the same file name go into one file.
func (m *machine) addYumSources(repositories []repository) {
	var order []string
	texts := map[string]string{}
	for _, r := range repositories {
		check := "gpgcheck=0\n"
		if m.Packages.GPGCheck.V {
			// The signatures of the metadata are not checked, because those on mirrors are often out of date.
			check = "gpgcheck=1\ngpgkey=" + "file://" + strings.Join(keyFiles(r), " file://") + "\n"
		}
		text := fmt.Sprintf("[%s]\nname=%s\nbaseurl=%s\nenabled=1\nrepo_gpgcheck=0\n%s", r.name, r.name, r.url, check)
		if exclude := m.withHeldRuntime(r.exclude); len(exclude) > 0 {
			text += "exclude=" + strings.Join(exclude, " ") + "\n"
		}
		if texts[r.file] == "" {
			order = append(order, r.file)
		} else {
			text = "\n" + text
		}
		texts[r.file] += text
	}
	for _, file := range order {
		m.addText("/etc/yum.repos.d/"+file+".repo", texts[file], m.Packages.At)
	}
}

func keyFiles(r repository) []string {
	out := make([]string, len(r.keys))
	for i, k := range r.keys {
		out[i] = k.file
	}
	return out
}

// planBinaries notes the programs that the machine fetches in place of packages (S13), with their digests.
func (m *machine) planBinaries() {
	m.conf.set("BIN_DIR", m.profile.Paths.Bin.V)
	var paths, extract, urls, digests []string
	programs, _ := m.profile.BinaryDownloads(m.version, m.Architecture.V) // the rules refuse a version without Kubernetes' programs
	if extension := m.profile.KeepalivedExtension(m.Architecture.V); m.hasVirtualIP() && extension.URL != "" {
		if m.unpacksKeepalived() {
			extension.Path = keepalivedSysextFile
		}
		programs = append(programs, extension)
	}
	if m.Packages.Preinstalled.V {
		programs = nil
	}
	for _, p := range programs {
		if p.URL == "" {
			m.problems.Errorf(m.Architecture.At, "choose another profile, or add the build in a custom profile",
				"profile %s has no build of %s for %s", m.profile.Name.V, p.Path, m.Architecture.V)
		}
		if given, ok := m.Cluster.Spec.Kubernetes.Digests.Get(p.URL); ok {
			p.Digest = given.V
		}
		p = p.OrFromReleaseArchive()
		paths, extract = append(paths, p.Path), append(extract, p.Extract)
		urls, digests = append(urls, m.urlMirror().BuiltinURL(p.URL)), append(digests, p.Digest)
	}
	if len(paths) > 0 {
		m.conf.set("ARCHITECTURE", m.Architecture.V)
	}
	m.conf.setList("BINARY_PATHS", paths)
	m.conf.setList("BINARY_EXTRACT", extract)
	m.conf.setList("BINARY_URLS", urls)
	m.conf.setList("BINARY_DIGESTS", digests)
}

// planImages notes the archives of images that the machine loads before kubeadm runs (S19).
func (m *machine) planImages() {
	var paths, urls, digests []string
	for _, a := range m.Images.Preload.Items {
		paths = append(paths, a.Path.V)
		urls = append(urls, m.urlMirror().SpecURL(a.URL.V))
		digests = append(digests, a.SHA256.V)
	}
	m.conf.setList("IMAGE_PATHS", paths)
	m.conf.setList("IMAGE_URLS", urls)
	m.conf.setList("IMAGE_SHA256", digests)
}
