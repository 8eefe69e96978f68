//go:build e2e

package terraform_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/test/released"
)

// edits are pairs of a text in main.tf or cluster.yaml and what replaces it.
type edits []string

// changes are what people may change in an example whose machines run.
type changes struct {
	// machine is the resource of the machines, and parts are the others that -replace needs for a new one.
	machine string
	parts   []string
	// controlPlane are the keys of a second control plane.
	controlPlane string
	size         edits
	// resized is what the apply of another size warns of.
	resized string
	// settings are for new machines only, and each of networks would take the network from the control planes.
	settings edits
	networks []edits
}

var proxmoxSettings = edits{`"pve"`, `"pve2"`, `"local-lvm"`, `"ceph"`, `"vmbr0"`, `"vmbr1"`, `"local"`, `"nfs"`, "noble", "resolute",
	"12:34:0a", "12:34:1a", "192.168.1.30", "192.168.1.40", "{name: k8s}", "{name: other}"}

var changesOf = map[string]changes{
	"aws": {machine: "aws_instance.node", controlPlane: "address: 10.0.1.12",
		size: edits{"t3.medium", "t3.large"}, resized: "Only new machines get the instance type",
		settings: edits{"data.aws_ami.ubuntu[each.value.architecture].id", `"ami-2"`, "10.0.1.10", "10.0.1.20", "10.0.1.11", "10.0.1.21"},
		networks: []edits{{"eu-central-1", "eu-west-1"}, {"{name: k8s}", "{name: other}"}, {"10.0.16.0/20", "10.0.32.0/20"}}},
	"hetzner": {machine: "hcloud_server.node", controlPlane: "address: 10.0.1.12",
		size: edits{"cx23", "cx33"}, resized: "Only new machines get the server type",
		settings: edits{"nbg1", "fsn1", "ubuntu-24.04", "debian-13", "[var.ssh_key]", `["other"]`, "10.0.1.10", "10.0.1.20"},
		networks: []edits{{"10.0.1.0/24", "10.0.0.0/23"}, {"10.0.0.0/16", "10.0.0.0/8"}}},
	"openstack": {machine: "openstack_compute_instance_v2.machine", parts: []string{"openstack_networking_port_v2.machine"},
		controlPlane: "address: 10.0.1.12",
		size:         edits{"var.flavor", `"large"`}, resized: "Only new machines get the flavor",
		settings: edits{"= var.image", `= "debian"`, "10.0.1.10", "10.0.1.20"},
		networks: []edits{{"10.0.1.0/24", "10.0.0.0/23"}}},
	"proxmox-iso": {machine: proxmoxVM, parts: []string{proxmoxFile + ".seed"},
		controlPlane: `address: 192.168.1.32, mac: "52:54:00:12:34:0c"`,
		size:         edits{"4096", "8192", "cores = 2", "cores = 4"}, resized: "reboot", settings: proxmoxSettings},
	"proxmox-drive": {machine: proxmoxVM,
		parts:        []string{proxmoxFile + ".user_data", proxmoxFile + ".meta_data", proxmoxFile + ".network_config"},
		controlPlane: static + `, mac: "52:54:00:12:34:0c"`,
		size:         edits{"4096", "8192", "cores = 2", "cores = 4"}, resized: "reboot", settings: proxmoxSettings},
	"libvirt": {machine: "terraform_data.libvirt_domain_machine",
		parts:        []string{"terraform_data.libvirt_volume_disk", "terraform_data.libvirt_volume_seed"},
		controlPlane: `address: 192.168.130.12, mac: "52:54:00:12:34:0c"`,
		size:         edits{"4096", "8192", "20 * 1024", "40 * 1024"},
		settings:     edits{`"default"`, `"fast"`, "noble", "resolute", "12:34:0a", "12:34:1a"},
		networks:     []edits{{"255.255.255.0", "255.255.0.0"}}},
}

