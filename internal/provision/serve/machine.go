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

// bootPhase is how far a machine has come.
type bootPhase int

const (
	phaseNotSeen             bootPhase = iota
	phaseBootOffered                   // it was told what to boot
	phaseLoaderFetched                 // it has fetched its boot loader
	phaseLoaderConfigFetched           // the boot loader has fetched its config
	phaseKernelFetched                 // and the kernel
	phaseCheckingDisks                 // the installer has called
	phaseWritingDisk
	phaseRunning // the machine's own system has its user-data
)

// trackedMachine is a node, or one machine of a pool. Server.mu guards all but target, name and mac.
type trackedMachine struct {
	*bootTarget
	name, mac string
	*installRecord

	phase bootPhase
	// phaseStart is when the phase began, and moved when the machine last got further.
	phaseStart, lastProgress time.Time
	address                  netip.Addr
	hardware                 string
	// detail is the disk, or another fact of the phase. trouble is what stops the machine, and advice the way out.
	detail, blocker, advice string
	percent                 int
	plan                    *installer.WritePlan
	// zerosAhead are the bytes that the installer writes before it asks for the next piece.
	zerosAhead int64
	// leftCluster is true once the node is no longer in the cluster.
	leftCluster bool
	// installedThisRun is true if this run has installed the machine, and interrupted if the last one has left its request undone.
	installedThisRun, reinstallInterrupted bool
	// refusedSince is since when the installer is refused, and sentToDiskAt when it was told to restart for that reason.
	refusedSince, sentToDiskAt time.Time
}

func (m *trackedMachine) setBlocker(blocker, advice string) {
	m.blocker = blocker
	m.advice = advice
}

// enterPhase begins a phase, and forgets what was known of the last one.
func (m *trackedMachine) enterPhase(p bootPhase, now time.Time) {
	m.phase = p
	m.phaseStart = now
	m.detail = ""
	m.percent = 0
	m.zerosAhead = 0
	m.refusedSince = time.Time{}
	m.setBlocker("", "")
}

// hasConfigDrift reports whether the disk has another boot config than the spec gives now.
func (m *trackedMachine) hasConfigDrift() bool {
	return m.Installed && m.WrittenDigest != "" && !m.matchesConfigDigest(m.WrittenDigest)
}

// isUnjoinedWithStaleConfig reports whether the node may never join, because it has an earlier boot config.
func (m *trackedMachine) isUnjoinedWithStaleConfig() bool { return m.hasConfigDrift() && !m.Joined }

// advanceToPhase notes a step of the boot. Firmware that fails begins again and again, and the place where it stops stays in view.
func (m *trackedMachine) advanceToPhase(p bootPhase, now time.Time) {
	if !m.needsInstall() || (p <= m.phase && m.phase < phaseCheckingDisks) {
		return
	}
	if p != m.phase {
		m.enterPhase(p, now)
	}
	m.lastProgress = now
}

func (s *Server) addMachine(m *trackedMachine) {
	m.installRecord = &installRecord{}
	s.machines = append(s.machines, m)
	if m.mac != "" {
		s.byMAC[m.mac] = m
	}
}

// findMachineByMAC returns the machine with a MAC address, or nil. The caller holds the lock.
func (s *Server) findMachineByMAC(mac string) *trackedMachine {
	if known := s.byMAC[mac]; known != nil {
		return known
	}
	for _, t := range s.targets {
		if !slices.ContainsFunc(t.macPrefixes, func(prefix string) bool { return strings.HasPrefix(mac, prefix) }) {
			continue
		}
		m := &trackedMachine{bootTarget: t, name: t.Config.Name + "-" + strings.ReplaceAll(mac, ":", "-"), mac: mac,
			installRecord: &installRecord{}}
		if len(s.machines) < maxStatusEntries {
			s.addMachine(m)
		}
		return m
	}
	return nil
}

// maxStatusEntries bounds the memory for machines of pools. Further ones boot all the same.
const maxStatusEntries = 5000

