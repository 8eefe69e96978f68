package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/project"
	"muster/internal/render"
	"muster/internal/spec"
)

// Where a command finds its spec if no flag names one.
const (
	specVariable  = "MUSTER_SPEC"
	usualSpec     = project.UsualSpec
	standardInput = project.StandardInput
)

// findSpec finds the spec for a command that reads one, and its output folder.
func (o *options) findSpec(c *cobra.Command) error {
	if err := o.findSpecFiles(c); err != nil {
		return err
	}
	out := c.Flags().Lookup("out")
	o.outUnnamed = out != nil && out.DefValue == usualOut && !out.Changed
	o.outOnlyRead = slices.Contains([]string{"diff", "explain", "up"}, c.Name())
	return nil
}

// findOut replaces the default of -out with the cluster's own folder.
func (o *options) findOut(p *project.Project) {
	p.Out, p.Twin = p.ChooseOut()
	switch {
	case p.Twin == "":
	case p.LastOut() == p.Out:
		fmt.Fprintf(o.stderr, "gen: both %s and %s contain boot configs of this cluster, and this run uses %[1]s: delete the outdated "+
			"directory\n", p.Out, p.Twin)
	case o.outOnlyRead:
		p.Out = p.Twin
		p.Twin = ""
	default:
		fmt.Fprintf(o.stderr, "gen: this run uses %s, and leaves this cluster's boot configs in %s as they are: add -out %[2]s to "+
			"update those\n", p.Out, p.Twin)
	}
	o.out = p.Out
}

// renderedOut is the folder that gen render writes without -out, for the hints of commands that have no such folder.
func (o *options) renderedOut() string {
	folder, _ := o.project().ChooseOut()
	return folder
}

func (o *options) findSpecFiles(c *cobra.Command) error {
	flag := c.Flags().Lookup("spec")
	if flag == nil {
		return nil
	}
	o.specNamed = flag.Changed
	if o.specNamed {
		o.setSpec(o.specFlagValues)
	}
	switch ofProfile := c.Flags().Changed("profile"); {
	case o.specNamed && ofProfile:
		return wrongUsage("name a spec or a profile, not both")
	case o.specNamed || ofProfile:
		return nil
	}
	o.setSpec(splitSpecs(unnamedSpec()))
	if _, err := os.Stat(o.spec); os.Getenv(specVariable) == "" && errors.Is(err, fs.ErrNotExist) {
		if other := otherEnding(o.spec); other != "" {
			return wrongUsage("no spec is named, and this directory has %s but no %s: pass -spec %[1]s", other, o.spec)
		}
		return wrongUsage("no spec is named, and this directory has no %s: pass -spec FILE, or create a spec with %s init %s",
			usualSpec, self(), usualSpec)
	}
	return nil
}

// otherEnding returns the file that has a missing spec's name with the other ending of YAML files, or "" if there is none.
func otherEnding(missing string) string {
	for _, endings := range [][2]string{{".yaml", ".yml"}, {".yml", ".yaml"}} {
		if name, has := strings.CutSuffix(missing, endings[0]); has {
			if _, err := os.Stat(name + endings[1]); err == nil {
				return name + endings[1]
			}
		}
	}
	return ""
}

// unnamedSpec is the spec if no flag names one.
func unnamedSpec() string { return cmp.Or(os.Getenv(specVariable), usualSpec) }

// specFiles are the files of the spec.
func (o *options) specFiles() []string { return append(slices.Clone(o.bases), o.spec) }

func (o *options) setSpec(files []string) {
	last := len(files) - 1
	o.bases = files[:last]
	o.spec = files[last]
}

// splitSpecs returns the files of a list like PATH, unless a file has that whole name.
func splitSpecs(list string) []string {
	if _, err := os.Stat(list); err == nil {
		return []string{list}
	}
	return strings.Split(list, string(filepath.ListSeparator))
}

// specList names the spec for a later run in any folder, in the form of splitSpecs.
func (o *options) specList() string {
	files := o.specFiles()
	for i, file := range files {
		if full, err := filepath.Abs(file); err == nil && !isPipe(file) {
			files[i] = full
		}
	}
	return strings.Join(files, string(filepath.ListSeparator))
}

