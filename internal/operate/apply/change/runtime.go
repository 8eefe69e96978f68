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

// runtimes has what a change of each runtime's settings needs, and the settings that say where its containers are, with
// their defaults.
var runtimes = map[string]struct {
	effect  *Effect
	parse   func([]byte, any) error
	storage map[string]any
}{
	"containerd": {Runtime, toml.Unmarshal,
		map[string]any{"root": "/var/lib/containerd", "state": "/run/containerd", "snapshotter": "overlayfs"}},
	"crio": {crio, toml.Unmarshal, map[string]any{"root": "/var/lib/containers/storage", "runroot": "/run/containers/storage",
		"storage_driver": "overlay", "imagestore": ""}},
	"docker": {Docker, json.Unmarshal, map[string]any{"data-root": "/var/lib/docker", "graph": "/var/lib/docker",
		"exec-root": "/var/run/docker", "storage-driver": "overlay2", "userns-remap": "", "containerd-snapshotter": false}},
}

// effectOnRuntime returns nil for a part that the runtime does not read when it starts.
func (m *Machine) effectOnRuntime(key string) *Effect {
	runtime := m.Plan.Runtime
	isCRIO := runtime.Name == "crio"
	if e := m.effectOnTrust(key); e != nil {
		return e
	}
	switch {
	case strings.HasSuffix(key, "/20-muster-mounts.conf"), strings.HasSuffix(key, "/10-muster-network.conf"):
		return nil
	case key == runtime.Config, key == "/etc/muster/proxy.env", strings.HasPrefix(key, units+runtime.Service),
		isCRIO && (fits("/etc/crio/crio.conf*", key) || fits("/etc/containers/registries.conf*", key)):
		return runtimes[runtime.Name].effect
	case isCRIO && key == "/etc/containers/storage.conf":
		return otherRuntime
	case isCRIO && key == "var:PACKAGES_RUNTIME":
		return CRIOPackage
	case runtime.Name == "containerd" && key == "var:PACKAGES_RUNTIME":
		return ContainerdPackage
	case runtime.Name == "docker" && key == "/var/lib/kubelet/config.json":
		return dockerLogins
	case m.CRIDockerd() != "" && strings.HasPrefix(key, units+m.CRIDockerd()):
		return criDockerd
	}
	return nil
}

// CRIDockerd returns the service of cri-dockerd, or "".
func (w *DesiredState) CRIDockerd() string {
	for _, unit := range w.Plan.Runtime.Needs {
		if fits("cri-docker*.service", unit) {
			return unit
		}
	}
	return ""
}

func restartsRuntime(d Difference) bool { return slices.Contains(d.Steps, templates.StepRuntime) }

// ConfiguresRuntime reports whether the runtime, or cri-dockerd, restarts with other settings.
func (m *Machine) ConfiguresRuntime() bool {
	return slices.ContainsFunc(m.Differences, restartsRuntime) || m.Needs(criDockerd)
}

// bringsOtherRuntime reports whether packages.extra gains a package that would replace Docker or its containerd.
func (m *Machine) bringsOtherRuntime(d Difference) bool {
	replacing := pick.Without(m.Conf.List("PACKAGES_RUNTIME"), append(Items(m.LastApplied["var:PACKAGES_RUNTIME"]), Items(d.Was)...))
	return m.Plan.Runtime.Name == "docker" && len(pick.Without(replacing, Items(d.Is))) < len(replacing)
}

// movesStorage reports whether the runtime would not find the containers that run if a file were as planned. The
// kubelet would then start each of them a second time.
func (m *Machine) movesStorage(file string) bool {
	var has, gets map[string]any
	runtime := runtimes[m.Plan.Runtime.Name]
	_ = runtime.parse([]byte(m.Observed[file]), &has) // the plan warns of a damaged one, which the run may mend
	_ = runtime.parse(m.Files[file].Contents, &gets)
	return storageIn(has, runtime.storage) != storageIn(gets, runtime.storage)
}

func (m *Machine) hasDamagedRuntimeConfig() bool {
	var settings map[string]any
	text := m.Observed[m.Plan.Runtime.Config]
	return text != "" && runtimes[m.Plan.Runtime.Name].parse([]byte(text), &settings) != nil
}

func storageIn(config, defaults map[string]any) (text string) {
	for _, key := range keysOf(config) {
		switch value := config[key].(type) {
		case map[string]any:
			text += storageIn(value, defaults)
		case string, bool:
			if usual, counts := defaults[key]; counts && value != "" && value != usual {
				text += fmt.Sprintln(key, value)
			}
		}
	}
	return text
}
