package generate

import (
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/render"
)

// EncodeWithOppositePacking returns a node's seed ISO or Ignition config compressed if this run leaves it
// uncompressed, and vice versa. Both forms configure the machine identically. An existing machine may have booted from
// the other form if the spec's platform was added or removed since, or if an earlier release rendered it.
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
