package cloudinit

import (
	"bytes"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// scriptBody is programBody for a file that follows as plain text.
var scriptBody = strings.Replace(programBody, decodeProgram, "", 1)

// scriptDigest is computed on the machine, so that people can edit the text, as they can in write_files.
const scriptDigest = `$(sed '1,/^exit$/d' "$0" | sha256sum | cut -c1-64)`

// withoutScripts takes Muster's large scripts out of a configuration. cloud-init parses its YAML more than ten times in a boot,
// but a boothook never. Without a program they stay, so that user-data is one cloud-config, which people's tools can read.
func withoutScripts(cfg node.Config) (rest node.Config, scripts []node.File) {
	if len(cfg.Programs) == 0 {
		return cfg, nil
	}
	rest = cfg
	rest.Files = nil
	for _, f := range cfg.Files {
		if getsBoothook(f) {
			scripts = append(scripts, f)
		} else {
			rest.Files = append(rest.Files, f)
		}
	}
	return rest, scripts
}

// getsBoothook is false for the spec's files, because after a reboot a boothook would undo what commands have done to them.
func getsBoothook(f node.File) bool {
	if f.Template == "" || f.Owner != "" || f.Group != "" || len(f.Contents) < payload.Large {
		return false
	}
	return fitsBlock(string(f.Contents)) && !bytes.Contains(f.Contents, []byte("--"+boundary))
}

// scriptHook returns the boothook that installs a script. done is the machine's file of that name.
func scriptHook(f node.File, done string) []byte {
	return slices.Concat(hookValues(f.Path, f.Mode, scriptDigest, done), []byte(scriptBody), f.Contents)
}
