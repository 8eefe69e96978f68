package spec

import (
	"regexp"
	"strings"

	"muster/internal/decode"
)

// The rules of this file are about secrets that only say where the secret is. gen diff and golden files hide secrets, so
// nobody would see that mistake later.
var secretClusterRules = []func(*validator){ruleSecretReference}

var (
	// secretPathPattern needs a folder or an ending, because a password in base64 can begin with a slash.
	secretPathPattern = regexp.MustCompile(`^(@?(\.\.?|~)[/\\]|@?/[a-z]+/|file:|[A-Z]:\\)[\w./\\ -]+$|` +
		`^[\w./-]+\.(txt|pass|passwd|password|pw|secret|token|key|sops|age|env)$`)
	// secretVariablePattern matches what shells, templates, CI systems and secret stores replace.
	secretVariablePattern = regexp.MustCompile(`^(\$[A-Z_][A-Z0-9_]*|\$\{.+\}|\$\(.+\)|\{\{.+\}\}|%[A-Z_]+%|\$env:\w+|` +
		`ENC\[.+\]|(op|ref\+\w+)://.+)$`)
)

// Rule: A password, or the text of a private file, is not a path or a variable, which gen would take as it is (a warning).
func ruleSecretReference(v *validator) {
	decode.Walk(v.Cluster, func(p decode.Part) bool {
		switch value := p.Value.(type) {
		case *Value[decode.Secret]: // a hash of such a form has an error already
			v.checkSecretIsLiteral(value.At, value.V.Reveal(), "password: {source: ./FILE}")
		case *File:
			if isPrivateMode(value.Mode.V) {
				v.checkSecretIsLiteral(value.Contents.At, value.Contents.V, "source: ./FILE in the place of contents")
			}
		}
		return true
	})
}

func (v *validator) checkSecretIsLiteral(at At, text, withSource string) {
	text = strings.TrimSpace(text)
	switch {
	case secretVariablePattern.MatchString(text):
		v.warnf(at, "put the secret into a file that git ignores, and use "+withSource,
			"this looks like a variable, and gen replaces none: machines get these very characters")
	case secretPathPattern.MatchString(text):
		v.warnf(at, "to read the file, use "+withSource, "this looks like a path, and machines get the path itself as the secret")
	}
}

// isPrivateMode reports whether an octal mode does not let everybody read.
func isPrivateMode(mode string) bool {
	return mode != "" && strings.Contains("0123", mode[len(mode)-1:])
}
