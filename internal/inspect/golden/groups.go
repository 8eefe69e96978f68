package golden

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// parameterizeMachines replaces each machine's name, IP addresses and MAC address with variables, so that the machines
// in a group have identical lines. Lines that another machine also has, such as entries in /etc/hosts, are left
// unchanged. If there is only one control plane, it is left unchanged too, because its name is often the cluster's
// name.
func parameterizeMachines(machines []machineSections) {
	copies := map[section]int{}
	users := map[section]int{}
	var controlPlanes []machineVariable // the IP addresses of the control planes
	for _, m := range machines {
		if m.Target.IsControlPlane() {
			controlPlanes = append(controlPlanes, machineVariable{"address", m.Target.Node.Address.V.String()})
		}
		for title, text := range m.sections {
			copies[section{title, text}]++
		}
	}
	for s, n := range copies {
		for _, line := range slices.Compact(slices.Sorted(strings.Lines(s.text))) {
			users[section{s.title, line}] += n
		}
	}
	for i, m := range machines {
		if len(controlPlanes) == 1 && m.Target.IsControlPlane() {
			continue
		}
		variables := m.variables()
		if last := variables[len(variables)-1]; last.name == "mac" {
			variables = append(variables, machineVariable{"mac with dashes", strings.ReplaceAll(last.value, ":", "-")})
		}
		general := sectionMap{}
		for title, text := range m.sections {
			if copies[section{title, text}] == 1 {
				text = parameterizeMachineLines(text, variables, func(line string) bool {
					// Skip a worker's line that contains a control plane's IP address. Such a line lists all nodes, as
					// NO_PROXY does.
					return users[section{title, line}] == 1 &&
						(m.Target.IsControlPlane() || replaceValuesWithVariables(line, controlPlanes) == line)
				})
			}
			if !strings.HasPrefix(title, "file ") && strings.Contains(title, "/") {
				title = replaceValuesWithVariables(title, variables)
			}
			general[title] = text
		}
		machines[i].sections = general
	}
}

func parameterizeMachineLines(text string, variables []machineVariable, isOwn func(line string) bool) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if isOwn(line) {
			line = replaceValuesWithVariables(line, variables)
		}
		out.WriteString(line)
	}
	return out.String()
}

// replaceValuesWithVariables replaces each variable's value in a line with <<name>>. It replaces only whole words, and
// skips existing placeholders.
func replaceValuesWithVariables(line string, variables []machineVariable) string {
	inWord := func(at int) bool {
		return at >= 0 && at < len(line) && (('0' <= line[at] && line[at] <= '9') || ('a' <= line[at]|0x20 && line[at]|0x20 <= 'z'))
	}
	var out strings.Builder
	for at := 0; at < len(line); {
		rest := line[at:]
		piece, length := rest[:1], 1
		if strings.HasPrefix(rest, "<<") && strings.Contains(rest, ">>") {
			length = strings.Index(rest, ">>")
			piece = rest[:length]
		}
		for _, v := range variables {
			if strings.HasPrefix(rest, v.value) && len(v.value) >= length && !inWord(at-1) && !inWord(at+len(v.value)) {
				piece, length = "<<"+v.name+">>", len(v.value)
			}
		}
		out.WriteString(piece)
		at += length
	}
	return out.String()
}

// machineGroup holds the machines that have the same role and profile, and so share a golden file.
type machineGroup struct {
	file     string
	machines []*machineSections
}

// groupMachines groups the machines by role and profile, in the order of the spec.
func groupMachines(machines []machineSections) (groups []machineGroup) {
	for n := range machines {
		m := &machines[n]
		file := m.groupFileName()
		i := slices.IndexFunc(groups, func(k machineGroup) bool { return k.file == file })
		if i < 0 {
			i = len(groups)
			groups = append(groups, machineGroup{file: file})
		}
		groups[i].machines = append(groups[i].machines, m)
	}
	return groups
}

const absentMarker = "<<absent>>\n"

