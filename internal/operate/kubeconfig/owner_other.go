//go:build !unix

package kubeconfig

import "os"

// keepOwner has nothing to do on Windows, where a new file gets the permissions of its folder.
func keepOwner(*os.File, string) error { return nil }
