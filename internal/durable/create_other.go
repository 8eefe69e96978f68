//go:build !linux

package durable

import "os"

// create makes a file with mode 0600, and returns the function that gives it its path.
func create(path string) (*os.File, func() error, error) { return createNamed(path) }
