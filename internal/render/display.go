package render

import (
	"muster/internal/node"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
)

// SplitForDisplay splits user-data or an Ignition config into the files that it writes and an outline of everything
// else, for users to read. The results are decompressed and not redacted, so they contain the boot config's secrets.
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
