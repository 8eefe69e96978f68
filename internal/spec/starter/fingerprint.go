package starter

import (
	"bytes"
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
)

// blank is the comment with which a starting spec asks for its fingerprint. Specs that people have stored have this text,
// so it must stay as it is.
const blank = "# secretsFingerprint:             # gen render, gen up or gen secrets fills this in: with it nobody makes a second cluster"

// FillIn returns the line with the fingerprint that takes the place of the blank in a spec, and its offset. The line is as long as
// the blank, so nothing else in the file moves. It is nil if the spec has no blank, or has it where the field cannot be.
func FillIn(text []byte, fingerprint string) (line []byte, offset int) {
	offset = bytes.Index(text, []byte(blank))
	if offset < 0 {
		return nil, 0
	}
	const comment = "# it is public, so commit it: nobody then makes a second cluster by accident"
	line = fmt.Appendf(nil, "%-*s%s", len(blank)-len(comment), "secretsFingerprint: "+fingerprint, comment)

	var filled spec.Cluster
	var problems problem.List
	decode.IntoPart(&filled, decode.UTF8(slices.Concat(text[:offset], line, text[offset+len(blank):])), &problems)
	if problems.Failed() || filled.Spec.SecretsFingerprint.V != fingerprint {
		return nil, 0
	}
	return line, offset
}
