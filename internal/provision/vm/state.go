// Package vm runs the nodes of a spec as virtual machines on this computer, for gen up and gen down. It drives QEMU
// directly. Each machine is a detached QEMU, and one detached gen holds their network.
//
// A cluster's state is one folder:
//
//	cluster.json     whose machines these are, their network and ports
//	kubeconfig
//	boot-configs/    the spec as it was last rendered for these machines
//	backups/         those of gen apply, which outlive the machines
//	restoring.age    the backup of a restore that is not finished
//	network/         pid, log, and the sockets control and switch
//	machines/NODE/   machine.json, disks, the boot config, pid, logs, and the sockets qmp and console
//
// No file says what runs. A process runs if it holds the lock on its file pid, and the kernel names that process.
package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/base/durable"
	"muster/internal/base/hint"
	"muster/internal/download/osimage"
	"muster/internal/provision/vm/vmnet"
	"muster/internal/rendezvous/backup"
)

// StateDirEnvVar names the folder that has a folder for each cluster.
const StateDirEnvVar = "MUSTER_STATE"

const (
	clusterFile    = "cluster.json"
	kubeconfigFile = "kubeconfig"
	networkDir     = "network"
	machinesDir    = "machines"
	bootConfigsDir = "boot-configs"
	backupsDir     = "backups"
	restoreFile    = "restoring.age"

	machineFile   = "machine.json"
	pidFile       = "pid"
	imageFile     = "image"
	diskFile      = "disk.qcow2"
	seedFile      = "seed.iso"
	ignitionFile  = "config.ign"
	fwCfgFile     = "fw_cfg.ign"
	consoleLog    = "console.log"
	qemuLog       = "qemu.log"
	consoleSocket = "console"
	qmpSocket     = "qmp"
)

// pollInterval is the pause between two looks at a process.
const pollInterval = 50 * time.Millisecond

// Machine is what a virtual machine was made as. Only Memory, CPUs and Applied change afterwards.
type Machine struct {
	Name, Role, Profile, Architecture string
	Address                           netip.Addr
	// The rendezvous tells machines apart by their UUID.
	MAC, UUID string
	// NIC is the name that the NIC has to get from its place on the bus, or empty.
	NIC string
	// Servers are the addresses at which it expects DNS or NTP.
	Servers []netip.Addr
	// Serials name its further disks.
	Serials  []string
	Ignition bool
	// Digest is the SHA-512 of its boot config.
	Digest string
	// Applied is the digest of the boot config that gen apply has last taken it to.
	Applied string `json:",omitempty"`
	// Restored is true if its boot config waited for a backup.
	Restored bool `json:",omitempty"`
	// Emulated is true if its boot config has the settings for emulated CPUs.
	Emulated bool `json:",omitempty"`
	// RealStorage is the storage that it shares with real machines.
	RealStorage []string `json:",omitempty"`
	// Proxy is the one that it got from the host.
	Proxy Proxy `json:",omitzero"`
	// User can log in with an SSH key. It may be empty.
	User  string
	Image osimage.Image
	// Memory is in MiB.
	Memory, CPUs int
}

// clusterState is cluster.json.
type clusterState struct {
	// Secrets is the fingerprint of the spec's secrets, and Spec the file that the machines were last started from.
	Secrets, Spec string
	// Derived is true if the machines have secrets of their own. Those of earlier releases have the spec's.
	Derived bool
	// RealStorage is true if the machines were ever started with -real-storage. They may have volumes mounted since.
	RealStorage bool `json:",omitempty"`
	Subnet      netip.Prefix
	Gateway     netip.Addr
	// Ports are those on 127.0.0.1 that gen has chosen, by their purpose.
	Ports    map[string]uint16
	Forwards []PortForward
	// Inside are all addresses that the cluster ever had, and Endpoints its controlPlaneEndpoints. Machines keep them in
	// their boot configs, and on the host's network they lead to real machines.
	Inside    []netip.Prefix
	Endpoints []string
	Restore   RestoreInfo `json:",omitzero"`
}

// RestoreInfo says from which backup the cluster was made.
type RestoreInfo struct {
	// Source is the digest of the user's file, and Mark describes its copy in the cluster's folder.
	Source string
	Mark   backup.RestoreMarker
}

// Cluster is the virtual machines of one cluster. There may be none.
type Cluster struct {
	Name, Dir string
	// Print gets a line for the user, and Command returns what to type for a command of gen about this cluster.
	Print   func(text string)
	Command hint.Formatter

	state clusterState
}

