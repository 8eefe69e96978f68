//go:build consumers

package golden_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/plan"
	"muster/internal/rendezvous/backup"
	"muster/templates"
	"muster/test/support/consumer"
)

// TestConsumers hands every document of every golden case to the programs that will read it on a machine.
func TestConsumers(t *testing.T) {
	for _, name := range cases(t) {
		result, _ := generated(t, name)
		for _, m := range result.Machines {
			t.Run(name+"/"+m.Config.Name, func(t *testing.T) {
				t.Parallel()
				files := filesOf(result, m)
				t.Run("document", func(t *testing.T) { document(t, m, files) })
				t.Run("kubeadm", func(t *testing.T) { kubeadm(t, result, files) })
				t.Run("runtime", func(t *testing.T) { runtime(t, m, files) })
				t.Run("systemd", func(t *testing.T) { systemd(t, m, files) })
				t.Run("shellcheck", func(t *testing.T) { scripts(t, m, files) })
			})
		}
	}
}

// TestConsumersOfRestore: kubeadm accepts the documents of gen restore, with each version of its configuration.
func TestConsumersOfRestore(t *testing.T) {
	for _, name := range []string{"tutorial-centos7-docker", "kubeadm-v1beta3", "no-kube-proxy", "tutorial-flatcar-containerd"} {
		options := generate.ForTests()
		options.Restore = &backup.RestoreMarker{SHA256: "digest", Size: 1, Began: 1}
		var problems problem.List
		result, err := generate.FromFile(filepath.Join(name, "cluster.yaml"), options, &problems)
		if err != nil || problems.Failed() {
			t.Fatal(err, problems.Sorted())
		}
		files := filesOf(result, result.Machines[0])
		kubeadm(t, result, files)
		all := string(files["files"+plan.InitFile]) + string(files["files"+plan.ConfFile])
		if !strings.Contains(all, "DirAvailable--var-lib-etcd") ||
			!regexp.MustCompile(`- addon\n|--skip-phases=addon\)`).MatchString(all) ||
			!strings.Contains(string(files["files"+backup.RestoreMarkerPath]), ":2380") {
			t.Errorf("%s: kubeadm would not go on with restored data:\n%s", name, all)
		}
	}
}

// accepted has the digests of the inputs that a program has taken without a complaint.
var accepted sync.Map

// once runs a check unless it has passed with the same inputs. Most machines have the same scripts and units.
func once(t *testing.T, check func(), inputs ...any) {
	key := sha256.Sum256(fmt.Appendf(nil, "%q", inputs))
	if _, ok := accepted.Load(key); ok {
		return
	}
	check()
	if !t.Failed() {
		accepted.Store(key, true)
	}
}

func document(t *testing.T, m plan.Machine, files map[string][]byte) {
	root := t.TempDir()
	if m.Profile.Format.V == "ignition" {
		consumer.IgnitionValidate(t, files["config.ign"])
		consumer.IgnitionApply(t, files["config.ign"], root)
		onDisk(t, m, root)
		return
	}
	consumer.CloudInitSchema(t, files["user-data"])
	consumer.CloudInitApply(t, files["user-data"], root)
	onDisk(t, m, root)
	if config := files["network-config"]; config != nil {
		for _, renderer := range []string{"eni", "sysconfig", "networkd", "netplan"} {
			once(t, func() { consumer.NetConvert(t, config, renderer) }, renderer, config)
		}
	}
	if iso := files["seed.iso"]; iso != nil {
		path := filepath.Join(t.TempDir(), "seed.iso")
		if err := os.WriteFile(path, iso, 0o600); err != nil {
			t.Fatal(err)
		}
		seed := consumer.NoCloud(t, path)
		if got := seed.MetaData["instance-id"]; got != m.Config.InstanceID {
			t.Errorf("cloud-init reads the instance-id %v, want %s", got, m.Config.InstanceID)
		}
	}
}

// onDisk compares what the consumer wrote with the plan.
func onDisk(t *testing.T, m plan.Machine, root string) {
	t.Helper()
	for _, f := range m.Config.Files {
		path := filepath.Join(root, f.Path)
		if f.AfterSnippets { // runcmd renames it
			path += ".muster.disabled"
		}
		data, err := os.ReadFile(path)
		if f.Fetched {
			if err == nil {
				t.Errorf("%s is fetched, and the boot config has it too", f.Path)
			}
			continue
		}
		if err != nil {
			t.Error(err)
			continue
		}
		if string(data) != string(f.Contents) {
			t.Errorf("%s has other bytes than the plan", f.Path)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Error(err)
			continue
		}
		if info.Mode() != f.Mode {
			t.Errorf("%s has mode %v, want %v", f.Path, info.Mode(), f.Mode)
		}
	}
}

func kubeadm(t *testing.T, r *generate.Result, files map[string][]byte) {
	version := r.Cluster.Spec.Kubernetes.Version.V
	for _, name := range []string{"files/etc/muster/kubeadm-init.yaml", "files/etc/muster/kubeadm-join.yaml"} {
		if text, ok := files[name]; ok {
			consumer.KubeadmValidate(t, version, text)
		}
	}
}

func runtime(t *testing.T, m plan.Machine, files map[string][]byte) {
	config := files["files"+plan.RuntimeOf(m.Profile).Config]
	switch name := m.Profile.Runtime.Name.V; name {
	case "docker":
		once(t, func() { consumer.DockerdValidate(t, config) }, name, config)
	case "containerd":
		once(t, func() { consumer.ContainerdLoad(t, config) }, name, config)
	case "crio": // neither Debian nor the Go proxy has CRI-O: TestCRIO of internal/plan holds the file to its sources
	default:
		t.Errorf("nothing reads the configuration of %s", name)
	}
}

// systemd verifies the units as the machine has them, drop-ins included.
func systemd(t *testing.T, m plan.Machine, files map[string][]byte) {
	units := map[string][]byte{}
	for name, data := range files {
		if rest, ok := strings.CutPrefix(name, "files/etc/systemd/system/"); ok {
			units[rest] = data
		}
	}
	var packaged []string
	for _, name := range []string{"kubelet.service", "locksmithd.service", "keepalived.service", "nftables.service",
		plan.RuntimeOf(m.Profile).Service} {
		if units[name] == nil {
			packaged = append(packaged, name)
		}
	}
	if files["files/etc/fstab"] != nil { // systemd makes the unit from this file
		packaged = append(packaged, "opt-muster.sync.mount")
	}
	once(t, func() { consumer.SystemdVerify(t, units, packaged...) }, "systemd", units, packaged)
}

func scripts(t *testing.T, m plan.Machine, files map[string][]byte) {
	scripts := map[string][]byte{}
	for name, data := range files {
		if strings.HasPrefix(name, "files"+m.Profile.Paths.Scripts.V) {
			scripts[filepath.Base(name)] = data
		}
	}
	if len(scripts) == 0 {
		t.Error("the machine has no scripts")
	}
	for name, script := range scripts {
		if strings.HasPrefix(name, "fetch-") { // their boot configs have no room for shellcheck's directives
			script = templates.RestoreComments(script)
		}
		once(t, func() { consumer.Shellcheck(t, map[string][]byte{name: script}) }, "shellcheck", name, script)
	}
}
