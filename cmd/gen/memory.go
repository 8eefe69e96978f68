package main

import (
	"os"
	"runtime/debug"
)

// lowerGCPercent makes the garbage collector run when the heap has grown by 50%, instead of Go's default of 100%. This
// costs little time, because much of the heap is boot configs, which contain no pointers.
func lowerGCPercent() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50)
	}
}
