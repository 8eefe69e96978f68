package netboot

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/profiles"
)

//go:embed check-disk.sh
var diskCheckScript string

// withDiskCheck returns an installer of out/pxe with a check before it. No server sees its disks, so it checks them itself.
func withDiskCheck(m plan.Machine, install profiles.NetBoot) profiles.NetBoot {
	mounts := slices.DeleteFunc(m.MountedDevices(), func(device string) bool { return !strings.HasPrefix(device, "/dev/") })
	labels := decode.Strings(install.Labels)
	if m.Profile.Format.V == render.CloudInit {
		labels = append(labels, "cidata", "CIDATA")
	}
	settings := fmt.Sprintf("wanted=%s\nmounts=(%s)\nlabels=(%s)\n", shell.QuoteIfNeeded(m.Target.Node.Disk.V), joinShellWords(mounts),
		joinShellWords(labels))
	return withInstallerScript(install, "check-disk", diskCheckScript, settings,
		"[Service]\nExecStartPre=/bin/bash /etc/muster/check-disk.sh\n")
}

func joinShellWords(texts []string) string {
	var all []string
	for _, text := range texts {
		all = append(all, shell.QuoteIfNeeded(text))
	}
	return strings.Join(all, " ")
}

// withInstallerScript returns a copy of an installer with /etc/muster/NAME.sh, its settings, and a drop-in for the first unit.
func withInstallerScript(install profiles.NetBoot, name, script, settings, dropIn string) profiles.NetBoot {
	install.Files.Items = append(slices.Clone(install.Files.Items),
		profiles.File{Path: newStringValue("/etc/muster/" + name + ".sh"), Contents: newStringValue(script)},
		profiles.File{Path: newStringValue("/etc/muster/" + name + ".conf"), Mode: newStringValue("0600"),
			Contents: newStringValue(settings)})
	install.Units.Items = slices.Clone(install.Units.Items)
	if len(install.Units.Items) > 0 {
		unit := &install.Units.Items[0]
		unit.DropIns.Items = append(slices.Clone(unit.DropIns.Items),
			profiles.DropIn{Name: newStringValue(name + ".conf"), Contents: newStringValue(dropIn)})
	}
	return install
}
