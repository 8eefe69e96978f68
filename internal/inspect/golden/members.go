package golden

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/plan"
	"muster/internal/render/cloudinit"
)

// BreakingChanges returns a warning for each change that could break the cluster described by the old golden files, if
// machines boot with the new boot configs. It compares the old golden files with the new ones, so redacted values
// cause no differences.
func (f Files) BreakingChanges(changes []Change, hints hint.Formatter) []string {
	before, now, err := f.parseOldAndNewMembers(changes, false)
	if err != nil {
		return []string{err.Error()}
	}
	return diff.BreakingChanges(before, now, hints)
}

// OldAndNewMembers returns the nodes and pools in the old and in the new golden files. Both lists are empty if no
// existing file changes, or if the old files cannot be parsed. BreakingChanges reports the parse error.
func (f Files) OldAndNewMembers(changes []Change) (before, now []diff.Member) {
	before, now, _ = f.parseOldAndNewMembers(changes, true)
	return before, now
}

func (f Files) parseOldAndNewMembers(changes []Change, withWorkers bool) (before, now []diff.Member, err error) {
	if f.IsFirstWrite(changes) || len(changes) == 0 {
		return nil, nil, nil
	}
	old := maps.Clone(f.Texts)
	for _, c := range changes {
		old[c.Name] = keepOurSideOfConflicts(c.Old)
	}
	const unguarded = "%w, so there are no warnings about changes that a running cluster does not support; %s"
	now, err = parseMembers(f.Texts, withWorkers)
	if err != nil {
		return nil, nil, fmt.Errorf(unguarded, err, "this is a bug in gen: please report it")
	}
	before, err = parseMembers(old, withWorkers)
	if err != nil {
		return nil, nil, fmt.Errorf(unguarded, err, "restore the golden files from git first")
	}
	return before, now, nil
}

// IsFirstWrite reports whether the changes create all golden files from scratch.
func (f Files) IsFirstWrite(changes []Change) bool {
	return len(changes) == len(f.Texts) && !slices.ContainsFunc(changes, func(c Change) bool { return c.Old != "" })
}

// keepOurSideOfConflicts resolves each git merge conflict in a text by keeping the first side. No regular line of a
// golden file begins like a conflict marker.
func keepOurSideOfConflicts(text string) string {
	var out strings.Builder
	other := false
	for line := range strings.Lines(text) {
		switch {
		case strings.HasPrefix(line, "<<<<<<<"), strings.HasPrefix(line, ">>>>>>>"):
			other = false
		case strings.HasPrefix(line, "======="), strings.HasPrefix(line, "|||||||"):
			other = true
		case !other:
			out.WriteString(line)
		}
	}
	return out.String()
}

// machineLinePattern matches a line of MachinesFile: the group's file name, followed by the machine's variables.
var machineLinePattern = regexp.MustCompile(`(?m)^([\w.-]+\.txt):((?: \w+=\S*)+)$`)

// parseMembers reconstructs the control planes and pools from golden files. It includes worker nodes if withWorkers is
// true.
func parseMembers(texts map[string]string, withWorkers bool) (all []diff.Member, err error) {
	groups := map[string]sectionMap{}
	for name, text := range texts {
		groups[name] = parseSections(text)
	}
	controlPlanes := 0
	for _, line := range machineLinePattern.FindAllStringSubmatch(texts[MachinesFile], -1) {
		kind := line[1]
		role, _, _ := strings.Cut(kind, ".")
		if role == "worker" && !withWorkers {
			continue
		}
		values := map[string]string{}
		for _, pair := range strings.Fields(line[2]) {
			name, value, _ := strings.Cut(pair, "=")
			values[name] = value
		}
		files := reconstructMachineFiles(values, kind, groups)
		m := diff.Member{Name: values["name"], Pool: role == "pool", Architecture: values["architecture"],
			Files: slices.Sorted(maps.Keys(files))}
		m.Read = func(name string) ([]byte, error) {
			text, has := files[name]
			if !has {
				return nil, fs.ErrNotExist
			}
			return []byte(text), nil
		}
		if m.Pool {
			m.Labels, err = parseGrantLabels(files[plan.GrantFile])
		} else if role != "worker" {
			controlPlanes++
			err = m.CheckControlPlane()
		}
		if err != nil {
			return nil, fmt.Errorf("%s does not describe %s (%w)", kind, m.Name, err)
		}
		all = append(all, m)
	}
	if controlPlanes == 0 {
		return nil, errors.New(MachinesFile + " lists no control plane")
	}
	return all, nil
}

// parseSections is the inverse of sectionMap.String.
func parseSections(text string) sectionMap {
	all := sectionMap{}
	title := ""
	var body strings.Builder
	for line := range strings.Lines(text) {
		if line == "\n" || line[0] == ' ' {
			body.WriteString(strings.TrimPrefix(line, "  "))
			all[title] = body.String()
			continue
		}
		title = strings.TrimSuffix(line, "\n")
		all[title] = ""
		body.Reset()
	}
	return all
}

