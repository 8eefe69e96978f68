//go:build e2e

package terraform_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/outdir"
)

const adminNetwork = "203.0.113.7/32"

// example is what one of examples/terraform has to do.
type example struct {
	// start starts the platform's mock, and points the checkout at it.
	start func(*checkout, *platform)
	// worker are the keys of the worker that is added, and added is the whole plan for that.
	worker string
	added  []string
	// pool is the name under which the platform knows the machine or template of the spec's pool.
	pool string
	// noPools is the refusal of an example that has no pools.
	noPools string
	// seed is true if machines get the seed ISO, and public if they are open to the internet.
	seed, public bool
	// stateHasSecrets is what docs/boot/terraform.md says.
	stateHasSecrets bool
}

const static = "address: 192.168.1.32, network: {prefixLength: 24, gateway: 192.168.1.1, nameservers: [192.168.1.1]}"

var expected = map[string]example{
	"aws": {start: startAWS, worker: "address: 10.0.1.12", pool: "k8s-burst", public: true, stateHasSecrets: true,
		added: []string{`create aws_instance.node["new"]`, `update aws_launch_template.pool["burst"]`}},
	"hetzner": {start: startHetzner, worker: "address: 10.0.1.12", noPools: "list each under nodes", public: true,
		added: []string{`create hcloud_server.node["new"]`}},
	"openstack": {start: startOpenStack, worker: "address: 10.0.1.12", pool: "burst-1", public: true,
		added: []string{`create openstack_compute_instance_v2.machine["new"]`, `create openstack_networking_port_v2.machine["new"]`}},
	"proxmox-iso": {start: startProxmox, worker: `address: 192.168.1.32, mac: "52:54:00:12:34:0c"`, noPools: "no seed ISO", seed: true,
		added: []string{`create proxmox_virtual_environment_file.seed["new"]`, `create proxmox_virtual_environment_vm.machine["new"]`}},
	"proxmox-drive": {start: startProxmoxWithSSH, worker: static + `, mac: "52:54:00:12:34:0c"`, pool: "burst-1",
		added: []string{
			`create proxmox_virtual_environment_file.meta_data["new"]`, `create proxmox_virtual_environment_file.network_config["new"]`,
			`create proxmox_virtual_environment_file.user_data["new"]`, `create proxmox_virtual_environment_vm.machine["new"]`,
		}},
	"libvirt": {start: useStandIns, worker: `address: 192.168.130.12, mac: "52:54:00:12:34:0c"`, noPools: "no seed ISO",
		added: []string{
			`create terraform_data.libvirt_domain_machine["new"]`, `create terraform_data.libvirt_volume_disk["new"]`,
			`create terraform_data.libvirt_volume_seed["new"]`,
		}},
}

// platform is what a mock was asked to make.
type platform struct {
	// The lock is held during each request.
	sync.Mutex
	// machines is nil if there is no mock.
	machines map[string]machine
	// open has "NETWORK PORT" for each firewall rule that lets something in from outside of the cluster.
	open []string
	// off is the name of a machine that its owner has switched off.
	off string
}

// machine has either an address or a MAC, whichever the platform is told.
type machine struct{ BootsFrom, Address, MAC, NetworkConfig string }

