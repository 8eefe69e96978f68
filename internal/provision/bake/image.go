package bake

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// imageBuilder collects the settings and files for the script of one OS image.
type imageBuilder struct {
	// referenceMachine is the machine whose package sources, proxy and registries the script uses.
	referenceMachine plan.Machine
	settings         map[string][]string
	files            []node.File
	// secretVariables are the environment variables from which the script reads secrets, each as "NAME description".
	secretVariables, notes []string
}

// newImageBuilder selects the image contents for machines of one profile and architecture, given the container images
// to pull.
func newImageBuilder(machines []plan.Machine, pull []string) *imageBuilder {
	installing := slices.DeleteFunc(slices.Clone(machines), func(m plan.Machine) bool { return m.Target.Packages.Preinstalled.V })
	candidates := slices.Concat(installing, machines)
	i := &imageBuilder{referenceMachine: candidates[max(0,
		slices.IndexFunc(installing, func(m plan.Machine) bool { return m.Target.IsControlPlane() }))]}
	i.settings = i.referenceMachine.Variables()
	i.settings["ARCHITECTURE"] = []string{i.referenceMachine.Target.Architecture.V}
	for _, h := range i.referenceMachine.Target.System.Hosts.Items {
		i.settings["HOSTS"] = append(i.settings["HOSTS"], h.Address.V.String()+" "+strings.Join(decode.Strings(h.Names), " "))
	}
	i.selectPackages(installing)
	i.selectKernelModules(installing)
	i.selectFiles()
	i.settings["NEEDED_IMAGES"] = pull
	if !i.pullsContainerImages() {
		i.addNotef("the machines pull their container images at the first boot, because the script pulls none for %s",
			i.referenceMachine.Runtime.Name)
		return i
	}
	i.selectPreloadArchives(machines)
	return i
}

// pullsContainerImages reports whether the script pulls container images. CRI-O would wipe them at the first boot.
func (i *imageBuilder) pullsContainerImages() bool { return i.referenceMachine.Runtime.Name != "crio" }

func (i *imageBuilder) addNotef(format string, args ...any) {
	i.notes = append(i.notes, fmt.Sprintf(format, args...))
}

// packageSettingNames are the names of the settings that hold package lists.
var packageSettingNames = []string{"PACKAGES_BASE", "PACKAGES_RUNTIME", "PACKAGES_KUBERNETES", "PACKAGES_EXTRA"}

// selectPackages keeps only the packages that all machines install. Any other package could start a service on a
// machine that does not want it, or conflict with that machine's packages. keepalived is an exception, because it does
// nothing until it is configured.
func (i *imageBuilder) selectPackages(machines []plan.Machine) {
	wanted := map[string]int{}
	var later []string
	for _, m := range machines {
		settings := m.Variables()
		var own []string
		for _, list := range packageSettingNames {
			own = append(own, settings[list]...)
		}
		slices.Sort(own)
		for _, name := range slices.Compact(own) {
			wanted[name]++
		}
		later = append(append(later, own...), decode.Strings(m.Target.Packages.Extra)...)
	}
	for _, list := range packageSettingNames {
		i.settings[list] = slices.DeleteFunc(i.settings[list], func(name string) bool {
			return wanted[name] < len(machines) && name != "keepalived"
		})
	}
	i.selectRuntimePackages(machines)
	for _, list := range packageSettingNames {
		later = slices.DeleteFunc(later, func(name string) bool { return name == "" || slices.Contains(i.settings[list], name) })
	}
	for n, name := range later {
		if strings.Contains(name, "://") {
			later[n] = urltext.Hide(name)
		}
	}
	slices.Sort(later)
	if len(later) > 0 {
		i.addNotef("the first boot installs %s: the image has only the packages that all its machines install by name",
			strings.Join(slices.Compact(later), ", "))
	}
}

// selectRuntimePackages falls back to the profile's container runtime packages if the machines use different ones,
// because the script needs a runtime to pull images.
func (i *imageBuilder) selectRuntimePackages(machines []plan.Machine) {
	p := i.referenceMachine.Profile.Packages
	chosenBy := func(m plan.Machine) []string {
		_, chosen := p.RuntimePackagesWith(decode.Strings(m.Target.Packages.Extra))
		return slices.Sorted(slices.Values(chosen))
	}
	if !slices.ContainsFunc(machines, func(m plan.Machine) bool { return !slices.Equal(chosenBy(m), chosenBy(i.referenceMachine)) }) {
		return
	}
	kept, chosen := p.RuntimePackagesWith(i.settings["PACKAGES_EXTRA"])
	for n, name := range kept {
		kept[n] = i.referenceMachine.Version.Fill(name)
	}
	i.settings["PACKAGES_RUNTIME"] = append(kept, chosen...)
	i.settings["PACKAGES_HOLD"] = decode.Strings(p.Hold)
}

