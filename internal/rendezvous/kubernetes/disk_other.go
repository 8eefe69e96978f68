//go:build !linux

package kubernetes

// diskSpace knows nothing: control planes run Linux.
func diskSpace(string) (free, size int64) { return 0, 0 }
