//go:build !unix

package kubeconfig

import "os"

// preserveOwner has nothing to do on Windows, where a new file gets the permissions of its folder.
func preserveOwner(*os.File, string) error { return nil }
