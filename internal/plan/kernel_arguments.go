package plan

import (
	"strings"

	"muster/internal/decode"
)

// grubDropInFile is the last file that grub-mkconfig of Debian reads, also after those of images that have no number,
// such as hetzner.cfg. GRUB_CMDLINE_LINUX_DEFAULT comes last on the kernel's command line, where it wins over the
// image's own arguments.
const grubDropInFile = "/etc/default/grub.d/zz-muster.cfg"

// planKernelArguments gives the kernel its arguments. Ignition gives them to the boot loader and restarts the machine before anything else.
// With cloud-init a step does.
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
