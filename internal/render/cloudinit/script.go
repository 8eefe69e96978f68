package cloudinit

import (
	"bytes"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// scriptHookBody is programBody for a file that follows as plain text.
var scriptHookBody = strings.Replace(programBody, decodeProgram, "", 1)

// scriptDigestExpression is computed on the machine, so that people can edit the text, as they can in write_files.
const scriptDigestExpression = `$(sed '1,/^exit$/d' "$0" | sha256sum | cut -c1-64)`

// extractLargeScripts takes Muster's large scripts out of a configuration. cloud-init parses its YAML more than ten times in a boot,
// but a boothook never. Without a program they stay, so that user-data is one cloud-config, which people's tools can read.
func extractLargeScripts(cfg node.Config) (rest node.Config, scripts []node.File) {
	if len(cfg.Programs) == 0 {
		return cfg, nil
	}
	rest = cfg
	rest.Files = nil
	for _, f := range cfg.Files {
		if needsBoothook(f) {
			scripts = append(scripts, f)
		} else {
			rest.Files = append(rest.Files, f)
		}
	}
	return rest, scripts
}

// needsBoothook is false for the spec's files, because after a reboot a boothook would undo what commands have done to them.
func needsBoothook(f node.File) bool {
	if f.Template == "" || f.Owner != "" || f.Group != "" || len(f.Contents) < payload.LargeFileSize {
		return false
	}
	return fitsLiteralBlock(string(f.Contents)) && !bytes.Contains(f.Contents, []byte("--"+boundary))
}

// scriptBoothook returns the boothook that installs a script. done is the machine's file of that name.
func scriptBoothook(f node.File, done string) []byte {
	return slices.Concat(hookValues(f.Path, f.Mode, scriptDigestExpression, done), []byte(scriptHookBody), f.Contents)
}