// StateDir returns the folder that has a folder for each cluster.
func StateDir() (string, error) {
	if root := os.Getenv(StateDirEnvVar); root != "" {
		return filepath.Abs(root)
	}
	home, err := os.UserHomeDir()
	if err != nil && os.Getenv("XDG_STATE_HOME") == "" {
		return "", fmt.Errorf("you have no home directory: set %s to a directory for virtual machines", StateDirEnvVar)
	}
	return filepath.Abs(filepath.Join(cmp.Or(os.Getenv("XDG_STATE_HOME"), filepath.Join(home, ".local", "state")), "muster"))
}

// FindCluster returns the cluster with a name. It reads nothing.
func FindCluster(name string) (*Cluster, error) {
	root, err := StateDir()
	if err != nil {
		return nil, err
	}
	if !filepath.IsLocal(name) || strings.ContainsAny(name, `/\.`) {
		return nil, fmt.Errorf("%q is not a cluster name: use the metadata.name of its spec", name)
	}
	return &Cluster{Name: name, Dir: filepath.Join(root, name)}, nil
}

func (c *Cluster) path(names ...string) string {
	return filepath.Join(append([]string{c.Dir}, names...)...)
}

func (c *Cluster) machinePath(node, name string) string { return c.path(machinesDir, node, name) }

// KubeconfigPath is the file that gen up writes. It is not in ~/.kube, which may have that of real machines of the spec.
func (c *Cluster) KubeconfigPath() string { return c.path(kubeconfigFile) }

// BootConfigsDir is the folder into which gen up renders.
func (c *Cluster) BootConfigsDir() string { return c.path(bootConfigsDir) }

// BackupsDir is the folder for the backups of gen apply. They have the same names as those of the real cluster.
func (c *Cluster) BackupsDir() string { return c.path(backupsDir) }

// RestoreFilePath is the backup that the control planes get. It is there until EndRestore.
func (c *Cluster) RestoreFilePath() string { return c.path(restoreFile) }

// RestoreStatus returns the zero value unless Load has found machines that were made from a backup.
func (c *Cluster) RestoreStatus() (r RestoreInfo, unfinished bool) {
	_, err := os.Stat(c.RestoreFilePath())
	return c.state.Restore, c.state.Restore != RestoreInfo{} && !errors.Is(err, fs.ErrNotExist)
}

