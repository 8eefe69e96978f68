package plan

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestModulesOfSettings: the module that a setting needs is loaded at every boot, in each mode of kube-proxy, which itself
// needs connection tracking. With ipvs a script loads that.
func TestModulesOfSettings(t *testing.T) {
	for settings, c := range map[string]struct{ ipvs, other string }{
		"sysctl: {vm.max_map_count: \"1\"}":               {"", " nf_conntrack"},
		"sysctl: {net.netfilter.nf_conntrack_max: \"1\"}": {" nf_conntrack", " nf_conntrack"},
		"sysctl: {net.nf_conntrack_max: \"1\"}":           {" nf_conntrack", " nf_conntrack"},
		"sysctl: {net.ipv4.vs.conn_reuse_mode: \"0\"}":    {" ip_vs", " ip_vs nf_conntrack"},
		"modules: [nf-conntrack, dummy], sysctl: " +
			"{net.netfilter.nf_conntrack_max: \"1\"}": {" nf-conntrack dummy", " nf-conntrack dummy"},
	} {
		for mode, more := range map[string]string{"iptables": c.other, "nftables": c.other, "ipvs": c.ipvs} {
			want := "overlay br_netfilter" + more
			machines, problems := planned(t, small+"  kubernetes: {proxy: {mode: "+mode+"}}\n  system: {"+settings+"}\n")
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			if got := strings.Join(strings.Fields(contentsOf(t, machines[0], modulesFile)), " "); got != want {
				t.Errorf("%s, %s: %s has %s, want %s", settings, mode, modulesFile, got, want)
			}
			if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, "\nMODULES=("+want+")\n") {
				t.Errorf("%s, %s: the script does not load %s:\n%s", settings, mode, want, conf)
			}
		}
	}
}

// TestNeighbours: the kernel has room for all machines of a large cluster, and for the pods of each.
func TestNeighbours(t *testing.T) {
	const pool = "  pools: [{name: burst, role: worker, maxNodes: %d}]\n"
	const limits = neighbourLimit + "1 = %d\n" + neighbourLimit + "2 = %d\n" + neighbourLimit + "3 = %d\n"
	for name, c := range map[string]struct {
		text string
		kept int
	}{
		"one machine":          {small, 0},
		"as many as fit":       {small + fmt.Sprintf(pool, 803), 0},
		"one more":             {small + fmt.Sprintf(pool, 804), 2048},
		"the largest":          {small + fmt.Sprintf(pool, 5000), 8192},
		"many pods":            {small + "  kubernetes: {kubelet: {maxPods: 600}}\n", 2048},
		"many pods, in config": {small + "  kubernetes: {kubelet: {config: {maxPods: 600}}}\n", 2048},
		"limits of the user": {small + "  system: {sysctl: {net.ipv4.neigh.default.gc_thresh3: \"9000\"}}\n" +
			fmt.Sprintf(pool, 5000), 0},
	} {
		machines, _ := planned(t, c.text)
		settings := contentsOf(t, machines[0], SysctlFile)
		if want := fmt.Sprintf(limits, c.kept, 2*c.kept, 4*c.kept); c.kept > 0 != strings.Contains(settings, want) ||
			(c.kept == 0 && strings.Contains(settings, "gc_thresh1")) {
			t.Errorf("%s: the settings are\n%s", name, settings)
		}
	}
}

// TestProtectedKernel: the kubelet starts with protectKernelDefaults. A setting that it does not want is refused.
func TestProtectedKernel(t *testing.T) {
	const protects = small + "  kubernetes: {kubelet: {config: {protectKernelDefaults: true}}}\n  system: {sysctl: {kernel.panic: %q}}\n"
	machines, problems := planned(t, fmt.Sprintf(protects, "10"))
	if settings := contentsOf(t, machines[0], SysctlFile); len(problems) > 0 || !strings.Contains(settings, "kernel.panic_on_oops = 1\n") {
		t.Errorf("%v, and the settings are\n%s", problems, settings)
	}
	_, problems = planned(t, fmt.Sprintf(protects, "0"))
	if len(problems) != 1 || !strings.Contains(problems[0].Message, "kernel.panic = 10") {
		t.Errorf("another value gives %v", problems)
	}
}

// TestKernelWithoutIPv6: a kernel without IPv6 gets none of its settings, which it could never take, and no cluster
// that needs IPv6.
func TestKernelWithoutIPv6(t *testing.T) {
	const settings = `sysctl: {net.ipv6.conf.all.disable_ipv6: "1", net.ipv6.conf.eth0.accept_ra: "0", vm.swappiness: "1"}`
	for arguments, kept := range map[string]int{"ipv6.disable=1": 0, "ipv6.disable=1, ipv6.disable=0": 2, "ipv6.disable_ipv6=1": 2} {
		machines, problems := planned(t, small+"  system: {kernelArguments: ["+arguments+"], "+settings+"}\n")
		got := fileOf(machines[0], SysctlFile)
		if len(problems) > 0 || strings.Count(got, "net.ipv6.") != kept || !strings.Contains(got, "vm.swappiness") {
			t.Errorf("%s: %v\n%s", arguments, problems, got)
		}
	}
	_, problems := planned(t, strings.Replace(dualStack, "firewall: ports", "kernelArguments: [ipv6.disable=1]", 1))
	if len(problems) != 1 || !strings.Contains(problems[0].String(), "kernelArguments[0]: podSubnet has IPv6, and this kernel has none") {
		t.Errorf("dual-stack: %v", problems)
	}
}

// TestArgumentsComeLast: no file of an image takes the arguments away. The loop is that of Debian's grub-mkconfig.
func TestArgumentsComeLast(t *testing.T) {
	machines, _ := planned(t, small+"  system: {kernelArguments: [transparent_hugepage=never]}\n")
	folder := t.TempDir()
	files := map[string]string{filepath.Base(grubDropInFile): fileOf(machines[0], grubDropInFile)}
	for _, name := range []string{"50-cloudimg-settings.cfg", "99-vendor.cfg", "hetzner.cfg", "kdump-tools.cfg", "xen.cfg"} {
		files[name] = "GRUB_CMDLINE_LINUX_DEFAULT=console=ttyS0\n"
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("sh", "-c", `for x in "$0"/*.cfg; do . "$x"; done; echo "$GRUB_CMDLINE_LINUX_DEFAULT"`, folder).Output()
	if string(out) != "console=ttyS0 transparent_hugepage=never\n" {
		t.Errorf("the kernel gets %q (%v)", out, err)
	}
}
