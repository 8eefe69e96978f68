package render

import (
	"muster/internal/node"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
)

// SplitForDisplay takes user-data or an Ignition config apart for people to read: into the files that it writes, and an outline of
// everything else. Nothing in them is packed, so they have whatever secrets the boot config has.
func SplitForDisplay(format string, bootConfig []byte) (outline []byte, files []node.File, err error) {
	switch format {
	case CloudInit:
		return cloudinit.SplitForDisplay(bootConfig)
	case Ignition:
		return ignition.SplitForDisplay(bootConfig)
	default:
		return nil, nil, unknown(format)
	}
}
