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

// commented matches a commented secretsFingerprint key. Its groups are the spaces before and after the #, and the value.
var commented = regexp.MustCompile(`(?m)^( *)#( *)secretsFingerprint:[ \t]*(""|''|[0-9a-f:]{24}|)(?:[ \t]+#[^\r\n]*|[ \t]*)\r?$`)

// note takes the place of an empty key when secrets are made elsewhere than next to the spec. People have stored this
// text, so it must not change.
const note = "# secretsFingerprint: %s  # of the first secrets made for this spec: uncomment it if the cluster has them"

var noted = regexp.MustCompile(fmt.Sprintf(note, `([0-9a-f:]{24})`))

// Noted returns the fingerprint that Note has written into a spec, or "".
func Noted(text []byte) string {
	if found := noted.FindSubmatch(text); found != nil {
		return string(found[1])
	}
	return ""
}

// Note is FillIn with a line that stays a comment. So the spec still takes any secrets, but FillIn takes no others.
func Note(text []byte, fingerprint string) []byte {
	place, found := findPlace(text, fingerprint)
	if !found {
		return text
	}
	return place.with(fmt.Sprintf(note, fingerprint))
}

// FillIn returns a spec with the fingerprint in place of a commented, empty key, or of a note of the same fingerprint.
// The spec stays as it is if it has neither, or has it where the field cannot be.
func FillIn(text []byte, fingerprint string) []byte {
	place, found := findPlace(text, fingerprint)
	if !found {
		return text
	}
	return place.with(keyLine(fingerprint))
}

func keyLine(fingerprint string) string {
	return "secretsFingerprint: " + fingerprint + "  # public; commit it to prevent an accidental second cluster"
}

// place is a spec without one of its lines, and the indentation for a new line there.
type place struct {
	before, after []byte
	indent        int
}

func (p place) with(line string) []byte {
	return slices.Concat(p.before, bytes.Repeat([]byte(" "), p.indent), []byte(line), p.after)
}

// findPlace returns the first commented key that sets spec.secretsFingerprint when it is filled in.
func findPlace(text []byte, fingerprint string) (place, bool) {
	for _, at := range commented.FindAllSubmatchIndex(text, -1) {
		line := bytes.TrimSuffix(text[at[0]:at[1]], []byte("\r"))
		if value := bytes.Trim(text[at[6]:at[7]], `"'`); len(value) > 0 && Noted(line) != fingerprint {
			continue
		}
		outer, inner := at[3]-at[2], at[5]-at[4]
		// Editors put "# " or "#" after the indentation, or before it.
		for _, indent := range []int{outer, outer + max(inner-1, 0), outer + inner} {
			p := place{before: text[:at[0]], after: text[at[0]+len(line):], indent: indent}
			if hasFingerprint(p.with(keyLine(fingerprint)), fingerprint) {
				return p, true
			}
		}
	}
	return place{}, false
}

func hasFingerprint(text []byte, fingerprint string) bool {
	var filled spec.Cluster
	var problems problem.List
	decode.IntoPart(&filled, text, &problems)
	return !problems.Failed() && filled.Spec.SecretsFingerprint.V == fingerprint
}
