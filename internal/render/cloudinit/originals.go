package cloudinit

import (
	"slices"

	"muster/internal/node"
)

// saveOriginalsScript saves the image's files at the given paths before write_files replaces them. gen apply restores
// an original when its file is removed from the spec; templates/scripts/originals.sh describes the layout. The
// directory is renamed into place last, so after a power cut it is either complete or missing. If saving fails, the
// originals are unknown and the boot continues.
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

// prependSaveOriginals inserts saveOriginalsCommand for the paths at the start of bootcmd.
func prependSaveOriginals(bootCmd []command, paths []string) []command {
	if len(paths) == 0 {
		return bootCmd
	}
	return append([]command{slices.Concat(saveOriginalsCommand, command(texts(paths)))}, bootCmd...)
}

// readBootAndOriginals is like readBoot, but also accepts a leading saveOriginalsCommand and returns that command's
// paths.
func (doc userData) readBootAndOriginals() (b boot, paths []string, err error) {
	if len(doc.BootCmd) > 0 && hasPrefix(doc.BootCmd[0], saveOriginalsCommand) {
		paths = textStrings(doc.BootCmd[0][len(saveOriginalsCommand):])
		doc.BootCmd = doc.BootCmd[1:]
	}
	b, err = readBoot(doc)
	return b, paths, err
}
