package main

import (
	"muster/internal/base/terminal"
	"muster/internal/download"
)

// downloads is the user's cache, with a progress bar.
func downloads(s *services) (*download.Cache, error) {
	folder, err := download.UsualFolder()
	return &download.Cache{Folder: folder, Progress: s.ui.bar.bytes, Notice: func(text string) {
		s.ui.bar.clear()
		s.ui.say(terminal.Masked(text))
	}}, err
}
