//go:build !linux && !darwin

package vm

import "io/fs"

func availableBytes(string) (free int64, known bool) { return 0, false }
func allocatedBytes(info fs.FileInfo) int64          { return info.Size() }
func hasHardLinks(fs.FileInfo) bool                  { return false }
