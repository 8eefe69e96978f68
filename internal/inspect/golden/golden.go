// Package golden makes the golden files of a cluster: the output of gen as a few texts that people commit and review.
//
// A text has sections: a title at the start of a line, which git repeats in the headers of a diff, and indented lines.
// So a path, a mode or a name that some file system or .gitignore would refuse is only ever text. Machines of one role and
// profile are a kind, and share one text. Nothing is left out but secrets, packing, and the bytes of the rendezvous.
package golden

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/secrets"
)

// The files next to those of the kinds.
const (
	MachinesFile = "machines.txt"
	// ScriptsFile has the parts of muster.sh. They change only with gen.
	ScriptsFile = "scripts.txt"
	// ServedFile has what is in the output folder and belongs to no machine.
	ServedFile = "served.txt"
)

// Files are the golden files of a cluster.
type Files struct {
	ClusterID
	// Texts are by the name of their file.
	Texts map[string]string
}

// ClusterID tells whose golden files a folder has. Fingerprint is that of the spec, and may be empty.
type ClusterID struct{ Name, Fingerprint string }

// GenerateOptions returns the options of a run for Of. It depends on no secret, and on no build of the rendezvous: program returns
// a stand-in.
func GenerateOptions(program func(architecture string) ([]byte, error)) generate.Options {
	return generate.Options{Redacted: true, Program: program, ProgramUnknown: true,
		Secrets: func() (*secrets.Bundle, error) { return secrets.Test(), nil }}
}

const machinesFileLegend = `# Each machine is described by the file in its line. There <<name>>, <<address>> and the like are the values of that line,
# and a section "on NAMES" has what some machines add (+) or lack (-). REDACTED is in the place of a secret.
`

// FromResult returns the golden files of a result that was made with Options.
func FromResult(r *generate.Result) (Files, error) {
	cluster := ClusterID{r.Cluster.Metadata.Name.V, r.Cluster.Spec.SecretsFingerprint.V}
	o, err := newSectionBuilder(r)
	if err != nil {
		return Files{}, err
	}
	machines, served, err := o.buildAll(r)
	if err != nil {
		return Files{}, err
	}
	parameterizeMachines(machines)

	header := ClusterID{Name: cluster.Name}.header()
	texts := map[string]string{MachinesFile: cluster.header() + machinesFileLegend + formatMachineList(machines),
		ScriptsFile: header + o.scripts.String()}
	if len(served) > 0 {
		texts[ServedFile] = header + served.String()
	}
	for _, k := range groupMachines(machines) {
		texts[k.file] = header + k.format()
	}
	return Files{cluster, texts}, nil
}

// machineSections is a node or a pool, as sections.
type machineSections struct {
	plan.Machine
	sections sectionMap
}

// machineVariable is a value that is a machine's own.
type machineVariable struct{ name, value string }

func (m machineSections) variables() []machineVariable {
	all := []machineVariable{{"name", m.Config.Name}}
	if n := m.Target.Node; n != nil {
		if n.Address.Set {
			all = append(all, machineVariable{"address", n.Address.V.String()})
		}
		if six := n.Address.V.IPv6; six.IsValid() {
			all = append(all, machineVariable{"ipv6", six.String()})
		}
		if n.MAC.Set {
			all = append(all, machineVariable{"mac", n.MAC.V})
		}
	}
	return all
}

var invalidNameCharsPattern = regexp.MustCompile(`[^a-z0-9]+`)

// groupFileName returns the name of the file of the machine's kind.
func (m machineSections) groupFileName() string {
	role := m.Target.Role.V
	if m.Config.Pool {
		role = "pool"
	}
	profile := strings.Trim(invalidNameCharsPattern.ReplaceAllString(strings.ToLower(m.Profile.Name.V), "-"), "-")
	return role + "." + cmp.Or(profile, "own") + ".txt"
}

// formatMachineList has one line for each machine. Its columns are not aligned, because a long name would then change every line.
func formatMachineList(machines []machineSections) string {
	var out strings.Builder
	for _, m := range machines {
		out.WriteString(m.groupFileName() + ":")
		for _, v := range m.variables() {
			fmt.Fprintf(&out, " %s=%s", v.name, v.value)
		}
		fmt.Fprintf(&out, " architecture=%s platform=%s\n", m.Target.Architecture.V, m.Target.Platform.V)
	}
	return out.String()
}

// newFileOwnerLookup returns the index of each machine, by the names that files of the output folder have for it.
func newFileOwnerLookup(machines []plan.Machine) func(file string) (index int, owned bool) {
	by := map[string]int{}
	for i, m := range machines {
		by[m.Folder()] = i
		if m.Config.Pool {
			by["./pool-"+m.Config.Name] = i
			continue
		}
		by["matchbox/"+m.Config.Name] = i
		by["mac/"+strings.ReplaceAll(m.Target.Node.MAC.V, ":", "-")] = i
	}
	return func(file string) (int, bool) {
		file = strings.TrimPrefix(file, layout.PXEDir+"/")
		name, _ := layout.SplitMachineDir(file)
		if name == "" {
			top, _, _ := strings.Cut(path.Dir(file), "/")
			name = top + "/" + strings.TrimSuffix(path.Base(file), path.Ext(file))
		}
		index, owned := by[name]
		return index, owned
	}
}

// sectionMap are texts by their titles. Each line of a text has its line feed.
type sectionMap map[string]string

type section struct{ title, text string }

func (s sectionMap) String() string {
	var out strings.Builder
	for _, title := range slices.Sorted(maps.Keys(s)) {
		out.WriteString(section{title, s[title]}.String())
	}
	return out.String()
}

func (s section) String() string {
	var out strings.Builder
	out.WriteString(s.title + "\n")
	for line := range strings.Lines(s.text) {
		if line != "\n" {
			out.WriteString("  ")
		}
		out.WriteString(line)
	}
	return out.String()
}