// TestExamples goes through a cluster's life: apply, add a worker, plan to destroy.
func TestExamples(t *testing.T) {
	for _, name := range exampleNames(t) {
		t.Run(name, func(t *testing.T) {
			e, known := expected[name]
			if !known {
				t.Fatal("this test does not know the example")
			}
			c, p := newCheckout(t, name), &platform{machines: map[string]machine{}}
			c.tofu("fmt", "-check", "-diff")
			e.start(c, p)
			c.render()
			c.tofu("init")
			c.tofu("validate")
			secrets := c.secrets()
			c.wantNoSecret("the first plan", c.tofu("apply", "-auto-approve"), secrets)
			c.wantNoSecret("the manifest", c.read("out/manifest.json"), c.credentials())
			if has := hasAny(c.read("terraform.tfstate"), secrets); has != e.stateHasSecrets {
				t.Errorf("the state has a boot config: %t, which is not what the docs say", has)
			}
			e.checkPlatform(c, p)

			spec := c.read("cluster.yaml")
			c.write("cluster.yaml", strings.Replace(spec, "  nodes:\n", "  nodes:\n    - {name: new, role: worker, "+e.worker+"}\n", 1))
			c.refusesToPlan("run gen render")
			c.render()
			c.move()
			secrets = append(secrets, c.secrets()...)
			text, changes := c.plan()
			if !slices.Equal(changes, e.added) {
				t.Errorf("a new worker plans %q, want %q\n%s", changes, e.added, text)
			}
			c.wantNoSecret("the plan for a new worker", text, secrets)
			c.tofu("state", "rm", "terraform_data.control_plane")
			c.wantNoSecret("the plan to destroy", c.tofu("plan", "-destroy", "-refresh=false"), secrets)

			// The check above can fail.
			guarded := c.read("main.tf")
			c.write("main.tf", regexp.MustCompile(`(?m)^ *ignore_changes.*$`).ReplaceAllString(guarded, ""))
			text, changes = c.plan("-refresh=false")
			touchesControlPlane := func(change string) bool {
				return strings.Contains(change, "k8s-cp1") && !strings.Contains(change, "terraform_data.control_plane")
			}
			if !slices.ContainsFunc(changes, touchesControlPlane) {
				t.Errorf("without ignore_changes the control plane stays too: %q", changes)
			}
			c.wantNoSecret("the plan without ignore_changes", text, secrets)
			c.write("main.tf", guarded)

			checkSeveralFiles(c)
			e.checkImageGuard(c)
			e.checkPoolGuard(c)
		})
	}
}

// checkPlatform compares what the provider has sent with the spec and out/.
func (e example) checkPlatform(c *checkout, p *platform) {
	p.Lock()
	defer p.Unlock()
	if p.machines == nil {
		return
	}
	want := map[string]machine{}
	for name, m := range c.manifest().Machines {
		w := machine{BootsFrom: c.read("out/" + m.BootConfig)}
		switch {
		case m.Kind == "pool":
			name = e.pool
		case e.public:
			w.Address = *m.Address
		case e.seed:
			w.MAC, w.BootsFrom = *m.MAC, c.read("out/"+*m.SeedISO)
		default:
			w.MAC, w.NetworkConfig = *m.MAC, c.read("out/"+*m.NetworkConfig)
		}
		want[name] = w
	}
	if diff := cmp.Diff(want, p.machines); diff != "" {
		c.t.Errorf("the platform's machines (-want +got):\n%.3000s", diff)
	}
	var open []string
	if e.public {
		open = []string{adminNetwork + " 22", adminNetwork + " 6443", adminNetwork + " 7443"}
	}
	slices.Sort(p.open)
	if !slices.Equal(p.open, open) {
		c.t.Errorf("the firewall lets in %q, want %q", p.open, open)
	}
}

// checkSeveralFiles renders from a base, a pipe and cluster.yaml. main.tf stays as it is.
func checkSeveralFiles(c *checkout) {
	c.write("../base.yaml", "spec: {}\n")
	c.run("/bin/sh", "-c", `echo 'spec: {}' | "$0" -spec ../base.yaml -spec - -spec cluster.yaml -out out/`, built(c.t, *gen))
	c.tofu("plan", "-refresh=false")
	c.write("../base.yaml", "spec: {} # changed\n")
	c.refusesToPlan("../base.yaml; run gen render")
	c.render()
}

// checkImageGuard gives one machine a boot config that is not for the example's image.
func (e example) checkImageGuard(c *checkout) {
	spec := c.read("cluster.yaml")
	change := func(key string) {
		c.write("cluster.yaml", strings.Replace(spec, "{name: new,", "{name: new, "+key+",", 1))
		c.render()
	}
	change("profile: rocky9-containerd")
	c.refusesToPlan("image_profiles")
	c.tofu("plan", "-refresh=false", "-var", `image_profiles=["ubuntu2404-containerd","rocky9-containerd"]`)
	if !e.public {
		change("architecture: arm64")
		c.refusesToPlan("are amd64")
	}
	c.write("cluster.yaml", spec)
	c.render()
}

