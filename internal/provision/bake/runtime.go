package bake

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

// parseRuntimeConfig returns the configuration of a machine's runtime, which may have secrets.
func parseRuntimeConfig(m plan.Machine) (config map[string]any) {
	for _, f := range m.Config.Files {
		if f.Path != m.Runtime.Config {
			continue
		}
		if m.Runtime.Name == "docker" {
			_ = json.Unmarshal(f.Contents, &config) // the plan has encoded it
		} else {
			_ = toml.Unmarshal(f.Contents, &config)
		}
	}
	return config
}

// runtimeDataRoot returns the folder in which a machine's runtime keeps its images.
func runtimeDataRoot(m plan.Machine) string {
	var root string
	switch m.Runtime.Name {
	case "docker":
		root, _ = parseRuntimeConfig(m)["data-root"].(string)
	case "containerd":
		root, _ = parseRuntimeConfig(m)["root"].(string)
	}
	return cmp.Or(root, "/var/lib/"+m.Runtime.Name)
}

// configureRuntime writes the configuration with which the runtime pulls: where the images lie, and where they come
// from. It names each key that it takes, because the spec may have put a secret under any other.
func (i *imageBuilder) configureRuntime() error {
	config := parseRuntimeConfig(i.referenceMachine)
	i.settings["DATA_ROOT"] = []string{runtimeDataRoot(i.referenceMachine)}
	if i.referenceMachine.Runtime.Name != "docker" {
		plugins := map[string]any{}
		for _, name := range []string{plan.CRIGRPCPlugin, plan.CRIImagesPlugin} {
			if cri, _ := decode.Inside(config, "plugins", name).(map[string]any); cri["registry"] != nil {
				plugins[name] = i.containerdImageSettings(cri)
			}
		}
		config = pickKeys(config, "version", "root")
		config["plugins"] = plugins
		text, err := toml.Marshal(config)
		i.settings["RUNTIME_SETTINGS"] = []string{string(text)}
		return err
	}
	auths := map[string]any{}
	for _, r := range i.referenceMachine.Target.Registries.Entries {
		if r.Value.Username.Set {
			name := spec.NormalizeRegistryName(r.Key)
			key := name
			if name == spec.DockerHub {
				key = "https://index.docker.io/v1/" // as docker login writes it
			}
			auths[key] = map[string]string{"auth": basicAuthPlaceholder(name)}
		}
	}
	for name, value := range map[string]any{"DOCKER_LOGINS": map[string]any{"auths": auths},
		"RUNTIME_SETTINGS": pickKeys(config, "data-root",
			"storage-driver", "storage-opts", "selinux-enabled", "userns-remap", "registry-mirrors", "insecure-registries")} {
		text, err := json.Marshal(value)
		if err != nil {
			return err
		}
		i.settings[name] = []string{string(text)}
	}
	return nil
}

// containerdImageSettings returns the settings about images of a CRI plugin. Other snapshotters than overlayfs and native need
// a disk or a service, so the machines unpack the images for these.
func (i *imageBuilder) containerdImageSettings(cri map[string]any) map[string]any {
	all, _ := cri["registry"].(map[string]any)
	registry := pickKeys(all, "config_path", "mirrors")
	configs := map[string]any{}
	known, _ := all["configs"].(map[string]any)
	for _, host := range slices.Sorted(maps.Keys(known)) {
		config, _ := known[host].(map[string]any)
		own := pickKeys(config, "tls")
		if config["auth"] != nil {
			own["auth"] = map[string]any{"auth": basicAuthPlaceholder(host)}
		}
		configs[host] = own
	}
	if len(configs) > 0 {
		registry["configs"] = configs
	}
	// containerd 1.7 pins the pause image only when it pulls it. The kubelet deletes one that is not pinned.
	kept := pickKeys(cri, "sandbox_image", "pinned_images", "max_concurrent_downloads", "image_pull_progress_timeout",
		"use_local_image_pull")
	kept["registry"] = registry
	if cri["snapshotter"] == "native" {
		kept["snapshotter"] = "native"
	}
	if decode.Inside(cri, "containerd", "snapshotter") == "native" {
		kept["containerd"] = map[string]any{"snapshotter": "native"}
	}
	return kept
}

// pickKeys returns a copy of a map with some of its keys.
func pickKeys(all map[string]any, keys ...string) map[string]any {
	some := map[string]any{}
	for _, key := range keys {
		if value, has := all[key]; has {
			some[key] = value
		}
	}
	return some
}
