package spec

// PlatformInstalled is the platform of machines whose OS is already installed.
const PlatformInstalled = "installed"

// IsInstalled reports whether the target is a node that gets its boot config from install.sh.
func (t Target) IsInstalled() bool { return t.Platform.V == PlatformInstalled && t.Node != nil }

var installedTargetRules = []func(*validator, Target){ruleNoPoolsOnInstalledPlatform, ruleProfileSupportsInstalledPlatform,
	ruleInstalledPlatformNeedsIPAddress, ruleNoUnsupportedFieldsOnInstalledPlatform}

// Rule: A pool must not use the platform "installed", because install.sh identifies a machine by its IP address.
func ruleNoPoolsOnInstalledPlatform(v *validator, t Target) {
	if t.Platform.V == PlatformInstalled && t.Pool != nil {
		v.errorf(t.Platform.At, "list its machines under nodes, or give the pool another platform",
			"the pool %s cannot be installed, because install.sh is for one machine with a known IP address", t.Name.V)
	}
}

// Rule: A node on the platform "installed" needs a cloud-init profile that lists, in osReleases, the OS releases that
// install.sh accepts.
func ruleProfileSupportsInstalledPlatform(v *validator, t Target) {
	switch profile := v.profile(t); {
	case !t.IsInstalled() || profile == noProfile:
	case profile.Format.V != "cloud-init":
		v.errorf(t.Platform.At, "use another platform, or the profile of an OS with apt or dnf",
			"%s has the profile %s, and Ignition configures a machine only at its first boot", t.Name.V, t.Profile.V)
	case len(profile.OSReleases.Items) == 0:
		v.errorf(t.Profile.At, "add osReleases to the profile, such as [debian-13]",
			"install.sh cannot check the OS of %s, because the profile does not name it", t.Name.V)
	}
}

// Rule: A node on the platform "installed" must set address, because install.sh identifies the machine by its IP
// address.
func ruleInstalledPlatformNeedsIPAddress(v *validator, t Target) {
	if t.IsInstalled() && !t.Node.Address.Known() {
		v.errorf(below(t.Node.At, "address"), "set it to an IP address that ip address shows on the machine",
			"is missing, and install.sh needs it to recognize the machine")
	}
}

// Rule: A node on the platform "installed" must not set network, mac or cloudConfig. The machine keeps its network
// configuration, and cloud-init does not run.
func ruleNoUnsupportedFieldsOnInstalledPlatform(v *validator, t Target) {
	const instead = "remove it, or set it only for machines on other platforms"
	if !t.IsInstalled() {
		return
	}
	if t.Network.Known() {
		v.errorf(t.Network.At, instead, "%s is already installed, and keeps its network configuration", t.Name.V)
	}
	if t.Node.MAC.Known() {
		v.errorf(t.Node.MAC.At, "remove it", "%s is already installed, so its NIC is not renamed and it does not boot over the network",
			t.Name.V)
	}
	for _, snippet := range t.CloudConfig.Items {
		v.errorf(snippet.At, "use files, units and commands, or set it only for machines on other platforms",
			"%s is already installed, so cloud-init does not run this snippet", t.Name.V)
	}
}
