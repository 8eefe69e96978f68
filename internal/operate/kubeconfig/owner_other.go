//go:build !unix

package kubeconfig

import "os"

// preserveOwner does nothing on Windows, where a new file inherits the permissions of its directory.
func preserveOwner(*os.File, string) error { return nil }
