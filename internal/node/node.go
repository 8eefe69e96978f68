// Package node owns the neutral description of one machine, or of a pool of machines: the files on its disk, its
// units, its users and its network. A plan makes it, and the encoders turn it into cloud-init or Ignition. Ignition
// does not use InstanceID, Done, TakesBinary and Netplan. Of our packages this one imports only the type of a place,
// so that an encoder can report a problem at the line of the spec that caused it.
package node

import (
	"io/fs"
	"net/netip"
	"regexp"
	"slices"

	"muster/internal/base/problem"
)

// Config is everything in one document. All slices are in the order in which they are written.
type Config struct {
	// Name is the node's or the pool's name, unique within its kind.
	Name string
	// Pool is true if any number of machines boot from the document. The document then sets no hostname.
	Pool bool
	// InstanceID is cloud-init's instance-id. It never changes with the spec, because cloud-init runs everything
	// again for a new one.
	InstanceID string
	// Hostname is the static hostname. If it is empty, the platform sets the name.
	Hostname string
	// PreferFQDN says whether the name that the platform sets has its domain. With nil the system decides. Only cloud-init
	// knows it.
	PreferFQDN *bool

	Files    []File
	Symlinks []Symlink
	Programs []Program
	Units    []Unit
	Users    []User
	Network  *Network
	Snippets []Snippet

	// Originals are the paths at which cloud-init saves what the image has into OriginalsFolder, before it writes files.
	// The systems that boot with Ignition keep their own /etc anyway. Package lists cannot replace the copies, because
	// they miss generated files, such as those of PAM.
	Originals []string

	// KernelArguments are further arguments of the kernel. Only Ignition sets them; with cloud-init a script does.
	KernelArguments []string

	// Start is a unit that the document starts at the first boot. Later boots start it by themselves.
	Start string
	// Done is the path of a file that exists when the machine is set up. After that nothing is repaired.
	Done string

	// UserDataLimit is the largest user data of the machine's platform in bytes; 0 for no limit.
	UserDataLimit int
	// Readable is true if the document's texts are to be plain wherever it HasRoom. Otherwise it is kept small, because nobody
	// knows its platform's limit.
	Readable bool
	// TakesBinary is true if the platform accepts user data that is not text. Bare gzip can then be used.
	TakesBinary bool
	// Netplan is true if the machine's cloud-init passes the network to netplan unchanged, and does not convert it.
	Netplan bool
	// NetworkInMetaData is true if meta-data has the network too, for a platform that passes no network-config.
	NetworkInMetaData bool
	// GatewayAsRoute is true if network-config has gateways as default routes, because its readers deprecate gateway4
	// and gateway6.
	GatewayAsRoute bool

	// At is the place of the node or pool in the spec.
	At problem.At
}

// OriginalsFolder has what the system had at the paths of the spec's files.
const OriginalsFolder = "/var/lib/muster/originals"

// ResolvedFile has the nameservers that belong to no link. With cloud-init it takes effect before a snippet's commands run.
const ResolvedFile = "/etc/systemd/resolved.conf.d/50-muster-nameservers.conf"

// LocalDomainScript lets systemd-resolved resolve names in .local. With cloud-init it runs before a snippet's packages
// are installed.
const LocalDomainScript = "/etc/muster/local-domain.sh"

// Carried returns the part of the configuration that is in the boot config: all but the fetched files and units.
func (c Config) Carried() Config {
	c.Files = slices.DeleteFunc(slices.Clone(c.Files), func(f File) bool { return f.Fetched })
	var units []Unit
	for _, u := range c.Units {
		files := len(u.Files())
		if u.Fetched {
			u = Unit{Name: u.Name, DropIns: u.DropIns, At: u.At}
		}
		u.DropIns = slices.DeleteFunc(slices.Clone(u.DropIns), func(d DropIn) bool { return d.Fetched })
		if files == 0 || len(u.Files()) > 0 || u.Enabled != nil || u.Mask {
			units = append(units, u)
		}
	}
	c.Units = units
	return c
}

