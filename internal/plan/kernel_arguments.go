package plan

import (
	"strings"

	"muster/internal/decode"
)

// grubDropInFile is named so that Debian's grub-mkconfig reads it last, even after unnumbered files of the image such
// as hetzner.cfg. It sets GRUB_CMDLINE_LINUX_DEFAULT, which comes last on the kernel command line and so overrides the
// image's arguments.
const grubDropInFile = "/etc/default/grub.d/zz-muster.cfg"

// planKernelArguments plans system.kernelArguments. Ignition passes the arguments to the boot loader and reboots
// before anything else runs. With cloud-init, a first-boot step does this. The step fails if the arguments are still
// missing after its reboot, so a boot loader that ignores them cannot cause a reboot loop.
func (m *machine) planKernelArguments() {
	arguments := m.System.KernelArguments
	switch {
	case len(arguments.Items) == 0:
	case m.profile.Format.V == "ignition":
		m.config.KernelArguments = decode.Strings(arguments)
	case !m.profile.BootLoader.Set:
		m.problems.Errorf(arguments.At, "set bootLoader to update-grub or grubby in the profile",
			"the profile %s does not define how to set kernel arguments", m.Target.Profile.V)
	default:
		m.conf.setList("KERNEL_ARGUMENTS", decode.Strings(arguments))
		m.conf.set("BOOT_LOADER", m.profile.BootLoader.V)
		if m.profile.BootLoader.V == "update-grub" {
			m.addText(grubDropInFile, "GRUB_CMDLINE_LINUX_DEFAULT=\"$GRUB_CMDLINE_LINUX_DEFAULT "+
				strings.Join(decode.Strings(arguments), " ")+"\"\n", arguments.At)
		}
	}
}
