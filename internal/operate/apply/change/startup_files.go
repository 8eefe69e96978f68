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

// A program that runs does not show whether it would start again. So a job restarts the kubelet or the runtime if it
// touches a file that they read at their start, and the first machine undoes a change that breaks them. Which files
// these are is found by following the paths in their units, flags and configurations.

const kubeletService = "kubelet.service"

var (
	absolutePathPattern = regexp.MustCompile(`(?:^|[\s"'=,:;(\[])[-@+!]*(/[\w.+@~/-]+)`)
	// ignoredPathsPattern are the lines whose paths name no file that a program opens when it starts.
	ignoredPathsPattern = regexp.MustCompile(`(?m)^\s*#.*|\bPATH=\S*|^\s*(staticPodPath|RequiresMountsFor|Documentation)\b.*`)
	// requiredByUnitPattern finds the programs, their arguments and the environment files without which a unit fails.
	requiredByUnitPattern = regexp.MustCompile(`(?m)^\s*(?:EnvironmentFile|Exec(?:Start|StartPre|StartPost|Condition))\s*=\s*([^-\s].*)`)
)

// criticalServices returns the units whose files decide whether the machine can run pods.
func (w *DesiredState) criticalServices() []string {
	return pick.Without([]string{kubeletService, w.Plan.Runtime.Service, w.CRIDockerdService()}, []string{""})
}

func extractPaths(text string) (paths []string) {
	for _, found := range absolutePathPattern.FindAllStringSubmatch(ignoredPathsPattern.ReplaceAllString(text, ""), -1) {
		paths = append(paths, path.Clean(found[1]))
	}
	return paths
}

// startupPaths returns the files and folders that a service reads when it starts, as it is and as it is planned.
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
		for _, text := range m.knownContents(paths[i]) {
			paths = append(paths, pick.Without(extractPaths(text), paths)...)
		}
	}
	m.startupPathCache[service] = paths
	return paths
}

// knownContents returns what is known of a file, or of the user's files in a folder. Muster's scripts name many paths that
// they only write.
func (m *MachineDiff) knownContents(place string) (texts []string) {
	if isMusterOrKubeadmPath(place) && !strings.HasPrefix(place, unitDir) && !m.isUserFile(place) {
		return nil
	}
	for file, f := range m.Files {
		if (file == place || (isInNestedDir(file, place) && m.isUserFile(file))) && len(f.Contents) < 64<<10 {
			texts = append(texts, string(f.Contents))
		}
	}
	return append(texts, m.Observed[place])
}

// isInNestedDir leaves out folders such as /etc, which a program names for other reasons than to read all that is there.
func isInNestedDir(file, dir string) bool { return path.Dir(file) == dir && path.Dir(dir) != "/" }

func (m *MachineDiff) readsAtStartup(service, file string) bool {
	return slices.ContainsFunc(m.startupPaths(service), func(named string) bool { return named == file || isInNestedDir(file, named) })
}

// classifyPlainFile returns the effect of a file that only its readers give a meaning.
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

// IsReadByKubelet reports whether the kubelet reads a user's file when it starts. Another reader may decide its effect.
func (m *MachineDiff) IsReadByKubelet(file string) bool {
	return (m.isUserFile(file) || m.mayBeFormerUserFile(file)) && m.readsAtStartup(kubeletService, file)
}

// unitRequiringFile returns a unit of the spec that fails at its next start without a file, or "".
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
