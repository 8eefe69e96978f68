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

// parseRuntimeConfig returns the configuration of a machine's container runtime, which may contain secrets.
func parseRuntimeConfig(m plan.Machine) (config map[string]any) {
	for _, f := range m.Config.Files {
		if f.Path != m.Runtime.Config {
			continue
		}
		if m.Runtime.Name == "docker" {
			_ = json.Unmarshal(f.Contents, &config) // cannot fail, because package plan encoded the file
		} else {
			_ = toml.Unmarshal(f.Contents, &config)
		}
	}
	return config
}

// runtimeDataRoot returns the directory in which a machine's container runtime stores images.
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

// configureRuntime builds the container runtime configuration for pulling images: where to store them, and which
// registries to use. It copies only an allowlist of keys, because the spec may put a secret under any other key.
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
				key = "https://index.docker.io/v1/" // the key that docker login uses for Docker Hub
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

// containerdImageSettings returns the image-related settings of a containerd CRI plugin. Snapshotters other than
// overlayfs and native are dropped, because they need a disk or a service. Machines that use one unpack the images
// themselves.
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
	// Keep sandbox_image: containerd 1.7 pins the pause image only when it pulls it, and the kubelet deletes an
	// unpinned one.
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

// pickKeys returns a copy of a map that has only the given keys.
func pickKeys(all map[string]any, keys ...string) map[string]any {
	some := map[string]any{}
	for _, key := range keys {
		if value, has := all[key]; has {
			some[key] = value
		}
	}
	return some
}
