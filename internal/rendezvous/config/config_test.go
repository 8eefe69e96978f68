package config_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/rendezvous/config"
)

func load(t *testing.T, text string) (config.Config, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "config.json")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return config.Load(file)
}

func TestLoad(t *testing.T) {
	written, err := json.Marshal(config.Config{Cluster: "k8s", Node: "b",
		ControlPlanes: []config.ControlPlane{{Name: "a", Address: "192.0.2.1"}, {Name: "b", Address: "2001:db8::2"}}})
	if err != nil {
		t.Fatal(err)
	}
	c, err := load(t, string(written))
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Servers(); !slices.Equal(got, []string{"[2001:db8::2]:7443", "192.0.2.1:7443"}) {
		t.Errorf("the servers are %v", got)
	}
	if c.Raft(c.Self()) != "[2001:db8::2]:7444" || c.TTL() != 15*time.Minute || c.Reset[0] != "kubeadm" {
		t.Errorf("the defaults are %+v", c)
	}
}

func TestLoadRefuses(t *testing.T) {
	const planes = `"controlPlanes":[{"name":"a","address":"192.0.2.1"}]`
	for _, c := range []struct{ text, says string }{
		{`{`, "unexpected"},
		{`{"cluster":"k8s","node":"a",` + planes + `} x`, "after top-level value"},
		{`{"cluster":"k8s","node":"a","nonsense":1,` + planes + `}`, "another release wrote the file"},
		{`{"cluster":"K8S","node":"a",` + planes + `}`, "cluster:"},
		{`{"cluster":"k8s","node":"b",` + planes + `}`, "b itself is missing"},
		{`{"cluster":"k8s","node":"a","controlPlanes":[{"name":"a","address":"cp.example"}]}`, "IP address"},
		{`{"cluster":"k8s","node":"a","controlPlanes":[{"name":"a","address":"192.0.2.1"},{"name":"b","address":"192.0.2.1"}]}`, "twice"},
		{`{"cluster":"k8s","node":"a","port":7444,` + planes + `}`, "raftPort"},
		{`{"cluster":"k8s","node":"a","port":-1,` + planes + `}`, "port"},
		{`{"cluster":"k8s","node":"a","tokenTTL":"24h",` + planes + `}`, "tokenTTL"},
	} {
		if _, err := load(t, c.text); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q", c.text, err, c.says)
		}
	}
}

// The rendezvous approves serving certificates only if gen wrote the file of addresses, or if this machine's kubelet asks
// for one: a cluster of an earlier release with pools only has no such file.
func TestApprovesServing(t *testing.T) {
	for what, c := range map[string]struct {
		addresses, kubelet string
		want               bool
	}{
		"neither":              {"", "", false},
		"addresses":            {`{"w1":"192.0.2.21"}`, "", true},
		"pools only":           {"{}", "", true},
		"its own kubelet":      {"", "rotateCertificates: true\nserverTLSBootstrap: true\nstaticPodPath: /etc\n", true},
		"as the first setting": {"", "serverTLSBootstrap: true\n", true},
		"another kubelet":      {"", "apiVersion: kubelet.config.k8s.io/v1beta1\nserverTLSBootstrap: false\n", false},
	} {
		dir := t.TempDir()
		cfg := config.Config{CA: filepath.Join(dir, "ca.crt"), Kubelet: filepath.Join(dir, "config.yaml")}
		for path, text := range map[string]string{cfg.Addresses(): c.addresses, cfg.Kubelet: c.kubelet} {
			if text == "" {
				continue
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := cfg.ApprovesServing(); got != c.want {
			t.Errorf("%s: approves %v", what, got)
		}
	}
}