// selectKernelModules collects the kernel modules of all machines. The package with the modules has no effect on a
// machine that loads none of them.
func (i *imageBuilder) selectKernelModules(machines []plan.Machine) {
	var modules []string
	for _, m := range machines {
		modules = append(modules, decode.Strings(m.Target.System.Modules)...)
	}
	slices.Sort(modules)
	i.settings["MODULES"] = slices.Compact(modules)
	if p := i.referenceMachine.Profile.Packages; len(modules) > 0 && p.Manager.V == "apt" && p.KernelModules.Set {
		i.settings["EXTRA_MODULES"] = []string{p.KernelModules.V}
	}
}

// selectPreloadArchives collects the images.preload archives of all machines, except for archives that the spec's
// files create at the first boot.
func (i *imageBuilder) selectPreloadArchives(machines []plan.Machine) {
	var paths, urls, digests, later, hidden []string
	for _, m := range machines {
		if slices.ContainsFunc(m.Target.System.Mounts.Items,
			func(f spec.FileSystem) bool { return isUnderAnyDir(runtimeDataRoot(m), f.Path.V) }) {
			hidden = append(hidden, m.Config.Name)
		}
		for _, a := range m.Target.Images.Preload.Items {
			switch {
			case a.Path.Set && isUserFile(m, a.Path.V):
				later = append(later, a.Path.V)
			case !slices.Contains(digests, a.SHA256.V):
				paths = append(paths, a.Path.V)
				urls = append(urls, a.URL.V)
				digests = append(digests, a.SHA256.V)
			}
		}
	}
	i.settings["IMAGE_PATHS"] = paths
	i.settings["IMAGE_URLS"] = urls
	i.settings["IMAGE_SHA256"] = digests
	slices.Sort(later)
	if len(later) > 0 {
		i.addNotef("the first boot loads %s, which the spec's files bring", strings.Join(slices.Compact(later), ", "))
	}
	if len(hidden) > 0 {
		i.addNotef("on %s a mount hides the baked container images, so the first boot fetches them again", strings.Join(hidden, ", "))
	}
}

// Paths of the configuration files that the script needs to install packages and pull images.
var (
	packageConfigPaths = []string{"/etc/apt", "/etc/yum.repos.d", "/etc/dnf", "/etc/yum", "/etc/yum.conf", "/etc/pki/rpm-gpg"}
	registryConfigDirs = []string{spec.RegistryFolder, "/etc/docker/certs.d"}
	caTrustDirs        = []string{"/usr/local/share/ca-certificates", "/etc/pki/ca-trust/source/anchors"}
)

// pgpPublicKeysPattern matches a file that contains only OpenPGP public keys.
var pgpPublicKeysPattern = regexp.MustCompile(`^\s*(-----BEGIN PGP PUBLIC KEY BLOCK-----\s+((Version|Comment): .*\s+)*[A-Za-z0-9+/=\s]+` +
	`-----END PGP PUBLIC KEY BLOCK-----\s*)+$`)

// selectFiles copies the files that Muster generates for package sources and registries. From the user's files it
// copies only certificates and public keys, because any other file may contain a secret.
func (i *imageBuilder) selectFiles() {
	var left []string
	for _, f := range i.referenceMachine.Config.Files {
		switch trusted := isUnderAnyDir(f.Path, caTrustDirs...); {
		case !trusted && !isUnderAnyDir(f.Path, packageConfigPaths...) && !isUnderAnyDir(f.Path, registryConfigDirs...):
		case trusted || path.Ext(f.Path) == ".crt":
			f.Contents, _, _ = spec.ExtractCertificates(f.Contents)
			if f.Contents == nil {
				left = append(left, f.Path)
				continue
			}
			i.files = append(i.files, f)
			if trusted {
				i.settings["TRUSTS"] = []string{"yes"}
			}
		case pgpPublicKeysPattern.Match(f.Contents):
			i.files = append(i.files, f)
		case isUserFile(i.referenceMachine, f.Path) || (f.Secret && path.Base(f.Path) != "hosts.toml"):
			left = append(left, f.Path)
		default:
			i.files = append(i.files, f)
		}
	}
	for _, file := range i.settings["DOWNLOAD_PATHS"] {
		if isUnderAnyDir(file, slices.Concat(packageConfigPaths, registryConfigDirs, caTrustDirs)...) {
			left = append(left, file)
		}
	}
	if len(left) > 0 {
		i.addNotef("your files may be secret, and are left out. If the script needs %s, "+
			"set MUSTER_FILES to a folder that has them below it", strings.Join(left, ", "))
	}
}

// isUserFile reports whether a path is listed under files in the spec.
func isUserFile(m plan.Machine, file string) bool {
	return slices.ContainsFunc(m.Target.Files.Items, func(f spec.File) bool { return f.Path.V == file })
}

// isUnderAnyDir reports whether a path equals one of dirs, or is inside one of them.
func isUnderAnyDir(file string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file+"/", path.Clean(dir)+"/") })
}
