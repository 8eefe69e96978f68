package generate

import (
	"math"

	"muster/internal/plan"
)

// tryEncodeWithComments encodes a machine with the comments of its scripts, and reports whether the plain boot config has
// room for them. So comments are never the reason why a boot config is packed, or fetches files.
func tryEncodeWithComments(m plan.Machine) (_ encoded, hasRoom bool) {
	if !m.Config.Readable {
		return encoded{}, false
	}
	m = m.WithComments(true)
	atLeast := 0
	for _, f := range m.Config.Files {
		if f.Template != "" { // other files may be compressed
			atLeast += len(f.Contents)
		}
	}
	if !m.Config.HasRoom(atLeast) {
		return encoded{}, false
	}
	plain := m
	plain.Config.UserDataLimit = 0
	e := tryEncode(plain)
	e.machine = m
	return e, e.err == nil && m.Config.HasRoom(e.size) && (!e.isTooLarge() || bootsFromSeed(m))
}

// withCommentsIfTheyFit returns a machine with its scripts in the form that its boot config has.
func withCommentsIfTheyFit(m plan.Machine) plan.Machine {
	if m.Config.Readable && m.Config.HasRoom(math.MaxInt) {
		return m.WithComments(true)
	}
	_, hasRoom := tryEncodeWithComments(m)
	return m.WithComments(hasRoom)
}