// TestRunningMachines makes a cluster with an earlier release's example, takes today's, and changes it. The mocks fail
// at any request that stops or deletes a machine.
func TestRunningMachines(t *testing.T) {
	earlierExamples := filepath.Join(released.Unpack(t), "a035e59e", "terraform")
	for _, name := range exampleNames(t) {
		t.Run(name, func(t *testing.T) {
			change := changesOf[name]
			c := newCheckout(t, name)
			p := &platform{machines: map[string]machine{}}
			second := "    - {name: k8s-cp2, role: control-plane, " + change.controlPlane + "}\n"
			const worker = "    - {name: k8s-worker1"
			c.edit(edits{worker, second + worker})
			expected[name].start(c, p)
			today := c.read("main.tf")
			earlier, err := os.ReadFile(filepath.Join(earlierExamples, name+".tf"))
			must(t, err)
			c.write("main.tf", string(earlier))
			if name == "libvirt" {
				useStandIns(c, p)
			}
			c.tofu("init")
			c.tofu("apply", "-auto-approve")

			p.Lock()
			p.off = "k8s-worker1"
			p.Unlock()
			c.write("main.tf", today)
			c.edit(change.size)
			said, planned := c.changes("apply", "-auto-approve")
			if !strings.Contains(said, change.resized) {
				t.Errorf("another size does not warn of %q:\n%s", change.resized, said)
			}
			for _, one := range change.ofMachines(planned) {
				if !strings.HasPrefix(one, "update "+proxmoxVM) {
					t.Errorf("today's example with another size does this: %s", one)
				}
			}

			undo := c.edit(change.settings)
			_, planned = c.changes("plan")
			if touched := change.ofMachines(planned); len(touched) > 0 {
				t.Errorf("settings for new machines plan %q", touched)
			}
			undo()

			removed := edits{second, ""}
			demoted := edits{"k8s-cp2, role: control-plane", "k8s-cp2, role: worker"}
			for _, harmful := range append(change.networks, edits{"k8s-cp1", "k8s-master"}, removed, demoted) {
				undo := c.edit(harmful)
				c.refusesToPlan("prevent_destroy")
				undo()
			}
			c.refusesToPlan("prevent_destroy", "-destroy")
			c.refusesToPlan("prevent_destroy", change.replacing("k8s-cp2")...)
			change.checkOnPurpose(c, removed)
		})
	}
}

// checkOnPurpose follows docs/boot/terraform.md to replace and remove one machine, and to destroy all.
func (change changes) checkOnPurpose(c *checkout, removed edits) {
	wantOnly := func(action, node string, args ...string) {
		c.t.Helper()
		_, planned := c.changes(append([]string{"plan", "-refresh=false"}, args...)...)
		var want []string
		for _, resource := range append(change.parts, change.machine) {
			want = append(want, action+" "+resource+`["`+node+`"]`)
		}
		slices.Sort(want)
		if got := change.ofMachines(planned); !slices.Equal(got, want) {
			c.t.Errorf("the plan is %q, want %q", got, want)
		}
	}
	wantOnly("replace", "k8s-worker1", change.replacing("k8s-worker1")...)
	undo := c.edit(edits{regexp.MustCompile(`(?s)    - \{name: k8s-worker1.*?\}\n`).FindString(c.read("cluster.yaml")), ""})
	wantOnly("delete", "k8s-worker1")
	undo()

	c.tofu("state", "rm", `terraform_data.control_plane["k8s-cp2"]`)
	wantOnly("replace", "k8s-cp2", change.replacing("k8s-cp2")...)
	undo = c.edit(removed)
	wantOnly("delete", "k8s-cp2")
	undo()
	c.refusesToPlan("prevent_destroy", "-destroy")

	c.tofu("state", "rm", "terraform_data.control_plane")
	_, planned := c.changes("plan", "-destroy", "-refresh=false")
	if !slices.Contains(planned, "delete "+change.machine+`["k8s-cp1"]`) {
		c.t.Errorf("the plan to destroy is %q", planned)
	}
}

// replacing returns the flags that build a machine anew.
func (change changes) replacing(node string) (flags []string) {
	for _, resource := range append(change.parts, change.machine) {
		flags = append(flags, "-replace="+resource+`["`+node+`"]`)
	}
	return flags
}

// ofMachines returns those changes of a plan that are for a machine or one of its parts.
func (change changes) ofMachines(planned []string) (some []string) {
	for _, one := range planned {
		_, address, _ := strings.Cut(one, " ")
		resource, _, _ := strings.Cut(address, "[")
		if resource == change.machine || slices.Contains(change.parts, resource) {
			some = append(some, one)
		}
	}
	return some
}

// edit changes main.tf and cluster.yaml, and renders as CI does, without an earlier out/.
func (c *checkout) edit(e edits) (undo func()) {
	c.t.Helper()
	main := c.read("main.tf")
	spec := c.read("cluster.yaml")
	for pair := range slices.Chunk(e, 2) {
		if !strings.Contains(main+spec, pair[0]) {
			c.t.Fatalf("the example has no %q", pair[0])
		}
	}
	put := func(main, spec string) {
		c.write("main.tf", main)
		c.write("cluster.yaml", spec)
		must(c.t, os.RemoveAll(filepath.Join(c.folder, "out")))
		c.render()
	}
	replacer := strings.NewReplacer(e...)
	put(replacer.Replace(main), replacer.Replace(spec))
	return func() { put(main, spec) }
}

// changes runs plan or apply, which may warn. It returns the output, and the changes as "replace ADDRESS", sorted.
func (c *checkout) changes(args ...string) (said string, planned []string) {
	c.t.Helper()
	said = c.run(*tools+"/tofu", append(args, "-json")...)
	for line := range strings.Lines(said) {
		var message struct {
			Type   string
			Change struct {
				Action   string
				Resource struct{ Addr string }
			}
		}
		must(c.t, json.Unmarshal([]byte(line), &message))
		if message.Type == "planned_change" {
			planned = append(planned, message.Change.Action+" "+message.Change.Resource.Addr)
		}
	}
	slices.Sort(planned)
	return said, planned
}
