//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const kernelArguments = "system: {kernelArguments: [transparent_hugepage=never, consoleblank=600, nosmt]}"

// restartsForArguments boots a blank machine by GRUB. It has to restart once for kernelArguments, and then to run with them
// next to those of its image. Its first boot goes on.
func (v *vm) restartsForArguments() {
	c := v.c
	t := c.t
	t.Helper()
	v.grub = true
	v.boot()
	c.wait(slow, "the machine restarts", func() string { // QEMU ends then
		if slices.ContainsFunc(v.stepsDone(), func(s step) bool { return s.name == "prepare kernel-arguments" }) {
			t.Fatal("the step is done without a restart")
		}
		if v.running() {
			return "it is still on"
		}
		return ""
	})
	if missing := v.hasSaid("kernel-arguments: restarting") + v.hasSaid("reboot: Restarting system"); missing != "" {
		t.Fatalf("the machine is off, and %s", missing)
	}
	v.boot()
	c.wait(slow, "the first boot goes on", func() string {
		if !v.running() {
			t.Fatalf("the machine has restarted again, or is off; see %s", v.kept)
		}
		return v.hasSaid("this node runs kubeadm init")
	})
	for _, look := range []look{
		{"cat /proc/cmdline", `^BOOT_IMAGE=.* tsc=reliable consoleblank=0 transparent_hugepage=never consoleblank=600 nosmt\n$`},
		{"cat /sys/module/kernel/parameters/consoleblank", `^600\n$`}, // the spec wins over the image
		{"cat /run/cloud-init/result.json", `"errors": \[\]`},
		{"systemctl list-units --state=failed --plain --no-legend", `^$`},
	} {
		if is := v.tell(look.command); !regexp.MustCompile(look.want).MatchString(is) {
			t.Errorf("%s says %q, not %s", look.command, is, look.want)
		}
	}
	console, err := os.ReadFile(filepath.Join(v.kept, "console"))
	must(t, err)
	starts := regexp.MustCompile(`Kernel command line: .*`).FindAllString(string(console), -1)
	if len(starts) != 2 || strings.Contains(starts[0], "nosmt") {
		t.Errorf("the kernel has started with %q", starts)
	}
}
