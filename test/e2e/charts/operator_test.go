//go:build e2e

package charts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/profiles"
)

// oldestForCalico is the first minor version of Kubernetes with version v1 of the PodDisruptionBudget that the operator makes.
const oldestForCalico = 21

// TestCalicoOperator runs Calico's operator with the values that gen writes for every profile, for the oldest and the newest
// Kubernetes that it fits. What the operator makes has to work on such a machine.
func TestCalicoOperator(t *testing.T) {
	operator := filepath.Join(t.TempDir(), "operator")
	build := exec.Command("go", "build", "-mod=readonly", "-buildvcs=false", "-gcflags=all=-l -dwarf=false", "-ldflags=-s -w",
		"-o", operator, ".")
	build.Dir, build.Env = "calico-operator", append(os.Environ(), "GOWORK=off", "GOFLAGS=")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Run("dual-stack", func(t *testing.T) { calicoDualStack(t, operator) })
	t.Run("upgrade", func(t *testing.T) {
		withEachHelm(t, "env", "OPERATOR="+operator, "../../../templates/testdata/kubectl/server.sh", *programs, "calico-upgrade.sh")
	})
	made := map[string]installed{} // by the values
	for _, name := range profiles.Names(profiles.Builtin) {
		profile := readProfile(t, name)
		oldest := kube.NewestPatch(max(kube.MinorOf(profile.Kubernetes.Min.V), oldestForCalico))
		for _, version := range []kube.Version{oldest, profile.Newest()} {
			for _, proxy := range []string{"", "none"} {
				t.Run(strings.TrimSpace(fmt.Sprint(name, " ", version, " ", proxy)), func(t *testing.T) {
					values, mode := calicoValues(t, name, version, proxy)
					if _, known := made[values]; !known {
						made[values] = runOperator(t, operator, values)
					}
					made[values].check(t, mode, decode.Strings(profile.Paths.ReadOnly))
				})
			}
		}
	}
}

func readProfile(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	file, data, err := profiles.Find(name)
	must(t, err)
	var problems problem.List
	profile := profiles.Read(data, file, &problems)
	if found := problems.Sorted(); len(found) > 0 {
		t.Fatal(found)
	}
	return profile
}

// calicoValues returns the values for the chart of Calico's operator, and the mode of kube-proxy.
func calicoValues(t *testing.T, profile string, version kube.Version, proxy string) (values, mode string) {
	t.Helper()
	folder := t.TempDir()
	spec := filepath.Join(folder, "cluster.yaml")
	text := fmt.Sprintf(clusterSpec, proxy, "calico: {}")
	text = strings.Replace(text, "profile: debian12-containerd", "profile: "+profile, 1)
	text = strings.Replace(text, "version: v1.35.12", "version: "+version.String(), 1)
	must(t, os.WriteFile(spec, []byte(strings.Replace(text, ", proxy: {mode: }", "", 1)), 0o644))
	charts := renderSpec(t, spec)
	data, err := os.ReadFile(charts[len(charts)-1].values)
	must(t, err)
	return string(data), proxyMode(t, folder)
}

func proxyMode(t *testing.T, folder string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(folder, "out/nodes/cp1/files/etc/muster/kubeadm-init.yaml"))
	must(t, err)
	for documents := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document struct{ Kind, Mode string }
		if documents.Decode(&document) != nil {
			return "none"
		}
		if document.Kind == "KubeProxyConfiguration" {
			return document.Mode
		}
	}
}

// installed is what the operator made of an Installation.
type installed struct {
	workloads []workload
	felix     struct {
		BPFEnabled   bool   `json:"bpfEnabled"`
		NFTablesMode string `json:"nftablesMode"`
	}
}

type workload struct {
	Metadata struct{ Name string }
	Spec     struct {
		Template struct {
			Spec struct {
				InitContainers, Containers []struct {
					Name           string
					Env            []struct{ Name, Value string }
					ReadinessProbe struct{ Exec struct{ Command []string } }
					VolumeMounts   []struct {
						Name     string
						ReadOnly bool
					}
				}
				Volumes []struct {
					Name     string
					HostPath struct{ Path, Type string }
				}
			}
		}
	}
}

// runOperator runs the operator with a new API server.
func runOperator(t *testing.T, operator, values string) (made installed) {
	t.Helper()
	var chart struct {
		Installation              map[string]any
		KubernetesServiceEndpoint struct{ Host, Port string } `yaml:"kubernetesServiceEndpoint"`
	}
	must(t, yaml.Unmarshal([]byte(values), &chart))
	installation, err := json.Marshal(map[string]any{"apiVersion": "operator.tigera.io/v1", "kind": "Installation",
		"metadata": map[string]any{"name": "default"}, "spec": chart.Installation})
	must(t, err)
	file := filepath.Join(t.TempDir(), "installation.json")
	must(t, os.WriteFile(file, installation, 0o644))
	endpoint := strings.TrimSpace(chart.KubernetesServiceEndpoint.Host + " " + chart.KubernetesServiceEndpoint.Port)
	out := atServer(t, "operator.sh", "OPERATOR="+operator, "INSTALLATION="+file, "ENDPOINT="+endpoint)

	answers := json.NewDecoder(strings.NewReader(out))
	var workloads struct{ Items []workload }
	must(t, answers.Decode(&workloads))
	felix := struct{ Spec any }{&made.felix}
	must(t, answers.Decode(&felix))
	made.workloads = workloads.Items
	return made
}

// check holds what the operator made to a machine: the mode of its kube-proxy, and the folders that are read-only there.
func (made installed) check(t *testing.T, proxy string, readOnly []string) {
	t.Helper()
	rules := "iptables"
	switch {
	case made.felix.BPFEnabled:
		rules = "none"
	case made.felix.NFTablesMode != "Disabled":
		rules = "nftables"
	}
	if want := strings.Replace(proxy, "ipvs", "iptables", 1); rules != want {
		t.Errorf("Calico works with the rules of %s, and kube-proxy with those of %s", rules, want)
	}
	nodes := 0
	for _, w := range made.workloads {
		pod := w.Spec.Template.Spec
		written := map[string]bool{}
		for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
			for _, mount := range c.VolumeMounts {
				written[mount.Name] = written[mount.Name] || !mount.ReadOnly
			}
			if c.Name == "calico-node" {
				nodes++
				if ready := c.ReadinessProbe.Exec.Command; len(ready) == 0 || slices.Contains(ready, "-bird-ready") {
					t.Errorf("calico-node is ready only with BGP: %v", ready)
				}
			}
		}
		for _, volume := range pod.Volumes {
			path := volume.HostPath.Path
			within := func(folder string) bool { return path == folder || strings.HasPrefix(path, folder+"/") }
			if (written[volume.Name] || strings.HasSuffix(volume.HostPath.Type, "OrCreate")) && slices.ContainsFunc(readOnly, within) {
				t.Errorf("%s writes to %s, which is read-only", w.Metadata.Name, path)
			}
		}
	}
	if nodes != 1 {
		t.Errorf("there are %d containers calico-node, want 1", nodes)
	}
}
