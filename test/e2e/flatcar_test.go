//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// These cases are about machines that Ignition sets up. Their system has the shape of Flatcar's.
const flatcar = "flatcar.yaml"

// One cluster has machines of both formats: cloud-init sets up a control plane and a worker, Ignition two control planes and a worker.
func TestFlatcar_BothFormats(t *testing.T) {
	c := newCluster(t, flatcar)
	const cloudInit, last = "profile: debian12-containerd, packages: {preinstalled: true}",
		"    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}\n"
	c.edit("k8s-node1, role: worker", "k8s-node1, role: control-plane, "+cloudInit)
	c.edit(last, strings.Replace(last, "worker", "control-plane", 1)+
		"    - {name: k8s-node3, role: worker, address: 10.77.0.131}\n"+
		"    - {name: k8s-node4, role: worker, address: 10.77.0.132, "+cloudInit+"}\n")
	all := append(slices.Clone(three), "k8s-node3", "k8s-node4")
	c.bootInOrder("k8s-node4", "k8s-node2", "k8s-node3", "k8s-master", "k8s-node1")
	c.ready(all...)
	c.works()
	c.hasSoundStatus()
}

// Ignition sets up one control plane and two workers, and nginx answers on every node's address. One worker runs under QEMU,
// where Ignition's engine in its initramfs reads the config by fw_cfg.
func TestFlatcarVM_IgnitionInInitramfs(t *testing.T) {
	c := newCluster(t, flatcar)
	c.edit("address: 10.77.0.129", "address: 10.77.0.129, network: {interface: enp0s3}")
	v := newVM(c, "k8s-node2")
	serveTime(t, gateway)
	c.boot("k8s-master", "k8s-node1")
	v.boot()
	v.done()
	if missing := v.hasSaid("ignition: done after"); missing != "" {
		t.Error(missing)
	}
	c.ready(three...)
	c.works()
}

// flatcarProfile is the profile that test/e2e/specs/flatcar.yaml names.
const flatcarProfile = "./flatcar-containerd.yaml"

// release matches the part of a released archive's name that the harness's archives lack.
var release = regexp.MustCompile(`(-v[^-]+)?-linux-.*`)

// writeProfile writes Flatcar's profile into a folder, for the Kubernetes version and the programs that were built.
func writeProfile(t testing.TB, folder string, programs string) {
	t.Helper()
	text, err := os.ReadFile("../../profiles/flatcar-containerd.yaml")
	must(t, err)
	var profile struct {
		Kubernetes map[string]string           `yaml:"kubernetes"`
		Binaries   map[string][]map[string]any `yaml:"binaries"`
		Rest       map[string]any              `yaml:",inline"`
	}
	must(t, yaml.Unmarshal(text, &profile))
	version, err := exec.Command(filepath.Join(programs, "kubeadm"), "version", "-o", "short").Output()
	must(t, err)
	binaries := profile.Binaries["v{version}"]
	if len(binaries) == 0 {
		t.Fatal("the profile fetches no programs")
	}
	for _, binary := range binaries {
		released := binary["sources"].(map[string]any)["amd64"].(map[string]any)["url"].(string)
		name := release.ReplaceAllString(path.Base(released), "")
		binary["sources"] = map[string]any{"amd64": map[string]string{
			"url": "http://" + webAddress + "/" + name, "sha256": digest(t, filepath.Join(programs, name)),
		}}
	}
	profile.Kubernetes["default"] = strings.TrimSpace(string(version))
	profile.Binaries = map[string][]map[string]any{profile.Kubernetes["default"]: binaries}
	text, err = yaml.Marshal(profile)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(folder, flatcarProfile), text, 0o644))
}

// initramfs does on the disk $1 what happens in the initramfs at a machine's first start: the engine $2 reads the
// document and writes files. /usr is read-only there too.
const initramfs = `mount -t tmpfs tmpfs /run && mount --bind "$1/usr" "$1/usr" && mount -o remount,bind,ro "$1/usr" &&
for stage in fetch files; do "$2" -platform file -stage $stage -root "$1" -log-to-stdout || exit; done`

// ignite runs Ignition's own engine on a disk that has never been started from.
func (m *machine) ignite(t testing.TB) {
	t.Helper()
	engine := exec.Command("unshare", "--mount", "sh", "-c", initramfs, "initramfs", m.path(""), absolute("../../build/tools/ignition"))
	engine.Env = append(os.Environ(), "IGNITION_CONFIG_FILE="+filepath.Join(m.seed, "config.ign"))
	out, err := engine.CombinedOutput()
	must(t, os.WriteFile(filepath.Join(m.kept, "ignition"), out, 0o600))
	if err != nil {
		t.Fatalf("%s: ignition: %v; see %s/ignition", m.name, err, m.kept)
	}
}
