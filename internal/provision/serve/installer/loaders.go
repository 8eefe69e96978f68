package installer

import (
	"fmt"
	"net"
	"net/url"
	"path"
	"strings"
)

// BootDir begins the names of all files that machines boot. Debian's signed GRUB has it built in.
const BootDir = "debian-installer/"

// BootOptions is what a machine does when it boots from the network.
type BootOptions struct {
	// URL is the base of the script's calls, of letters, digits and ._:/- only. GRUB loads the kernel and the initrds
	// from the root of the same server.
	URL string
	// FromDisk starts the installed system, and not the installer.
	FromDisk bool
	// SeedID is what the function of that name returns for the node.
	SeedID string
}

func (s *NetbootFiles) bootDir() string { return BootDir + s.architecture + "/" }

// BootFile returns the name that DHCP gives to the firmware: that of shim or PXELINUX. Without UEFI arm64 has none.
func (s *NetbootFiles) BootFile(uefi bool) string {
	switch {
	case uefi:
		return s.bootDir() + "bootnet" + architectures[s.architecture].efi + ".efi"
	case s.files["pxelinux.0"] != nil:
		return s.bootDir() + "pxelinux.0"
	}
	return ""
}

// File returns a file for TFTP or HTTP. For the config of one machine it calls boot with the address of the NIC that
// boots. Boot loaders try several names that do not exist.
func (s *NetbootFiles) File(name string, boot func(mac net.HardwareAddr) (BootOptions, bool)) (data []byte, found bool) {
	name, found = strings.CutPrefix(path.Clean("/"+strings.ReplaceAll(name, `\`, "/")), "/"+s.bootDir())
	if !found {
		return nil, false
	}
	switch name {
	case "grub/grub.cfg":
		return []byte(grubEntryConfig), true
	case "grub/boot/" + s.runID:
		return []byte("boot\n"), true
	}
	for prefix, config := range map[string]func(BootOptions, net.HardwareAddr) string{"grub/machine/": s.grubConfig,
		"pxelinux.cfg/01-": s.pxelinuxConfig} {
		if rest, is := strings.CutPrefix(name, prefix); is {
			if mac, err := net.ParseMAC(rest); err == nil {
				if b, known := boot(mac); known {
					return []byte(config(b, mac)), true
				}
			}
		}
	}
	data, found = s.files[name]
	return data, found
}

// kernelCommandLine make Debian's init start the script, and not its menus.
func (s *NetbootFiles) kernelCommandLine(b BootOptions, mac net.HardwareAddr) string {
	return fmt.Sprintf("init=/muster muster.url=%s muster.mac=%s quiet printk.devkmsg=on panic=10%s",
		b.URL, mac, architectures[s.architecture].consoles)
}

// grubEntryConfig asks again after a download has broken off, so that the machine outlasts a restart of the server.
// After a UEFI HTTP boot GRUB uses the firmware's HTTP client, which never recovers from that. So it then gives the
// server a minute to come back, and restarts the machine.
const grubEntryConfig = `while true; do
  for try in 1 2 3 4 5 6 7 8 9 10 11 12; do
    source $prefix/machine/$net_default_mac
    sleep 5
  done
  if regexp '^\(?http' "$root$prefix"; then reboot; fi
done
`

// grubLocalBootConfig starts a boot loader itself, because after GRUB's exit some firmware opens its setup. It takes the disk
// whose seed has the node's ID, or else the only one with a seed: after a reinstallation by the first release the
// ID is another. Among the seeds of strangers it does not guess. It prefers a system's own shim to the one in
// EFI/BOOT, which would change the boot order. Firmware that hides its disks during a network boot gets the exit,
// and tries its next entry.
const grubLocalBootConfig = `echo "muster: this machine is installed, and starts its disk"
function start {
  for loader in "$@"; do
    if [ -f "$loader" ]; then
      regexp --set=root '^\((.*)\)' "$loader"
      if chainloader "$loader"; then boot; fi
    fi
  done
}
set own=
set seed=
set several=
for partition in (hd*,gpt*); do
  if [ -f "$partition/meta-data" ]; then
    probe --set=id --part-uuid "$partition"
    if [ "$id" = "{seed}" ]; then set own="$partition"; fi
    if [ -n "$seed" ]; then set several=yes; fi
    set seed="$partition"
  fi
done
if [ -z "$own" -a -z "$several" ]; then set own="$seed"; fi
if [ -n "$own" ]; then
  regexp --set=disk '^\((hd[0-9]+),' "$own"
  start ($disk,gpt*)/EFI/*/shim{efi}.efi ($disk,gpt*)/EFI/BOOT/BOOT{efi}.EFI
elif [ -z "$seed" ]; then
  start (hd*,gpt*)/EFI/BOOT/BOOT{efi}.EFI
fi
echo "muster: the boot loader of this node is not found, so the firmware tries its next entry"
sleep 10
exit 1
`

// grubConfig fetches the command to boot last, by a name that only this run of the server knows. After a UEFI HTTP boot GRUB
// takes a truncated download for a whole one, and would start half a kernel if the server had ended meanwhile.
func (s *NetbootFiles) grubConfig(b BootOptions, mac net.HardwareAddr) string {
	base, err := url.Parse(b.URL)
	if b.FromDisk || err != nil {
		return strings.NewReplacer("{efi}", architectures[s.architecture].efi, "{seed}", b.SeedID).Replace(grubLocalBootConfig)
	}
	return fmt.Sprintf(`echo "muster: loading the installer"
if linux %[1]slinux %[2]s; then
  if initrd %[1]sinitrd.gz %[1]smuster.cpio; then source $prefix/boot/%[3]s; fi
fi
`, "(http,"+base.Host+")/"+s.bootDir(), s.kernelCommandLine(b, mac), s.runID)
}

// pxelinuxConfig loads by TFTP, because only some NICs' ROMs know HTTP. After a failure it tries its default again.
func (s *NetbootFiles) pxelinuxConfig(b BootOptions, mac net.HardwareAddr) string {
	const head = "DEFAULT muster\nTIMEOUT 50\nLABEL muster\n"
	if b.FromDisk {
		return "SAY muster: this machine is installed, and starts its disk\n" + head + "LOCALBOOT 0\n"
	}
	return "SAY muster: loading the installer\n" + head + "KERNEL linux\nINITRD initrd.gz,muster.cpio\nAPPEND " +
		s.kernelCommandLine(b, mac) + "\n"
}
