package change

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/base/pick"
	"muster/templates"
)

// containerRuntimes has, for each runtime, the effect of a configuration change, the parser of its configuration, and
// its storage settings with their defaults.
var containerRuntimes = map[string]struct {
	effect  *Effect
	parse   func([]byte, any) error
	storage map[string]any
}{
	"containerd": {EffectContainerd, toml.Unmarshal,
		map[string]any{"root": "/var/lib/containerd", "state": "/run/containerd", "snapshotter": "overlayfs"}},
	"crio": {effectCRIO, toml.Unmarshal, map[string]any{"root": "/var/lib/containers/storage", "runroot": "/run/containers/storage",
		"storage_driver": "overlay", "imagestore": ""}},
	"docker": {EffectDocker, json.Unmarshal, map[string]any{"data-root": "/var/lib/docker", "graph": "/var/lib/docker",
		"exec-root": "/var/run/docker", "storage-driver": "overlay2", "userns-remap": "", "containerd-snapshotter": false}},
}

// classifyRuntimeChange returns the effect of a record key that configures the container runtime, or nil for any other
// key.
func (m *MachineDiff) classifyRuntimeChange(key string) *Effect {
	runtime := m.Plan.Runtime
	isCRIO := runtime.Name == "crio"
	if e := m.classifyTrustChange(key); e != nil {
		return e
	}
	switch {
	case strings.HasSuffix(key, "/20-muster-mounts.conf"), strings.HasSuffix(key, "/10-muster-network.conf"):
		return nil
	case key == runtime.Config, key == "/etc/muster/proxy.env", strings.HasPrefix(key, unitDir+runtime.Service),
		isCRIO && (matchesGlob("/etc/crio/crio.conf*", key) || matchesGlob("/etc/containers/registries.conf*", key)):
		return containerRuntimes[runtime.Name].effect
	case isCRIO && key == "/etc/containers/storage.conf":
		return effectRuntimeReplacement
	case isCRIO && key == "var:PACKAGES_RUNTIME":
		return EffectCRIOPackage
	case runtime.Name == "containerd" && key == "var:PACKAGES_RUNTIME":
		return EffectContainerdPackage
	case runtime.Name == "docker" && key == "/var/lib/kubelet/config.json":
		return effectDockerLogins
	case m.CRIDockerdService() != "" && strings.HasPrefix(key, unitDir+m.CRIDockerdService()):
		return effectCRIDockerd
	}
	return nil
}

// CRIDockerdService returns the name of cri-dockerd's systemd service, or "" if the runtime does not use cri-dockerd.
func (w *DesiredState) CRIDockerdService() string {
	for _, unit := range w.Plan.Runtime.Needs {
		if matchesGlob("cri-docker*.service", unit) {
			return unit
		}
	}
	return ""
}

func restartsRuntime(d Difference) bool { return slices.Contains(d.Steps, templates.StepRuntime) }

// ChangesRuntimeConfig reports whether the container runtime or cri-dockerd restarts with new settings.
func (m *MachineDiff) ChangesRuntimeConfig() bool {
	return slices.ContainsFunc(m.Differences, restartsRuntime) || m.HasEffect(effectCRIDockerd)
}

// addsRuntimePackage reports whether packages.extra gains a package that would replace Docker or its containerd.
func (m *MachineDiff) addsRuntimePackage(d Difference) bool {
	replacing := pick.Without(m.Conf.List("PACKAGES_RUNTIME"),
		append(ParseBashValues(m.LastApplied["var:PACKAGES_RUNTIME"]), ParseBashValues(d.Old)...))
	return m.Plan.Runtime.Name == "docker" && len(pick.Without(replacing, ParseBashValues(d.New))) < len(replacing)
}

// changesRuntimeStorage reports whether the planned version of a configuration file changes where or how the runtime
// stores containers. The runtime would then not find the running containers, and the kubelet would start each of them
// a second time.
func (m *MachineDiff) changesRuntimeStorage(file string) bool {
	var has, gets map[string]any
	runtime := containerRuntimes[m.Plan.Runtime.Name]
	// Ignore the error: addWarnings reports a damaged file, and this run may fix it.
	_ = runtime.parse([]byte(m.Observed[file]), &has)
	_ = runtime.parse(m.Files[file].Contents, &gets)
	return nonDefaultStorageSettings(has, runtime.storage) != nonDefaultStorageSettings(gets, runtime.storage)
}

func (m *MachineDiff) hasDamagedRuntimeConfig() bool {
	var settings map[string]any
	text := m.Observed[m.Plan.Runtime.Config]
	return text != "" && containerRuntimes[m.Plan.Runtime.Name].parse([]byte(text), &settings) != nil
}

func nonDefaultStorageSettings(config, defaults map[string]any) (text string) {
	for _, key := range sortedKeys(config) {
		switch value := config[key].(type) {
		case map[string]any:
			text += nonDefaultStorageSettings(value, defaults)
		case string, bool:
			if defaultValue, counts := defaults[key]; counts && value != "" && value != defaultValue {
				text += fmt.Sprintln(key, value)
			}
		}
	}
	return text
}
