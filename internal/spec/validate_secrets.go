package spec

import (
	"regexp"
	"strings"

	"muster/internal/decode"
)

// The rules in this file detect a path or variable that was entered in place of a secret's value. gen diff and golden
// files hide secrets, so the mistake would otherwise go unnoticed.
var secretClusterRules = []func(*validator){ruleSecretIsNotPathOrVariable}

var (
	// secretPathPattern matches values that look like file paths. It requires a directory or a file extension, because
	// a base64 password can begin with a slash.
	secretPathPattern = regexp.MustCompile(`^(@?(\.\.?|~)[/\\]|@?/[a-z]+/|file:|[A-Z]:\\)[\w./\\ -]+$|` +
		`^[\w./-]+\.(txt|pass|passwd|password|pw|secret|token|key|sops|age|env)$`)
	// secretVariablePattern matches the placeholders of shells, template engines, CI systems and secret stores.
	secretVariablePattern = regexp.MustCompile(`^(\$[A-Z_][A-Z0-9_]*|\$\{.+\}|\$\(.+\)|\{\{.+\}\}|%[A-Z_]+%|\$env:\w+|` +
		`ENC\[.+\]|(op|ref\+\w+)://.+)$`)
)

// Rule: A password, or the contents of a file that is not world-readable, should not look like a path or a variable,
// because gen uses the value literally (a warning).
func ruleSecretIsNotPathOrVariable(v *validator) {
	decode.Walk(v.Cluster, func(p decode.Part) bool {
		switch value := p.Value.(type) {
		case *Value[decode.Secret]: // A password hash that looks like a path or variable already has an error.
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

// isPrivateMode reports whether an octal file mode is not world-readable.
func isPrivateMode(mode string) bool {
	return mode != "" && strings.Contains("0123", mode[len(mode)-1:])
}
