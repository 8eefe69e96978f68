package pxe

import (
	"slices"
	"strings"
)

// A machine tries again for ever if its script is missing or its kernel cannot be fetched. So whoever adds the
// machine to the spec, or starts the server, does not have to walk to it. The prompts below name the keys and times.

// finder is boot.ipxe. It tries every interface, because the firmware may have booted from another one than the spec
// names.
func (t Tree) finder() []byte {
	return lines(
		"#!ipxe",
		"# Written by muster. Finds a machine's script by the MAC addresses of its interfaces.",
		"set base "+t.BaseURL,
		":start",
		// iPXE has an address if it was loaded over the network, and none yet if it started from a disk.
		"isset ${ip} || dhcp || goto unknown",
		"set nic:int32 0",
		":next",
		"isset ${net${nic}/mac} || goto unknown",
		"echo muster: looking for the script of ${net${nic}/mac}",
		// A script that was found comes back only if somebody leaves the shell.
		"chain ${base}/mac/${net${nic}/mac:hexhyp}.ipxe && goto start ||",
		"inc nic",
		"goto next",
		":unknown",
		"echo",
		"echo muster: no script at ${base} for this machine",
		"echo MAC addresses: ${net0/mac} ${net1/mac} ${net2/mac} ${net3/mac}",
		"echo Give one of the spec's nodes this mac, run gen render and serve the result. The next try is in 15 seconds.",
		"prompt --key s --timeout 15000 Press s for a shell && shell ||",
		"goto start",
	)
}

// script boots one machine.
func (t Tree) script(m Machine) []byte {
	kind := "node "
	if m.Pool {
		kind = "pool "
	}
	out := []string{
		"#!ipxe",
		"# Written by muster: " + kind + m.Name,
		":start",
		"echo muster: " + kind + m.Name + " boots " + m.Kernel,
		// iPXE would also hand over to the kernel what an earlier try fetched.
		"imgfree",
		"kernel " + t.AssetsURL() + "/" + m.Kernel + " " + strings.Join(m.commandLine(withBootNIC(m.Args)), " ") + " || goto failed",
	}
	for _, initrd := range m.Initrds {
		out = append(out, "initrd "+t.AssetsURL()+"/"+initrd+" || goto failed")
	}
	return lines(append(out,
		"boot || goto failed",
		":failed",
		"echo",
		"echo muster: "+kind+m.Name+" could not be booted; README.txt beside boot.ipxe says what has to be served",
		"echo The next try is in 15 seconds.",
		"prompt --key s --timeout 15000 Press s for a shell && shell ||",
		"goto start",
	)...)
}

// bootNIC names the NIC through which iPXE has fetched the script, in the way of PXELINUX. It need not be the one in
// the spec.
const bootNIC = "BOOTIF=01-${netX/mac:hexhyp}"

// withBootNIC adds bootNIC for an initramfs that would take the first NIC that any DHCP server answers.
func withBootNIC(args []string) []string {
	named := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "BOOTIF=") })
	if named || !slices.Contains(args, "ip=dhcp") {
		return args
	}
	return append(slices.Clone(args), bootNIC)
}

func lines(l ...string) []byte { return []byte(strings.Join(l, "\n") + "\n") }
