// Package redact removes the user's secrets from a spec before machines are planned from it. No derived output, such
// as base64 or a digest, can therefore depend on a secret. Searching the output for each password instead would miss
// these derived forms, and would reveal a password that is also an ordinary word.
//
// The output of such a spec is called the redacted render, and golden files are made from it. Commands that print real
// output use a Mask, which hides every line that is not in the redacted render.
//
// Start reading at ReplaceSecretValues, ReplacePrivateValues and Mask.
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

// Mark is the placeholder that replaces a secret. It needs no quoting in YAML, URLs or shell scripts.
const Mark = spec.WithheldPlaceholder

// SecretFileNames returns the cleaned paths of the referenced local files whose entire contents are secret.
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

// isPrivateSpecFile reports whether the user has given a file a mode that makes it secret. Files that gen adds by
// default, such as the audit policy, are never secret. They are recognized by having the same position for path and
// mode.
func isPrivateSpecFile(f spec.File) bool {
	return f.Mode.At != f.Path.At && hasPrivateMode(f.Path.V, f.Mode.V)
}

func hasPrivateMode(name, mode string) bool {
	bits, err := strconv.ParseUint(mode, 8, 32)
	return err == nil && plan.Secret(name, fs.FileMode(bits))
}

// ReplaceSecretValues replaces the secrets in a spec or a profile with Mark. It keeps the contents of private files,
// because the planner reads paths from some of them. Call ReplacePrivateFileContents after planning.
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
			if v.Password() == "" { // a locked password hash is never written to a machine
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
			if p.Tag.Get("yaml") == "digests" { // the planner looks up digests by the redacted URL
				*v = redactFieldValue(*v)
			}
		case *spec.Free:
			v.V = redactDecodedValue(v.V, false)
		}
		return true
	})
}

// redactFieldValue redacts the value of a spec field, as Text does. It also hides all query values of a URL.
func redactFieldValue(value string) string {
	if strings.HasPrefix(value, "http") && !strings.ContainsAny(value, " \n") {
		value = urltext.Hide(value)
	}
	return Text(value)
}

func isSecretFlag(keys []string) bool {
	return len(keys) > 1 && keys[len(keys)-2] == "extraArgs" && secretNamePattern.MatchString(keys[len(keys)-1])
}

// ReplacePrivateFileContents replaces the contents of a planned machine's private files, from the spec or the profile,
// with Mark.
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
