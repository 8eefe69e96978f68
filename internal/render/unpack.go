package render

import (
	"bytes"
	"encoding/base64"
	"errors"

	"muster/internal/node"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
	"muster/internal/render/installsh"
)

// Unpack splits user-data or an Ignition config into its parts. The input may be compressed, or base64-encoded as
// cloud platforms return it. Unlike ReadBack and SplitForDisplay, Unpack accepts boot configs that were edited or that
// another release wrote.
//
// Parts with an absolute path are files on the machine. The other parts are settings and scripts, with a name such as
// cloud-config as their path. All parts are decompressed, and not redacted. Errors never quote contents.
func Unpack(bootConfig []byte) (parts []node.File, err error) {
	if decoded, err := base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(bootConfig)); err == nil {
		bootConfig = decoded
	}
	switch {
	case bytes.HasPrefix(bytes.TrimSpace(bootConfig), []byte("{")):
		return ignition.Unpack(bootConfig)
	case cloudinit.IsUserData(bootConfig):
		return cloudinit.Unpack(bootConfig)
	case installsh.IsScript(bootConfig):
		return nil, errors.New("it repackages the user-data next to it: pass that file or the node's name instead")
	}
	return nil, errors.New("it is neither cloud-init's user-data nor an Ignition config")
}
