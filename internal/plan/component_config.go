package plan

import (
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// ComponentConfig is the parsed configuration of one component, after the settings of the spec and the profile are
// merged in. Package advice checks it.
type ComponentConfig struct {
	// Program is the component that reads the configuration: containerd, dockerd, crio, kubeadm, kubelet or
	// kube-proxy.
	Program string
	// Path is the path of the file on the machine.
	Path string
	// Value consists of maps with string keys, slices and scalars. It may be shared, and must not be modified.
	Value any
	// Unpatched is Value without the spec's patch. It is set only for the container runtime.
	Unpatched any
	// PositionOf returns the position of a key in the spec. If the spec does not set the key, it returns the position
	// of the nearest parent.
	PositionOf func(keys ...string) problem.At
}

// recordComponentConfig saves a configuration for package advice. parts are the spec's patches of the configuration,
// and later patches take precedence.
func (m *machine) recordComponentConfig(program, path string, value any, parts ...spec.Free) {
	where := func(keys ...string) problem.At {
		for i := len(parts) - 1; i > 0; i-- {
			full := parts[i].Path
			for _, key := range keys {
				full = decode.JoinPath(full, key)
			}
			if _, has := parts[i].Keys[full]; has {
				return parts[i].Place(keys...)
			}
		}
		return parts[0].Place(keys...)
	}
	m.documents = append(m.documents, ComponentConfig{Program: program, Path: path, Value: value, PositionOf: where})
}

// patchRuntimeConfig applies the spec's patch to the container runtime's configuration and returns the result. It
// saves the configuration from before and after the patch, for the rules in plan/advice.
func (m *machine) patchRuntimeConfig(program string, own map[string]any, patch spec.Free) any {
	value := any(own)
	if patch.Set {
		value = decode.Patch(own, patch.V)
	}
	m.documents = append(m.documents, ComponentConfig{Program: program, Path: m.runtime.Config, Value: value, Unpatched: own,
		PositionOf: patch.Place})
	return value
}
