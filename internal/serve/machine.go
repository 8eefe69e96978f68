package serve

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/durable"
	"muster/internal/installer"
	"muster/internal/rendezvous"
	"muster/internal/status"
)

// phase is how far a machine has come.
type phase int

const (
	off        phase = iota
	offered          // it was told what to boot
	loaded           // it has fetched its boot loader
	configured       // the boot loader has fetched its config
	starting         // and the kernel
	checking         // the installer has called
	writing
	running // the machine's own system has its user-data
)

// machine is a node, or one machine of a pool. Server.mu guards all but target, name and mac.
type machine struct {
	*target
	name, mac string
	*record

	phase phase
	// since is when the phase began, and moved when the machine last got further.
	since, moved time.Time
	address      netip.Addr
	hardware     string
	// detail is the disk, or another fact of the phase. trouble is what stops the machine, and advice the way out.
	detail, trouble, advice string
	percent                 int
	plan                    *installer.Plan
}

// record is what outlasts a run of gen.
type record struct {
	// Installed is true when the node has its user-data on its disk. It then gets it no more.
	Installed bool `json:"installed,omitempty"`
	// Begun is true from the first write until then.
	Begun bool `json:"begun,omitempty"`
	// Reinstall tells one request to erase the disk from the next.
	Reinstall string `json:"reinstall,omitempty"`
}

// due reports whether the machine gets an installer and its user-data.
func (r record) due() bool { return !r.Installed || r.Reinstall != "" }

// reach notes a step of the boot. Firmware that fails begins again and again, and the place where it stops stays in view.
func (m *machine) reach(p phase, now time.Time) {
	if !m.due() || p <= m.phase && m.phase < checking {
		return
	}
	if p != m.phase {
		m.phase, m.since, m.detail, m.trouble, m.advice, m.percent = p, now, "", "", "", 0
	}
	m.moved = now
}

func (s *Server) add(m *machine) {
	m.record = &record{}
	if s.machines = append(s.machines, m); m.mac != "" {
		s.byMAC[m.mac] = m
	}
}

// find returns the machine with a MAC address, or nil. The caller holds the lock.
func (s *Server) find(mac string) *machine {
	if m := s.byMAC[mac]; m != nil {
		return m
	}
	for _, t := range s.targets {
		if !slices.ContainsFunc(t.prefixes, func(prefix string) bool { return strings.HasPrefix(mac, prefix) }) {
			continue
		}
		m := &machine{target: t, name: t.Config.Name + "-" + strings.ReplaceAll(mac, ":", "-"), mac: mac, record: &record{}}
		if len(s.machines) < mostShown {
			s.add(m)
		}
		return m
	}
	return nil
}

// mostShown bounds the memory for machines of pools. Further ones boot all the same.
const mostShown = 5000

// notice keeps a line for people, which stays when the table changes. The caller holds the lock.
func (s *Server) notice(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); len(s.notices) < mostShown && !slices.Contains(s.notices, line) {
		s.notices = append(s.notices, line)
	}
}

// load reads the records. A request to erase a disk holds only in a run that names its node.
func (s *Server) load() error {
	s.stateFile = filepath.Join(s.State, "serve-"+strings.ReplaceAll(s.Bundle.Fingerprint(), ":", "")+".json")
	var stored map[string]record
	if err := durable.ReadJSON(s.stateFile, &stored); err != nil {
		return fmt.Errorf("%w; it says which machines are installed. If you remove it, they boot the installer once more, "+
			"which leaves their disks as they are", err)
	}
	s.records = map[string]*record{}
	for key, r := range stored {
		s.records[key] = &r
	}
	for _, name := range s.Reinstall {
		if !slices.ContainsFunc(s.machines, func(m *machine) bool { return m.name == name && m.mac != "" }) {
			return wrongUsage("-reinstall: the spec has no node %q with a mac", name)
		}
	}
	for _, m := range s.machines {
		key := m.name + " " + m.mac
		*m.record, s.records[key] = stored[key], m.record
		if !slices.Contains(s.Reinstall, m.name) {
			m.Reinstall = ""
		} else if m.Reinstall == "" {
			m.Reinstall = rand.Text()
		}
		if m.moved = s.Now(); !m.due() {
			m.phase = running
		}
	}
	return durable.WriteJSON(s.stateFile, s.records)
}

// store puts a machine's record on the disk, and reports whether it is there. The caller holds the lock.
func (s *Server) store(m *machine, r record) bool {
	before := *m.record
	if *m.record = r; r == before {
		return true
	}
	if err := durable.WriteJSON(s.stateFile, s.records); err != nil {
		*m.record, m.trouble, m.advice = before, "gen cannot note how far it is: "+err.Error(), "mend that, and it goes on"
		return false
	}
	return true
}

// finish records that a node has its user-data. The caller holds the lock.
func (s *Server) finish(m *machine) bool {
	if !s.store(m, record{Installed: true}) {
		return false
	}
	if m.phase != running {
		m.phase, m.since, m.detail = running, s.Now(), ""
	}
	m.plan, m.trouble, m.advice = nil, "", ""
	return true
}

// staysReady is how long Kubernetes may call a node Ready that is off.
const staysReady = time.Minute

// see takes in what the rendezvous says. A node that has joined is installed, also if its installer could not say so.
func (s *Server) see(view status.View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view = view
	for i, joined := range view.Machines(s.names()) {
		m := s.machines[i]
		switch {
		case m.Config.Pool, !m.due():
		case m.Begun && joined.Ready && s.Now().Sub(m.moved) > staysReady,
			!m.Begun && m.Reinstall == "" && (joined.Ready || nodeOf(view, m.name).Closed):
			s.finish(m)
		}
	}
}

func (s *Server) names() (names []string) {
	for _, m := range s.machines {
		names = append(names, m.name)
	}
	return names
}

func nodeOf(view status.View, name string) rendezvous.Node {
	if i := slices.IndexFunc(view.Nodes, func(n rendezvous.Node) bool { return n.Name == name }); i >= 0 {
		return view.Nodes[i]
	}
	return rendezvous.Node{}
}
