//go:build linux || darwin

package vm

import (
	"io/fs"
	"syscall"
)

// availableBytes returns the free space that the current user may use on a directory's file system.
func availableBytes(dir string) (free int64, known bool) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil || s.Blocks == 0 {
		return 0, false
	}
	if syscall.Geteuid() == 0 {
		return int64(s.Bfree) * int64(s.Bsize), true
	}
	return int64(s.Bavail) * int64(s.Bsize), true
}

// allocatedBytes returns the disk space that a file occupies, which excludes its holes.
func allocatedBytes(info fs.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Blocks * 512 }

func hasHardLinks(info fs.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Nlink > 1 }
