package generate

import (
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/render"
)

// EncodeWithOppositePacking returns a node's seed ISO or Ignition config packed if it is plain, and plain if it is
// packed. A machine that was
// made from this one has got the same, from a spec with or without a platform, or from an earlier release.
func (r *Result) EncodeWithOppositePacking(m plan.Machine) (outdir.File, error) {
	m.Config.Readable = !m.Config.Readable
	m = withCommentsIfTheyFit(m)
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return outdir.File{}, err
	}
	if m.Profile.Format.V == render.Ignition {
		return outdir.File{Pieces: [][]byte{doc.Files[0].Data}}, nil
	}
	seed, err := r.seed(m, doc)
	return outdir.File{Pieces: seed}, err
}