// EndRestore removes the copy of the backup.
func (c *Cluster) EndRestore() error {
	if err := os.Remove(c.RestoreFilePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(c.Dir) // it is empty only if no machine was made
	return nil
}

// SpecPath returns the file that the machines were last started from, or "" if that is not known.
func (c *Cluster) SpecPath() string {
	s, _ := c.readSavedState()
	return s.Spec
}

// NodeNames returns the names of the machines that exist.
func (c *Cluster) NodeNames() (names []string, err error) {
	entries, err := os.ReadDir(c.path(machinesDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") && c.isMachineDir(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// isMachineDir tells a machine, which may be damaged, from a folder of the user. Every machine is made with three files,
// and one alone may be a coincidence.
func (c *Cluster) isMachineDir(name string) bool {
	found := 0
	for _, file := range []string{machineFile, diskFile, imageFile} {
		if _, err := os.Lstat(c.machinePath(name, file)); !errors.Is(err, fs.ErrNotExist) {
			found++
		}
	}
	return found >= 2
}

// ErrOtherSecrets is a part of the error for machines that have the cluster's name and belong to another one.
var ErrOtherSecrets = errors.New("other secrets")

// Load reads the state, and refuses machines that were not made with the secrets of this fingerprint.
func (c *Cluster) Load(fingerprint string) error {
	c.state = clusterState{}
	nodes, err := c.NodeNames()
	if err != nil || len(nodes) == 0 {
		return err
	}
	way := c.Command("down", "-cluster", c.Name, "-delete") + " deletes them with their disks"
	var s clusterState
	if err := durable.ReadJSON(c.path(clusterFile), &s); err != nil || s.Secrets == "" {
		return fmt.Errorf("cannot tell which cluster the virtual machines in %s belong to (%w): %s", c.Dir,
			cmp.Or(err, errors.New(clusterFile+" is missing")), way)
	}
	if s.Secrets != fingerprint {
		return fmt.Errorf("this computer has virtual machines of a cluster %s with %w, created from %s. To keep both, give this one "+
			"another metadata.name, or set %s to another directory. Otherwise %s", c.Name, ErrOtherSecrets, s.Spec, StateDirEnvVar, way)
	}
	c.state = s
	return nil
}

// readMachine reads what a machine was made as.
func (c *Cluster) readMachine(name string) (m Machine, err error) {
	if err := c.checkMachineExists(name); err != nil {
		return m, err
	}
	if err := durable.ReadJSON(c.machinePath(name, machineFile), &m); err != nil || m.Name != name {
		return m, fmt.Errorf("the virtual machine %s is damaged (%w): %s deletes it with its disk", name,
			cmp.Or(err, errors.New(machineFile+" is missing")), c.Command("down", "-delete", name))
	}
	return m, nil
}

func (c *Cluster) checkMachineExists(name string) error {
	nodes, err := c.NodeNames()
	switch {
	case err != nil || slices.Contains(nodes, name):
		return err
	case len(nodes) == 0:
		return fmt.Errorf("%s has no virtual machines on this computer: %s creates them", c.Name, c.Command("up"))
	}
	return fmt.Errorf("there is no virtual machine %q: name one of %s", name, strings.Join(nodes, ", "))
}

// Started returns when a machine was switched on, or the zero time if it is off.
func (c *Cluster) Started(node string) time.Time {
	if info, err := os.Stat(c.machinePath(node, pidFile)); err == nil && isProcessRunning(c.machinePath(node, pidFile)) {
		return info.ModTime()
	}
	return time.Time{}
}

func (c *Cluster) filterRunning(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !isProcessRunning(c.machinePath(node, pidFile)) })
}

// Exists reports whether Load has found machines.
func (c *Cluster) Exists() bool { return c.state.Secrets != "" }

// SharesSecrets reports whether Load has found machines of an earlier release, which have the real cluster's secrets.
func (c *Cluster) SharesSecrets() bool { return c.Exists() && !c.state.Derived }

// IsNetworkRunning reports whether the forwarded ports are open.
func (c *Cluster) IsNetworkRunning() bool { return isProcessRunning(c.path(networkDir, pidFile)) }

// API is HOST:PORT at which this computer reaches an API server.
func (c *Cluster) API() string { return c.forwardedAddress(apiPortKey).String() }

// Rendezvous is HOST:PORT at which this computer reaches the rendezvous of a control plane. It is empty for a node
// that gen up has not seen.
func (c *Cluster) Rendezvous(node string) string {
	if at := c.forwardedAddress(rendezvousPortKeyPrefix + node); at.Port() != 0 {
		return at.String()
	}
	return ""
}

func (c *Cluster) forwardedAddress(purpose string) netip.AddrPort {
	return netip.AddrPortFrom(vmnet.Loopback, c.state.Ports[purpose])
}

// lock makes the folder, and waits until no other gen changes the cluster. unlock removes what serves no machine.
func (c *Cluster) lock(ctx context.Context) (unlock func() error, err error) {
	for said := false; ctx.Err() == nil; time.Sleep(pollInterval) {
		if err := os.MkdirAll(c.Dir, 0o700); err != nil {
			return nil, fmt.Errorf("%w: set %s to a writable directory on a disk with free space", err, StateDirEnvVar)
		}
		dir, err := durable.Lock(c.Dir)
		switch {
		case err == nil:
			nodes, _ := c.NodeNames() // the caller reads them again, and reports an error
			return func() error { return errors.Join(c.cleanUpUnusedState(len(nodes) > 0), dir.Close()) }, nil
		case !errors.Is(err, durable.ErrLocked) && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		case !said:
			c.Print("waiting for another gen that starts or stops " + c.Name)
			said = true
		}
	}
	return nil, ctx.Err()
}

// Machines returns what the virtual machines were made as.
func (c *Cluster) Machines() (all []Machine, err error) {
	names, err := c.NodeNames()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		m, err := c.readMachine(name)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// RecordApplied keeps Up from saying that the boot configs of these machines have changed.
func (c *Cluster) RecordApplied(ctx context.Context, w *Request, agrees func(Machine) bool) (err error) {
	unlock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	existing, err := c.Machines()
	if err != nil {
		return err
	}
	for _, m := range existing {
		n := w.findNode(m.Name)
		if n == nil || !agrees(m) {
			continue
		}
		m.Applied = n.Digest
		if err := durable.WriteJSON(c.machinePath(m.Name, machineFile), m); err != nil {
			return err
		}
	}
	return nil
}
