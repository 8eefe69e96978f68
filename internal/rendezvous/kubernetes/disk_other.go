//go:build !linux

package kubernetes

// diskOf knows nothing: control planes run Linux.
func diskOf(string) (free, size int64) { return 0, 0 }