// whatNext tells users what to do with their first documents.
func (o *options) whatNext(r *generate.Result) {
	if len(r.Machines) == 0 || r.Cluster.Spec.Kubernetes.DryRun.V {
		return
	}
	if slices.ContainsFunc(r.Machines, losesFirewall) {
		fmt.Fprintln(o.stderr, "gen: the first boot disables the host firewall; to change that, set system.firewall")
	}
	if o.readsPipe() {
		fmt.Fprintf(o.stderr, "gen: next, %s\n", o.howToBoot(r))
		return
	}
	packed := ""
	if !r.Machines[0].Config.Readable {
		packed = "boot configs are packed (platforms such as libvirt and metal get plain text); "
	}
	fmt.Fprintf(o.stderr, "gen: %sto review a boot config, run:\n  %s\n", packed, o.command("show", r.Machines[0].Config.Name))
	fmt.Fprintf(o.stderr, "gen: next, %s\n", o.howToBoot(r))
	if behindQEMU(r) {
		fmt.Fprintf(o.stderr, "gen: to boot it on this computer, run:\n  %s\n", o.command("up"))
		return
	}
	fmt.Fprintf(o.stderr, "gen: to watch progress from a computer that can reach the control planes, run:\n  %s\n",
		o.command("status", "-wait"))
	if node := r.Machines[0].Target.Node; node != nil && node.MAC.Set {
		fmt.Fprintf(o.stderr, "gen: or, to install blank machines over PXE, run:\n  %s\n", o.commandAsRoot("serve"))
	}
}

// losesFirewall reports whether a machine switches its firewall off although the spec does not say so.
func losesFirewall(m plan.Machine) bool {
	return !m.Target.System.Firewall.Set && m.Profile.Defaults.Firewall.V == "disabled" && len(m.Profile.Firewall.Services.Items) > 0
}

// howToBoot says how the machines get their documents.
func (o *options) howToBoot(r *generate.Result) string {
	if slices.ContainsFunc(r.Tree, func(f outdir.File) bool { return strings.HasPrefix(f.Path, layout.PXE+"/") }) {
		return fmt.Sprintf("serve %s and boot the machines over the network, in any order: see README.txt in that directory",
			filepath.Join(o.out, layout.PXE))
	}
	first := r.Machines[0]
	document := o.documentOf(r, first)
	if len(r.Machines) == 1 {
		return fmt.Sprintf("boot the machine with its boot config: %s gets %s", first.Config.Name, document)
	}
	return fmt.Sprintf("boot each machine with its own boot config, in any order: %s gets %s", first.Config.Name, document)
}

// documentOf names the file that a machine boots with, and how it gets it.
func (o *options) documentOf(r *generate.Result, m plan.Machine) string {
	document, how := layout.Seed, "as an extra disk or CD"
	switch {
	case m.Profile.Format.V == render.Ignition:
		document, how = render.IgnitionConfig, ignitionWay(m.Target.Platform.V)
	case m.Config.Pool:
		document, how = render.UserData, "as its user-data"
	case m.Config.UserDataLimit == 0, m.Target.Platform.V == "proxmox": // whose limit is that of a snippet
	case r.Cluster.Spec.Rendezvous.Delivery.V == "media": // only the seed ISO has the rendezvous
	case spec.Platforms[m.Target.Platform.V].NetworkInMetaData:
		how += "; an image with open-vm-tools can instead take " + render.UserData + " as guestinfo.userdata, and " +
			render.MetaData + " as guestinfo.metadata, as docs/hypervisors.md shows"
	case m.Target.Platform.V == "gce":
		document, how = render.UserData, "as its user-data; the image needs cloud-init, which some of Google's images do not include"
	default:
		document, how = render.UserData, "as its user-data"
	}
	return filepath.Join(o.out, m.Folder(), document) + " " + how
}

// ignitionWay says how a machine on a platform gets its Ignition config.
func ignitionWay(platform string) string {
	switch platform {
	case "vsphere":
		return "as guestinfo.ignition.config.data, with the image for VMware, as docs/hypervisors.md shows"
	case "proxmox":
		return "as a snippet of the cloud-init drive, with the image for Proxmox, as docs/hypervisors.md shows"
	}
	return "as its Ignition config"
}

// behindQEMU reports whether the only machine has the address that QEMU's user network gives. Nothing reaches that from outside.
func behindQEMU(r *generate.Result) bool {
	node := r.Machines[0].Target.Node
	return len(r.Machines) == 1 && node != nil && node.Address.V.String() == "10.0.2.15"
}
