package starter

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// commentedFingerprintPattern matches a commented secretsFingerprint key. Its groups are the spaces before and after the #, and the value.
var commentedFingerprintPattern = regexp.MustCompile(
	`(?m)^( *)#( *)secretsFingerprint:[ \t]*(""|''|[0-9a-f:]{24}|)(?:[ \t]+#[^\r\n]*|[ \t]*)\r?$`)

// fingerprintCommentFormat takes the place of an empty key when secrets are made elsewhere than next to the spec. People have stored this
// text, so it must not change.
const fingerprintCommentFormat = "# secretsFingerprint: %s  # of the first secrets made for this spec: uncomment it if the cluster has them"

var fingerprintCommentPattern = regexp.MustCompile(fmt.Sprintf(fingerprintCommentFormat, `([0-9a-f:]{24})`))

// ReadFingerprintComment returns the fingerprint that Note has written into a spec, or "".
func ReadFingerprintComment(text []byte) string {
	if found := fingerprintCommentPattern.FindSubmatch(text); found != nil {
		return string(found[1])
	}
	return ""
}

// WriteFingerprintComment is SetFingerprint with a line that stays a comment. So the spec still takes any secrets, but
// SetFingerprint takes no others.
func WriteFingerprintComment(text []byte, fingerprint string) []byte {
	place, found := findInsertionPoint(text, fingerprint)
	if !found {
		return text
	}
	return place.insertLine(fmt.Sprintf(fingerprintCommentFormat, fingerprint))
}

// SetFingerprint returns a spec with the fingerprint in place of a commented, empty key, or of a note of the same fingerprint.
// The spec stays as it is if it has neither, or has it where the field cannot be.
func SetFingerprint(text []byte, fingerprint string) []byte {
	place, found := findInsertionPoint(text, fingerprint)
	if !found {
		return text
	}
	return place.insertLine(formatFingerprintLine(fingerprint))
}

func formatFingerprintLine(fingerprint string) string {
	return "secretsFingerprint: " + fingerprint + "  # public; commit it to prevent an accidental second cluster"
}

// insertionPoint is a spec without one of its lines, and the indentation for a new line there.
type insertionPoint struct {
	before, after []byte
	indent        int
}

func (p insertionPoint) insertLine(line string) []byte {
	return slices.Concat(p.before, bytes.Repeat([]byte(" "), p.indent), []byte(line), p.after)
}

// findInsertionPoint returns the first commented key that sets spec.secretsFingerprint when it is filled in.
func findInsertionPoint(text []byte, fingerprint string) (insertionPoint, bool) {
	for _, at := range commentedFingerprintPattern.FindAllSubmatchIndex(text, -1) {
		line := bytes.TrimSuffix(text[at[0]:at[1]], []byte("\r"))
		if value := bytes.Trim(text[at[6]:at[7]], `"'`); len(value) > 0 && ReadFingerprintComment(line) != fingerprint {
			continue
		}
		outer, inner := at[3]-at[2], at[5]-at[4]
		// Editors put "# " or "#" after the indentation, or before it.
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
