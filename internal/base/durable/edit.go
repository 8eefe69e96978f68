package durable

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"
)

// editLockTimeout is how long Edit waits for the file's lock.
const editLockTimeout = 30 * time.Second

// Edit changes a user's text file in place, so the file keeps its owner, mode, links and other attributes. change is
// called under a lock with the current text, so concurrent edits are not lost. If the disk is full, the file keeps its
// old text. Unlike Replace, Edit is not atomic.
func Edit(path string, change func(text []byte) ([]byte, error)) (changed bool, err error) {
	deadline := time.Now().Add(editLockTimeout)
	f, err := openExclusive(path)
	for errors.Is(err, ErrLocked) {
		if time.Now().After(deadline) {
			return false, fmt.Errorf("another program keeps %s locked", path)
		}
		time.Sleep(10 * time.Millisecond)
		f, err = openExclusive(path)
	}
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	old, err := io.ReadAll(f)
	if err != nil {
		return false, err
	}
	text, err := change(old)
	if err != nil || bytes.Equal(text, old) {
		return false, err
	}
	if err := overwriteInPlace(f, len(old), text); err != nil {
		return false, err
	}
	return true, nil
}

// overwriteInPlace replaces the contents of f, which has size bytes. It first extends the file to reserve disk space.
// Between the steps, the file holds either the old or the new text, followed by empty lines.
func overwriteInPlace(f *os.File, size int, text []byte) error {
	_, err := f.WriteAt(newlinePadding(len(text)-size), int64(size))
	if err := errors.Join(err, f.Sync()); err != nil {
		return errors.Join(err, f.Truncate(int64(size)))
	}
	if _, err := f.WriteAt(slices.Concat(text, newlinePadding(size-len(text))), 0); err != nil {
		return err
	}
	if err := f.Sync(); err != nil { // otherwise a power cut could leave the old text truncated
		return err
	}
	return f.Truncate(int64(len(text)))
}

func newlinePadding(count int) []byte { return bytes.Repeat([]byte("\n"), max(count, 0)) }
