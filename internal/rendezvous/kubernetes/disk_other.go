//go:build !linux

package kubernetes

// diskSpace is a stub for other operating systems. Control planes always run Linux.
func diskSpace(string) (free, size int64) { return 0, 0 }
