// Package pxe makes the folder that boots machines over the network when it is served: iPXE scripts, the machines'
// documents, matchbox's data folder and a README for people. It takes names and bytes and returns bytes. It must not
// know the cluster spec or a node's configuration.
package pxe

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/outdir/layout"
)

// File is one file of the tree.
type File struct {
	// Name is the path below the served folder, with slashes.
	Name string
	Data []byte
}

// Machine is what one machine, or each machine of a pool, boots over the network.
type Machine struct {
	// Name is the machine's or the pool's name, a DNS-1123 name.
	Name string
	// Pool is true if any number of machines boot the same. They share a script, which is not found by a MAC.
	Pool bool
	// MAC is the machine's address, six pairs in lower case with colons; empty for a pool.
	MAC string
	// Lease is the address that DHCP has to give the machine, because the cluster knows it by that. It is empty if
	// the machine sets its address itself.
	Lease string
	// Kernel and Initrds are paths below the folder of the assets. The file names of a machine's initrds differ.
	Kernel  string
	Initrds []string
	// Args are the kernel's arguments, each with one parameter. MatchboxArgs are those of a machine that matchbox
	// serves.
	Args, MatchboxArgs []string
	// Documents are what the booted system asks for. They are served next to the script.
	Documents []File
	// Ignition names the document that matchbox serves. If it is empty, the machine is not in matchbox's folder.
	Ignition string
}

// Asset is a file that the scripts refer to and that people have to add.
type Asset struct {
	// Path is below the folder of the assets.
	Path string
	// Source tells people where it comes from.
	Source string
}

// Tree is everything that is served for a network boot.
type Tree struct {
	// BaseURL is where the tree is served: http or https, without a slash at the end.
	BaseURL string
	// Machines are in the order of the spec, unique by kind and name and by MAC.
	Machines []Machine
	// Assets are what people have to put into the tree.
	Assets []Asset
}

// AssetsURL is the folder of kernels, initrds and images. A plain HTTP server and matchbox both serve the assets
// under this name.
func (t Tree) AssetsURL() string { return t.BaseURL + "/assets" }

// DocumentsURL is the folder of a machine's or a pool's documents, without a slash at the end.
func (t Tree) DocumentsURL(pool bool, name string) string {
	return t.BaseURL + "/" + layout.MachineDir(pool, name)
}

// MatchboxIgnitionURL is where matchbox serves the Ignition document of the machine with this MAC. matchbox listens
// at the base URL's host, and serves only the root folder.
func (t Tree) MatchboxIgnitionURL(mac string) string {
	return t.origin() + "/ignition?mac=" + hexhyp(mac)
}

// origin is the base URL without its path.
func (t Tree) origin() string {
	u := t.url()
	return u.Scheme + "://" + u.Host
}

// hexhyp returns a MAC address in iPXE's form of this name.
func hexhyp(mac string) string { return strings.ReplaceAll(mac, ":", "-") }

// Files returns the tree below BaseURL: the scripts, the documents, matchbox's data folder, and a README.txt that
// says what to add and how to serve it. Equal values give equal bytes.
//
// The error names each machine with a value that a script or a kernel's command line would misread (errors.Join).
func (t Tree) Files() ([]File, error) {
	if err := t.check(); err != nil {
		return nil, err
	}
	files := []File{{Name: "README.txt", Data: t.readme()}, {Name: "boot.ipxe", Data: t.finder()}}
	for _, m := range t.Machines {
		files = append(files, File{Name: Script(m.Pool, m.Name, m.MAC), Data: t.script(m)})
		for _, d := range m.Documents {
			files = append(files, File{Name: path.Join(layout.MachineDir(m.Pool, m.Name), d.Name), Data: d.Data})
		}
		matchbox, err := t.matchbox(m)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
		files = append(files, matchbox...)
	}
	return files, nil
}

// Script returns the name of the iPXE script of a pool, or of the machine with this MAC address.
func Script(pool bool, name, mac string) string {
	if pool {
		return "pool-" + name + ".ipxe"
	}
	return "mac/" + hexhyp(mac) + ".ipxe"
}

