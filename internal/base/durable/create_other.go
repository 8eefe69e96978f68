//go:build !linux

package durable

import "os"

// createTemp creates the file hidden with mode 0600. It also returns a function that links the file to its final path
// in the same directory.
func createTemp(hidden string) (*os.File, func(path string) error, error) {
	return createNamedTemp(hidden)
}
