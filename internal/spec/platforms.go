package spec

import (
	"cmp"

	"muster/profiles"
)

// Platform is what rules and plans know about a place where machines run.
type Platform struct {
	// UserDataLimit is the largest size of user data in bytes, or 0 if there is no limit.
	UserDataLimit int
	// TakesBinary is true if user data can be any bytes, and not only text.
	TakesBinary bool
	// NetworkInMetaData is true if cloud-init reads the network from meta-data there, unless the machine boots from
	// its seed ISO.
	NetworkInMetaData bool
	// GivesProviderID is true if the step provider-id knows the platform's metadata service.
	GivesProviderID bool
	// NamesByFQDN is true if the cloud's controller knows a server by the whole hostname in its metadata, and not by the
	// first label.
	NamesByFQDN bool
	// privateNICLacksIPv6 is true if a machine has IPv6 only on its public NIC, and a private network is on another
	// one.
	privateNICLacksIPv6 bool
	// lacksSeedISO is true if the platform gives a machine user data, but no medium of the user's.
	lacksSeedISO bool
	// providesSSHKey is true if the platform gives a machine the SSH key that its owner has chosen there.
	providesSSHKey bool
}

// IsCloud reports whether the platform sets a machine up by itself: it gives it the owner's SSH key, and a network.
func (p Platform) IsCloud() bool { return p.providesSSHKey }

// Platforms has a row for each word of the field platform. The limits are those in the platforms' documentation:
// OpenStack takes 65,535 bytes after base64, vSphere (guestinfo) 64 KiB after base64 with the two characters before
// it, and the others count before base64. GCE's limit is for a metadata value, and Proxmox's for a snippet.
var Platforms = map[string]Platform{
	"none": {},
	"ec2": {UserDataLimit: 16 << 10, TakesBinary: true, lacksSeedISO: true, providesSSHKey: true,
		GivesProviderID: true, NamesByFQDN: true},
	"openstack": {UserDataLimit: 65535 / 4 * 3, providesSSHKey: true, GivesProviderID: true},
	"gce":       {UserDataLimit: 256 << 10, lacksSeedISO: true, providesSSHKey: true, GivesProviderID: true},
	"azure":     {UserDataLimit: 65535, lacksSeedISO: true, providesSSHKey: true},
	"hetzner": {UserDataLimit: 32 << 10, lacksSeedISO: true, providesSSHKey: true, privateNICLacksIPv6: true,
		GivesProviderID: true, NamesByFQDN: true},
	"digitalocean": {UserDataLimit: 64 << 10, lacksSeedISO: true, providesSSHKey: true, privateNICLacksIPv6: true,
		GivesProviderID: true, NamesByFQDN: true},
	"vsphere":         {UserDataLimit: 65535 / 4 * 3, NetworkInMetaData: true},
	"proxmox":         {UserDataLimit: 1 << 20},
	"libvirt":         {},
	"metal":           {},
	PlatformInstalled: {},
}

// hypervisorNICs are the names that systemd gives the first NIC of a VM with the hypervisor's defaults.
var hypervisorNICs = map[string]string{"libvirt": "enp1s0", "proxmox": "ens18", "vsphere": "ens192"}

// DefaultNICName returns the name that the first NIC usually has with a profile's image on a platform, or "" if it is unknown.
func DefaultNICName(profile *profiles.Profile, platform string) string {
	return cmp.Or(profile.NetworkCard.V, hypervisorNICs[platform])
}
