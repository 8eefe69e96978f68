package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestSearchWords: what people search for is in a heading of the page that has the answer, or at least in its text.
func TestSearchWords(t *testing.T) {
	for page, words := range map[string]struct{ inHeading, inText string }{
		"README.md":                {"quick start", "cloud-init, user-data, Ignition, kubeadm, rendezvous, Proxmox, macOS, Windows"},
		"docs/install.md":          {"macOS, Windows", "binary, go install, WSL"},
		"docs/how-it-works.md":     {"requirements", "cloud-config, exit code"},
		"docs/virtual-machines.md": {"libvirt, Proxmox, VMware, Hyper-V, QEMU", "user-data, NoCloud"},
		"docs/bare-metal.md":       {"PXE", "Secure Boot, UEFI"},
		"docs/clouds.md":           {"user-data, Hetzner", "AWS, EC2, Azure, Google, OpenStack"},
		"docs/git-and-ci.md":       {"git, CI, secrets, golden files", "SOPS, -secrets"},
		"docs/terraform.md":        {"Terraform, OpenTofu", "ignore_changes, manifest.json"},
		"docs/networking.md":       {"HA, high availability, VIP, virtual IP, CNI, dual-stack, NICs, firewall, ports", "load balancer"},
		"docs/air-gapped.md":       {"air-gapped, offline, private registries, proxy", "private registry"},
		"docs/recipes.md":          {"add-ons, load balancer, OIDC, audit log, GPU, Flux, Argo CD, kured", "CRDs, Helm, ingress"},
		"docs/nodes.md":            {"replace a control plane, add a worker, remove a worker, kubeconfig", "revoke"},
		"docs/upgrade.md":          {"upgrades, certificates, older builds", "expire"},
		"docs/backup.md":           {"backup, disaster recovery, restore", "etcd snapshot"},
		"docs/troubleshooting.md":  {"troubleshooting, quorum", "NotReady"},
		"docs/support.md":          {"support, limits", "arm64"},
	} {
		text := read(t, page)
		for where, in := range map[string][2]string{
			"heading": {words.inHeading, strings.Join(headings(text), "\n")},
			"text":    {words.inText, text},
		} {
			for word := range strings.SplitSeq(in[0], ", ") {
				if !regexp.MustCompile(`(?i)(^|\W)` + regexp.QuoteMeta(word) + `\b`).MatchString(in[1]) {
					t.Errorf("%s has %q in no %s", page, word, where)
				}
			}
		}
	}
}

// TestReadmeLeadsEverywhere: the README's table has every page.
func TestReadmeLeadsEverywhere(t *testing.T) {
	_, table, _ := strings.Cut(read(t, "README.md"), "\n## Documentation\n")
	for _, page := range slices.DeleteFunc(manual(t), func(page string) bool { return page == "README.md" }) {
		if !strings.Contains(table, "]("+page+")") {
			t.Errorf("the README's table lacks %s", page)
		}
	}
}