// format returns the group's golden file. Each section shows the version that most machines have, followed by the
// deltas of the other machines. Sections that several groups share are repeated in each file, so a file changes only
// if its machines change.
func (k machineGroup) format() string {
	versions := map[string][]string{}
	having := map[string][]*machineSections{}
	for _, m := range k.machines {
		for title, text := range m.sections {
			versions[title] = append(versions[title], text)
			having[title] = append(having[title], m)
		}
	}
	var out strings.Builder
	for _, title := range slices.Sorted(maps.Keys(versions)) {
		base, hasBase := section{title: title}, 2*len(versions[title]) > len(k.machines)
		mayDiffer := having[title]
		if hasBase {
			mayDiffer = k.machines
			base.text = majorityLines(versions[title])
			out.WriteString(base.String())
		}
		var changes []string
		names := map[string][]string{}
		for _, m := range mayDiffer {
			text, has := m.sections[title]
			if has == hasBase && text == base.text {
				continue
			}
			change := absentMarker
			if has {
				change = formatDelta(base.text, text)
			}
			if names[change] == nil {
				changes = append(changes, change)
			}
			names[change] = append(names[change], m.Config.Name)
		}
		for _, change := range changes {
			out.WriteString(section{"on " + strings.Join(names[change], ", ") + ": " + title, change}.String())
		}
	}
	return out.String()
}

// majorityLines returns the lines that occur in more than half of the texts. They are ordered as in the first text
// that contains the most of them. Using one machine's text as the base instead would change all deltas whenever that
// machine changes.
func majorityLines(texts []string) string {
	if !slices.ContainsFunc(texts, func(text string) bool { return text != texts[0] }) {
		return texts[0]
	}
	type occurrence struct {
		line string
		nth  int
	}
	users, split := map[occurrence]int{}, make([][]occurrence, len(texts))
	for i, text := range texts {
		seen := map[string]int{}
		for line := range strings.Lines(text) {
			seen[line]++
			split[i] = append(split[i], occurrence{line, seen[line]})
			users[occurrence{line, seen[line]}]++
		}
	}
	var best []occurrence
	for _, lines := range split {
		if lines = slices.DeleteFunc(lines, func(o occurrence) bool { return 2*users[o] <= len(texts) }); len(lines) > len(best) {
			best = lines
		}
	}
	var out strings.Builder
	for _, o := range best {
		out.WriteString(o.line)
	}
	return out.String()
}

// formatDelta returns the lines that a machine's text adds to or removes from the base text. Each change quotes a line
// of the base text as its anchor, because line numbers would change for all machines whenever the base text grows.
func formatDelta(base, own string) string {
	lines := slices.Collect(strings.Lines(base))
	var out strings.Builder
	var at int
	var inHunk, inChange bool
	for line := range strings.Lines(string(diff.Diff("", []byte(base), "", []byte(own)))) {
		switch {
		case line[0] == '@':
			at = parseHunkStart(line)
			inHunk = true
			inChange = false
		case !inHunk:
		case line[0] == ' ':
			at++
			inChange = false
		default:
			if !inChange && len(lines) > 0 {
				out.WriteString(formatDeltaAnchor(lines, at))
			}
			inChange = true
			if line[0] == '-' {
				at++
			}
			out.WriteString(line)
		}
	}
	return out.String()
}

// parseHunkStart returns the 0-based index of a hunk's first old line, given the hunk header.
func parseHunkStart(header string) int {
	var number int
	_, _ = fmt.Sscanf(header, "@@ -%d", &number) // the diff library always writes a valid header
	return max(number-1, 0)
}

func formatDeltaAnchor(lines []string, at int) string {
	if at == len(lines) {
		return "@ the end\n"
	}
	earlier := 0
	for _, line := range lines[:at] {
		if line == lines[at] {
			earlier++
		}
	}
	if earlier > 0 {
		return fmt.Sprintf("@ line %q, number %d of these\n", strings.TrimSuffix(lines[at], "\n"), earlier+1)
	}
	return fmt.Sprintf("@ line %q\n", strings.TrimSuffix(lines[at], "\n"))
}