// noticef keeps a line for people, which stays when the table changes. The caller holds the lock.
func (s *Server) noticef(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if len(s.notices) < maxStatusEntries && !slices.Contains(s.notices, line) {
		s.notices = append(s.notices, line)
	}
}

// initFromCluster asks the cluster before any machine is answered, because nodes join while gen does not run. Then it decides
// which nodes are erased.
func (s *Server) initFromCluster(ctx context.Context) error {
	view := s.Cluster.Look(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, m := range s.machines {
		m.lastProgress = s.Now()
	}
	s.updateFromClusterView(view)
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.checkSecrets(view)
	if err != nil {
		return err
	}
	err = s.startReinstallRequests()
	if err != nil {
		return err
	}
	s.warnAboutControlPlaneReinstall()
	var changed []string
	for _, m := range s.machines {
		if m.needsInstall() {
			m.phase = phaseNotSeen
			s.warnIfShimRevokesImage(m)
			continue
		}
		m.phase = phaseRunning
		if m.hasConfigDrift() && m.Joined {
			changed = append(changed, m.name)
		}
	}
	if changed != nil {
		s.noticef("the spec or gen has changed since these nodes were installed, and gen serve changes no node that has joined: %s; "+
			"see docs/nodes.md", strings.Join(changed, ", "))
	}
	return nil
}

// warnIfShimRevokesImage speaks before a machine boots, because the installer finds a revoked image only after its shim has changed
// the firmware. The caller holds the lock.
func (s *Server) warnIfShimRevokesImage(m *trackedMachine) {
	if m.image == nil {
		return
	}
	revoked := s.installers[m.architecture()].Revokes(m.image)
	if revoked != "" {
		s.noticef("the installer's shim revokes %s. With Secure Boot, neither this image nor an equally old OS on the machine's disk "+
			"boots afterwards. Use a newer image, or disable Secure Boot, before such a machine boots from the network", revoked)
	}
}

// markInstalled records that a node has its user-data. The caller holds the lock.
func (s *Server) markInstalled(m *trackedMachine) bool {
	r := *m.installRecord
	if r.InstallStarted || r.ReinstallID != "" { // else a postponed request stays
		r.ReinstallID = ""
		r.PostponedReinstallID = ""
	}
	r.Installed = true
	r.InstallStarted = false
	if !s.updateRecord(m, r) {
		return false
	}
	if m.phase != phaseRunning {
		m.enterPhase(phaseRunning, s.Now())
		m.installedThisRun = true
	}
	m.plan = nil
	m.setBlocker("", "")
	return true
}

// staleReadyPeriod is how long Kubernetes may call a node Ready that is off.
const staleReadyPeriod = time.Minute

// updateFromClusterView takes in what the rendezvous says. A node that has joined is installed, also if its installer could not say so.
func (s *Server) updateFromClusterView(view status.ClusterView) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view = view
	s.recordControlPlaneMembers(view)
	for i, joined := range view.Machines(s.machineNames()) {
		m := s.machines[i]
		isIn := joined.Ready || findRendezvousNode(view, m.name).Closed
		switch {
		case m.Config.Pool, !isIn:
		case m.InstallStarted: // the cluster may still have the system that was there before
			if joined.Ready && s.Now().Sub(m.lastProgress) > staleReadyPeriod {
				s.markInstalled(m)
			}
		default:
			r := *m.installRecord
			r.Installed = true
			r.Joined = true
			if s.updateRecord(m, r) && !m.needsInstall() && m.phase != phaseRunning {
				s.markInstalled(m)
			}
		}
	}
}

func (s *Server) machineNames() (names []string) {
	for _, m := range s.machines {
		names = append(names, m.name)
	}
	return names
}

func findRendezvousNode(view status.ClusterView, name string) rendezvous.Node {
	i := slices.IndexFunc(view.Nodes, func(n rendezvous.Node) bool { return n.Name == name })
	if i >= 0 {
		return view.Nodes[i]
	}
	return rendezvous.Node{}
}