// checkPoolGuard asks for machines that could not join.
func (e example) checkPoolGuard(c *checkout) {
	if e.noPools == "" {
		c.refusesToPlan("raise maxNodes", "-var", "pool_sizes={burst=21}")
		return
	}
	spec := regexp.MustCompile(`(?m)^  network:.*\n`).ReplaceAllString(c.read("cluster.yaml"), "") // a pool has DHCP
	c.write("cluster.yaml", spec+"  pools: [{name: burst, role: worker, maxNodes: 2}]\n")
	c.render()
	c.refusesToPlan(e.noPools)
}

func (c *checkout) manifest() (m outdir.Manifest) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.read("out/manifest.json")), &m))
	return m
}

// secrets returns the credentials, and pieces of each boot config as it is and in base64. The pieces have no character
// that a plan would escape.
func (c *checkout) secrets() []string {
	all := c.credentials()
	for _, m := range c.manifest().Machines {
		text := c.read("out/" + m.BootConfig)
		all = append(all, base64.StdEncoding.EncodeToString([]byte(text))[400:440])
		if m.Encoding == "text" {
			all = append(all, c.pieceOf(text))
		}
	}
	return all
}

// credentials returns a piece of each grant and private key.
func (c *checkout) credentials() (all []string) {
	for _, f := range c.manifest().Files {
		if strings.HasSuffix(f.Path, "/rendezvous/grant") || strings.HasSuffix(f.Path, "/rendezvous/node.key") {
			all = append(all, c.pieceOf(c.read("out/"+f.Path)))
		}
	}
	if len(all) < 2 {
		c.t.Fatalf("out/ has only %d credentials", len(all))
	}
	return all
}

var piece = regexp.MustCompile(`[A-Za-z0-9+/_-]{40}`)

func (c *checkout) pieceOf(text string) string {
	pieces := piece.FindAllString(text, -1)
	if len(pieces) == 0 {
		c.t.Fatal("a secret has no piece to look for")
	}
	return pieces[len(pieces)/2]
}

func hasAny(text string, pieces []string) bool {
	return slices.ContainsFunc(pieces, func(p string) bool { return strings.Contains(text, p) })
}

func (c *checkout) wantNoSecret(what, text string, secrets []string) {
	c.t.Helper()
	if hasAny(text, secrets) {
		c.t.Errorf("%s shows a secret", what)
	}
}

var (
	libvirtProvider  = regexp.MustCompile(`(?ms)^(terraform|provider "libvirt") \{$.*?^\}$`)
	libvirtResource  = regexp.MustCompile(`(?ms)^resource "(libvirt_\w+)" "(\w+)" \{\n( *for_each .*?\n)?(.*?)(^  lifecycle \{.*?)?^\}$`)
	libvirtReference = regexp.MustCompile(`\b(libvirt_\w+)\.(\w+)(\[each\.key\])?\.(path|name|id|uuid)\b`)
)

// useStandIns turns each resource of libvirt into a terraform_data that any change replaces, because the tests do not
// have that provider. So OpenTofu evaluates all expressions, but nothing checks the names of the arguments.
func useStandIns(c *checkout, p *platform) {
	p.machines = nil
	text := libvirtProvider.ReplaceAllString(c.read("main.tf"), "")
	text = libvirtReference.ReplaceAllString(text, "terraform_data.${1}_$2$3.id")
	text = libvirtResource.ReplaceAllString(text, "resource \"terraform_data\" \"${1}_$2\" {\n${3}triggers_replace = {\n$4}\n$5}")
	c.write("main.tf", strings.ReplaceAll(text, "ignore_changes = [", "ignore_changes = [triggers_replace."))
}

func decoded(t *testing.T, text any) string {
	data, err := base64.StdEncoding.DecodeString(fmt.Sprint(text))
	if err != nil {
		t.Errorf("the user-data is not base64: %v", err)
	}
	return string(data)
}
