//go:build !linux

package durable

import "os"

// createTemp makes a file with mode 0600, and returns the function that links it to a path in the folder of hidden.
func createTemp(hidden string) (*os.File, func(path string) error, error) {
	return createNamedTemp(hidden)
}
