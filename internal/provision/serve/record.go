package serve

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/durable"
	"muster/internal/provision/serve/installer"
)

// installRecord is what outlasts a run of gen. All fields may be missing in the file of an earlier release.
type installRecord struct {
	// Installed is true when the node has its user-data on its disk. It then gets it no more.
	Installed bool `json:"installed,omitempty"`
	// InstallStarted is true from the first write until then.
	InstallStarted bool `json:"begun,omitempty"`
	// WrittenDigest is the digest of the boot config on the disk.
	WrittenDigest string `json:"written,omitempty"`
	// FetchedDigest is the digest of the boot config that a system's own installer has got last.
	FetchedDigest string `json:"fetched,omitempty"`
	// Disk is the one that the node was written to. Offered is one that gen has advised to erase before that.
	Disk        installer.DiskIdentity `json:"disk,omitzero"`
	OfferedDisk installer.DiskIdentity `json:"offered,omitzero"`
	// Joined is true once gen has seen that the installed system is in the cluster.
	Joined bool `json:"joined,omitempty"`
	// ControlPlaneMember is true if the cluster's last answer had a control plane of this name, whatever the spec says now.
	ControlPlaneMember bool `json:"member,omitempty"`
	// NotControlPlane is true if gen knows that the node's system is no control plane: it has written a worker, or the cluster has
	// said so. Without it the system may be one.
	NotControlPlane bool `json:"noPlane,omitempty"`
	// PreviousNodeRemoved is true if gen has seen that the system before this one was out of the cluster.
	PreviousNodeRemoved bool `json:"left,omitempty"`
	// ReinstallID tells one request to erase the disk from the next. In a run that does not name the node the request is
	// Postponed, and erases nothing.
	ReinstallID          string `json:"reinstall,omitempty"`
	PostponedReinstallID string `json:"postponed,omitempty"`
	// ReinstallNodes are the comma-separated nodes of the -reinstall that made the request. They stay after the node is installed,
	// until a run ends well, so that the same command does not erase the node again.
	ReinstallNodes string `json:"named,omitempty"`
}

// needsInstall reports whether the machine gets an installer and its user-data.
func (r installRecord) needsInstall() bool { return !r.Installed || r.ReinstallID != "" }

// mayBeControlPlane reports whether the node's system has to be taken for a control plane while the cluster does not answer.
func (r installRecord) mayBeControlPlane() bool { return r.ControlPlaneMember || !r.NotControlPlane }

func (r installRecord) hasPendingReinstall() bool {
	return r.ReinstallID != "" || r.PostponedReinstallID != ""
}

// isReinstalled reports whether the node's request is done, in a run that has not ended well yet.
func (r installRecord) isReinstalled() bool {
	return r.ReinstallNodes != "" && !r.hasPendingReinstall()
}

// A state folder has one file for each cluster.
const stateFilePrefix, stateFileSuffix = "serve-", ".json"

// loadRecords reads the records.
func (s *Server) loadRecords() error {
	s.stateFile = filepath.Join(s.StateDir, stateFilePrefix+strings.ReplaceAll(s.Bundle.OriginFingerprint(), ":", "")+stateFileSuffix)
	stored, err := readRecords(s.stateFile)
	if err != nil {
		return err
	}
	s.records = map[string]*installRecord{}
	for key, r := range stored {
		s.records[key] = &r
	}
	for _, name := range s.Reinstall {
		if !slices.ContainsFunc(s.machines, func(m *trackedMachine) bool { return m.name == name && m.mac != "" }) {
			return usageErrorf("-reinstall: the spec has no node %q with a mac", name)
		}
	}
	for _, m := range s.machines {
		key := m.name + " " + m.mac
		*m.installRecord = stored[key]
		s.records[key] = m.installRecord
		m.reinstallInterrupted = m.ReinstallID != ""
		m.PostponedReinstallID = cmp.Or(m.ReinstallID, m.PostponedReinstallID) // until startReinstallRequests
		m.ReinstallID = ""
	}
	return nil
}

