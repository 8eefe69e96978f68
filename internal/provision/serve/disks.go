package serve

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"muster/internal/decode"
	"muster/internal/provision/serve/installer"
	"muster/internal/spec"
	"muster/profiles"
)

// job is what the decision about a machine's disks has to know.
func (s *Server) job(m *machine, r record) installer.Job {
	job := installer.Job{Cluster: s.Bundle.OriginFingerprint(), Node: m.name, MAC: m.mac, Disk: m.Target.Node.Disk.V,
		Installed: r.Installed, Begun: r.Begun, Reinstall: r.Reinstall, Known: r.knownDisk(), Hints: s.Hints.Quoted}
	if m.usesIPXE() {
		job.Labels = decode.Strings(m.Profile.PXE.Install.Labels)
	} else {
		job.Image, job.Seed = m.image, m.seed.Bytes()
		job.RootSize = spec.ParseDiskSize(m.Target.RootSize.V)
	}
	if s.Image == "" && !profiles.IsPath(m.Target.Profile.V) { // another image may be a build for older processors
		job.CPULevel = m.Profile.Image.CPULevel.V
	}
	job.Mounts = m.MountedDevices()
	if selector := m.Target.DiskSelector; selector.Known() {
		job.Selector = new(selector.Matcher())
	}
	for _, f := range m.Target.System.Mounts.Items {
		if f.DiskSelector.Known() {
			job.Volumes = append(job.Volumes, f)
		}
	}
	return job
}

// etcdMount returns the mount point of a disk that has etcd's data, or "".
func (m *machine) etcdMount() string {
	for _, f := range m.Target.System.Mounts.Items {
		if strings.HasPrefix("/var/lib/etcd/", f.Path.V+"/") && f.FSType.V != "tmpfs" {
			return f.Path.V
		}
	}
	return ""
}

// noteDisk records the disk of a decision that is Offered or Finished. The caller holds the lock.
func (s *Server) noteDisk(m *machine, d installer.Decision) bool {
	r := *m.record
	if d.Offered {
		r.Offered = d.Disk.Identity()
	} else {
		r.Disk = d.Disk.Identity()
	}
	return s.store(m, r)
}

// knownDisk is the one that -reinstall may erase. Advice counts only as long as the node has had no system.
func (r record) knownDisk() installer.Identity {
	if r.Begun || r.Installed {
		return r.Disk
	}
	return r.Offered
}

func (s *Server) reinstallCommand(m *machine) string {
	return s.Hints.Quoted("serve", "-reinstall", m.name)
}

// reinstallAdvice is for an installed machine that is not in the installer. The caller holds the lock.
func (s *Server) reinstallAdvice(m *machine) string {
	disk := "the disk that has its system"
	if m.Disk.Serial != "" {
		disk += " (serial " + m.Disk.Serial + ")"
	}
	if named := m.Target.Node.Disk.V; strings.HasPrefix(named, "/dev/disk/") {
		disk = named
	}
	if m.Target.RootSize.Set {
		disk += ", apart from a partition " + spec.DataPartition
	}
	return fmt.Sprintf("%s installs it anew, and erases %s", s.reinstallCommand(m), disk)
}

// serveEvent hears how a system's own installer has ended. The text of a failure is a cause and a way out.
func (s *Server) serveEvent(w http.ResponseWriter, r *http.Request, m *machine, event string) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1000))
	if err != nil || !s.hear(m, event, strings.ReplaceAll(string(body), m.ticket, "...")) {
		http.Error(w, "ask again", http.StatusConflict)
		return
	}
	serveData(w, r, []byte("ok"), true)
}

func (s *Server) hear(m *machine, event, text string) (heard bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch event {
	case "written":
		return s.finish(m)
	case "failed":
		m.reach(checking, s.Now())
		trouble, advice, _ := strings.Cut(text, "\n")
		m.stop(trouble, advice)
		return true
	case "asking":
		m.stop("it runs the script of an older gen, which chooses disks itself", "restart the machine")
	}
	return false
}
