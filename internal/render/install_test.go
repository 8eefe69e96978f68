package render_test

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/internal/render/installsh"
)

// These tests only parse scripts, and their code does nothing.
var harmlessCode = []byte("main() { :; }\n")

var installation = node.Installation{Addresses: []string{"192.0.2.1", "2001:db8::1"}, Architecture: "amd64",
	OSReleases: []string{"debian-13"}, FirewallManager: "nftables", OpenPorts: []string{"2222", "30000-32767"}, DisablesSwap: true}

func installedSample() node.Config {
	cfg := sample()
	cfg.Network = nil
	cfg.Symlinks = []node.Symlink{{Path: "/etc/mine", Target: "../opt/mine"}}
	cfg.Originals = []string{"/etc/empty"}
	return cfg
}

func TestInstallScriptShowsTextAndHidesControlCharacters(t *testing.T) {
	script, err := render.EncodeInstallScript(harmlessCode, installedSample(), installation)
	check(t, err)
	if !bytes.Contains(script, []byte(" /etc/sysctl.d/kubernetes.conf\n#|net.ipv4.ip_forward = 1\n")) {
		t.Error("a text file is not readable")
	}
	if bytes.ContainsAny(script, "\x00\r") {
		t.Error("the script has control characters")
	}
}

// The read-back parses the script as bash does, so an accepted value is not code.
func TestInstallScriptCarriesOrRefusesHostileValues(t *testing.T) {
	values := append([]string{"exit\n", "\nmain \"$@\"\nexit\n", "#= 0644 root:root text 0 /etc/shadow\n", "#|\n"}, hostile...)
	cfg := installedSample()
	cfg.Originals = nil // they are paths of files
	stringFields(reflect.ValueOf(&cfg), "", func(way string, field reflect.Value) {
		before := reflect.ValueOf(field.Interface())
		defer field.Set(before)
		for _, value := range values {
			if len(value) > 1000 {
				continue
			}
			field.Set(reflect.ValueOf(value).Convert(field.Type()))
			var refused *render.Refused
			if _, err := render.EncodeInstallScript(harmlessCode, cfg, installation); err != nil && !errors.As(err, &refused) {
				t.Errorf("%s = %q: %v", way, value, err)
			}
		}
	})
}

func TestInstallScriptCannotCarryANetwork(t *testing.T) {
	if _, err := render.EncodeInstallScript(harmlessCode, sample(), installation); err == nil || !strings.Contains(err.Error(), "network") {
		t.Errorf("got %v", err)
	}
}

func TestDamagedInstallScriptIsNotRead(t *testing.T) {
	script, err := render.EncodeInstallScript(harmlessCode, installedSample(), installation)
	check(t, err)
	for name, damaged := range map[string][]byte{
		"truncated":  script[:len(script)-1],
		"edited":     bytes.Replace(script, []byte("amd64"), []byte("arm64"), 1),
		"other code": installsh.Encode([]byte("id\n"), installedSample(), installation),
		"more code":  installsh.Encode(append([]byte("id\n"), harmlessCode...), installedSample(), installation),
	} {
		if _, _, err := installsh.Read(harmlessCode, damaged); err == nil {
			t.Errorf("%s: the script was read", name)
		}
	}
}
