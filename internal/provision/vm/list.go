package vm

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"muster/internal/base/durable"
	"muster/internal/spec"
)

// ClusterUsage describes the host resources that one cluster uses.
type ClusterUsage struct {
	Name string `json:"name"`
	Dir  string `json:"folder"`
	Spec string `json:"spec"`
	// CPUs and MemoryBytes are totals over the machines that are not powered off.
	CPUs        int   `json:"cpus"`
	MemoryBytes int64 `json:"memoryBytes"`
	// DiskBytes excludes the OS images, which are shared between clusters.
	DiskBytes int64          `json:"diskBytes"`
	Machines  []MachineUsage `json:"machines"`
}

// MachineUsage describes the host resources that one machine uses. State is running, paused, off or damaged.
type MachineUsage struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	Image       string `json:"image"`
	CPUs        int    `json:"cpus"`
	MemoryBytes int64  `json:"memoryBytes"`
	DiskBytes   int64  `json:"diskBytes"`
}

// forEachCluster calls visit for each cluster that has machines. It fails if a cluster's directory cannot be read.
func forEachCluster(visit func(c *Cluster, nodes []string) error) error {
	root, err := StateDir()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		c := &Cluster{Name: entry.Name(), Dir: filepath.Join(root, entry.Name())}
		nodes, err := c.NodeNames()
		// A directory such as lost+found has no valid cluster name, and may be unreadable.
		mayBeCluster := !errors.Is(err, syscall.ENOTDIR) && spec.Patterns["dnsLabel"].Validate(c.Name) == ""
		if err != nil && mayBeCluster {
			return err
		}
		if len(nodes) == 0 {
			continue
		}
		if err := visit(c, nodes); err != nil {
			return err
		}
	}
	return nil
}

// ListClusters returns all clusters in StateDir. It writes nothing, so it also works on a full disk.
func ListClusters() ([]ClusterUsage, error) {
	all := []ClusterUsage{}
	err := forEachCluster(func(c *Cluster, nodes []string) error {
		size, err := diskUsage(c.Dir)
		if err != nil {
			return err
		}
		u := ClusterUsage{Name: c.Name, Dir: c.Dir, Spec: c.SpecPath(), DiskBytes: size}
		for _, name := range nodes {
			m, err := c.machineUsage(name)
			if err != nil {
				return err
			}
			if m.State != "off" {
				u.CPUs += m.CPUs
				u.MemoryBytes += m.MemoryBytes
			}
			u.Machines = append(u.Machines, m)
		}
		all = append(all, u)
		return nil
	})
	return all, err
}

func (c *Cluster) machineUsage(node string) (MachineUsage, error) {
	var m Machine
	err := durable.ReadJSON(c.machinePath(node, machineFile), &m)
	u := MachineUsage{Name: node, State: "running", Image: m.Image.Name, CPUs: m.CPUs, MemoryBytes: int64(m.Memory) << 20}
	switch {
	case err != nil || m.Name != node:
		u.State = "damaged"
	case c.Started(node).IsZero():
		u.State = "off"
	case c.isPaused(node):
		u.State = "paused"
	}
	u.DiskBytes, err = diskUsage(c.machinePath(node, ""))
	return u, err
}

// diskUsage returns the bytes allocated under a directory. It skips OS images, and files that are deleted during the
// walk.
func diskUsage(dir string) (size int64, err error) {
	err = filepath.Walk(dir+string(filepath.Separator), func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && info.Name() != imageFile {
			size += allocatedBytes(info)
		}
		return err
	})
	return size, err
}
