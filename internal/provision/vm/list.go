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

// Usage is what a cluster takes of this computer.
type Usage struct {
	Name   string `json:"name"`
	Folder string `json:"folder"`
	Spec   string `json:"spec"`
	// CPUs and MemoryBytes are those of the machines that are not off.
	CPUs        int   `json:"cpus"`
	MemoryBytes int64 `json:"memoryBytes"`
	// DiskBytes is without the images, which clusters share.
	DiskBytes int64          `json:"diskBytes"`
	Machines  []MachineUsage `json:"machines"`
}

// MachineUsage describes one machine. Its State is running, paused, off or damaged.
type MachineUsage struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	Image       string `json:"image"`
	CPUs        int    `json:"cpus"`
	MemoryBytes int64  `json:"memoryBytes"`
	DiskBytes   int64  `json:"diskBytes"`
}

// eachCluster visits the clusters that have machines. A folder that cannot be read is an error.
func eachCluster(visit func(c *Cluster, nodes []string) error) error {
	root, err := StateFolder()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		c := &Cluster{Name: entry.Name(), Folder: filepath.Join(root, entry.Name())}
		nodes, err := c.Nodes()
		mayBeCluster := !errors.Is(err, syscall.ENOTDIR) && spec.Patterns["dnsLabel"].Validate(c.Name) == "" // as lost+found is not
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

// List returns all clusters in StateFolder. It writes nothing, so it works on a full disk.
func List() ([]Usage, error) {
	all := []Usage{}
	err := eachCluster(func(c *Cluster, nodes []string) error {
		size, err := sizeOf(c.Folder)
		if err != nil {
			return err
		}
		u := Usage{Name: c.Name, Folder: c.Folder, Spec: c.Spec(), DiskBytes: size}
		for _, name := range nodes {
			m, err := c.usageOf(name)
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

func (c *Cluster) usageOf(node string) (MachineUsage, error) {
	var m Machine
	err := durable.ReadJSON(c.file(node, machineFile), &m)
	u := MachineUsage{Name: node, State: "running", Image: m.Image.Name, CPUs: m.CPUs, MemoryBytes: int64(m.Memory) << 20}
	switch {
	case err != nil || m.Name != node:
		u.State = "damaged"
	case c.Started(node).IsZero():
		u.State = "off"
	case c.isPaused(node):
		u.State = "paused"
	}
	u.DiskBytes, err = sizeOf(c.file(node, ""))
	return u, err
}

// sizeOf leaves out images, and files that go while it counts.
func sizeOf(folder string) (size int64, err error) {
	err = filepath.Walk(folder+string(filepath.Separator), func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil && info.Name() != imageFile {
			size += allocated(info)
		}
		return err
	})
	return size, err
}
