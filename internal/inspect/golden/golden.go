// Package golden generates a cluster's golden files: the output of gen, condensed into a few text files that users
// commit and review. Start reading at FromResult and Files.Write.
//
// A golden file consists of sections. Each section has an unindented title, which git repeats in hunk headers,
// followed by indented lines. Paths, modes and names appear only as text, so no file system or .gitignore rule can
// reject them. Machines with the same role and profile form a group and share one file. Only secrets, compression and
// encoding, and the contents of the rendezvous binary are omitted.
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

// These are the names of the golden files that do not belong to a machine group.
const (
	MachinesFile = "machines.txt"
	// ScriptsFile contains the templates that make up muster.sh. They change only when gen changes.
	ScriptsFile = "scripts.txt"
	// ServedFile contains the output files that belong to no machine.
	ServedFile = "served.txt"
)

// Files holds the golden files of a cluster.
type Files struct {
	ClusterID
	// Texts maps each file name to the file's contents.
	Texts map[string]string
}

// ClusterID identifies the cluster that golden files belong to. Fingerprint is the spec's secretsFingerprint, and may
// be empty.
type ClusterID struct{ Name, Fingerprint string }

// GenerateOptions returns the options for generating the input of FromResult. The output depends neither on secrets
// nor on the build of the rendezvous. program must return a dummy rendezvous binary.
func GenerateOptions(program func(architecture string) ([]byte, error)) generate.Options {
	return generate.Options{Redacted: true, Program: program, ProgramUnknown: true,
		Secrets: func() (*secrets.Bundle, error) { return secrets.Test(), nil }}
}

const machinesFileLegend = "" +
	`# Each machine is described by the file in its line. There <<name>>, <<address>> and the like are the values of that line,
# and a section "on NAMES" has what some machines add (+) or lack (-). REDACTED is in the place of a secret.
`

// FromResult returns the golden files for a result that was generated with GenerateOptions.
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

	header := ClusterID{Name: cluster.Name}.Header()
	texts := map[string]string{MachinesFile: cluster.Header() + machinesFileLegend + formatMachineList(machines),
		ScriptsFile: header + o.scripts.String()}
	if len(served) > 0 {
		texts[ServedFile] = header + served.String()
	}
	for _, k := range groupMachines(machines) {
		texts[k.file] = header + k.format()
	}
	return Files{cluster, texts}, nil
}

// machineSections is a node or a pool together with the golden file sections that describe it.
type machineSections struct {
	plan.Machine
	sections sectionMap
}

// machineVariable is a machine-specific value, such as a name or an IP address, that golden files show as <<name>>.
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

// groupFileName returns the name of the golden file for the machine's role and profile.
func (m machineSections) groupFileName() string {
	role := m.Target.Role.V
	if m.Config.Pool {
		role = "pool"
	}
	profile := strings.Trim(invalidNameCharsPattern.ReplaceAllString(strings.ToLower(m.Profile.Name.V), "-"), "-")
	return role + "." + cmp.Or(profile, "own") + ".txt"
}

// formatMachineList returns one line per machine. The columns are not aligned, because adding a long name would then
// change every line.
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

// newFileOwnerLookup returns a function that maps the path of an output file to the index of the machine that it
// belongs to.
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

// sectionMap maps section titles to their text. Every line of a text ends with a line feed.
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
