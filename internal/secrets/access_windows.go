package secrets

import "io/fs"

// checkAccess leaves owner and access lists to Windows, where a file in the user's own folders is the user's alone.
func checkAccess(string, fs.FileInfo) error { return nil }
