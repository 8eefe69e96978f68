package cloudinit

import (
	"slices"

	"muster/internal/node"
)

// saveOriginalsScript saves what the image has at some paths, before write_files replaces it. gen apply brings that back when
// a file leaves the spec: templates/scripts/originals.sh describes the folders. The folder gets its name last, so after
// a power cut it has either all originals or does not exist. If it fails, they are unknown, and the boot goes on.
const saveOriginalsScript = `to=$1; shift
[ ! -e "$to" ] || exit 0
(
  set -e
  rm -rf "$to.new"
  mkdir -p "${to%/*}"
  umask 077
  for file; do
    for kind in files absent linked; do mkdir -p "$to.new/$kind${file%/*}"; done
    if [ -L "$file" ] || [ -f "$file" ]; then cp -Pp "$file" "$to.new/files$file"; else : >"$to.new/absent$file"; fi
    if [ -L "$file" ] && [ -f "$file" ]; then cp -Lp "$file" "$to.new/linked$file"; fi
  done
  sync
  mv "$to.new" "$to"
  sync
)
[ -e "$to" ] || mkdir -m 700 "$to"
exit 0
`

var saveOriginalsCommand = shellCommand(saveOriginalsScript, "originals", node.OriginalsFolder)

// prependSaveOriginals puts the command that saves these paths before the others of bootcmd.
func prependSaveOriginals(bootCmd []command, paths []string) []command {
	if len(paths) == 0 {
		return bootCmd
	}
	return append([]command{slices.Concat(saveOriginalsCommand, command(texts(paths)))}, bootCmd...)
}

// readBootAndOriginals is readBoot for a document that may have the command of prependSaveOriginals.
func (doc userData) readBootAndOriginals() (b boot, paths []string, err error) {
	if len(doc.BootCmd) > 0 && hasPrefix(doc.BootCmd[0], saveOriginalsCommand) {
		paths = textStrings(doc.BootCmd[0][len(saveOriginalsCommand):])
		doc.BootCmd = doc.BootCmd[1:]
	}
	b, err = readBoot(doc)
	return b, paths, err
}
