package project

import "muster/internal/inspect/pin"

// PinDigest writes a digest into the spec file that contains the matching URL or version.
func (p *Project) PinDigest(m pin.MissingDigest, digest string) error {
	in := p.SpecLayers().OriginByLine(m.At)
	m.At = in.At
	if in.File != p.Spec { // keep the old digests, because other clusters that share this base file may still need them
		m.Outdated = nil
	}
	_, err := editSpec(in.File, func(text []byte) ([]byte, error) { return m.InsertIntoSpec(text, digest) })
	return err
}