func readRecords(file string) (map[string]installRecord, error) {
	var stored map[string]installRecord
	err := durable.ReadJSON(file, &stored)
	if err != nil {
		return nil, fmt.Errorf("%w; it records which machines are installed. If you delete it, they boot the installer once more, which "+
			"does not change their disks without -reinstall", err)
	}
	return stored, nil
}

func (s *Server) saveRecords() error { return durable.WriteJSON(s.stateFile, s.records) }

// updateRecord puts a machine's record on the disk, and reports whether it is there. The caller holds the lock.
func (s *Server) updateRecord(m *trackedMachine, r installRecord) bool {
	before := *m.installRecord
	// The disk gets a system with the role of the spec.
	if r.InstallStarted && (!before.InstallStarted || r.WrittenDigest != before.WrittenDigest) {
		r.NotControlPlane = !m.Target.IsControlPlane()
	}
	if r == before {
		return true
	}
	*m.installRecord = r
	err := s.saveRecords()
	if err != nil {
		*m.installRecord = before
		m.setBlocker("gen cannot save its progress: "+err.Error(), "fix that, and gen continues")
		return false
	}
	return true
}

// startReinstallRequests makes the requests of -reinstall, and goes on with those of a run that was stopped. The caller holds the
// lock.
func (s *Server) startReinstallRequests() error {
	named := strings.Join(slices.Compact(slices.Sorted(slices.Values(s.Reinstall))), ",")
	for _, m := range s.machines {
		switch {
		case slices.Contains(s.Reinstall, m.name):
			s.requestReinstall(m, named)
		case m.reinstallInterrupted:
			s.noticef("%s was not reinstalled before the last run stopped, and this run erases nothing on it; "+
				"%s resumes the reinstall", m.name, s.reinstallCommand(m))
			m.ReinstallNodes = cmp.Or(m.ReinstallNodes, m.name)
		case m.PostponedReinstallID != "":
		case named == "" && !s.hasAnyPendingReinstall(m.ReinstallNodes):
			m.ReinstallNodes = ""
		}
	}
	return s.saveRecords()
}

func (s *Server) requestReinstall(m *trackedMachine, named string) {
	aloneNow := named == m.name && m.ReinstallNodes != m.name
	if m.isReinstalled() && !aloneNow && !m.isUnjoinedWithStaleConfig() {
		again := s.reinstallCommand(m) + " erases it once more"
		if named == m.name {
			again = "to erase it once more, start and stop gen serve without -reinstall first"
		}
		s.noticef("%s is not erased again, because the run that was stopped has reinstalled it; %s", m.name, again)
		return
	}
	if m.PostponedReinstallID == "" {
		m.PreviousNodeRemoved = false // that was about the system before
	}
	m.ReinstallID = cmp.Or(m.PostponedReinstallID, rand.Text())
	m.PostponedReinstallID = ""
	m.ReinstallNodes = named
}

// hasAnyPendingReinstall reports whether one of these comma-separated nodes still has its request.
func (s *Server) hasAnyPendingReinstall(named string) bool {
	names := strings.Split(named, ",")
	return slices.ContainsFunc(s.machines,
		func(m *trackedMachine) bool { return m.hasPendingReinstall() && slices.Contains(names, m.name) })
}

// clearFinishedReinstalls forgets the requests when every node is Ready. The next -reinstall is then a new one.
func (s *Server) clearFinishedReinstalls() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		// A run that has left a node of the request out has not ended that request.
		if !s.hasAnyPendingReinstall(m.ReinstallNodes) {
			m.ReinstallNodes = ""
		}
	}
	return s.saveRecords()
}

// PendingReinstalls returns the nodes of -reinstall that are not reinstalled yet.
func (s *Server) PendingReinstalls() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		if m.ReinstallID != "" {
			names = append(names, m.name)
		}
	}
	return names
}
