package main

import (
	"runtime"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// renderMemory is the size of the heap for 5,000 machines, in bytes. In small pages the garbage collector scans a large
// heap more slowly, so time would grow faster than the number of machines.
const renderMemory = 1 << 30

const pieceSize = 4 << 20

// askForLargePages asks Linux for memory pages of 2 MiB for the heap, as far as documents need it. Many systems give
// these only to programs that ask (transparent_hugepage/enabled is madvise), and Go's runtime does not ask. With the
// usual 4 KiB, page faults take a sixth of the time for a thousand machines and more than a third for one.
//
// The function allocates memory and releases it untouched, and the heap then grows into it. It has to run before
// anything else: Go clears an allocation if any of it was used before, which would touch all its pages. That is why it
// allocates pieces: only the first one can be in used memory. Without large pages gen only takes longer.
func askForLargePages() {
	if !mayMap(2 * renderMemory) {
		return
	}
	percent := debug.SetGCPercent(-1) // there is nothing to collect among the pieces
	pieces := make([][]byte, renderMemory/pieceSize)
	for i := range pieces {
		pieces[i] = make([]byte, pieceSize)
		_ = unix.Madvise(pieces[i], unix.MADV_HUGEPAGE)
	}
	runtime.KeepAlive(pieces)
	runtime.GC() // now, or the heap would grow elsewhere
	debug.SetGCPercent(percent)
}

// mayMap reports whether the process may map so much memory, used or not. Beyond a limit (ulimit -v,
// vm.overcommit_memory=2) a Go program ends.
func mayMap(bytes int) bool {
	room, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	return err == nil && unix.Munmap(room) == nil
}
