//go:build consumers

package golden_test

import (
	"bytes"
	"flag"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/plan"
	"muster/profiles"
	"muster/test/support/consumer"
)

var release = flag.String("release", string(consumer.Debian13), "the Debian of TestNewerConsumers: debian13 or unstable")

// frozen are the profiles that meet no newer cloud-init. Their 19.4 and 22.2 need the form of a gateway that is now
// deprecated.
var frozen = []string{"centos7-docker", "al2023-containerd"}

// TestNewerConsumers hands the files of every golden case, and of testdata/networks.yaml with every profile, to the
// programs of a newer Debian. Any warning fails it, and so does a `cloud-init status` other than "done".
func TestNewerConsumers(t *testing.T) {
	t.Parallel()
	r := consumer.Release(*release)
	var names []string
	var boots []consumer.Boot
	networkManager := distinct{}
	keepalived := distinct{}
	nft := distinct{}
	sudo := distinct{}
	ofKeepalived := map[string][]byte{"/etc/keepalived/muster-card.conf": []byte("interface eth0\n")}
	for _, folder := range append(cases(t), everyProfile(t)...) {
		result, _ := generated(t, folder)
		for _, m := range result.Machines {
			name, documents := filepath.Base(folder)+"/"+m.Config.Name, filesOf(result, m)
			for _, f := range m.Config.Files {
				switch {
				case path.Dir(f.Path) == "/etc/NetworkManager/conf.d":
					networkManager.add(name+f.Path, f.Contents)
				case path.Dir(f.Path) == "/etc/sudoers.d":
					sudo.add(name+f.Path, f.Contents)
				case path.Ext(f.Path) == ".nft":
					nft.add(name+f.Path, f.Contents)
				case f.Path == plan.KeepalivedConfigFile:
					keepalived.add(name+f.Path, f.Contents)
				case path.Base(f.Path) == "virtual-ip.sh":
					ofKeepalived[f.Path] = f.Contents
				}
			}
			switch {
			case m.Profile.Format.V == "ignition":
				if m.Config.Network != nil {
					for file, text := range keyfiles(t, documents["config.ign"]) {
						networkManager.add(name+"/"+file, text)
					}
				}
			case !slices.Contains(frozen, m.Profile.Name.V):
				maps.DeleteFunc(documents, func(file string, _ []byte) bool {
					return !slices.Contains([]string{"user-data", "meta-data", "network-config"}, file)
				})
				renderers := []string{m.Profile.NetworkRenderer.V}
				if !m.Profile.NetworkRenderer.Set {
					renderers = []string{"netplan", "sysconfig", "eni", "network-manager", "networkd"}
				}
				for _, renderer := range renderers {
					names, boots = append(names, name), append(boots, consumer.Boot{Seed: documents, Renderer: renderer})
				}
			}
		}
	}
	const atOnce = 6 // few enough for the time limit of one program, also on a busy host
	for begin := 0; begin < len(boots); begin += atOnce {
		for i, booted := range r.CloudInitStatus(t, boots[begin:min(begin+atOnce, len(boots))]...) {
			if booted.Complaints != "" {
				t.Errorf("%s, with the renderer %s:\n%s", names[begin+i], boots[begin+i].Renderer, booted.Complaints)
			}
			for file, text := range booted.Keyfiles {
				networkManager.add(names[begin+i]+"/"+file, []byte(text))
			}
		}
	}
	t.Logf("%d first boots; %d files for NetworkManager, %d for keepalived, %d for nft, %d for sudo-rs", len(boots),
		len(networkManager), len(keepalived), len(nft), len(sudo))
	t.Run("NetworkManager", func(t *testing.T) { r.NetworkManager(t, networkManager) })
	t.Run("keepalived", func(t *testing.T) { r.Keepalived(t, keepalived, ofKeepalived) })
	t.Run("nft", func(t *testing.T) { r.Nft(t, nft) })
	t.Run("sudo-rs", func(t *testing.T) { r.SudoRs(t, sudo) })
}

// distinct has each content once, by the name of the first file with it.
type distinct map[string][]byte

func (d distinct) add(name string, content []byte) {
	for _, other := range d {
		if bytes.Equal(other, content) {
			return
		}
	}
	d[name] = content
}

// keyfiles returns the connections that Ignition's engine writes for NetworkManager, by their file's name.
func keyfiles(t *testing.T, config []byte) map[string][]byte {
	t.Helper()
	root := t.TempDir()
	consumer.IgnitionApply(t, config, root)
	paths, err := filepath.Glob(root + "/etc/NetworkManager/system-connections/*")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, file := range paths {
		if files[filepath.Base(file)], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// everyProfile writes testdata/networks.yaml for each built-in profile with cloud-init, and returns the folders. Few
// golden cases have another profile than Debian 12.
func everyProfile(t *testing.T) []string {
	t.Helper()
	spec, err := os.ReadFile("testdata/networks.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var folders []string
	for _, name := range profiles.Names(profiles.Builtin) {
		p := builtin(t, name)
		if p.Format.V != "cloud-init" || slices.Contains(frozen, name) {
			continue
		}
		text := strings.Replace(string(spec), "profile: debian12-containerd", "profile: "+name, 1)
		if p.NetworkRenderer.V != "netplan" {
			text = onlyNetplan.ReplaceAllString(text, "")
		}
		folder := filepath.Join(t.TempDir(), name)
		writeTree(t, folder, map[string]string{"cluster.yaml": text})
		folders = append(folders, folder)
	}
	return folders
}

var onlyNetplan = regexp.MustCompile(`(?m)^.*# only netplan$`)

func builtin(t *testing.T, name string) *profiles.Profile {
	t.Helper()
	file, data, err := profiles.Find(name)
	if err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	p := profiles.Read(data, file, &problems)
	if problems.Failed() {
		t.Fatal(problems.Sorted())
	}
	return p
}
