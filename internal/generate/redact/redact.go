// Package redact takes the users' secrets out of a spec before machines are planned from it. Whatever is made afterwards,
// such as base64 or a digest, therefore cannot depend on them. Searching the output for a password instead would miss
// such forms, and would betray a password that is also an ordinary word.
//
// Golden files are that redacted render. Commands that print real output use Mask, which lets only its lines through.
package redact

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/urltext"
	"muster/internal/decode"
	"muster/internal/plan"
	"muster/internal/spec"
)

// Mark takes the place of a secret. It needs no quotes in YAML, a URL or a shell.
const Mark = spec.WithheldPlaceholder

// SecretFileNames returns the clean names of the files next to the spec that are secret as a whole.
func SecretFileNames(c *spec.Cluster) map[string]bool {
	names := map[string]bool{}
	decode.Walk(c, func(p decode.Part) bool {
		var source spec.Value[string]
		switch v := p.Value.(type) {
		case *spec.Registry:
			source = v.Password.Source
		case *spec.File:
			if isPrivateSpecFile(*v) {
				source = v.Source
			}
		}
		if source.Set && !strings.Contains(source.V, "://") {
			names[path.Clean(source.V)] = true
		}
		return true
	})
	return names
}

// isPrivateSpecFile reports whether the user has given a file a mode that makes it secret. The files that defaults add, such as
// the audit policy, have one place for path and mode, and no secret.
func isPrivateSpecFile(f spec.File) bool {
	return f.Mode.At != f.Path.At && hasPrivateMode(f.Path.V, f.Mode.V)
}

func hasPrivateMode(name, mode string) bool {
	bits, err := strconv.ParseUint(mode, 8, 32)
	return err == nil && plan.Secret(name, fs.FileMode(bits))
}

// ReplaceSecretValues replaces the secrets in a spec or a profile. Private files keep their text for the plan, which reads the paths
// in some of them: call Files afterwards.
func ReplaceSecretValues(root any) {
	decode.Walk(root, func(p decode.Part) bool {
		switch v := p.Value.(type) {
		case *spec.File:
			if isPrivateSpecFile(*v) {
				if v.SHA256.Set {
					v.SHA256.V = Mark
				}
				v.Source.V = redactFieldValue(v.Source.V)
				return false
			}
		case *spec.User:
			if v.Password() == "" { // a locked hash reaches no machine
				v.PasswordHash = spec.Value[decode.Secret]{}
			}
		case *spec.Value[decode.Secret]:
			v.V = decode.NewSecret(Mark)
		case *spec.Value[string]:
			v.V = redactFieldValue(v.V)
			if isSecretFlag(p.Keys) && !isNonSecretValue(v.V) {
				v.V = Mark
			}
		case *string:
			if p.Tag.Get("yaml") == "digests" { // plans look these up by the redacted URL
				*v = redactFieldValue(*v)
			}
		case *spec.Free:
			v.V = redactDecodedValue(v.V, false)
		}
		return true
	})
}

// redactFieldValue is Text for the value of a field. A URL loses all query values, as it does in messages.
func redactFieldValue(value string) string {
	if strings.HasPrefix(value, "http") && !strings.ContainsAny(value, " \n") {
		value = urltext.Hide(value)
	}
	return Text(value)
}

func isSecretFlag(keys []string) bool {
	return len(keys) > 1 && keys[len(keys)-2] == "extraArgs" && secretNamePattern.MatchString(keys[len(keys)-1])
}

// ReplacePrivateFileContents replaces the contents of the private files that a machine has from the spec or its profile.
func ReplacePrivateFileContents(m *plan.Machine) {
	var private []string
	for _, f := range m.Target.Files.Items {
		if isPrivateSpecFile(f) {
			private = append(private, f.Path.V)
		}
	}
	for _, f := range m.Profile.Files.Items {
		if hasPrivateMode(f.Path.V, f.Mode.V) {
			private = append(private, f.Path.V)
		}
	}
	for i, f := range m.Config.Files {
		if slices.Contains(private, f.Path) {
			m.Config.Files[i].Contents = []byte(Mark + "\n")
		}
	}
}
