//go:build linux

package serve

import (
	"errors"
	"testing"

	"muster/internal/rendezvous/backup"
)

func TestRestoreThatBeginsLater(t *testing.T) {
	s := newSite(t, head+worker)
	mark := backup.RestoreMarker{SHA256: "made for this test", Began: 1}
	s.ReadRestoreMarker = func() (backup.RestoreMarker, error) { return mark, nil }
	has(t, s.machine(cp).write(), "cp would not wait for its backup")
	must(t, s.machine(w1).install())

	must(t, s.start(func(o *Options) { o.Restore = mark }))
	mark.Began++
	has(t, s.machine(cp).write(), "cp would not wait for its backup")
	must(t, s.start(func(o *Options) { o.Restore = mark }))
	must(t, s.machine(cp).install())
}

func TestRestoreWhoseMarkCannotBeRead(t *testing.T) {
	s := newSite(t, head+worker)
	s.ReadRestoreMarker = func() (backup.RestoreMarker, error) { return backup.RestoreMarker{}, errors.New("the mark is damaged") }
	has(t, s.machine(cp).write(), "the mark is damaged")
}
