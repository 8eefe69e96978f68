package main

import (
	"fmt"

	"muster/internal/base/terminal"
	"muster/internal/download"
)

// downloads is the user's cache, with a progress bar.
func (o *options) downloads() (*download.Cache, error) {
	folder, err := download.UsualFolder()
	return &download.Cache{Folder: folder, Progress: o.bar.bytes, Notice: func(text string) {
		o.bar.clear()
		fmt.Fprintf(o.stderr, "gen: %s\n", terminal.Masked(text))
	}}, err
}
