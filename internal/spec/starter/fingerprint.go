package starter

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// commentedFingerprintPattern matches a commented-out secretsFingerprint key. It captures the spaces before the #, the
// spaces after the #, and the value.
var commentedFingerprintPattern = regexp.MustCompile(
	`(?m)^( *)#( *)secretsFingerprint:[ \t]*(""|''|[0-9a-f:]{24}|)(?:[ \t]+#[^\r\n]*|[ \t]*)\r?$`)

// CommentedFingerprint returns the value of a commented-out secretsFingerprint key, or "".
func CommentedFingerprint(text []byte) string {
	for _, found := range commentedFingerprintPattern.FindAllSubmatch(text, -1) {
		if value := bytes.Trim(found[3], `"'`); len(value) > 0 {
			return string(value)
		}
	}
	return ""
}

// SetFingerprint returns the spec with secretsFingerprint set. It replaces a commented-out key that is empty or has
// the same fingerprint. The spec is returned unchanged if it has no such comment at a valid position for the field.
func SetFingerprint(text []byte, fingerprint string) []byte {
	place, found := findInsertionPoint(text, fingerprint)
	if !found {
		return text
	}
	return place.insertLine(formatFingerprintLine(fingerprint))
}

// AddFingerprint is like SetFingerprint, but also makes the field the first one of a spec that has no such comment.
// The text is returned unchanged if it has no safe place for the field.
func AddFingerprint(text []byte, fingerprint string) []byte {
	filled := SetFingerprint(text, fingerprint)
	if !bytes.Equal(filled, text) {
		return filled
	}
	root := decode.ParseExternal(text, decode.Advice{}, &problem.List{})
	if root == nil {
		return text
	}
	end := "\n"
	if bytes.Contains(text, []byte("\r\n")) {
		end = "\r\n"
	}
	lines := slices.Collect(strings.Lines(strings.TrimSuffix(string(text), end) + end))
	entries := root.Content
	i := slices.IndexFunc(entries, func(n *yaml.Node) bool { return n.Value == "spec" })
	switch {
	case i < 0: // the last of several files may have only the cluster's name
		lines = append(lines, "spec:"+end+"  "+formatFingerprintLine(fingerprint)+end)
	case i%2 == 1 || entries[i+1].Line > len(lines):
		return text
	case entries[i+1].Style == yaml.FlowStyle: // the quotes keep JSON valid
		line := lines[entries[i+1].Line-1]
		brace := len(string([]rune(line)[:entries[i+1].Column]))
		lines[entries[i+1].Line-1] = fmt.Sprintf(`%s"secretsFingerprint": %q, %s`, line[:brace], fingerprint, line[brace:])
	default:
		indent := strings.Repeat(" ", entries[i+1].Column-1)
		lines = slices.Insert(lines, entries[i].Line, indent+formatFingerprintLine(fingerprint)+end)
	}
	if added := []byte(strings.Join(lines, "")); hasFingerprint(added, fingerprint) {
		return added
	}
	return text
}

func formatFingerprintLine(fingerprint string) string {
	return "secretsFingerprint: " + fingerprint + "  # public; commit it to prevent an accidental second cluster"
}

// insertionPoint holds the text before and after the line to replace, and the indentation of the new line.
type insertionPoint struct {
	before, after []byte
	indent        int
}

func (p insertionPoint) insertLine(line string) []byte {
	return slices.Concat(p.before, bytes.Repeat([]byte(" "), p.indent), []byte(line), p.after)
}

// findInsertionPoint finds the first commented-out key that sets spec.secretsFingerprint when it is uncommented.
func findInsertionPoint(text []byte, fingerprint string) (insertionPoint, bool) {
	for _, at := range commentedFingerprintPattern.FindAllSubmatchIndex(text, -1) {
		line := bytes.TrimSuffix(text[at[0]:at[1]], []byte("\r"))
		if value := bytes.Trim(text[at[6]:at[7]], `"'`); len(value) > 0 && string(value) != fingerprint {
			continue
		}
		outer, inner := at[3]-at[2], at[5]-at[4]
		// Editors comment out a line by inserting "# " or "#", either before or after the indentation.
		for _, indent := range []int{outer, outer + max(inner-1, 0), outer + inner} {
			p := insertionPoint{before: text[:at[0]], after: text[at[0]+len(line):], indent: indent}
			if hasFingerprint(p.insertLine(formatFingerprintLine(fingerprint)), fingerprint) {
				return p, true
			}
		}
	}
	return insertionPoint{}, false
}

func hasFingerprint(text []byte, fingerprint string) bool {
	var filled spec.Cluster
	var problems problem.List
	decode.IntoPart(&filled, text, &problems)
	return !problems.Failed() && filled.Spec.SecretsFingerprint.V == fingerprint
}
