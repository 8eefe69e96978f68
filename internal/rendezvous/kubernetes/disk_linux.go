package kubernetes

import "syscall"

// diskSpace returns the free and total bytes of the file system that contains dir. Both are 0, meaning unknown, if dir
// does not exist.
func diskSpace(dir string) (free, size int64) {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return 0, 0
	}
	return int64(disk.Bavail) * int64(disk.Bsize), int64(disk.Blocks) * int64(disk.Bsize)
}