// fileTitlePattern matches the title of a file section, or of the snippets section, which has no path. Its groups are:
//
//   - 1: the names of the machines that differ from the majority
//   - 2: the title without these names
//   - 3: the file's path
//   - 4: the golden file that has the section's text (written only by earlier releases)
var fileTitlePattern = regexp.MustCompile(`^(?:on ([^:]+): )?(file (/.*) \([0-7]{4}[^()]*\)|snippets)(?:: as in (\S+))?$`)

// reconstructMachineFiles is the inverse of machineGroup.format for one machine. It returns the contents of the
// machine's files by path. A redacted file has empty contents.
func reconstructMachineFiles(values map[string]string, kind string, groups map[string]sectionMap) map[string]string {
	paths := map[string]string{}
	base := sectionMap{}
	own := sectionMap{}
	for title, text := range groups[kind] {
		found := fileTitlePattern.FindStringSubmatch(title)
		switch {
		case found == nil:
			continue
		case found[4] != "":
			base[found[2]] = groups[found[4]][found[2]]
		case found[1] == "":
			base[found[2]] = text
		case slices.Contains(strings.Split(found[1], ", "), values["name"]):
			own[found[2]] = text
		default:
			continue
		}
		paths[found[2]] = found[3]
	}
	files := map[string]string{}
	snippets := ""
	for title, path := range paths {
		if own[title] == absentMarker {
			continue
		}
		text := unescape(applyDelta(base[title], own[title]), values)
		if path == "" {
			snippets = text
			continue
		}
		if text == redact.Mark+"\n" {
			text = ""
		}
		if path == plan.ConfFile {
			text = joinRecordFiles(text)
		}
		files[unescape(path, nil)] = text
	}
	if snippets != "" { // the real snippet digest is redacted, so use a digest of the visible text to detect changes
		_, parts, _ := strings.Cut(files[plan.SnippetsFile], "\n")
		files[plan.SnippetsFile] = snippetsDigest(snippets) + "\n" + parts
	}
	return files
}

// snippetsDigest returns a digest of a snippets section. It normalizes the text first, because earlier releases
// escaped non-ASCII characters.
func snippetsDigest(section string) string {
	var readable []byte
	for snippet := range strings.SplitSeq("\n"+strings.TrimSuffix(section, "\n"), "\n---\n") {
		readable = append(readable, cloudinit.ReadableSnippet([]byte(snippet+"\n"))...)
	}
	return plan.ShortDigest(string(readable))
}

// applyDelta is the inverse of formatDelta.
func applyDelta(base, difference string) string {
	lines := slices.Collect(strings.Lines(base))
	var out strings.Builder
	at := 0
	for line := range strings.Lines(difference) {
		switch line[0] {
		case '@':
			for at < len(lines) && formatDeltaAnchor(lines, at) != line {
				out.WriteString(lines[at])
				at++
			}
		case '-':
			at = min(at+1, len(lines))
		case '+':
			out.WriteString(line[1:])
		}
	}
	return out.String() + strings.Join(lines[at:], "")
}

var placeholderPattern = regexp.MustCompile(`<<no line feed>>\n|<<(?:[a-z0-9 ]+|base64 of [^<>\n]+|U\+[0-9A-F]{4})>>`)

// unescape is the inverse of escape and replaceValuesWithVariables. The digest of the rendezvous binary is unknown, so
// it is restored as all zeros, which bash and the other parsers accept.
func unescape(text string, values map[string]string) string {
	return placeholderPattern.ReplaceAllStringFunc(text, func(found string) string {
		name := strings.Trim(found, "<>\n")
		if value, isVariable := values[name]; isVariable {
			return value
		}
		if digits, isCharacter := strings.CutPrefix(name, "U+"); isCharacter {
			code, _ := strconv.ParseInt(digits, 16, 32) // the pattern matches only hex digits
			return string(rune(code))
		}
		if login, isLogin := strings.CutPrefix(name, "base64 of "); isLogin {
			return base64.StdEncoding.EncodeToString([]byte(login))
		}
		switch name {
		case "end", "no line feed":
			return ""
		case "digest of the rendezvous":
			return strings.Repeat("0", 64)
		case "mac with dashes":
			return strings.ReplaceAll(values["mac"], ":", "-")
		}
		return found
	})
}

// parseGrantLabels returns the labels from a grant file that redact.Credentials has redacted, or nil if there is no
// grant.
func parseGrantLabels(grant string) (map[string]string, error) {
	if grant == "" {
		return nil, nil
	}
	claims := struct{ Labels map[string]string }{map[string]string{}}
	for line := range strings.Lines(grant) {
		_, text, isSigned := strings.Cut(line, " a signature for ")
		if !isSigned || json.Unmarshal([]byte(text), &claims) != nil {
			return nil, errors.New(plan.GrantFile + " is damaged")
		}
	}
	return claims.Labels, nil
}
