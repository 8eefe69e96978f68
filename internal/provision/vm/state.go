// Package vm runs the nodes of a spec as local virtual machines, for gen up and gen down. It runs QEMU directly. Each
// machine is a detached QEMU process, and a detached gen process provides their network. Start reading at Cluster.Up.
//
// Each cluster's state is in one directory:
//
//	cluster.json     the secrets' fingerprint, the spec's path, the network and the ports
//	kubeconfig
//	boot-configs/    the boot configs that were last rendered for these machines
//	backups/         the backups of gen apply, which are kept when the machines are deleted
//	restoring.age    the backup of an unfinished restore
//	network/         pid, log, and the sockets control and switch
//	machines/NODE/   machine.json, disks, the boot config, pid, logs, and the sockets qmp and console
//
// No file records which processes are running. A process is running if it holds the lock on its pid file, and the
// kernel reports the holder's PID.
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

// StateDirEnvVar is the environment variable that overrides the state directory, which has a subdirectory for each
// cluster.
const StateDirEnvVar = "MUSTER_STATE"

const (
	clusterFile    = "cluster.json"
	kubeconfigFile = "kubeconfig"
	networkDir     = "network"
	machinesDir    = "machines"
	bootConfigsDir = "boot-configs"
	backupsDir     = "backups"
	realBackupsDir = "real-backups"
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

// pollInterval is the delay between two checks of a process's state.
const pollInterval = 50 * time.Millisecond

// Machine records how a virtual machine was created, and is stored as machine.json. Only Memory, CPUs and Applied
// change afterwards.
type Machine struct {
	Name, Role, Profile, Architecture string
	Address                           netip.Addr
	// MAC and UUID identify the machine. The rendezvous distinguishes machines by UUID.
	MAC, UUID string
	// NIC is the interface name that the NIC's PCI position must produce, or empty for the default.
	NIC string
	// Servers are the IP addresses of the DNS and NTP servers that the machine is configured to use.
	Servers []netip.Addr
	// Serials are the serial numbers of the machine's data disks.
	Serials  []string
	Ignition bool
	// Digest is the SHA-512 of the machine's boot config.
	Digest string
	// Applied is the digest of the boot config that gen apply last applied to the machine.
	Applied string `json:",omitempty"`
	// Restored is true if the machine's boot config was rendered for a restore.
	Restored bool `json:",omitempty"`
	// Emulated is true if the machine's boot config has the settings for emulated CPUs.
	Emulated bool `json:",omitempty"`
	// RealStorage lists the storage that the machine shares with the real cluster.
	RealStorage []string `json:",omitempty"`
	// Proxy is the host's proxy at the time when the machine was created.
	Proxy Proxy `json:",omitzero"`
	// User is a user who can log in with an SSH key, or empty.
	User  string
	Image osimage.Image
	// Memory is in MiB.
	Memory, CPUs int
}

// clusterState is the contents of cluster.json.
type clusterState struct {
	// Secrets is the fingerprint of the spec's secrets. Spec is the path of the spec from which the machines were last
	// started.
	Secrets, Spec string
	// Derived is true if the machines use secrets derived from the spec's secrets. Machines from earlier releases use
	// the spec's secrets directly.
	Derived bool
	// RealStorage is true if the machines were ever started with -real-storage. They may still have real volumes
	// mounted.
	RealStorage bool `json:",omitempty"`
	// RealHostNetwork is true if the machines were ever started with -real-host-network.
	RealHostNetwork bool `json:",omitempty"`
	// PrivateAddons is true if the machines ever got add-ons from a private file, and RealNetwork if they were ever
	// started with -real-network.
	PrivateAddons, RealNetwork bool `json:",omitempty"`
	Subnet                     netip.Prefix
	Gateway                    netip.Addr
	// Ports maps a purpose, such as apiPortKey, to the port that gen has chosen for it on 127.0.0.1.
	Ports    map[string]uint16
	Forwards []PortForward
	// Inside and Endpoints list all IP addresses and controlPlaneEndpoints that the cluster has ever had. Old values
	// remain in the machines' boot configs. The gateway intercepts all of them, because on the host's network they
	// lead to real machines.
	Inside    []netip.Prefix
	Endpoints []string
	Restore   RestoreInfo `json:",omitzero"`
}

// RestoreInfo identifies the backup from which the cluster was created.
type RestoreInfo struct {
	// Source is the digest of the user's backup file. Mark describes the copy of the backup in the cluster's
	// directory.
	Source string
	Mark   backup.RestoreMarker
}

// Cluster manages the virtual machines of one cluster. It may have no machines yet.
type Cluster struct {
	Name, Dir string
	// Print shows a line to the user. Command formats a gen command for this cluster, for use in messages.
	Print   func(text string)
	Command hint.Formatter

	state clusterState
}

// StateDir returns the state directory, which has a subdirectory for each cluster.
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

// FindCluster returns a handle for the named cluster. It reads no files; see Cluster.Load.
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

// KubeconfigPath returns the path of the kubeconfig that gen up writes. It is not in ~/.kube, which may hold the
// kubeconfig of the spec's real cluster.
func (c *Cluster) KubeconfigPath() string { return c.path(kubeconfigFile) }

// BootConfigsDir returns the directory to which gen up writes the boot configs.
func (c *Cluster) BootConfigsDir() string { return c.path(bootConfigsDir) }

// BackupsDir returns the directory for the backups of gen apply. It is separate, because the real cluster's backups
// have the same file names.
func (c *Cluster) BackupsDir() string { return c.path(backupsDir) }

// RealBackupsDir returns the default directory for the backups that gen apply takes of a real cluster.
func RealBackupsDir(cluster string) (string, error) {
	c, err := FindCluster(cluster)
	if err != nil {
		return "", err
	}
	return c.path(realBackupsDir), nil
}

// RestoreFilePath returns the path of the backup that is sent to the control planes. The file exists until EndRestore
// is called.
func (c *Cluster) RestoreFilePath() string { return c.path(restoreFile) }

// RestoreStatus returns the backup from which the loaded machines were created, and whether that restore is
// unfinished. It returns zero values if they were not created from a backup.
func (c *Cluster) RestoreStatus() (r RestoreInfo, unfinished bool) {
	_, err := os.Stat(c.RestoreFilePath())
	return c.state.Restore, c.state.Restore != RestoreInfo{} && !errors.Is(err, fs.ErrNotExist)
}

// EndRestore removes the copy of the backup.
func (c *Cluster) EndRestore() error {
	if err := os.Remove(c.RestoreFilePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_ = os.Remove(c.Dir) // succeeds only if the directory is empty, because no machine was created
	return nil
}

// SpecPath returns the path of the spec from which the machines were last started, or "" if it is unknown.
func (c *Cluster) SpecPath() string {
	s, _ := c.readSavedState()
	return s.Spec
}

// NodeNames returns the names of the existing machines.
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

// isMachineDir distinguishes a machine's directory, which may be damaged, from a directory that the user created. It
// requires two of the three files that every machine has, because a single match may be a coincidence.
func (c *Cluster) isMachineDir(name string) bool {
	found := 0
	for _, file := range []string{machineFile, diskFile, imageFile} {
		if _, err := os.Lstat(c.machinePath(name, file)); !errors.Is(err, fs.ErrNotExist) {
			found++
		}
	}
	return found >= 2
}

// ErrOtherSecrets is wrapped in the error if the existing machines belong to a different cluster with the same name.
var ErrOtherSecrets = errors.New("other secrets")

// Load reads cluster.json. It fails if the existing machines were created with secrets that have a different
// fingerprint.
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

// readMachine reads the machine.json of the named machine.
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

// Started returns the time at which a machine was powered on, or the zero time if it is off.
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

// SharesSecrets reports whether Load has found machines from an earlier release, which use the real cluster's secrets.
func (c *Cluster) SharesSecrets() bool { return c.Exists() && !c.state.Derived }

// IsNetworkRunning reports whether the network process is running, and so whether the forwarded ports are open.
func (c *Cluster) IsNetworkRunning() bool { return isProcessRunning(c.path(networkDir, pidFile)) }

// API returns the HOST:PORT at which the host reaches an API server.
func (c *Cluster) API() string { return c.forwardedAddress(apiPortKey).String() }

// Rendezvous returns the HOST:PORT at which the host reaches a control plane's rendezvous. It is empty for a node that
// gen up has not seen.
func (c *Cluster) Rendezvous(node string) string {
	if at := c.forwardedAddress(rendezvousPortKeyPrefix + node); at.Port() != 0 {
		return at.String()
	}
	return ""
}

func (c *Cluster) forwardedAddress(purpose string) netip.AddrPort {
	return netip.AddrPortFrom(vmnet.Loopback, c.state.Ports[purpose])
}

// lock creates the cluster's directory and locks it, waiting for any other gen that is changing the cluster. unlock
// also removes the state that no machine needs.
func (c *Cluster) lock(ctx context.Context) (unlock func() error, err error) {
	for said := false; ctx.Err() == nil; time.Sleep(pollInterval) {
		if err := os.MkdirAll(c.Dir, 0o700); err != nil {
			return nil, fmt.Errorf("%w: set %s to a writable directory on a disk with free space", err, StateDirEnvVar)
		}
		dir, err := durable.Lock(c.Dir)
		switch {
		case err == nil:
			nodes, _ := c.NodeNames() // the caller lists the nodes again, and reports any error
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

// Machines reads the machine.json of every existing machine.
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

// RecordApplied records that gen apply has updated the machines that the predicate selects. Up then no longer reports
// their boot configs as changed.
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
