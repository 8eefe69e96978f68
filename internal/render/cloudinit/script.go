package cloudinit

import (
	"bytes"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// scriptHookBody is the variant of programBody that installs a plain-text script instead of a compressed binary.
var scriptHookBody = strings.Replace(programBody, decodeProgram, "", 1)

// scriptDigestExpression computes a script's digest on the machine, so that users can edit the script in user-data, as
// they can edit write_files.
const scriptDigestExpression = `$(sed '1,/^exit$/d' "$0" | sha256sum | cut -c1-64)`

// extractLargeScripts moves Muster's large scripts out of cfg, so that boothooks can install them. cloud-init parses
// its YAML more than ten times per boot, but never parses a boothook. If cfg has no binary, the scripts stay, so that
// user-data is a single cloud-config that other tools can read.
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

// needsBoothook reports whether a file is installed by a boothook. It returns false for the spec's files, because
// after a reboot the boothook would undo the changes that commands made to them.
func needsBoothook(f node.File) bool {
	if f.Template == "" || f.Owner != "" || f.Group != "" || len(f.Contents) < payload.LargeFileSize {
		return false
	}
	return fitsLiteralBlock(string(f.Contents)) && !bytes.Contains(f.Contents, []byte("--"+boundary))
}

// scriptBoothook returns the boothook that installs a script. done is the path of the file that marks the first boot
// as complete.
func scriptBoothook(f node.File, done string) []byte {
	return slices.Concat(hookValues(f.Path, f.Mode, scriptDigestExpression, done), []byte(scriptHookBody), f.Contents)
}
