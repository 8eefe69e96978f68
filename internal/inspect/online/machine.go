package online

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

// machineCheck holds the state for checking the downloads of one machine.
type machineCheck struct {
	*checkRun
	BootingMachine
	settings map[string][]string
	route    networkSettings
}

func (r *checkRun) newMachineCheck(boot BootingMachine) *machineCheck {
	m := &machineCheck{checkRun: r, BootingMachine: boot, settings: boot.Variables()}
	m.route = m.buildNetworkSettings()
	return m
}

func (m *machineCheck) urlMirror() spec.URLMirror {
	return m.result.Cluster.Spec.URLMirror(m.Target.System.Hosts.Items)
}

// deduplicationKey returns a string that is equal for machines that need identical checks, such as most workers of a
// large cluster.
func (m *machineCheck) deduplicationKey() string {
	t := m.Target
	sum := sha256.New()
	add := func(values ...any) {
		for _, value := range values {
			_, _ = fmt.Fprintf(sum, "%q\n", fmt.Sprint(value)) // writing to a hash never fails
		}
	}
	add(t.Role.V, t.Profile.V, t.Architecture.V, t.Platform.V, t.Packages.Preinstalled.V, m.CustomImage, m.runsUserCode(), m.route)
	add(decode.Strings(t.Packages.Extra), mirror.StaticPodImages(m.Machine), mirror.AlternativeImageSource(m.Machine), m.uploadedFileURLs())
	for _, name := range slices.Sorted(maps.Keys(m.settings)) {
		if hasAnyPrefix(name, "KEY_", "PACKAGES_", "SOURCES_") || isURLSetting(name) || slices.Contains(digestSettingNames, name) {
			add(name, m.settings[name])
		}
	}
	for _, f := range m.Config.Files {
		if hasAnyPrefix(f.Path, slices.Concat(packageManagerPaths, mirror.RuntimeConfigPaths)...) {
			add(f.Path, string(f.Contents))
		}
	}
	return string(sum.Sum(nil))
}

// packageManagerPaths are the path prefixes of the apt, yum and dnf configuration files.
var packageManagerPaths = []string{"/etc/apt/", "/etc/yum", "/etc/dnf/"}

// runsUserCode reports whether the spec has commands or systemd units that could change what the machine downloads, or
// from where. Most units only install a CA certificate, but gen cannot know that.
func (m *machineCheck) runsUserCode() bool {
	isWritten := func(u spec.Unit) bool { return u.Known() } // ignore the units that gen up adds
	return len(m.Target.Commands.BeforeKubeadm()) > 0 || slices.ContainsFunc(m.Target.Units.Items, isWritten)
}

// userFilePaths returns the paths of the machine's user-defined files that start with one of the prefixes.
func (m *machineCheck) userFilePaths(prefixes ...string) (paths []string) {
	for _, f := range m.Target.Files.Items {
		if hasAnyPrefix(f.Path.V, prefixes...) {
			paths = append(paths, f.Path.V)
		}
	}
	return paths
}

func (m *machineCheck) filesWithPrefix(prefixes ...string) []node.File {
	return slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return !hasAnyPrefix(f.Path, prefixes...) })
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

func (m *machineCheck) setting(name string) string { return itemOrEmpty(m.settings[name], 0) }

// itemOrEmpty returns list[i], or "" if the list is too short.
func itemOrEmpty(list []string, i int) string {
	if i >= len(list) {
		return ""
	}
	return list[i]
}

// positionInSpec returns the position of a URL or name in the spec. If the spec does not contain the text, it returns
// the position of the Kubernetes version or the profile that causes the download.
func (m *machineCheck) positionInSpec(text string) problem.At {
	if at, written := m.positions[text]; written {
		return at
	}
	if strings.Contains(text, fmt.Sprintf("1.%d", m.Version.Minor)) {
		return m.versionPosition()
	}
	return m.profilePosition()
}

func (m *machineCheck) profilePosition() problem.At {
	return m.Target.Profile.At.Or(m.result.Cluster.Spec.At)
}

func (m *machineCheck) versionPosition() problem.At {
	return m.result.Cluster.Spec.Kubernetes.Version.At.Or(m.profilePosition())
}
