package main

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/spec"
)

// bootFileDelivery describes which file a machine boots with, and how the machine receives it.
type bootFileDelivery struct {
	name, role, file string
	// method describes how the machine receives the file, such as "as user-data".
	method string
}

const deliveryAsScript = "as a script to run as root, as docs/boot/installed.md shows"

func chooseDelivery(r *generate.Result, m plan.Machine, out string) bootFileDelivery {
	file, how := layout.SeedISO, "as an extra disk or CD"
	switch {
	case m.Installation != nil:
		file, how = layout.InstallScript, deliveryAsScript
	case m.Profile.Format.V == render.Ignition:
		file, how = render.IgnitionConfig, ignitionDeliveryMethod(m.Target.Platform.V)
	case m.Config.Pool:
		file, how = render.UserData, "as user-data"
	case m.Config.UserDataLimit == 0, m.Target.Platform.V == "proxmox": // Proxmox's size limit applies only to snippets
	case r.Cluster.Spec.Rendezvous.Delivery.V == "media": // only the seed ISO contains the rendezvous binary
	case spec.Platforms[m.Target.Platform.V].NetworkInMetaData:
		how += "; an image with open-vm-tools can instead take " + render.UserData + " as guestinfo.userdata, and " +
			render.MetaData + " as guestinfo.metadata, as docs/boot/virtual-machines.md shows"
	case m.Target.Platform.V == "gce":
		file, how = render.UserData, "as user-data; the image needs cloud-init, which some of Google's images do not include"
	default:
		file, how = render.UserData, "as user-data"
	}
	role := m.Target.Role.V
	if m.Config.Pool {
		role += " pool"
	}
	return bootFileDelivery{name: m.Config.Name, role: role, file: filepath.Join(out, m.Folder(), file), method: how}
}

// ignitionDeliveryMethod describes how a machine on the platform receives its Ignition config.
func ignitionDeliveryMethod(platform string) string {
	switch platform {
	case "vsphere":
		return "as guestinfo.ignition.config.data, with the image for VMware, as docs/boot/virtual-machines.md shows"
	case "proxmox":
		return "as a snippet of the cloud-init drive, with the image for Proxmox, as docs/boot/virtual-machines.md shows"
	}
	return "as the Ignition config"
}

// printDeliveries prints the machines and their boot files, in one table for each delivery method.
func printDeliveries(ui *printer, r *generate.Result, out string) {
	var ways []string
	byWay := map[string][]bootFileDelivery{}
	for _, m := range r.Machines {
		d := chooseDelivery(r, m, out)
		if byWay[d.method] == nil {
			ways = append(ways, d.method)
		}
		byWay[d.method] = append(byWay[d.method], d)
	}
	for _, how := range ways {
		heading := "boot each machine, in any order, with its file " + how
		if how == deliveryAsScript {
			heading = "copy each node's script to its machine, and run it there as root"
		}
		ui.infof("%s:\n%s", heading, formatDeliveryTable(byWay[how]))
	}
	hasFileIn := func(dir string) bool {
		return slices.ContainsFunc(r.Tree, func(f outdir.File) bool { return path.Dir(f.Path) == dir })
	}
	if hasFileIn(layout.PXESiteDir) {
		ui.infof("%s has the lines with which dnsmasq, Kea, iPXE or GRUB chain-loads gen serve", filepath.Join(out, layout.PXESiteDir))
	}
	if hasFileIn(layout.PXEDir) {
		ui.infof("to boot them over the network instead, serve %s: see README.txt in that directory", filepath.Join(out, layout.PXEDir))
	}
}

// A table with more than maxDeliveryRows machines lists only maxRowsPerRole machines of each role.
const (
	maxDeliveryRows = 12
	maxRowsPerRole  = 3
)

func formatDeliveryTable(all []bootFileDelivery) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "  NAME\tROLE\tFILE")
	ofRole := map[string]int{}
	omitted := 0
	for _, d := range all {
		ofRole[d.role]++
		if len(all) > maxDeliveryRows && ofRole[d.role] > maxRowsPerRole {
			omitted++
			continue
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\n", d.name, d.role, d.file)
	}
	_ = table.Flush() // writing to a strings.Builder never fails
	if omitted > 0 {
		fmt.Fprintf(&text, "  and %d more, each in a directory with its name\n", omitted)
	}
	return strings.TrimSuffix(text.String(), "\n")
}
