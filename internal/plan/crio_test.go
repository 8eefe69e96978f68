package plan

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"

	"muster/profiles"
)

// crioConfig has the keys that muster writes. Names and types are those in pkg/config/config.go of CRI-O 1.30 and
// 1.37.
type crioConfig struct {
	CRIO struct {
		Image struct {
			PauseImage string `toml:"pause_image"`
		} `toml:"image"`
		Runtime struct {
			CgroupManagerName string `toml:"cgroup_manager"`
			PidsLimit         int64  `toml:"pids_limit"`
		} `toml:"runtime"`
		Network struct {
			NetworkDir string   `toml:"network_dir"`
			PluginDirs []string `toml:"plugin_dirs"`
		} `toml:"network"`
	} `toml:"crio"`
}

// registriesConfig has names and types of pkg/sysregistriesv2 in containers/image.
type registriesConfig struct {
	Registries []registryEndpoint `toml:"registry"`
}

type registryEndpoint struct {
	Location string             `toml:"location"`
	Insecure bool               `toml:"insecure"`
	Mirrors  []registryEndpoint `toml:"mirror"`
}

// TestCRIO reads the files for CRI-O into CRI-O's own types.
func TestCRIO(t *testing.T) {
	machines, problems := planned(t, small+`  kubernetes: {version: v1.34.4, imageRepository: r.example.com/k8s}
  crio:
    registryMirrors: ["http://m.example.com:5000/", "https://harbor.example.com/v2/hub/"]
    insecureRegistries: ["r.example.com:5000"]
    config: {crio: {runtime: {pids_limit: 4096}}}
`, func(p *profiles.Profile) { p.Runtime.Name.V = "crio" })
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var config, want crioConfig
	want.CRIO.Image.PauseImage = "r.example.com/k8s/pause:3.10.1"
	want.CRIO.Runtime.CgroupManagerName, want.CRIO.Runtime.PidsLimit = "systemd", 4096
	want.CRIO.Network.NetworkDir, want.CRIO.Network.PluginDirs = "/etc/cni/net.d", []string{"/opt/cni/bin"}
	strictly(t, contentsOf(t, machines[0], "/etc/crio/crio.conf.d/20-muster.conf"), &config)
	if diff := cmp.Diff(want, config); diff != "" {
		t.Errorf("the configuration differs (-want +got):\n%s", diff)
	}
	var registries registriesConfig
	strictly(t, contentsOf(t, machines[0], crioRegistriesFile), &registries)
	if diff := cmp.Diff(registriesConfig{[]registryEndpoint{
		{Location: "docker.io", Mirrors: []registryEndpoint{
			{Location: "m.example.com:5000", Insecure: true}, {Location: "harbor.example.com/hub"}}},
		{Location: "r.example.com:5000", Insecure: true},
	}}, registries); diff != "" {
		t.Errorf("the registries differ (-want +got):\n%s", diff)
	}
}

func strictly(t *testing.T, text string, target any) {
	t.Helper()
	if err := toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields().Decode(target); err != nil {
		t.Errorf("%v in\n%s", err, text)
	}
}
