package sitemirror

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"muster/internal/base/panics"
	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/download/snapshot"
)

// reloadInterval is how often the server looks for a new lock.
const reloadInterval = time.Second

// Server serves the files in a mirror's lock. It never writes to the directory, and never connects to another server.
type Server struct {
	Dir string
	// Listen is the HOST:PORT to listen on, or empty for the address in the lock.
	Listen string
	Now    func() time.Time
	// Log receives messages from several goroutines. Progress may be nil.
	Log      func(text string)
	Progress func(name string, done, all int64)
	// OnListening may be nil.
	OnListening func(net.Addr)

	current atomic.Pointer[servedSnapshot]
	// newest is the lock in the directory. It differs from current while its new files are arriving.
	newest   lockState
	verifier *verifier

	mutex    sync.Mutex
	reported map[string]bool
}

// lockState is a lock with the result of verifying its files.
type lockState struct {
	*snapshot.Lock
	bad badFiles
}

// servedSnapshot is a lock whose files are served unless they are bad.
type servedSnapshot struct {
	lockState
	// text is the lock without the bad files, so that gen check -online reports them.
	text []byte
	// registries are the registries that the lock has images of.
	registries []string
}

// Run verifies the directory, and serves its intact files until ctx is canceled. It switches to a new lock as soon as
// the new files of that lock have arrived.
func (s *Server) Run(ctx context.Context) error {
	s.verifier = newVerifier(s.Dir, s.Progress)
	s.reported = map[string]bool{}
	loaded, err := os.Stat(snapshot.Path(s.Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s has no %s: copy the directory that gen mirror has filled, and name it with -dir", s.Dir,
			download.MirrorLockName)
	}
	if err := s.load(ctx); err != nil {
		return err
	}
	if err := s.serve(s.newest); err != nil {
		return err
	}
	listener, err := s.listen()
	if err != nil {
		return err
	}
	server := &http.Server{Handler: s, ReadHeaderTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute,
		ErrorLog: log.New(io.Discard, "", 0)} // a port scan would fill the log with failed handshakes
	defer func() { _ = server.Close() }()
	stopped := make(chan error, 1)
	go func() {
		defer panics.Catch()
		stopped <- server.Serve(listener)
	}()
	s.Log("serving at https://" + listener.Addr().String())
	if s.OnListening != nil {
		s.OnListening(listener.Addr())
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-stopped:
			return err
		case <-time.After(reloadInterval):
			loaded = s.reload(ctx, loaded)
		}
	}
}

func (s *Server) listen() (net.Listener, error) {
	address, err := netip.ParseAddrPort(s.current.Load().Address)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; copy it again", download.MirrorLockName, err)
	}
	keyFile := keyPath(s.Dir, address.Addr())
	pair, err := tls.LoadX509KeyPair(keyFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read the server's key: %w; copy the whole directory, and let this user own it", err)
	}
	listener, err := tls.Listen("tcp", cmp.Or(s.Listen, address.String()), &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		return nil, fmt.Errorf("%w; machines expect the mirror at %s, so run it there, or behind NAT with -listen", err, address)
	}
	return listener, nil
}

// reload looks for a new lock, or else for the files that were bad. It returns the lock file that it has last read.
func (s *Server) reload(ctx context.Context, loaded fs.FileInfo) fs.FileInfo {
	info, err := os.Stat(snapshot.Path(s.Dir))
	if err != nil {
		return loaded
	}
	if isUnchanged(loaded, info) {
		err = s.recheck(ctx)
	} else {
		err = s.replace(ctx)
	}
	if err == nil {
		return info
	}
	if ctx.Err() == nil && s.isFirstReport(info.ModTime().String()) {
		s.Log(fmt.Sprintf("still serving the previous snapshot, because %v", err))
	}
	return loaded
}

// load reads and verifies the lock in the directory.
func (s *Server) load(ctx context.Context) error {
	lock, err := snapshot.Read(s.Dir)
	if err != nil {
		return err
	}
	if lock.Updated.IsZero() {
		return fmt.Errorf("gen mirror has not finished filling %s: run it again on a computer with internet access", s.Dir)
	}
	bad, err := s.verifier.verify(ctx, allFiles(lock))
	if err != nil {
		return err
	}
	s.newest = lockState{lock, bad}
	return nil
}