// HasRoom reports whether a plain document of a size leaves a tenth of UserDataLimit free, for what people's own tools add. If
// a program exceeds the limit by itself, the size does not matter: the document is refused, or is for a medium without a limit.
func (c Config) HasRoom(size int) bool {
	exceeds := func(p Program) bool { return len(p.Gzip) > c.UserDataLimit }
	return c.UserDataLimit == 0 || size <= c.UserDataLimit/10*9 || slices.ContainsFunc(c.Programs, exceeds)
}

// File is one file on the machine. Folders above it are made as needed (root:root, 0755).
type File struct {
	// Path is absolute and clean.
	Path string
	Mode fs.FileMode
	// Owner and Group are names; empty means root.
	Owner, Group string
	Contents     []byte
	// Secret is true if diff, explain and errors must not show the contents.
	Secret bool
	// Template is the file in the templates folder that the contents come from. It is empty for encoded structures.
	Template string
	// Source is the file next to the spec that the contents were read from, as the spec names it. It is empty for all
	// others.
	Source string
	// Fetched is true if the machine fetches the file at its first boot. The boot config leaves it out.
	Fetched bool
	// AfterSnippets is true if cloud-init puts the file in its place only when the snippets have run.
	AfterSnippets bool
	// At is the line of the spec that caused the file. It is unknown for files that every machine gets.
	At problem.At
}

// Symlink is a symbolic link, which takes the place of what the image has there. Folders above it are made as needed.
type Symlink struct {
	// Path is absolute and clean. Target may be relative, and need not exist.
	Path, Target string
	// At is the line of the spec that caused the link.
	At problem.At
}

// Program is an executable of several megabytes, owned by root. It is not a File, because as text in a document's
// structure it would cost the document's readers seconds at every boot.
type Program struct {
	// Path is absolute and clean. Folders above it are made as needed (root:root, 0755).
	Path string
	Mode fs.FileMode
	// Gzip is the program compressed with gzip. Documents carry it like that.
	Gzip []byte
	// SHA256 is the digest of the uncompressed program, in lower-case hexadecimal.
	SHA256 string
	// Size is the size of the uncompressed program in bytes.
	Size int64
	// At is the line of the spec that caused the program. It is unknown for what every control plane gets.
	At problem.At
}

// Unit is one systemd unit. If it has neither contents nor drop-ins, the operating system has the unit.
type Unit struct {
	Name     string
	Contents string
	DropIns  []DropIn
	// Enabled is nil if the unit stays as the operating system has it.
	Enabled *bool
	Mask    bool
	// Fetched is true if a fetched script writes Contents, and enables the unit. The boot config does neither.
	Fetched bool
	At      problem.At
}

// DropIn is a file in the unit's .d folder.
type DropIn struct {
	Name     string
	Contents string
	// Fetched is true if a fetched script writes the drop-in.
	Fetched bool
}

// UnitFolder has the administrator's units on every machine. systemd reads it before the operating system's own
// units.
const UnitFolder = "/etc/systemd/system/"

// Files returns the unit's own file, if it has one, and its drop-ins, with their paths on the machine.
func (u Unit) Files() []File {
	var all []File
	add := func(name, contents string, fetched bool) {
		all = append(all, File{Path: UnitFolder + name, Mode: 0o644, Contents: []byte(contents), Fetched: fetched, At: u.At})
	}
	if u.Contents != "" {
		add(u.Name, u.Contents, u.Fetched)
	}
	for _, d := range u.DropIns {
		add(u.Name+".d/"+d.Name, d.Contents, d.Fetched)
	}
	return all
}

// User is someone who may log in.
type User struct {
	Name string
	// PasswordHash is a crypt(3) hash. If it is empty, the password is locked.
	PasswordHash      string
	SSHAuthorizedKeys []string
	Groups            []string
	// NoOwnGroup is true if no group with the user's name is made. The primary group is then useradd's default.
	NoOwnGroup bool
	Shell      string
	At         problem.At
}

// Network is the machine's static network in netplan's terms. With a nil Network the machine uses DHCP.
type Network struct {
	Ethernets []Ethernet
	Bonds     []Bond
	VLANs     []VLAN
}

