package main

import (
	"fmt"

	"muster/internal/base/terminal"
	"muster/internal/download"
)

// downloads is the user's cache, with a progress bar.
func downloads(s *services) (*download.Cache, error) {
	folder, err := download.UsualFolder()
	return &download.Cache{Folder: folder, Progress: s.ui.bar.bytes, Notice: func(text string) {
		s.ui.bar.clear()
		fmt.Fprintf(s.ui.stderr, "gen: %s\n", terminal.Masked(text))
	}}, err
}
