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
	pathInText = regexp.MustCompile(`(?:^|[\s"'=,:;(\[])[-@+!]*(/[\w.+@~/-]+)`)
	// noPaths are the lines whose paths name no file that a program opens when it starts.
	noPaths = regexp.MustCompile(`(?m)^\s*#.*|\bPATH=\S*|^\s*(staticPodPath|RequiresMountsFor|Documentation)\b.*`)
	// neededByUnit finds the programs, their arguments and the environment files without which a unit fails.
	neededByUnit = regexp.MustCompile(`(?m)^\s*(?:EnvironmentFile|Exec(?:Start|StartPre|StartPost|Condition))\s*=\s*([^-\s].*)`)
)

// services returns the units whose files decide whether the machine can run pods.
func (w *DesiredState) services() []string {
	return pick.Without([]string{kubeletService, w.Plan.Runtime.Service, w.CRIDockerd()}, []string{""})
}

func pathsIn(text string) (paths []string) {
	for _, found := range pathInText.FindAllStringSubmatch(noPaths.ReplaceAllString(text, ""), -1) {
		paths = append(paths, path.Clean(found[1]))
	}
	return paths
}

// startFiles returns the files and folders that a service reads when it starts, as it is and as it is planned.
func (m *Machine) startFiles(service string) []string {
	if paths, known := m.readAtStart[service]; known {
		return paths
	}
	paths := pathsIn(m.Observed["service:"+service])
	for _, folder := range []string{units, "/usr/lib/systemd/system/", "/lib/systemd/system/", "/usr/local/lib/systemd/system/"} {
		paths = append(paths, folder+service, folder+service+".d", folder+"service.d")
	}
	switch service {
	case kubeletService:
		paths = append(paths, flagsFile, KubeletFile, m.Plan.Profile.Paths.KubeletEnvironment.V)
		paths = append(paths, pathsIn(fmt.Sprint(decode.Inside(m.Registration().V, "nodeRegistration", "kubeletExtraArgs")))...)
		for _, d := range m.Plan.Documents {
			if d.Path == KubeletFile {
				paths = append(paths, pathsIn(strings.ReplaceAll(fmt.Sprint(d.Value), "staticPodPath:/", ""))...)
			}
		}
	case m.Plan.Runtime.Service:
		paths = append(paths, m.Plan.Runtime.Config)
	}
	for file := range m.Files {
		if strings.HasPrefix(file, units+service+".d/") {
			paths = append(paths, file)
		}
	}
	for i := 0; i < len(paths); i++ {
		for _, text := range m.textsAt(paths[i]) {
			paths = append(paths, pick.Without(pathsIn(text), paths)...)
		}
	}
	m.readAtStart[service] = paths
	return paths
}

// textsAt returns what is known of a file, or of the user's files in a folder. Muster's scripts name many paths that
// they only write.
func (m *Machine) textsAt(place string) (texts []string) {
	if isOwnPath(place) && !strings.HasPrefix(place, units) && !m.isUsers(place) {
		return nil
	}
	for file, f := range m.Files {
		if (file == place || (isInFolder(file, place) && m.isUsers(file))) && len(f.Contents) < 64<<10 {
			texts = append(texts, string(f.Contents))
		}
	}
	return append(texts, m.Observed[place])
}

// isInFolder leaves out folders such as /etc, which a program names for other reasons than to read all that is there.
func isInFolder(file, folder string) bool { return path.Dir(file) == folder && path.Dir(folder) != "/" }

func (m *Machine) readsAtStart(service, file string) bool {
	return slices.ContainsFunc(m.startFiles(service), func(named string) bool { return named == file || isInFolder(file, named) })
}

// effectOfPlainFile returns the effect of a file that only its readers give a meaning.
func (m *Machine) effectOfPlainFile(file string) *Effect {
	switch {
	case m.readsAtStart(m.Plan.Runtime.Service, file):
		return runtimes[m.Plan.Runtime.Name].effect
	case m.CRIDockerd() != "" && m.readsAtStart(m.CRIDockerd(), file):
		return criDockerd
	case m.readsAtStart(kubeletService, file):
		return Kubelet
	}
	return Files
}

// KubeletReads reports whether the kubelet reads a user's file when it starts. Another reader may decide its effect.
func (m *Machine) KubeletReads(file string) bool {
	return (m.isUsers(file) || m.wasUsers(file)) && m.readsAtStart(kubeletService, file)
}

// unitThatNeeds returns a unit of the spec that fails at its next start without a file, or "".
func (m *Machine) unitThatNeeds(file string) string {
	for _, unitFile := range keysOf(m.Files) {
		name, isUnit := strings.CutPrefix(unitFile, units)
		name, _, _ = strings.Cut(name, ".d/")
		if state := m.Desired["unit:"+name]; !isUnit || state == "masked" || state == "disabled" {
			continue
		}
		for _, line := range neededByUnit.FindAllStringSubmatch(string(m.Files[unitFile].Contents), -1) {
			if slices.Contains(pathsIn(line[1]), file) {
				return name
			}
		}
	}
	return ""
}
