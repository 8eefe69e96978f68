package redact

import "muster/internal/outdir"

// Policy tells gen diff and gen explain what is private in the output of one spec. The zero value is for a spec without
// private inputs.
type Policy struct {
	// Reveal disables masking.
	Reveal bool
	// Redacted reads a file of the redacted render, by its path in the output folder. It is nil without private inputs.
	Redacted func(path string) ([]byte, error)
	// Values are those of the private spec files.
	Values PrivateValues
	// Old is what the output folder records of its private text. It is nil for a folder without such a record.
	Old *outdir.Privacy
	// OldValuesUnknown is true if Old is nil, and the folder may have text of a private spec file that has changed or is gone.
	OldValuesUnknown bool
}

// PublicText returns the version of a file of the output folder that may be printed.
func (p Policy) PublicText(path, text string) string {
	switch {
	case p.Reveal:
		return text
	case p.Redacted == nil:
		return RenderedText(text)
	}
	public, _ := p.Redacted(path) // nothing is public in a file that the redacted render lacks
	return string(public)
}

// IsPrivatePath reports whether even the name of a file of the output folder is private.
func (p Policy) IsPrivatePath(path string) bool {
	if p.Redacted == nil {
		return false
	}
	_, err := p.Redacted(path)
	return err != nil
}

// OldTextMayBePrivate reports whether the previous version of a text may contain private lines, given the mask of the
// new version. It is for
// texts about which Old says nothing.
func (p Policy) OldTextMayBePrivate(now Mask) bool {
	if p.Old != nil {
		return p.Old.PrivateSpec || p.Old.PrivateFiles
	}
	return p.OldValuesUnknown || (p.Redacted != nil && now.HasPrivateLines())
}
