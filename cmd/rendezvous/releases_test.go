//go:build libsqlite3

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"muster/internal/rendezvous"
)

// eachRelease runs a test with each earlier release, or with -short with the first and the last one. folder is where
// make builds its program.
func eachRelease(t *testing.T, test func(t *testing.T, folder string)) {
	t.Parallel()
	commits := []string{"adb4383", "9495d7a0", "a96065f8", "a035e59e", "5a62eba5", "87d275a7", "db74ed67", "c24c573b", "7636bc60",
		"d46729b0"}
	if testing.Short() {
		commits = []string{commits[0], commits[len(commits)-1]}
	}
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) { test(t, "../../build/rendezvous/released/"+commit) })
	}
}

// runReleased installs the program of an earlier release on machines.
func runReleased(t *testing.T, folder string, planes ...*plane) {
	t.Helper()
	program, err := filepath.Abs(filepath.Join(folder, "rendezvous"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(program); err != nil {
		t.Fatalf("the rendezvous of an earlier release is missing: run make test-rendezvous (%v)", err)
	}
	for _, p := range planes {
		p.program = program
	}
}

// A control plane, a worker and an operator of today can use a cluster whose control planes run an earlier release.
func TestNewMachinesAtOldCluster(t *testing.T) { eachRelease(t, testNewMachinesAtOldCluster) }

func testNewMachinesAtOldCluster(t *testing.T, folder string) {
	s := newSite(t, 3)
	old, later := s.planes[:2], s.planes[2]
	runReleased(t, folder, old...)
	for _, p := range old {
		p.configure(old)
		p.power()
	}
	s.joined(old...)
	later.power()
	s.allJoined()
	s.eventually(patience, "all members", func() error { return s.members(3) })
	s.planes = old // only they are asked
	defer func() { s.planes = append(old, later) }()
	s.worker("w1", "../../templates/scripts")
	operator := s.client(old...)
	force := filepath.Base(folder) != "adb4383" // this one does not know force, and needs none
	s.must(operator.RevokeNode(t.Context(), "w2"), operator.Reopen(t.Context(), "w2", force), operator.Reopen(t.Context(), "w1", force),
		operator.RevokePool(t.Context(), "p"))
	_, health := operator.Health(t.Context())
	_, access := operator.Access(t.Context(), rendezvous.AccessRequest{User: "alice"})
	lacking := []error{health, access, operator.Backup(t.Context(), rendezvous.BackupRequest{}, io.Discard)}
	if release := filepath.Base(folder); release != "adb4383" && release != "9495d7a0" { // these two lack the calls
		s.must(health)
		lacking = nil
	}
	for _, err := range lacking {
		if !rendezvous.IsUnknownCall(err) {
			t.Errorf("gen would not say how to bring the newer program: %v", err)
		}
	}
	s.eventually(patience, "what was decided", func() error {
		report, err := operator.Status(t.Context())
		states := map[string]string{}
		for _, n := range report.Nodes {
			states[n.Name] = n.State()
		}
		if err == nil && (states["w1"] != "open" || states["w2"] != "open" || len(report.Pools) != 1) {
			err = fmt.Errorf("the status is %+v", report)
		}
		return err
	})
}

// Machines with documents of an earlier release that have not booted yet join a cluster of today.
func TestOldDocumentsAtNewCluster(t *testing.T) { eachRelease(t, testOldDocumentsAtNewCluster) }

func testOldDocumentsAtNewCluster(t *testing.T, folder string) {
	s := newSite(t, 3)
	runReleased(t, folder, s.planes[2])
	for _, p := range s.planes[:2] {
		p.power()
	}
	s.joined(s.planes[:2]...)
	s.planes[2].power()
	s.allJoined()
	s.eventually(patience, "all members", func() error { return s.members(3) })
	s.worker("w1", filepath.Join(folder, "source/templates/scripts"))
	s.check()
}

// A cluster of an earlier release gets today's program, one control plane after the other, while machines write.
func TestReplacedOneByOne(t *testing.T) { eachRelease(t, testReplacedOneByOne) }

func testReplacedOneByOne(t *testing.T, folder string) {
	s := newSite(t, 3)
	runReleased(t, folder, s.planes...)
	for _, p := range s.planes {
		p.power()
	}
	s.allJoined()
	s.eventually(patience, "all members", func() error { return s.members(3) })
	before, err := s.status()
	s.must(err)
	stop := s.writers(2)
	for i, p := range s.planes {
		p.stopService(true)
		p.program = ""
		p.stopService(false)
		s.eventually(patience, p.name+" answers with today's program", func() error { return p.serves(t.Context()) })
		s.worker(fmt.Sprint("w", i), "../../templates/scripts")
	}
	writers := stop()
	s.nothingLost(writers)
	for _, w := range writers {
		if w.acked < 50 {
			t.Errorf("%s could write %d times only", w.name, w.acked)
		}
	}
	s.eventually(patience, "the same store with the same cluster", func() error {
		after, err := s.status()
		if err == nil && after.Store != before.Store {
			err = fmt.Errorf("the store was %+v and is %+v", before.Store, after.Store)
		}
		return errors.Join(err, s.members(3))
	})
	s.check()
}
