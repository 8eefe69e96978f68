package serve

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"muster/internal/operate/status"
	"muster/internal/provision/serve/installer"
	"muster/internal/rendezvous"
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
	// zerosAhead are the bytes that the installer writes before it asks for the next piece.
	zerosAhead int64
	// left is true once the node is no longer in the cluster.
	left bool
	// fresh is true if this run has installed the machine, and interrupted if the last one has left its request undone.
	fresh, interrupted bool
	// refused is since when the installer is refused, and sentAway when it was told to restart for that reason.
	refused, sentAway time.Time
}

func (m *machine) stop(trouble, advice string) {
	m.trouble = trouble
	m.advice = advice
}

// enter begins a phase, and forgets what was known of the last one.
func (m *machine) enter(p phase, now time.Time) {
	m.phase = p
	m.since = now
	m.detail = ""
	m.percent = 0
	m.zerosAhead = 0
	m.refused = time.Time{}
	m.stop("", "")
}

// changed reports whether the disk has another boot config than the spec gives now.
func (m *machine) changed() bool { return m.Installed && m.Written != "" && !m.hasConfig(m.Written) }

// outdated reports whether the node may never join, because it has an earlier boot config.
func (m *machine) outdated() bool { return m.changed() && !m.Joined }

// reach notes a step of the boot. Firmware that fails begins again and again, and the place where it stops stays in view.
func (m *machine) reach(p phase, now time.Time) {
	if !m.due() || (p <= m.phase && m.phase < checking) {
		return
	}
	if p != m.phase {
		m.enter(p, now)
	}
	m.moved = now
}

func (s *Server) add(m *machine) {
	m.record = &record{}
	s.machines = append(s.machines, m)
	if m.mac != "" {
		s.byMAC[m.mac] = m
	}
}

// find returns the machine with a MAC address, or nil. The caller holds the lock.
func (s *Server) find(mac string) *machine {
	if known := s.byMAC[mac]; known != nil {
		return known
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
	line := fmt.Sprintf(format, args...)
	if len(s.notices) < mostShown && !slices.Contains(s.notices, line) {
		s.notices = append(s.notices, line)
	}
}

// takeStock asks the cluster before any machine is answered, because nodes join while gen does not run. Then it decides
// which nodes are erased.
func (s *Server) takeStock(ctx context.Context) error {
	view := s.Cluster.Look(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, m := range s.machines {
		m.moved = s.Now()
	}
	s.see(view)
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.checkSecrets(view)
	if err != nil {
		return err
	}
	err = s.takeRequests()
	if err != nil {
		return err
	}
	s.warnOfControlPlanes()
	var changed []string
	for _, m := range s.machines {
		if m.due() {
			m.phase = off
			s.warnOfShim(m)
			continue
		}
		m.phase = running
		if m.changed() && m.Joined {
			changed = append(changed, m.name)
		}
	}
	if changed != nil {
		s.notice("the spec or gen has changed since these nodes were installed, and gen serve changes no node that has joined: %s; "+
			"see docs/nodes.md", strings.Join(changed, ", "))
	}
	return nil
}

// warnOfShim speaks before a machine boots, because the installer finds a revoked image only after its shim has changed
// the firmware. The caller holds the lock.
func (s *Server) warnOfShim(m *machine) {
	if m.image == nil {
		return
	}
	revoked := s.loaders[m.architecture()].Revokes(m.image)
	if revoked != "" {
		s.notice("the installer's shim revokes %s. With Secure Boot, neither this image nor an equally old OS on the machine's disk "+
			"boots afterwards. Use a newer image, or disable Secure Boot, before such a machine boots from the network", revoked)
	}
}

// finish records that a node has its user-data. The caller holds the lock.
func (s *Server) finish(m *machine) bool {
	r := *m.record
	if r.Begun || r.Reinstall != "" { // else a postponed request stays
		r.Reinstall = ""
		r.Postponed = ""
	}
	r.Installed = true
	r.Begun = false
	if !s.store(m, r) {
		return false
	}
	if m.phase != running {
		m.enter(running, s.Now())
		m.fresh = true
	}
	m.plan = nil
	m.stop("", "")
	return true
}

// staysReady is how long Kubernetes may call a node Ready that is off.
const staysReady = time.Minute

// see takes in what the rendezvous says. A node that has joined is installed, also if its installer could not say so.
func (s *Server) see(view status.ClusterView) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view = view
	s.noteMembers(view)
	for i, joined := range view.Machines(s.names()) {
		m := s.machines[i]
		isIn := joined.Ready || nodeOf(view, m.name).Closed
		switch {
		case m.Config.Pool, !isIn:
		case m.Begun: // the cluster may still have the system that was there before
			if joined.Ready && s.Now().Sub(m.moved) > staysReady {
				s.finish(m)
			}
		default:
			r := *m.record
			r.Installed = true
			r.Joined = true
			if s.store(m, r) && !m.due() && m.phase != running {
				s.finish(m)
			}
		}
	}
}

func (s *Server) names() (names []string) {
	for _, m := range s.machines {
		names = append(names, m.name)
	}
	return names
}

func nodeOf(view status.ClusterView, name string) rendezvous.Node {
	i := slices.IndexFunc(view.Nodes, func(n rendezvous.Node) bool { return n.Name == name })
	if i >= 0 {
		return view.Nodes[i]
	}
	return rendezvous.Node{}
}
