package project

import "muster/internal/inspect/pin"

// PinDigest writes a digest into the file of the spec that has its URL or version.
func (p *Project) PinDigest(m pin.MissingDigest, digest string) error {
	in := p.SpecLayers().OriginByLine(m.At)
	m.At = in.At
	if in.File != p.Spec { // other clusters that share the file may be at those versions
		m.Outdated = nil
	}
	_, err := editSpec(in.File, func(text []byte) ([]byte, error) { return m.InsertIntoSpec(text, digest) })
	return err
}
