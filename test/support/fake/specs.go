package fake

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
)

const (
	Alice    = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ alice"
	Bob      = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cBob bob"
	Carol    = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5mCarol carol"
	BaseSpec = `profile: debian12-containerd
kubernetes: {version: v1.33.4}
controlPlane: {taints: []}
users: [{name: admin, sshAuthorizedKeys: [` + Alice + `, ` + Bob + `]}]
nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}, {name: cp2, role: control-plane, address: 10.0.0.2},
  {name: w1, role: worker, address: 10.0.0.3}]`
)

// specs has the results of SpecWith, by their texts.
var specs sync.Map

// SpecWith plans BaseSpec with merge patches. Tests share the result, so none may change it.
func SpecWith(t testing.TB, patches ...string) *generate.Result {
	t.Helper()
	text := SpecText(t, patches...)
	if result, known := specs.Load(string(text)); known {
		return result.(*generate.Result)
	}
	result, err := Planned("testdata/cluster.yaml", text)
	Must(t, err)
	if _, isTest := t.(*testing.T); isTest { // a benchmark counts its memory
		specs.Store(string(text), result)
		booted.Store(result, new(sync.Map))
	}
	return result
}

func SpecText(t testing.TB, patches ...string) []byte {
	t.Helper()
	var settings any
	for _, text := range append([]string{BaseSpec}, patches...) {
		patch := object{}
		Must(t, yaml.Unmarshal([]byte(text), &patch))
		settings = decode.Patch(settings, patch)
	}
	text, err := yaml.Marshal(object{"apiVersion": "muster/v1", "kind": "Cluster", "metadata": object{"name": "k8s"}, "spec": settings})
	Must(t, err)
	return text
}

// NodesNamed gives each node the address of its name: 10.0.0.11 for cp1, and 10.0.0.21 for w1.
func NodesNamed(names string) string {
	var nodes []string
	for name := range strings.FieldsSeq(names) {
		fields := strings.NewReplacer("cp", "role: control-plane, address: 10.0.0.1", "w", "role: worker, address: 10.0.0.2").Replace(name)
		nodes = append(nodes, "{name: "+name+", "+fields+"}")
	}
	return "nodes: [" + strings.Join(nodes, ", ") + "]"
}

// WithWorkers has one control plane, which takes no pods.
func WithWorkers(count int) string {
	nodes := "{name: cp1, role: control-plane, address: 10.0.0.1}"
	for i := range count {
		nodes += fmt.Sprintf(", {name: w%03d, role: worker, address: 10.0.%d.%d}", i+1, 1+i/200, 1+i%200)
	}
	return "{controlPlane: null, kubernetes: {networking: {podSubnet: 10.128.0.0/14}}, nodes: [" + nodes + "]}"
}

// Planned plans a spec, and spares the time of encoding its boot configs.
func Planned(name string, text []byte) (*generate.Result, error) {
	return PlannedWith(generate.ForTests(), name, text)
}

func PlannedWith(options generate.Options, name string, text []byte) (*generate.Result, error) {
	var problems problem.List
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	options.Context = ended
	result, err := generate.From(generate.Source{Name: name, Text: text, ReadFile: decode.ReadFile}, options, &problems)
	if problems.Failed() || (err != nil && !errors.Is(err, context.Canceled)) {
		return nil, fmt.Errorf("%v %v", err, problems.Sorted())
	}
	return result, nil
}
