package generate

import (
	"math"

	"muster/internal/plan"
)

// tryEncodeWithComments encodes a machine with the comments in its scripts, and reports whether the uncompressed boot
// config has room for them. Comments must never cause a boot config to be compressed or to fetch files.
func tryEncodeWithComments(m plan.Machine) (_ encoded, hasRoom bool) {
	if !m.Config.Readable {
		return encoded{}, false
	}
	m = m.WithComments(true)
	atLeast := 0
	for _, f := range m.Config.Files {
		if f.Template != "" { // other files may be compressed, so their size is no lower bound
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
	return e, e.err == nil && m.Config.HasRoom(e.size) && (!e.isTooLarge() || isOnProxmox(m))
}

// withCommentsIfTheyFit returns the machine with commented scripts if its boot config has room for the comments, and
// with compact scripts otherwise.
func withCommentsIfTheyFit(m plan.Machine) plan.Machine {
	if m.Config.Readable && m.Config.HasRoom(math.MaxInt) {
		return m.WithComments(true)
	}
	_, hasRoom := tryEncodeWithComments(m)
	return m.WithComments(hasRoom)
}
