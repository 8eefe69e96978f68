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

// bootPhase is a machine's progress through the network boot and installation.
type bootPhase int

const (
	phaseNotSeen             bootPhase = iota
	phaseBootOffered                   // DHCP has offered a boot file
	phaseLoaderFetched                 // the firmware has fetched the boot loader
	phaseLoaderConfigFetched           // the boot loader has fetched its config
	phaseKernelFetched                 // the boot loader has fetched the kernel
	phaseCheckingDisks                 // the installer has contacted the server
	phaseWritingDisk
	phaseRunning // the installed OS has its user-data
)

// trackedMachine is the server's state for a node, or for one machine of a pool. Server.mu guards all fields except
// bootTarget, name and mac.
type trackedMachine struct {
	*bootTarget
	name, mac string
	*installRecord

	phase bootPhase
	// phaseStart is when the current phase began. lastProgress is when the machine last made progress.
	phaseStart, lastProgress time.Time
	address                  netip.Addr
	hardware                 string
	// detail describes the current phase, for example the disk being written. blocker is the problem that stops the
	// machine, and advice is the fix.
	detail, blocker, advice string
	percent                 int
	plan                    *installer.WritePlan
	// zerosAhead is the number of zero bytes that the installer writes before it requests the next piece.
	zerosAhead int64
	// leftCluster is true once the node has been removed from the cluster.
	leftCluster bool
	// installedThisRun is true if this run has installed the machine. reinstallInterrupted is true if the previous run
	// stopped before it finished reinstalling the machine.
	installedThisRun, reinstallInterrupted bool
	// refusedSince is when the installation was first refused. sentToDiskAt is when the machine was told to restart
	// for that reason.
	refusedSince, sentToDiskAt time.Time
}

func (m *trackedMachine) setBlocker(blocker, advice string) {
	m.blocker = blocker
	m.advice = advice
}

// enterPhase starts a new phase, and clears the details of the previous phase.
func (m *trackedMachine) enterPhase(p bootPhase, now time.Time) {
	m.phase = p
	m.phaseStart = now
	m.detail = ""
	m.percent = 0
	m.zerosAhead = 0
	m.refusedSince = time.Time{}
	m.setBlocker("", "")
}

// hasConfigDrift reports whether the boot config on the disk differs from the one that the spec renders now.
func (m *trackedMachine) hasConfigDrift() bool {
	return m.Installed && m.WrittenDigest != "" && !m.matchesConfigDigest(m.WrittenDigest)
}

// isUnjoinedWithStaleConfig reports whether the node has not joined and has an outdated boot config, so it may never
// join.
func (m *trackedMachine) isUnjoinedWithStaleConfig() bool { return m.hasConfigDrift() && !m.Joined }

// advanceToPhase records boot progress. Until the installer runs, the phase never moves backwards: failing firmware
// retries from the start, and the status should keep showing the furthest phase.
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

// findMachineByMAC returns the machine with the given MAC address, or nil. It creates a machine for an address that
// matches a pool. The caller holds the lock.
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

// maxStatusEntries limits how many pool machines and notices are kept in memory. Machines beyond the limit still boot.
const maxStatusEntries = 5000

// noticef adds a message for the user, which stays on the screen when the status table is redrawn. The caller holds
// the lock.
func (s *Server) noticef(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if len(s.notices) < maxStatusEntries && !slices.Contains(s.notices, line) {
		s.notices = append(s.notices, line)
	}
}

// initFromCluster reads the cluster's state before any machine is answered, because nodes may have joined while gen
// was not running. It then decides which nodes to erase.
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
	err = s.backUpBeforeReinstall(ctx)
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
			"see docs/operate/nodes.md", strings.Join(changed, ", "))
	}
	return nil
}

// warnIfShimRevokesImage warns before a machine boots, because the installer detects a revoked image only after its
// shim has already updated the firmware's revocation list. The caller holds the lock.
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

// markInstalled records that a node's disk has its OS and user-data. The caller holds the lock.
func (s *Server) markInstalled(m *trackedMachine) bool {
	r := *m.installRecord
	if r.InstallStarted || r.ReinstallID != "" { // if nothing was installed, keep a postponed reinstall request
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

// staleReadyPeriod is how long Kubernetes may still report a Node as Ready after its machine is powered off.
const staleReadyPeriod = time.Minute

// updateFromClusterView updates the machines from the status that the rendezvous reports. A node that has joined is
// marked as installed, even if its installer could not report success.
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
		case m.InstallStarted: // the cluster may still list the Node of the previous installation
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
