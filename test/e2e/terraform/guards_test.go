package terraform_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// guards are what an example needs to leave running machines alone. TestRunningMachines shows with the real providers
// that they work.
type guards struct {
	// ignored has, by resource, the arguments whose changes it must ignore.
	ignored map[string]string
	// watched are the values that change when a control plane is replaced or loses its network.
	watched string
	// lines has, by resource, a setting that it must have.
	lines map[string]string
}

const (
	proxmoxVM      = "proxmox_virtual_environment_vm.machine"
	proxmoxFile    = "proxmox_virtual_environment_file"
	proxmoxIgnored = " disk[0].import_from disk[0].datastore_id node_name network_device started"
	noReboot       = "reboot_after_update = false"
	noOverwrite    = "overwrite = false"
)

var guardsOf = map[string]guards{
	"aws": {
		ignored: map[string]string{"aws_instance.node": "user_data_base64 instance_type ami private_ip"},
		watched: `aws_instance.node[each.key].id aws_security_group.cluster.id aws_subnet.cluster["pools"].id`,
	},
	"hetzner": {
		ignored: map[string]string{"hcloud_server.node": "user_data server_type network image ssh_keys location"},
		watched: "hcloud_server.node[each.key].id hcloud_network_subnet.nodes.id",
	},
	"openstack": {
		ignored: map[string]string{
			"openstack_compute_instance_v2.machine": "user_data image_name flavor_name power_state",
			"openstack_networking_port_v2.machine":  "fixed_ip",
		},
		watched: "openstack_compute_instance_v2.machine[each.key].id openstack_networking_subnet_v2.cluster.id",
	},
	"proxmox-iso": {
		ignored: map[string]string{proxmoxVM: "cdrom" + proxmoxIgnored, proxmoxFile + ".seed": "all"},
		watched: proxmoxVM + "[each.key].id",
		lines:   map[string]string{proxmoxVM: noReboot, proxmoxFile + ".seed": noOverwrite},
	},
	"proxmox-drive": {
		ignored: map[string]string{
			proxmoxVM: "initialization" + proxmoxIgnored, proxmoxFile + ".user_data": "all",
			proxmoxFile + ".meta_data": "all", proxmoxFile + ".network_config": "all",
		},
		watched: proxmoxVM + "[each.key].id",
		lines: map[string]string{
			proxmoxVM: noReboot, proxmoxFile + ".user_data": noOverwrite,
			proxmoxFile + ".meta_data": noOverwrite, proxmoxFile + ".network_config": noOverwrite,
		},
	},
	"libvirt": {
		ignored: map[string]string{
			"libvirt_domain.machine": "all", "libvirt_volume.disk": "all", "libvirt_volume.seed": "all", "libvirt_volume.image": "all",
		},
		watched: "libvirt_domain.machine[each.key].uuid libvirt_volume.disk[each.key].id libvirt_volume.image.id " +
			"libvirt_network.cluster.id",
	},
}

func TestExamplesHaveTheirGuards(t *testing.T) {
	for _, name := range exampleNames(t) {
		t.Run(name, func(t *testing.T) {
			g, known := guardsOf[name]
			if !known {
				t.Fatal("this test does not know the example")
			}
			resources := resourcesOf(t, name)
			wantItems := func(resource, argument, items string) {
				for item := range strings.FieldsSeq(items) {
					if !slices.Contains(itemsOf(resources[resource], argument), item) {
						t.Errorf("%s of %s lacks %s", argument, resource, item)
					}
				}
			}
			wantLine := func(resource, text string) {
				if !strings.Contains(resources[resource], text+"\n") {
					t.Errorf("%s lacks %s", resource, text)
				}
			}
			for resource, arguments := range g.ignored {
				wantItems(resource, "ignore_changes", arguments)
			}
			for resource, line := range g.lines {
				wantLine(resource, line)
			}
			const guard = "terraform_data.control_plane"
			wantItems(guard, "triggers_replace", g.watched)
			wantLine(guard, `: name => m if m.role == "control-plane" }`)
			wantLine(guard, "prevent_destroy = true")
		})
	}
}

var (
	resourceBlock = regexp.MustCompile(`(?ms)^resource "(\w+)" "(\w+)" \{$(.*?)^\}$`)
	comment       = regexp.MustCompile(`(?m) *#.*$`)
	spaces        = regexp.MustCompile(` +`)
)

// resourcesOf returns the text of each resource of an example by its address, without comments and alignment.
func resourcesOf(t *testing.T, example string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(examples, example, "main.tf"))
	must(t, err)
	plain := spaces.ReplaceAllString(comment.ReplaceAllString(string(text), ""), " ")
	all := map[string]string{}
	for _, block := range resourceBlock.FindAllStringSubmatch(plain, -1) {
		all[block[1]+"."+block[2]] = block[3]
	}
	return all
}

// itemsOf returns the items of an argument that is written in one line.
func itemsOf(resource, argument string) []string {
	_, value, _ := strings.Cut(resource, "\n "+argument+" = ")
	value, _, _ = strings.Cut(value, "\n")
	return strings.Split(strings.TrimSuffix(strings.TrimPrefix(value, "["), "]"), ", ")
}

// A copy of an example keeps the files with credentials out of git, and nothing that belongs there.
func TestGitIgnoresTheState(t *testing.T) {
	const secret = "terraform.tfstate\nterraform.tfstate.backup\nterraform.tfstate.1700000000.backup\nnext.tfplan\ncluster.secrets\n" +
		"out/manifest.json\nout-staging/manifest.json\n"
	for _, name := range exampleNames(t) {
		folder := t.TempDir()
		must(t, os.CopyFS(folder, os.DirFS(filepath.Join(examples, name))))
		must(t, exec.Command("git", "init", "--quiet", folder).Run())
		git := exec.Command("git", "-C", folder, "-c", "core.excludesFile=", "check-ignore", "--stdin")
		git.Stdin = strings.NewReader(secret + "main.tf\ncluster.yaml\n.terraform.lock.hcl\n")
		ignored, err := git.Output()
		if err != nil || string(ignored) != secret {
			t.Errorf("%s: git ignores %q: %v", name, ignored, err)
		}
	}
}
