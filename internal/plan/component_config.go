package plan

import (
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// ComponentConfig is the configuration of a program as values, with everything that the spec and the profile merge into it.
// Package advice checks it.
type ComponentConfig struct {
	// Program is the program that reads it: containerd, dockerd, crio, kubeadm, kubelet or kube-proxy.
	Program string
	// Path is the path of the file on the machine.
	Path string
	// Value has maps with string keys, slices and scalars. It may be shared, so nobody changes it.
	Value any
	// Unpatched is Value as muster writes it without the spec's patch. Only the configuration of the container runtime has it.
	Unpatched any
	// PositionOf returns the place of a key in the spec. For a key that the spec does not have, that is the nearest place
	// above it.
	PositionOf func(keys ...string) problem.At
}

// recordComponentConfig keeps a configuration for package advice. parts are the spec's own parts of it, the last of which wins.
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

// patchRuntimeConfig returns the configuration of the container runtime with the spec's patch, and keeps both for package advice.
func (m *machine) patchRuntimeConfig(program string, own map[string]any, patch spec.Free) any {
	value := any(own)
	if patch.Set {
		value = decode.Patch(own, patch.V)
	}
	m.documents = append(m.documents, ComponentConfig{Program: program, Path: m.runtime.Config, Value: value, Unpatched: own,
		PositionOf: patch.Place})
	return value
}