// replace loads a new lock. Until its files have arrived, the previous lock is served without what has been withdrawn.
func (s *Server) replace(ctx context.Context) error {
	if err := s.load(ctx); err != nil {
		return err
	}
	if s.canSwitch() {
		return s.serve(s.newest)
	}
	current := s.current.Load()
	remaining := s.newest.Clone()
	remaining.BootFiles = current.BootFiles
	remaining.Files = maps.Clone(current.Files)
	maps.DeleteFunc(remaining.Files, func(key string, _ snapshot.File) bool { return s.newest.Files[key].Digest == "" })
	if err := s.publish(lockState{remaining, current.bad}); err != nil {
		return err
	}
	s.Log("still serving the previous snapshot, because " + describeBadFiles(s.newest.bad) +
		"\nTo serve the rest of the new snapshot now, restart the server")
	return nil
}

// recheck serves the files that have arrived, or have been repaired, since the last call.
func (s *Server) recheck(ctx context.Context) error {
	bad, err := s.verifier.verify(ctx, s.newest.bad.files())
	if err != nil || len(bad) == len(s.newest.bad) {
		return err
	}
	s.newest.bad = bad
	switch {
	case !s.canSwitch():
		return nil
	case s.current.Load().Lock == s.newest.Lock && len(bad) > 0: // a running copy would fill the log
		return s.publish(s.newest)
	}
	return s.serve(s.newest)
}

// canSwitch reports whether the newest lock has no bad files, except ones that the served lock has too.
func (s *Server) canSwitch() bool {
	served := map[string]bool{}
	for _, file := range allFiles(s.current.Load().Lock) {
		served[file.Digest] = true
	}
	for digest := range s.newest.bad {
		if !served[digest] {
			return false
		}
	}
	return true
}

// serve publishes a lock, and logs its state.
func (s *Server) serve(state lockState) error {
	if err := s.publish(state); err != nil {
		return err
	}
	intact := slices.DeleteFunc(allFiles(state.Lock), func(f snapshot.File) bool { return state.bad[f.Digest].err != nil })
	s.Log(fmt.Sprintf("verified %d files; their indexes are from %s, %d days ago", len(intact), state.Updated.Format(time.DateOnly),
		max(0, int(s.Now().Sub(state.Updated).Hours()/24))))
	if len(state.bad) > 0 {
		s.Log("serving only these, because " + describeBadFiles(state.bad))
	}
	for _, cluster := range state.Clusters {
		if len(cluster.Unavailable) > 0 {
			s.Log("gen mirror could not download " + problem.Names(cluster.Unavailable) + " for the cluster " + cluster.Name)
		}
	}
	return nil
}

func (s *Server) publish(state lockState) error {
	intact := state.Clone()
	state.bad.removeFrom(intact)
	text, err := json.Marshal(intact)
	if err != nil {
		return err
	}
	registries := map[string]bool{}
	for key := range state.Files {
		if strings.HasPrefix(key, "v2/") {
			registries[serverOf(key)] = true
		}
	}
	s.current.Store(&servedSnapshot{state, text, slices.Sorted(maps.Keys(registries))})
	return nil
}

// maxListedFiles limits the log of a copy that has only just begun.
const maxListedFiles = 50

func describeBadFiles(bad badFiles) string {
	var lines []string
	for _, file := range bad {
		lines = append(lines, file.String())
	}
	slices.Sort(lines)
	if more := len(lines) - maxListedFiles; more > 0 {
		lines = append(lines[:maxListedFiles], fmt.Sprintf("and %d more", more))
	}
	return "the copy of the mirror is incomplete:\n  " + strings.Join(lines, "\n  ") +
		"\nCopy the directory again, with rsync -c. If the original has the same problem, run gen mirror there first"
}

// maxReports bounds the memory for messages that are logged only once.
const maxReports = 1000

func (s *Server) isFirstReport(subject string) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.reported[subject] {
		return false
	}
	if len(s.reported) >= maxReports {
		clear(s.reported)
	}
	s.reported[subject] = true
	return true
}
