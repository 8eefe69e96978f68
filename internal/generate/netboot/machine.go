package netboot

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/render/pxe"
	"muster/templates"
)

// MachineFiles is what gen serve has for one node or pool.
type MachineFiles struct {
	Script []byte
	// BootConfigs are by their path below the base URL.
	BootConfigs map[string][]byte
	// Assets are the paths below assets/, and Source tells people where they come from.
	Assets []string
	Source string
}

// ForMachine returns the files of one machine, which has a base URL of its own. A node is always installed. A script runs
// before and after the profile's installer: it lets the server choose the disk, and says how far the machine is.
func ForMachine(m plan.Machine, doc render.Document, base string, encode Encode, problems *problem.List) (MachineFiles, error) {
	method, key := m.Profile.PXE.Boot, "pxe.boot"
	if !m.Config.Pool {
		method, key = m.Profile.PXE.Install, "pxe.install"
	}
	if !method.Known() {
		problems.Errorf(m.Target.Profile.At.Or(m.Config.At), "name a profile that has it, such as flatcar-containerd",
			"profile %s has no %s, which gen serve needs for %s", m.Target.Profile.V, key, m.Config.Name)
		return MachineFiles{}, nil
	}
	if !m.Config.Pool {
		m = withInstallerGuard(m, base)
	}
	p := New(newStringValue(base), encode, problems)
	p.guarded = true
	err := p.Add(m, doc)
	p.report()
	if err != nil || problems.Failed() {
		return MachineFiles{}, err
	}
	files, err := p.tree.Files()
	served := MachineFiles{BootConfigs: map[string][]byte{}, Assets: p.booting[0].assets, Source: strings.TrimSpace(method.Source.V)}
	for _, f := range files {
		if strings.HasPrefix(f.Name, m.Folder()+"/") {
			served.BootConfigs[f.Name] = f.Data
		} else if f.Name == pxe.Script(m.Config.Pool, m.Config.Name, p.tree.Machines[0].MAC) {
			served.Script = f.Data
		}
	}
	return served, err
}

// DiskShellFunctions is the part of the scripts that is the same for all systems: it reports disks, and writes pieces.
var DiskShellFunctions = diskScript + templates.DiskFunctionsScript()

//go:embed disks.sh
var diskScript string

//go:embed guard.sh
var guardScript string

// GuardScript is the script that runs around a system's own installer.
func GuardScript() string { return DiskShellFunctions + guardScript }

// guardDropIn gives the installer's commands the chosen disk. systemd reads the file anew for each command.
const guardDropIn = `[Unit]
Description=Install the system for gen serve

[Service]
EnvironmentFile=-/run/muster-guard
ExecStartPre=/bin/bash /etc/muster/guard.sh before
ExecStart=/bin/bash /etc/muster/guard.sh after
ExecStopPost=/bin/bash /etc/muster/guard.sh stopped %n
`

// rebootCommandPattern matches the command that the guard runs itself, when the server knows that the disk is written.
var rebootCommandPattern = regexp.MustCompile(`(?m)^ExecStart=\S*systemctl .*reboot\n`)

// withInstallerGuard returns a copy of a node whose profile's installer has the guard around it.
func withInstallerGuard(m plan.Machine, base string) plan.Machine {
	node, profile := *m.Target.Node, *m.Profile
	settings := fmt.Sprintf("server=%s\naside=%t\n", shell.QuoteIfNeeded(base), profile.PXE.Install.TableFirst.V)
	profile.PXE.Install = withInstallerScript(profile.PXE.Install, "guard", GuardScript(), settings, guardDropIn)
	if units := profile.PXE.Install.Units.Items; len(units) > 0 {
		units[0].Contents.V = rebootCommandPattern.ReplaceAllString(units[0].Contents.V, "")
	}
	node.Disk = newStringValue("${MUSTER_DISK}")
	m.Target.Node, m.Profile = &node, &profile
	return m
}

func newStringValue(text string) decode.Value[string] {
	return decode.Value[string]{V: text, Set: true}
}
