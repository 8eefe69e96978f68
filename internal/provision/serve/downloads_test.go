//go:build linux

package serve

import (
	"os"
	"strings"
	"testing"
)

func TestFirstMissingFileListsAll(t *testing.T) {
	s := siteOf(t, head+strings.Replace(worker, "}", ", profile: flatcar-containerd}", 1))
	must(t, os.Remove(s.from+"/SHA512SUMS"))
	err := s.start()
	for _, want := range []string{"generic-amd64.qcow2", "InRelease", "binary-amd64/Packages.xz", "netboot-amd64", "linux-image-", "ipxe",
		"pxe.vmlinuz.DIGESTS", "image.bin.bz2.sig"} {
		has(t, err, want)
	}
}
