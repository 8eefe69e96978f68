package installer

import (
	"bytes"
	"strings"
)

// driverIndex lists the kernel modules of an image. The names are found by scanning the image's raw bytes, which works
// because ext4, XFS and Btrfs store file names verbatim. A false match is harmless, because it never causes a refusal.
type driverIndex struct {
	files, builtIn map[string]bool
}

// scan adds the modules found in data: file names such as igc.ko.zst, and modules.builtin.modinfo records such as
// igc.file=drivers/…. It ignores names after a slash, because lists such as modules.order include modules that are not
// installed.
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
				// In a small XFS directory, the byte before a name can look like a letter, so also add the name
				// without its first byte.
				names[name], names[name[1:]] = true, true
			}
		}
	}
}

const moduleNameChars = "abcdefghijklmnopqrstuvwxyz0123456789_-ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// isMissing reports whether the image definitely lacks a module. It returns false for kernels before 5.6, which have
// no list of built-in drivers.
func (d driverIndex) isMissing(module string) bool {
	return module != "" && len(d.builtIn) > 0 && !d.files[module] && !d.builtIn[module]
}
