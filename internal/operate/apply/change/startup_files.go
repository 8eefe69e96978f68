package change

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
)

// A running service does not show whether it could start again. A job therefore restarts the kubelet or the runtime if
// it changes a file that they read at startup, so that the first machine rolls back a change that breaks them. The
// code in this file finds such files by following the paths in the services' units, flags and configurations.

const kubeletService = "kubelet.service"

var (
	absolutePathPattern = regexp.MustCompile(`(?:^|[\s"'=,:;(\[])[-@+!]*(/[\w.+@~/-]+)`)
	// ignoredPathsPattern matches comments and settings whose paths a service does not open at startup.
	ignoredPathsPattern = regexp.MustCompile(`(?m)^\s*#.*|\bPATH=\S*|^\s*(staticPodPath|RequiresMountsFor|Documentation)\b.*`)
	// requiredByUnitPattern captures the command lines and environment files without which a unit fails to start.
	requiredByUnitPattern = regexp.MustCompile(`(?m)^\s*(?:EnvironmentFile|Exec(?:Start|StartPre|StartPost|Condition))\s*=\s*([^-\s].*)`)
)

// criticalServices returns the units that a machine needs to run pods: the kubelet, the container runtime, and
// cri-dockerd if used.
func (w *DesiredState) criticalServices() []string {
	return pick.Without([]string{kubeletService, w.Plan.Runtime.Service, w.CRIDockerdService()}, []string{""})
}

func extractPaths(text string) (paths []string) {
	for _, found := range absolutePathPattern.FindAllStringSubmatch(ignoredPathsPattern.ReplaceAllString(text, ""), -1) {
		paths = append(paths, path.Clean(found[1]))
	}
	return paths
}

// startupPaths returns the files and directories that a service reads at startup, with either its current or its
// planned configuration.
func (m *MachineDiff) startupPaths(service string) []string {
	if paths, known := m.startupPathCache[service]; known {
		return paths
	}
	paths := extractPaths(m.Observed["service:"+service])
	for _, dir := range []string{unitDir, "/usr/lib/systemd/system/", "/lib/systemd/system/", "/usr/local/lib/systemd/system/"} {
		paths = append(paths, dir+service, dir+service+".d", dir+"service.d")
	}
	switch service {
	case kubeletService:
		paths = append(paths, kubeletFlagsFile, KubeletConfigFile, m.Plan.Profile.Paths.KubeletEnvironment.V)
		paths = append(paths, extractPaths(fmt.Sprint(decode.Inside(m.PlannedRegistration().V, "nodeRegistration", "kubeletExtraArgs")))...)
		for _, d := range m.Plan.Documents {
			if d.Path == KubeletConfigFile {
				paths = append(paths, extractPaths(strings.ReplaceAll(fmt.Sprint(d.Value), "staticPodPath:/", ""))...)
			}
		}
	case m.Plan.Runtime.Service:
		paths = append(paths, m.Plan.Runtime.Config)
	}
	for file := range m.Files {
		if strings.HasPrefix(file, unitDir+service+".d/") {
			paths = append(paths, file)
		}
	}
	for i := 0; i < len(paths); i++ {
		for _, text := range m.knownFileContents(paths[i]) {
			paths = append(paths, pick.Without(extractPaths(text), paths)...)
		}
	}
	m.startupPathCache[service] = paths
	return paths
}

// knownFileContents returns the planned and observed contents of a file, or the planned contents of the user's files in a
// directory. It skips Muster's scripts, because they mention many paths that they only write.
func (m *MachineDiff) knownFileContents(place string) (texts []string) {
	if isMusterOrKubeadmPath(place) && !strings.HasPrefix(place, unitDir) && !m.isUserFile(place) {
		return nil
	}
	for file, f := range m.Files {
		if (file == place || (isInNonTopLevelDir(file, place) && m.isUserFile(file))) && len(f.Contents) < 64<<10 {
			texts = append(texts, string(f.Contents))
		}
	}
	return append(texts, m.Observed[place])
}

// isInNonTopLevelDir reports whether file is directly in dir, and dir is not a top-level directory. A service that mentions
// a directory such as /etc does not read all files in it.
func isInNonTopLevelDir(file, dir string) bool { return path.Dir(file) == dir && path.Dir(dir) != "/" }

func (m *MachineDiff) readsAtStartup(service, file string) bool {
	return slices.ContainsFunc(m.startupPaths(service), func(named string) bool { return named == file || isInNonTopLevelDir(file, named) })
}

// classifyPlainFile returns the effect of a file that matches no pattern in Effects. The effect depends on which
// service reads the file at startup.
func (m *MachineDiff) classifyPlainFile(file string) *Effect {
	switch {
	case m.readsAtStartup(m.Plan.Runtime.Service, file):
		return containerRuntimes[m.Plan.Runtime.Name].effect
	case m.CRIDockerdService() != "" && m.readsAtStartup(m.CRIDockerdService(), file):
		return effectCRIDockerd
	case m.readsAtStartup(kubeletService, file):
		return EffectKubelet
	}
	return EffectFiles
}

// IsReadByKubelet reports whether the kubelet reads one of the user's files at startup. The file may still have
// another effect, if the container runtime reads it too.
func (m *MachineDiff) IsReadByKubelet(file string) bool {
	return (m.isUserFile(file) || m.mayBeFormerUserFile(file)) && m.readsAtStartup(kubeletService, file)
}

// unitRequiringFile returns a unit of the spec that would fail at its next start without the file, or "".
func (m *MachineDiff) unitRequiringFile(file string) string {
	for _, unitFile := range sortedKeys(m.Files) {
		name, isUnit := strings.CutPrefix(unitFile, unitDir)
		name, _, _ = strings.Cut(name, ".d/")
		if state := m.Desired["unit:"+name]; !isUnit || state == "masked" || state == "disabled" {
			continue
		}
		for _, line := range requiredByUnitPattern.FindAllStringSubmatch(string(m.Files[unitFile].Contents), -1) {
			if slices.Contains(extractPaths(line[1]), file) {
				return name
			}
		}
	}
	return ""
}
