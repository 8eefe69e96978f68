//go:build consumers

package templates

import (
	"strings"
	"testing"
)

// restarting plays a restart: the machine then runs with what its boot loader has.
const restarting = `#!/bin/bash
[[ $1 == infinity ]] || exec /usr/bin/sleep "$@"
cat /boot/cmdline >/proc/cmdline
rm /run/muster/arguments
echo restarted >>/standin/restarts
`

const twoArguments = "KERNEL_ARGUMENTS=(console=ttyS0 mitigations=off) "

// argumentMachines are the settings of both kinds of boot loaders, and what the kernel then has.
var argumentMachines = map[string]struct{ conf, want string }{
	"GRUB of Debian": {twoArguments + "BOOT_LOADER=update-grub\n",
		"BOOT_IMAGE=/vmlinuz root=/dev/vda1 quiet console=tty0 console=ttyS0 mitigations=off\n"},
	"grubby": {twoArguments + "BOOT_LOADER=grubby\n",
		"BOOT_IMAGE=/vmlinuz root=/dev/vda1 console=tty0 console=ttyS0 mitigations=off\n"},
}

func withGRUB(m *machine) {
	if strings.Contains(m.read("etc/muster/node.conf"), "update-grub") {
		m.write("etc/default/grub", "GRUB_CMDLINE_LINUX_DEFAULT=quiet\n", 0o644)
		m.write("etc/default/grub.d/zz-muster.cfg", "GRUB_CMDLINE_LINUX_DEFAULT=\"$GRUB_CMDLINE_LINUX_DEFAULT console=ttyS0 "+
			"mitigations=off\"\n", 0o644)
		m.write("etc/default/grub.d/50-cloud.cfg", "GRUB_CMDLINE_LINUX_DEFAULT=\"quiet console=tty0\"\n", 0o644)
	}
	m.write("usr/local/sbin/sleep", restarting, 0o755)
	m.outside("bin/systemctl", "#!/bin/bash\n[[ $* == '--no-block reboot' ]]\n")
	m.outside("restarts", "")
}

// The machine restarts once for its arguments, also after a power cut, and keeps those of its image.
func TestKernelArguments(t *testing.T) {
	t.Parallel()
	for name, c := range argumentMachines {
		t.Run(name, func(t *testing.T) {
			exercise{
				phase: "prepare", steps: []string{"kernel-arguments"}, conf: c.conf, setup: withGRUB,
				check: func(t *testing.T, m *machine) {
					if got := m.read("boot/cmdline"); got != c.want {
						t.Errorf("the kernel has %s, want %s", got, c.want)
					}
					if n := strings.Count(m.readOutside("restarts"), "\n"); n > 1 {
						t.Errorf("the machine restarted %d times", n)
					}
				},
				fewCuts: true,
				differs: []string{"/var/lib/muster/arguments"}, // a cut before it was written is a restart too
			}.run(t)
		})
	}
}

// A Raspberry Pi has no GRUB. Its arguments are in a file that people also edit on Windows, and that Debian writes anew with each kernel.
func TestKernelArgumentsOfRaspberryPi(t *testing.T) {
	t.Parallel()
	exercise{
		phase: "prepare", steps: []string{"raspberry-pi", "kernel-arguments"}, conf: twoArguments + "BOOT_LOADER=update-grub\n",
		setup: func(m *machine) {
			withGRUB(m)
			m.write("boot/firmware/cmdline.txt", "root=LABEL=RASPIROOT console=ttyS0 rootwait\r\n", 0o755)
			m.outside("bin/update-grub", "#!/bin/sh\nexit 127\n")
			m.write("etc/default/raspi-firmware", "", 0o644)
			m.write("usr/local/sbin/sleep", strings.Replace(restarting, "/boot/cmdline", "/boot/firmware/cmdline.txt", 1), 0o755)
		},
		check: func(t *testing.T, m *machine) {
			for file, want := range map[string]string{
				"boot/firmware/cmdline.txt":       "root=LABEL=RASPIROOT console=ttyS0 rootwait mitigations=off\n",
				"etc/default/raspi-extra-cmdline": "console=ttyS0 mitigations=off\n",
			} {
				if got := m.read(file); got != want {
					t.Errorf("%s has %q, want %q", file, got, want)
				}
			}
		},
		differs: []string{"/var/lib/muster/arguments"}, // a cut before it was written is a restart too
	}.run(t)
}

// A machine that runs with its arguments does not restart, and one whose boot loader does not give them to the kernel restarts only once.
func TestKernelArgumentsOfTheImage(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/kernel-arguments"}, "KERNEL_ARGUMENTS=(console=tty0) BOOT_LOADER=update-grub\n")
	withGRUB(m)
	m.mustRun("prepare")
	if m.exists("boot/cmdline") {
		t.Error("the boot loader got arguments that the kernel has already")
	}

	m = newMachine(t, []string{"prepare/kernel-arguments"}, twoArguments+"BOOT_LOADER=update-grub\n")
	withGRUB(m)
	m.write("var/lib/muster/arguments", "done\n", 0o644)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "the kernel runs without console=ttyS0", "FAILED at try 2",
		"what update-grub writes has to reach the boot loader")
	if m.exists("boot/cmdline") {
		t.Error("the machine would restart again")
	}
}

// A machine that has to restart for a newer kernel gets its arguments with that restart.
func TestOneRestartForKernelAndArguments(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/kernel-modules", "prepare/kernel-arguments"}, conf+twoArguments+
		"BOOT_LOADER=grubby KERNEL_MODULES=kernel-modules-extra\n")
	setup(m)
	m.write("etc/kernel-of-the-image", "6.11.0-9.el10.noarch\n", 0o644)
	m.write("usr/local/sbin/uname", restarts["uname"], 0o755)
	m.write("usr/local/sbin/sleep", restarting+"rm /run/kernel\n", 0o755)
	m.outside("bin/systemctl", "#!/bin/bash\n[[ $* == '--no-block reboot' ]]\n")
	m.mustRun("prepare")
	if n := strings.Count(m.readOutside("restarts"), "\n"); n != 1 {
		t.Errorf("the machine restarted %d times", n)
	}
	if got := m.read("boot/cmdline"); !strings.HasSuffix(got, " console=tty0 console=ttyS0 mitigations=off\n") {
		t.Errorf("the kernel has %s", got)
	}
}
