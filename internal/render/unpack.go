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

// Unpack takes user-data or an Ignition config apart, in any form, and also in the base64 in which platforms return it. Unlike
// ReadBack and Open it does not demand today's bytes, so it takes boot configs that were edited or are of another release.
//
// Parts with an absolute path are files of the machine. The others are settings and scripts, and their path is a name such as
// cloud-config. Nothing in them is packed or hidden. An error shows no contents.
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
