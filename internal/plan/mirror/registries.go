package mirror

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

// RuntimeConfigPaths are the path prefixes of the container runtimes' configuration files.
var RuntimeConfigPaths = []string{"/etc/containerd/", "/etc/docker/", "/etc/crio/", "/etc/containers/", "/var/lib/kubelet/config.json"}

// LegacyRegistryLists returns the older, runtime-specific registry settings for the machine's container runtime.
func LegacyRegistryLists(m plan.Machine) spec.RegistryLists {
	switch m.Runtime.Name {
	case "docker":
		return m.Target.Docker.RegistryLists
	case "crio":
		return m.Target.CRIO.RegistryLists
	default:
		return m.Target.Containerd.RegistryLists
	}
}

// RegistryMirrorURLs returns the URLs of the mirrors that a machine tries before the registry, in order.
func RegistryMirrorURLs(m plan.Machine, registry string) []string {
	return m.Target.MirrorURLs(registry, decode.Strings(LegacyRegistryLists(m).RegistryMirrors))
}

// AlternativeImageSource describes how the machine might get an image without the registries and their mirrors, or
// returns "". The text completes a message that ends in "unless".
func AlternativeImageSource(m plan.Machine) string {
	t := m.Target
	own := slices.IndexFunc(t.AllFiles(), func(f spec.File) bool {
		return slices.ContainsFunc(RuntimeConfigPaths, func(dir string) bool { return strings.HasPrefix(f.Path.V, dir) })
	})
	switch {
	case len(t.Images.Preload.Items) > 0:
		return "an archive of images.preload has it"
	case t.Packages.Preinstalled.V:
		return "the machine's image has it"
	case own >= 0:
		return t.AllFiles()[own].Path.V + " leads to it"
	case strings.Contains(fmt.Sprint(t.Containerd.Config.V, t.Docker.Daemon.V, t.CRIO.Config.V), "registr"):
		return "the runtime's own settings lead to it"
	}
	return ""
}
