//go:build consumers

package advice

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/spec"
)

// TestContainerdKeys: containerd-keys.txt has the keys and types that containerd 1.6 and 2 print for versions 2 and 3 of
// the file; -update writes it.
func TestContainerdKeys(t *testing.T) {
	var lines []string
	var list func(version string, settings map[string]any, path string)
	list = func(version string, settings map[string]any, path string) {
		for key, value := range settings {
			kind := strings.TrimPrefix(describeType(value), "a ")
			lines = append(lines, version+" "+kind+path+" "+key+"\n")
			if inner, is := value.(map[string]any); is {
				list(version, inner, path+" "+key)
			}
		}
	}
	for version, command := range map[string][]string{
		"2": {"chroot", "../../../build/chroot-debian12", "containerd", "config", "default"},
		"3": {"../../../build/tools/containerd", "config", "default"},
	} {
		out, err := exec.Command(command[0], command[1:]...).Output()
		var settings map[string]any
		if err = errors.Join(err, toml.Unmarshal(out, &settings)); err != nil {
			t.Fatalf("%v: run make tools", err)
		}
		list(version, settings, "")
	}
	slices.Sort(lines)
	if *Update {
		if err := os.WriteFile("containerd-keys.txt", []byte(strings.Join(lines, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if strings.Join(lines, "") != containerdKeysFile {
		t.Errorf("containerd-keys.txt is not what containerd prints: run this test with -update")
	}
}

// TestDockerKeys: Docker knows all keys of spec.DockerKeys, and accepts their types.
func TestDockerKeys(t *testing.T) {
	values := map[string]any{"a boolean": true, "a number": 1, "a string": "a", "a list": []any{}, "a mapping": map[string]any{}}
	complaint := func(settings map[string]any) string {
		text, err := json.Marshal(settings)
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "daemon.json")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command("../../../build/tools/dockerd", "--validate", "--config-file", file).CombinedOutput()
		if len(out) == 0 {
			t.Fatalf("%v: run make tools", err)
		}
		return string(out)
	}
	refused := func(text string) bool {
		return strings.Contains(text, "don't match any configuration option") || strings.Contains(text, "cannot unmarshal")
	}
	for kind, keys := range spec.DockerKeys {
		for _, key := range strings.Fields(keys) {
			if text := complaint(map[string]any{key: values[kind]}); refused(text) {
				t.Errorf("%s as %s: %s", key, kind, text)
			}
		}
	}
	examples := map[string][2]any{ // accepted and refused
		"log-level": {"Info", "warning"}, "log-format": {"json", "JSON"}, "default-ipc-mode": {"private", "host"},
		"default-cgroupns-mode": {"host", "shareable"}, "default-shm-size": {"0.5 GiB", "64X"}, "labels": {[]any{"a=b=c"}, []any{"a"}},
		"dns": {[]any{"1.1.1.1", "::1"}, []any{"1.1.1"}}, "mtu": {0, -1}, "max-concurrent-downloads": {0, -1},
		"max-concurrent-uploads": {0, -1}, "max-download-attempts": {0, -1},
	}
	for key, form := range dockerValueFormats {
		for i, value := range examples[key] {
			said := complaint(map[string]any{key: value, "userland-proxy": false})
			if _, refuses := form.firstMismatch(value); refuses != (i == 1) || refuses == strings.Contains(said, "configuration OK") {
				t.Errorf("%s: %v: the form refuses it: %t, and dockerd says %s", key, value, refuses, said)
			}
		}
	}
	wrongs := []map[string]any{
		{"default-ulimits": map[string]any{"nofile": 64000}}, {"log-opts": map[string]any{"max-file": 3}}, {"debug": "true"},
		{"graph": "/a"},
	}
	for _, wrong := range wrongs {
		if text := complaint(wrong); !refused(text) {
			t.Errorf("%v is accepted: %s", wrong, text)
		}
	}
}
