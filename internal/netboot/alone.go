package netboot

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/media/pxe"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/internal/render"
	"muster/internal/shell"
	"muster/profiles"
)

// Served is what gen serve has for one node or pool.
type Served struct {
	Script []byte
	// Documents are by their path below the base URL.
	Documents map[string][]byte
	// Assets are the paths below assets/, and Source tells people where they come from.
	Assets []string
	Source string
}

// Alone returns the files of one machine, which has a base URL of its own. A node is always installed. A script runs
// before and after the profile's installer: it chooses the disk, and tells the server how far the machine is.
func Alone(m plan.Machine, doc render.Document, base, cluster string, encode Encode, problems *problem.List) (Served, error) {
	way, key := m.Profile.PXE.Boot, "pxe.boot"
	if !m.Config.Pool {
		way, key = m.Profile.PXE.Install, "pxe.install"
	}
	if !way.Known() {
		problems.Errorf(m.Target.Profile.At.Or(m.Config.At), "name a profile that has it, such as flatcar-containerd",
			"profile %s has no %s, which gen serve needs for %s", m.Target.Profile.V, key, m.Config.Name)
		return Served{}, nil
	}
	if !m.Config.Pool {
		m = guarded(m, base, cluster)
	}
	p := New(value(base), encode, problems)
	err := p.Add(m, doc)
	if p.report(); err != nil || problems.Failed() {
		return Served{}, err
	}
	files, err := p.tree.Files()
	served := Served{Documents: map[string][]byte{}, Assets: p.booting[0].assets, Source: strings.TrimSpace(way.Source.V)}
	for _, f := range files {
		if strings.HasPrefix(f.Name, m.Folder()+"/") {
			served.Documents[f.Name] = f.Data
		} else if f.Name == pxe.Script(m.Config.Pool, m.Config.Name, p.tree.Machines[0].MAC) {
			served.Script = f.Data
		}
	}
	return served, err
}

//go:embed guard.sh
var guardScript string

// guardUnit gives the installer's commands the chosen disk. systemd reads the file anew for each command.
const guardUnit = `[Unit]
Description=Install the system for gen serve

[Service]
EnvironmentFile=-/run/muster-guard
ExecStartPre=/bin/bash /etc/muster/guard.sh before
ExecStart=/bin/bash /etc/muster/guard.sh after
ExecStopPost=/bin/bash /etc/muster/guard.sh stopped %n
`

// reboot matches the command that the guard runs itself, when the server knows that the disk is written.
var reboot = regexp.MustCompile(`(?m)^ExecStart=\S*systemctl .*reboot\n`)

// guarded returns a copy of a node whose profile's installer has the guard around it.
func guarded(m plan.Machine, base, cluster string) plan.Machine {
	node, profile := *m.Target.Node, *m.Profile
	settings := fmt.Sprintf("server=%s\nnode=%s\ncluster=%s\nwanted=%s\naside=%t\nmounts=(", shell.Word(base),
		shell.Word(m.Config.Name), shell.Word(cluster), shell.Word(node.Disk.V), profile.PXE.Install.TableFirst.V)
	for _, mount := range m.Target.System.Mounts.Items {
		settings += " " + shell.Word(mount.Device.V)
	}
	install := &profile.PXE.Install
	install.Files.Items = append(slices.Clone(install.Files.Items),
		profiles.File{Path: value("/etc/muster/guard.sh"), Contents: value(guardScript)},
		profiles.File{Path: value("/etc/muster/guard.conf"), Mode: value("0600"), Contents: value(settings + ")\n")})
	if install.Units.Items = slices.Clone(install.Units.Items); len(install.Units.Items) > 0 {
		unit := &install.Units.Items[0]
		unit.Contents.V = reboot.ReplaceAllString(unit.Contents.V, "")
		unit.DropIns.Items = append(slices.Clone(unit.DropIns.Items),
			profiles.DropIn{Name: value("guard.conf"), Contents: value(guardUnit)})
	}
	node.Disk = value("${MUSTER_DISK}")
	m.Target.Node, m.Profile = &node, &profile
	return m
}

func value(text string) decode.Value[string] { return decode.Value[string]{V: text, Set: true} }
