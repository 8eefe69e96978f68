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

// newInstallJob collects the facts that installer.Decide needs to choose a machine's disk.
func (s *Server) newInstallJob(m *trackedMachine, r installRecord) installer.Job {
	job := installer.Job{Cluster: s.Bundle.OriginFingerprint(), Node: m.name, MAC: m.mac, Disk: m.Target.Node.Disk.V,
		Installed: r.Installed, InstallStarted: r.InstallStarted, ReinstallID: r.ReinstallID, KnownDisk: r.erasableDisk(),
		Hints: s.Hints.Quoted}
	if m.usesIPXE() {
		job.Labels = decode.Strings(m.Profile.PXE.Install.Labels)
	} else {
		job.Image, job.Seed = m.image, m.seed.Bytes()
		job.RootSize = spec.ParseDiskSize(m.Target.RootSize.V)
	}
	if s.Image == "" && !profiles.IsPath(m.Target.Profile.V) { // the user's own image may be built for older CPUs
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

// etcdMountPoint returns the path of the spec's mount that holds etcd's data, or "" if there is none.
func (m *trackedMachine) etcdMountPoint() string {
	for _, f := range m.Target.System.Mounts.Items {
		if strings.HasPrefix("/var/lib/etcd/", f.Path.V+"/") && f.FSType.V != "tmpfs" {
			return f.Path.V
		}
	}
	return ""
}

// recordDisk records the disk of a decision that has SuggestsErase or Finished set. The caller holds the lock.
func (s *Server) recordDisk(m *trackedMachine, d installer.Decision) bool {
	r := *m.installRecord
	if d.SuggestsErase {
		r.OfferedDisk = d.Disk.Identity()
	} else {
		r.Disk = d.Disk.Identity()
	}
	return s.updateRecord(m, r)
}

// erasableDisk returns the disk that -reinstall may erase. That is the disk to which the node was written, or, only
// before the first write, the disk that gen suggested erasing.
func (r installRecord) erasableDisk() installer.DiskIdentity {
	if r.InstallStarted || r.Installed {
		return r.Disk
	}
	return r.OfferedDisk
}

func (s *Server) reinstallCommand(m *trackedMachine) string {
	return s.Hints.Quoted("serve", "-reinstall", m.name)
}

// reinstallAdvice explains how to reinstall a machine that is installed, and is not running the installer. The caller
// holds the lock.
func (s *Server) reinstallAdvice(m *trackedMachine) string {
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

// serveInstallerEvent receives the result of an OS's native installer. For a failure, the body has the cause in its
// first line, followed by the fix.
func (s *Server) serveInstallerEvent(w http.ResponseWriter, r *http.Request, m *trackedMachine, event string) {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1000))
	if err != nil || !s.handleInstallerEvent(m, event, strings.ReplaceAll(string(body), m.ticket, "...")) {
		http.Error(w, "ask again", http.StatusConflict)
		return
	}
	serveData(w, r, []byte("ok"), true)
}

func (s *Server) handleInstallerEvent(m *trackedMachine, event, text string) (accepted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch event {
	case "written":
		return s.markInstalled(m)
	case "failed":
		m.advanceToPhase(phaseCheckingDisks, s.Now())
		blocker, advice, _ := strings.Cut(text, "\n")
		m.setBlocker(blocker, advice)
		return true
	case "asking":
		m.setBlocker("it runs the script of an older gen, which chooses disks itself", "restart the machine")
	}
	return false
}
