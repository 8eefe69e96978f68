package templates

// ImageSteps are the steps that bake an image, in the order in which they run. Those of the phase prepare find
// nothing to do when a machine of the image boots.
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

// ImageVariables are what the settings of an image have in addition to some of Variables.
var ImageVariables = []string{"DATA_ROOT", "HOSTS[]", "RUNTIME_SETTINGS", "DOCKER_LOGINS", "TRUSTS"}

// ImageScript returns the script that bakes an image, without its first lines. These have to define three functions:
// settings assigns the variables and SECRETS, proxy_settings those of the spec's proxy, and files calls lend for each
// file.
func ImageScript(steps []Step) ([]byte, error) {
	lines, err := defining(steps)
	for _, file := range []string{"scripts/image/erased.sh", "scripts/image/in-use.sh", "scripts/image.sh"} {
		lines = append(lines, compactTemplateLines(file)...)
	}
	return textOf(lines), err
}
