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

// record is what outlasts a run of gen. All fields may be missing in the file of an earlier release.
type record struct {
	// Installed is true when the node has its user-data on its disk. It then gets it no more.
	Installed bool `json:"installed,omitempty"`
	// Begun is true from the first write until then.
	Begun bool `json:"begun,omitempty"`
	// Written is the digest of the boot config on the disk.
	Written string `json:"written,omitempty"`
	// Fetched is the digest of the boot config that a system's own installer has got last.
	Fetched string `json:"fetched,omitempty"`
	// Disk is the one that the node was written to. Offered is one that gen has advised to erase before that.
	Disk    installer.Identity `json:"disk,omitzero"`
	Offered installer.Identity `json:"offered,omitzero"`
	// Joined is true once gen has seen that the installed system is in the cluster.
	Joined bool `json:"joined,omitempty"`
	// Member is true if the cluster's last answer had a control plane of this name, whatever the spec says now.
	Member bool `json:"member,omitempty"`
	// NoPlane is true if gen knows that the node's system is no control plane: it has written a worker, or the cluster has
	// said so. Without it the system may be one.
	NoPlane bool `json:"noPlane,omitempty"`
	// Left is true if gen has seen that the system before this one was out of the cluster.
	Left bool `json:"left,omitempty"`
	// Reinstall tells one request to erase the disk from the next. In a run that does not name the node the request is
	// Postponed, and erases nothing.
	Reinstall string `json:"reinstall,omitempty"`
	Postponed string `json:"postponed,omitempty"`
	// Named are the comma-separated nodes of the -reinstall that made the request. They stay after the node is installed,
	// until a run ends well, so that the same command does not erase the node again.
	Named string `json:"named,omitempty"`
}

// due reports whether the machine gets an installer and its user-data.
func (r record) due() bool { return !r.Installed || r.Reinstall != "" }

// mayBePlane reports whether the node's system has to be taken for a control plane while the cluster does not answer.
func (r record) mayBePlane() bool { return r.Member || !r.NoPlane }

func (r record) pending() bool { return r.Reinstall != "" || r.Postponed != "" }

// reinstalled reports whether the node's request is done, in a run that has not ended well yet.
func (r record) reinstalled() bool { return r.Named != "" && !r.pending() }

// A state folder has one file for each cluster.
const statePrefix, stateSuffix = "serve-", ".json"

// load reads the records.
func (s *Server) load() error {
	s.stateFile = filepath.Join(s.State, statePrefix+strings.ReplaceAll(s.Bundle.OriginFingerprint(), ":", "")+stateSuffix)
	stored, err := readRecords(s.stateFile)
	if err != nil {
		return err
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
		*m.record = stored[key]
		s.records[key] = m.record
		m.interrupted = m.Reinstall != ""
		m.Postponed = cmp.Or(m.Reinstall, m.Postponed) // until takeRequests
		m.Reinstall = ""
	}
	return nil
}

func readRecords(file string) (map[string]record, error) {
	var stored map[string]record
	err := durable.ReadJSON(file, &stored)
	if err != nil {
		return nil, fmt.Errorf("%w; it records which machines are installed. If you delete it, they boot the installer once more, which "+
			"does not change their disks without -reinstall", err)
	}
	return stored, nil
}

func (s *Server) save() error { return durable.WriteJSON(s.stateFile, s.records) }

// store puts a machine's record on the disk, and reports whether it is there. The caller holds the lock.
func (s *Server) store(m *machine, r record) bool {
	before := *m.record
	if r.Begun && (!before.Begun || r.Written != before.Written) { // the disk gets a system with the role of the spec
		r.NoPlane = !m.Target.IsControlPlane()
	}
	if r == before {
		return true
	}
	*m.record = r
	err := s.save()
	if err != nil {
		*m.record = before
		m.stop("gen cannot save its progress: "+err.Error(), "fix that, and gen continues")
		return false
	}
	return true
}

// takeRequests makes the requests of -reinstall, and goes on with those of a run that was stopped. The caller holds the
// lock.
func (s *Server) takeRequests() error {
	named := strings.Join(slices.Compact(slices.Sorted(slices.Values(s.Reinstall))), ",")
	for _, m := range s.machines {
		switch {
		case slices.Contains(s.Reinstall, m.name):
			s.request(m, named)
		case m.interrupted:
			s.notice("%s was not reinstalled before the last run stopped, and this run erases nothing on it; "+
				"%s resumes the reinstall", m.name, s.reinstallCommand(m))
			m.Named = cmp.Or(m.Named, m.name)
		case m.Postponed != "":
		case named == "" && !s.anyPending(m.Named):
			m.Named = ""
		}
	}
	return s.save()
}

func (s *Server) request(m *machine, named string) {
	aloneNow := named == m.name && m.Named != m.name
	if m.reinstalled() && !aloneNow && !m.outdated() {
		again := s.reinstallCommand(m) + " erases it once more"
		if named == m.name {
			again = "to erase it once more, start and stop gen serve without -reinstall first"
		}
		s.notice("%s is not erased again, because the run that was stopped has reinstalled it; %s", m.name, again)
		return
	}
	if m.Postponed == "" {
		m.Left = false // that was about the system before
	}
	m.Reinstall = cmp.Or(m.Postponed, rand.Text())
	m.Postponed = ""
	m.Named = named
}

// anyPending reports whether one of these comma-separated nodes still has its request.
func (s *Server) anyPending(named string) bool {
	names := strings.Split(named, ",")
	return slices.ContainsFunc(s.machines, func(m *machine) bool { return m.pending() && slices.Contains(names, m.name) })
}

// endRequests forgets the requests when every node is Ready. The next -reinstall is then a new one.
func (s *Server) endRequests() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		// A run that has left a node of the request out has not ended that request.
		if !s.anyPending(m.Named) {
			m.Named = ""
		}
	}
	return s.save()
}

// Pending returns the nodes of -reinstall that are not reinstalled yet.
func (s *Server) Pending() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.machines {
		if m.Reinstall != "" {
			names = append(names, m.name)
		}
	}
	return names
}
