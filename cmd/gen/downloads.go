package main

import (
	"muster/internal/base/terminal"
	"muster/internal/download"
)

// newDownloadCache returns the user's download cache, connected to the progress bar.
func newDownloadCache(s *services) (*download.Cache, error) {
	dir, err := download.DefaultCacheDir()
	return &download.Cache{Dir: dir, Progress: s.ui.bar.bytes, Notice: func(text string) {
		s.ui.bar.clear()
		s.ui.info(terminal.Masked(text))
	}}, err
}
