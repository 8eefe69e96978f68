package generate

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/internal/outdir/layout"
	"muster/internal/render/installsh"
	"muster/templates"
)

// These tests never run install.sh. Only the cases in test/e2e do, over SSH in containers.

const mixedSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
  platform: installed
  kubernetes: {version: v1.37.3}
  system: {firewall: ports, firewallPorts: [2222/tcp, 53/udp], firewallFrom: [198.51.100.0/24], firewallTrusted: [10.0.0.0/24]}
  users:
    - name: admin
      sudo: ALL=(ALL) ALL
      passwordHash: $6$testonly$1Cqy1gBd3Fq0nR6OeXY4mZz3hU0n6n9z5v1l8Jf1o3o0k2c5m8p1r4t7w0z3B6E9H2K5N8Q1T4W7Z0c3f6i9l/
      sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHPZcFdbNKq3OwT4gE3vQXdEvVZj7r0z0Gm3OK9Yp6kq]
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.1}
    - name: w1
      role: worker
      address: 10.0.0.2
      users:
        - name: owner
          sudo: ALL=(ALL) ALL
          sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHPZcFdbNKq3OwT4gE3vQXdEvVZj7r0z0Gm3OK9Yp6kq]
    - {name: vm, role: worker, address: 10.0.0.3, platform: libvirt}
`

func renderMixed(t *testing.T) *Result {
	t.Helper()
	var problems problem.List
	r, err := From(Source{Name: "c.yaml", Text: []byte(mixedSpec)}, ForTests(), &problems)
	if err != nil || problems.Failed() || problems.Count(problem.Warning) > 0 {
		t.Fatal(err, problems.Sorted())
	}
	return r
}

func TestOnlyInstalledNodesGetAScript(t *testing.T) {
	r := renderMixed(t)
	for _, m := range r.Machines {
		isInstalled := m.Config.Name != "vm"
		if hasScript := r.MachineFile(m, layout.InstallScript).Path != ""; hasScript != isInstalled {
			t.Errorf("%s has a script: %t", m.Config.Name, hasScript)
		}
		if installsSudo := slices.Contains(m.Variables().List("PACKAGES_BASE"), "sudo"); installsSudo != isInstalled {
			t.Errorf("%s installs sudo: %t", m.Config.Name, installsSudo)
		}
		if unlocks := len(m.Variables().List("PASSWORD_USERS")) > 0; unlocks == isInstalled {
			t.Errorf("%s unlocks passwords: %t", m.Config.Name, unlocks)
		}
	}
}

func TestInstallScriptHasThePlan(t *testing.T) {
	r := renderMixed(t)
	code, err := templates.InstallScriptCode()
	if err != nil {
		t.Fatal(err)
	}
	cfg, got, err := installsh.Read(code, r.MachineFile(r.Machines[0], layout.InstallScript).Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Programs) != 1 || !slices.ContainsFunc(cfg.Files, func(f node.File) bool { return f.Path == "/etc/hosts" }) {
		t.Errorf("the script lacks the rendezvous or /etc/hosts: %v", cfg.Files)
	}
	if !slices.Equal(got.Addresses, []string{"10.0.0.1"}) || !slices.Equal(got.OSReleases, []string{"debian-13"}) ||
		!slices.Equal(got.PublicPorts, []string{"2222"}) || !slices.Contains(got.OpenPorts, "2222") ||
		!slices.Equal(got.AllowedNetworks, []string{"198.51.100.0/24"}) || got.FirewallManager != "nftables" {
		t.Errorf("the script checks %+v", got)
	}
}

// A misspelt variable would be empty, and disable a check or a line of the preview.
func TestInstallScriptReadsOnlyKnownVariables(t *testing.T) {
	r := renderMixed(t)
	script, _, _ := strings.Cut(string(r.MachineFile(r.Machines[1], layout.InstallScript).Bytes()), "\nexit\n")
	known := map[string]bool{"BASH_SOURCE": true, "BASH_REMATCH": true, "SUDO_UID": true, "SUDO_USER": true}
	for _, name := range templates.Variables {
		known[strings.TrimSuffix(name, "[]")] = true
	}
	for _, assigned := range regexp.MustCompile(`\s([A-Z][A-Z0-9_]+)=`).FindAllStringSubmatch(script, -1) {
		known[assigned[1]] = true
	}
	for _, used := range regexp.MustCompile(`\$\{?[#!]?([A-Z][A-Z0-9_]+)`).FindAllStringSubmatch(script, -1) {
		if !known[used[1]] {
			t.Errorf("nothing sets %s", used[1])
		}
	}
}

func TestInstalledMachinesKeepTheirFirewallByDefault(t *testing.T) {
	text := regexp.MustCompile(`  system: .*\n`).ReplaceAllString(mixedSpec, "")
	var problems problem.List
	r, err := From(Source{Name: "c.yaml", Text: []byte(text)}, ForTests(), &problems)
	if err != nil || problems.Failed() || problems.Count(problem.Warning) > 0 {
		t.Fatal(err, problems.Sorted())
	}
	for _, m := range r.Machines {
		if m.PortFilter == nil {
			t.Errorf("%s leaves the cluster's ports open", m.Config.Name)
		}
		if keeps := len(m.StoppedFirewalls) == 0; keeps != m.Target.IsInstalled() {
			t.Errorf("%s disables %q", m.Config.Name, m.StoppedFirewalls)
		}
	}
	got := r.Machines[0].Installation
	if got.RemovesRules || got.FirewallManager != "" || !slices.Contains(got.KnownFirewalls, "ufw.service") {
		t.Errorf("the script checks %+v", got)
	}
}
