package main

import (
	"os"
	"runtime/debug"
)

// lowerGCPercent lets the heap grow by half between two collections, where Go lets it double. That costs little time,
// because much of the heap is boot configs, which have no pointers to follow.
func lowerGCPercent() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
}