// commandLineLimit is the longest command line in bytes on x86 and arm64. COMMAND_LINE_SIZE is 2048 with the zero at
// the end, and the kernel cuts off the rest without a message.
const commandLineLimit = 2047

var (
	// plainBase matches base URLs that need no quoting: in iPXE, on a kernel's command line (where cloud-init splits
	// ds=nocloud-net;s=... at semicolons), in a shell, and in a unit (where % is special).
	plainBase = regexp.MustCompile(`^https?://[A-Za-z0-9.:\[\]_~/-]*[A-Za-z0-9.:\[\]_~-]$`)
	// plainArg matches parameters that iPXE and the kernel do not change. iPXE splits a line at white space and
	// expands ${...}, and the kernel groups by double quotes.
	plainArg = regexp.MustCompile(`^[A-Za-z0-9_.:/?=,;@%+~*()<>\[\]!|&-]+$`)
	// plainPath matches asset paths that need no quoting in a URL.
	plainPath = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._+~-]*(/[A-Za-z0-9_][A-Za-z0-9._+~-]*)*$`)
	plainName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`)
	plainMAC  = regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){5}$`)
)

func (t Tree) check() error {
	if err := CheckBaseURL(t.BaseURL); err != nil {
		return err
	}
	var problems []error
	for _, m := range t.Machines {
		for _, err := range m.Problems() {
			problems = append(problems, fmt.Errorf("%s: %w", m.Name, err))
		}
	}
	return errors.Join(problems...)
}

// OwnMAC is on a pool's command line. iPXE replaces it by the MAC address of the machine that boots.
const OwnMAC = "${net0/mac:hexhyp}"

// CheckBaseURL returns why a base URL cannot be in scripts and command lines.
func CheckBaseURL(base string) error {
	if !plainBase.MatchString(base) {
		return errors.New("the base URL is used in iPXE scripts, kernel command lines and shell scripts; use only letters, digits and . " +
			": / - _ ~")
	}
	return nil
}

// Problems returns the values of a machine that a script would misread.
func (m Machine) Problems() []error {
	var out []error
	refuse := func(format string, args ...any) { out = append(out, fmt.Errorf(format, args...)) }
	if !plainName.MatchString(m.Name) {
		refuse("%q is not a DNS name", m.Name)
	}
	if !m.Pool && !plainMAC.MatchString(m.MAC) {
		refuse("%q is not a MAC address; use a value such as 52:54:00:12:34:56", m.MAC)
	}
	names := map[string]bool{}
	for i, asset := range append([]string{m.Kernel}, m.Initrds...) {
		if !plainPath.MatchString(asset) {
			refuse("%q cannot be the path of a kernel or initrd; use a relative path with only letters, digits and . _ + ~ -", asset)
		}
		// iPXE and the command line know an initrd by its file name.
		if base := path.Base(asset); i > 0 && names[base] {
			refuse("two initrds are called %s; give one another name", base)
		} else if i > 0 {
			names[base] = true
		}
	}
	for _, arg := range slices.Concat(m.Args, m.MatchboxArgs) {
		if m.Pool {
			arg = strings.ReplaceAll(arg, OwnMAC, "")
		}
		if !plainArg.MatchString(arg) || arg == "||" || arg == "&&" || arg == ";" {
			refuse("the kernel argument %q has spaces, quotes or characters that are special to iPXE; use one parameter per item, without "+
				"them", arg)
		}
	}
	if n := max(m.commandLineSize(withBootNIC(m.Args)), m.commandLineSize(m.MatchboxArgs)); n > commandLineLimit {
		refuse("the kernel's command line has %d bytes, and the limit is %d; shorten the profile's arguments", n, commandLineLimit)
	}
	return out
}

func (m Machine) commandLineSize(args []string) int {
	return len(strings.Join(m.commandLine(args), " "))
}

// commandLine returns the kernel's command line. A kernel that UEFI starts finds its initrds by these names.
func (m Machine) commandLine(args []string) []string {
	var line []string
	for _, initrd := range m.Initrds {
		line = append(line, "initrd="+path.Base(initrd))
	}
	return append(line, args...)
}