// Links returns all interfaces: the cards, the bonds and the VLANs.
func (n *Network) Links() []*Link {
	var all []*Link
	for i := range n.Ethernets {
		all = append(all, &n.Ethernets[i].Link)
	}
	for i := range n.Bonds {
		all = append(all, &n.Bonds[i].Link)
	}
	for i := range n.VLANs {
		all = append(all, &n.VLANs[i].Link)
	}
	return all
}

// Link has the settings of every kind of interface.
type Link struct {
	// Name is the interface's name in the system, and the name that bonds and VLANs refer to it by.
	Name  string
	DHCP4 bool
	// DHCPMetric is the metric of routes from DHCP; 0 for the system's own.
	DHCPMetric int
	// DHCPWithoutDNS is true if nameservers from DHCP are not used.
	DHCPWithoutDNS bool
	// Optional is true if the machine's start does not wait for the interface.
	Optional bool
	// WithoutCarrier is true if the interface is set up before it has a cable, and stays so when it loses it.
	// systemd-networkd then does not wait for routers to announce themselves. Documents carry it only for
	// netplan and for networkd's own files.
	WithoutCarrier bool
	Addresses      []netip.Prefix
	// Gateway is the router for IPv4, and Gateway6 that for IPv6.
	Gateway  netip.Addr
	Gateway6 netip.Addr
	// WithoutRA is true if the interface ignores router advertisements. Gateway6 implies that, and excludes this field.
	WithoutRA   bool
	Routes      []Route
	Nameservers []netip.Addr
	Search      []string
	// MTU is in bytes; 0 for the kernel's own.
	MTU int
	At  problem.At
}

// AcceptsRA reports whether the interface follows IPv6 router advertisements.
func (l *Link) AcceptsRA() bool { return !l.WithoutRA && !l.Gateway6.IsValid() }

// IPv6MethodWithoutRA returns the ipv6.method with which NetworkManager ignores router advertisements on the interface.
func (l *Link) IPv6MethodWithoutRA() string {
	if slices.ContainsFunc(l.Addresses, func(a netip.Prefix) bool { return a.Addr().Is6() }) {
		return "manual"
	}
	return "link-local"
}

// TakeDefaultRoute removes the first route that says no more than a gateway, and returns that gateway, if there is
// one. unspecified is 0.0.0.0 or ::. The array behind Routes is not changed.
func (l *Link) TakeDefaultRoute(unspecified netip.Addr) (gateway netip.Addr) {
	for i, r := range l.Routes {
		if r.To == netip.PrefixFrom(unspecified, 0) && r.Metric == 0 && !r.OnLink {
			l.Routes = slices.Concat(l.Routes[:i], l.Routes[i+1:])
			return r.Via
		}
	}
	return netip.Addr{}
}

// Ethernet is a physical interface, found by its name or, if set, by its MAC address (lower case, colons).
type Ethernet struct {
	Link
	MAC string
	// NamedLater is true if the interface is set up under the name that it has, and a script renames it. Only netplan
	// can do that.
	NamedLater bool
}

// Bond joins several interfaces.
type Bond struct {
	Link
	Interfaces []string
	// Mode is the kernel's bonding mode (active-backup, 802.3ad, …).
	Mode string
	// MIIMonitorMillis is the link check interval in milliseconds; 0 for the kernel's own.
	MIIMonitorMillis int
	LACPRate         string
	TransmitHash     string
}

// VLAN is a tagged interface over another.
type VLAN struct {
	Link
	ID     int
	Parent string
}

// Route is one static route.
type Route struct {
	To     netip.Prefix
	Via    netip.Addr
	Metric int
	// OnLink is true if the interface reaches the next hop although none of its networks has that address.
	OnLink bool
	// At is the place of the route in the spec.
	At problem.At
}

var installWords = regexp.MustCompile(`(?m)^\[Install\]\s*\n(?:[^\[].*\n|\n)*?(?:WantedBy|RequiredBy|UpheldBy|Alias|Also)\s*=\s*\S`)

// Installable reports whether a unit says in [Install] what enables it. systemctl enable needs that.
func Installable(unit string) bool { return installWords.MatchString(unit + "\n") }
