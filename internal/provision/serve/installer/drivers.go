package installer

import (
	"bytes"
	"strings"
)

// driverIndex are the kernel modules of an image. They are found in its raw bytes, so its file system does not matter:
// ext4, XFS and Btrfs have a file's name as it is in its folder. A name too many refuses nothing.
type driverIndex struct {
	files, builtIn map[string]bool
}

// scan finds names such as igc.ko.zst, and the records igc.file=drivers/… of modules.builtin.modinfo. A name behind a
// slash does not count, because lists such as modules.order also have modules that are not installed.
func (d driverIndex) scan(data []byte) {
	for mark, names := range map[string]map[string]bool{".ko": d.files, ".file=drivers/": d.builtIn} {
		for rest := data; ; {
			before, after, found := bytes.Cut(rest, []byte(mark))
			if !found {
				break
			}
			rest = after
			start := len(before)
			for start > max(0, len(before)-64) && strings.IndexByte(moduleNameChars, before[start-1]) >= 0 {
				start--
			}
			if name := strings.ReplaceAll(string(before[start:]), "-", "_"); name != "" && (start == 0 || before[start-1] != '/') {
				// In a small folder of XFS the byte before a name can look like a letter.
				names[name], names[name[1:]] = true, true
			}
		}
	}
}

const moduleNameChars = "abcdefghijklmnopqrstuvwxyz0123456789_-ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// isMissing reports whether the image is known not to have a module. Kernels before 5.6 have no list of built-in drivers.
func (d driverIndex) isMissing(module string) bool {
	return module != "" && len(d.builtIn) > 0 && !d.files[module] && !d.builtIn[module]
}
