package show

import (
	"path"
	"slices"

	"muster/internal/generate/redact"
	"muster/internal/node"
	"muster/internal/render/cloudinit"
)

// redactFileText returns the text of a file with credentials and likely secrets redacted.
func redactFileText(f node.File) string {
	if f.Path == node.SnippetPart {
		return string(cloudinit.ReadableSnippet(redact.Snippet(f.Contents)))
	}
	return redact.RenderedText(string(redact.Credentials(f.Path, f.Contents)))
}

// maskParts masks the names, owners and contents in parts that do not also appear in the redacted parts.
func maskParts(parts, redacted []Part) []Part {
	type key struct{ in, name string }
	byName := map[key]Part{}
	for _, p := range redacted {
		p.Text = byName[key{p.In, p.Name}].Text + p.Text // concatenate, because all snippets share the same part name
		byName[key{p.In, p.Name}] = p
	}
	for i, p := range parts {
		public, exists := byName[key{p.In, p.Name}]
		if !exists && path.IsAbs(p.Name) {
			p.Name = "/" + redact.Mark
		}
		if p.Owner != public.Owner && p.Owner != "root:root" {
			p.Owner = redact.Mark
		}
		if p.Binary != nil && (public.Binary == nil || *public.Binary != *p.Binary) {
			p.Binary = nil
			p.Hidden = true
		}
		if mask := redact.NewMask(p.Text, public.Text); mask.HasPrivateLines() {
			p.Text = mask.ApplyToText(p.Text)
			p.Redacted = true
		}
		parts[i] = p
	}
	return parts
}

// MaskAllExcept returns a copy of the boot config that masks everything except the files at the given paths on the
// machine.
func (b BootConfig) MaskAllExcept(public []string) BootConfig {
	b.isPublicFile = func(onMachine string) bool { return slices.Contains(public, onMachine) }
	return b
}
