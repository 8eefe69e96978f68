package templates

// ImageSteps are the steps that build an OS image for gen image, in the order in which they run. The steps of the
// phase prepare then have nothing left to do when a machine boots from that image.
var ImageSteps = []Step{
	{"image", "files", "every image"},
	{"prepare", "image-sources", "packages.repositories with a mirror of the system"},
	{"prepare", "packages-apt", "packages by apt, not preinstalled"},
	{"prepare", "extra-modules", "packages by apt, system.modules, and packages.kernelModules in the profile"},
	{"prepare", "kernel-modules", "packages by yum, and packages.kernelModules in the profile"},
	{"prepare", "packages-yum", "packages by yum, not preinstalled"},
	{"prepare", "binaries", "profiles with binaries"},
	{"image", "runtime", "containerd and Docker"},
	{"prepare", "images", "images.preload"},
	{"image", "pull", "containerd and Docker"},
	{"image", "clean", "every image"},
}

// ImageVariables lists the variables that an image build uses in addition to the node.conf Variables.
var ImageVariables = []string{"DATA_ROOT", "HOSTS[]", "RUNTIME_SETTINGS", "DOCKER_LOGINS", "TRUSTS"}

// ImageScript returns the script that builds an OS image, without its header. The caller's header must define three
// shell functions: "settings" assigns the variables and SECRETS, "proxy_settings" assigns the spec's proxy variables,
// and "files" calls "lend" to install each temporary file.
func ImageScript(steps []Step) ([]byte, error) {
	lines, err := defining(steps)
	for _, file := range []string{"scripts/image/erased.sh", "scripts/image/in-use.sh", "scripts/image.sh"} {
		lines = append(lines, compactTemplateLines(file)...)
	}
	return textOf(lines), err
}
