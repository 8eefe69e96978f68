package vm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"
	"uuid"

	"muster/internal/base/durable"
	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/download/osimage"
	"muster/internal/provision/vm/vmnet"
	"muster/internal/spec"
	"muster/profiles"
)

// Default sizes of a machine. kubeadm requires two CPUs and 1700 MB of memory on a control plane.
const (
	defaultCPUs                  = 2
	defaultControlPlaneMemoryMiB = 3072
	defaultWorkerMemoryMiB       = 2048
	minControlPlaneMemoryMiB     = 1900 // more than kubeadm requires, because the kernel reserves some
	defaultDiskMiB               = 20 << 10
)

// maxSocketPathLength is the longest Unix socket path that macOS accepts. Linux accepts four more bytes.
const maxSocketPathLength = 103

// stagingDir is the directory in which a machine is assembled or deleted, so that both operations are atomic.
const stagingDir = ".new"

// UpOptions configure how Up creates and starts machines.
type UpOptions struct {
	Host Host
	// SecretsFingerprint identifies the spec's secrets. Spec is the path of the spec.
	SecretsFingerprint, Spec string
	// SharedSecrets is true if the boot configs were rendered with the spec's secrets, instead of derived ones.
	SharedSecrets bool
	// RealStorage permanently unblocks the ports of storage servers.
	RealStorage bool
	// PrivateAddons is true if the spec has add-ons from a private file. Pods are then isolated, as after a restore.
	// RealNetwork permanently ends that isolation.
	PrivateAddons, RealNetwork bool
	// RealHostNetwork permanently allows hostNetwork pods, which cannot be isolated.
	RealHostNetwork bool
	// Proxy is the proxy that AddProxyToSpec has put into the boot configs of new machines.
	Proxy Proxy
	// RealAddresses are the IP addresses of real machines, including ones that the spec does not list.
	RealAddresses []netip.Addr
	// Restoring is set during an unfinished restore. Up then creates and starts only control planes.
	Restoring RestoreInfo
	// WriteBootConfigs writes the boot configs into a directory. It is called after all checks have passed.
	WriteBootConfigs func(dir string) error
	// Memory and CPUs are saved for later starts. Disk applies only to new machines.
	Memory, CPUs, Disk Sizes
	// Forwards, unless nil, replaces the port forwards of the previous start.
	Forwards []PortForward
	// UserImage is the path of the user's image for new machines, or empty. FetchImage returns that image, or else the
	// profile's official image.
	UserImage  string
	FetchImage func(ctx context.Context, p *profiles.Profile, architecture, userFile string) (osimage.Image, error)
}

// upOperation holds the state of one call of Up.
type upOperation struct {
	*Cluster
	UpOptions
	request *Request
	// machines lists all existing and new machines. toCreate lists the new ones. toStart lists the machines to boot,
	// including the new ones.
	machines, toCreate, toStart []*Machine
	// runningNames lists the running machines. disconnectedNames lists the running machines whose network process has
	// exited.
	runningNames, disconnectedNames []string
	emulators                       map[string]qemuInstallation
}

// Up creates the missing machines and starts the stopped ones, but does not wait for them to boot. It runs its checks
// before it downloads, creates or starts anything. emulated is true if any machine lacks hardware acceleration.
func (c *Cluster) Up(ctx context.Context, w *Request, start UpOptions) (emulated bool, err error) {
	unlock, err := c.lock(ctx)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	s := &upOperation{Cluster: c, UpOptions: start, request: w, emulators: map[string]qemuInstallation{}}
	if err := s.run(ctx); err != nil {
		return false, err
	}
	for _, e := range s.emulators {
		if e.emulationReason != "" {
			return true, nil
		}
	}
	return false, nil
}

func (s *upOperation) run(ctx context.Context) error {
	config, err := s.preflight(ctx)
	if err != nil {
		return err
	}
	if err := s.resumePausedMachines(s.runningNames); err != nil {
		return err
	}
	s.reportProxySettings()
	s.reportPodIsolation()
	s.warnIfLowOnDiskSpace()
	if err := s.fetchImages(ctx); err != nil {
		return err
	}
	if err := s.checkDiskSpace(); err != nil { // the downloaded images may have used up the space
		return err
	}
	if err := durable.WriteJSON(s.path(clusterFile), s.state); err != nil {
		return err
	}
	if err := s.WriteBootConfigs(s.BootConfigsDir()); err != nil {
		return err
	}
	if len(s.disconnectedNames) > 0 {
		s.Print("the process with the network has ended, so these machines have to restart: " + problem.Names(s.disconnectedNames))
		if err := s.shutDown(ctx, s.disconnectedNames, DefaultShutdownTimeout); err != nil {
			return err
		}
	}
	if err := s.applyNetworkConfig(config); err != nil {
		return err
	}
	if s.Restoring != (RestoreInfo{}) { // a worker cannot join while a Node from the backup has its name
		isWorker := func(m *Machine) bool { return m.Role != spec.ControlPlane }
		s.machines = slices.DeleteFunc(s.machines, isWorker)
		s.toStart = slices.DeleteFunc(s.toStart, isWorker)
	}
	for _, m := range s.machines {
		if err := s.createOrUpdateMachine(ctx, m); err != nil {
			return err
		}
	}
	for _, m := range s.toStart {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.bootMachine(m); err != nil {
			return err
		}
	}
	for _, f := range s.state.Forwards {
		s.Print(f.String())
	}
	return nil
}

// createOrUpdateMachine creates a new machine, or saves the memory and CPU settings of an existing one.
func (s *upOperation) createOrUpdateMachine(ctx context.Context, m *Machine) error {
	if slices.Contains(s.toCreate, m) {
		return s.createMachine(ctx, m)
	}
	return durable.WriteJSON(s.machinePath(m.Name, machineFile), m)
}

// preflight checks the request, decides which machines to create and start, and returns the network config. It changes
// nothing on disk.
func (s *upOperation) preflight(ctx context.Context) (config vmnet.Config, err error) {
	if err := cmp.Or(s.Load(s.SecretsFingerprint), s.Memory.checkNames(s.request), s.CPUs.checkNames(s.request),
		s.Disk.checkNames(s.request)); err != nil {
		return config, err
	}
	if s.SharesSecrets() != s.SharedSecrets {
		return config, fmt.Errorf("another gen has just created or deleted the machines: run %s again", s.Command("up"))
	}
	var open []uint16
	if s.IsNetworkRunning() {
		open = s.state.hostPorts()
	}
	s.state.Secrets = s.SecretsFingerprint
	s.state.Spec = s.UpOptions.Spec
	s.state.Derived = !s.SharedSecrets
	s.state.RealStorage = s.state.RealStorage || s.RealStorage
	s.state.PrivateAddons = s.state.PrivateAddons || s.PrivateAddons
	s.state.RealNetwork = s.state.RealNetwork || s.RealNetwork
	s.state.RealHostNetwork = s.state.RealHostNetwork || s.RealHostNetwork
	s.state.Restore = cmp.Or(s.Restoring, s.state.Restore)
	if s.state.Ports == nil {
		s.state.Ports = map[string]uint16{}
	}
	if s.Forwards != nil {
		s.state.Forwards = s.Forwards
	}
	if err := s.compareWithSpec(); err != nil {
		return config, err
	}
	if err := s.checkStateDirConflicts(); err != nil {
		return config, err
	}
	if err := s.checkHost(ctx); err != nil {
		return config, err
	}
	if err := s.assignAddresses(s.request, s.machines); err != nil {
		return config, err
	}
	if err := s.assignHostPorts(s.request, open); err != nil {
		return config, err
	}
	s.state.recordAddresses(s.request, s.machines, s.RealAddresses)
	return s.buildNetworkConfig(s.request, s.machines)
}

// checkStateDirConflicts fails if Up would overwrite files that the user has put in the cluster's directory.
func (s *upOperation) checkStateDirConflicts() error {
	var needed []string
	if _, written := s.readSavedState(); !written {
		needed = append(needed, s.path(clusterFile), s.path(networkDir), s.BootConfigsDir())
	}
	for _, m := range s.toCreate {
		needed = append(needed, s.machinePath(m.Name, ""))
	}
	for _, path := range needed {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("gen up needs the path %s, which has unknown contents: move that elsewhere, or set %s to another directory",
				path, StateDirEnvVar)
		}
	}
	return nil
}

// compareWithSpec compares the existing machines with the spec's nodes, and determines which machines to create and
// start.
func (s *upOperation) compareWithSpec() error {
	names, err := s.NodeNames()
	if err != nil {
		return err
	}
	s.runningNames = s.filterRunning(names)
	if !s.IsNetworkRunning() {
		s.disconnectedNames = s.runningNames
	}
	var changed []string
	for _, name := range names {
		m, err := s.readMachine(name)
		if err != nil {
			return err
		}
		s.machines = append(s.machines, &m)
		switch n := s.request.findNode(name); {
		case n == nil:
			s.Print(fmt.Sprintf("%s is not in the spec, so it is not started; %s deletes it", name, s.Command("down", "-delete", name)))
		case n.Role != m.Role || n.Architecture != m.Architecture || cmp.Or(n.Address, m.Address) != m.Address:
			return fmt.Errorf("%s was created as a %s for %s at %s, and the spec has changed: revert that change, or delete the machine "+
				"with %s", name, m.Role, m.Architecture, m.Address, s.Command("down", "-delete", name))
		case len(m.RealStorage) > 0 && len(n.RealStorage) == 0:
			s.warnAboutRealStorage(&m)
		case n.Restored == m.Restored && !n.matchesConfigDigest(cmp.Or(m.Applied, m.Digest)):
			changed = append(changed, name)
		}
	}
	if len(changed) > 0 {
		s.Print(fmt.Sprintf("the boot config of %s has changed, but a machine reads it only at its first boot; "+
			"%s updates it, and after %s it is recreated",
			problem.Names(changed), s.Command("apply"), s.Command("down", "-delete", "NODE")))
	}
	for _, n := range s.request.nodes {
		i := slices.IndexFunc(s.machines, func(m *Machine) bool { return m.Name == n.Name })
		m := &n.Machine
		if i >= 0 {
			m = s.machines[i]
		} else {
			m.Proxy = s.Proxy
			m.CPUs = defaultCPUs
			m.Memory = defaultWorkerMemoryMiB
			if m.Role == spec.ControlPlane {
				m.Memory = defaultControlPlaneMemoryMiB
			}
			s.machines = append(s.machines, m)
			s.toCreate = append(s.toCreate, m)
		}
		was := *m
		m.Memory, m.CPUs = cmp.Or(s.Memory.forMachine(m), m.Memory), cmp.Or(s.CPUs.forMachine(m), m.CPUs)
		if !isProcessRunning(s.machinePath(m.Name, pidFile)) || slices.Contains(s.disconnectedNames, m.Name) {
			s.toStart = append(s.toStart, m)
		} else if was.Memory != m.Memory || was.CPUs != m.CPUs {
			s.Print(fmt.Sprintf("%s runs, and gets its new size after %s", m.Name, s.Command("down", m.Name)))
		}
	}
	return nil
}

// checkHost fails if the host cannot run the machines.
func (s *upOperation) checkHost(ctx context.Context) (err error) {
	needed := 0
	for _, n := range s.request.nodes {
		if socket := s.machinePath(n.Name, consoleSocket); len(socket) > maxSocketPathLength {
			return fmt.Errorf("%s is longer than the %d bytes that a socket's path may have: set %s to a shorter directory", socket,
				maxSocketPathLength, StateDirEnvVar)
		}
		if _, known := s.emulators[n.Architecture]; known {
			continue
		}
		if s.emulators[n.Architecture], err = s.Host.findQEMU(ctx, n.Architecture); err != nil {
			return err
		}
		if why := s.emulators[n.Architecture].emulationReason; why != "" && len(s.toStart) > 0 {
			s.Print(fmt.Sprintf("warning: QEMU has to emulate %s, which is many times slower, because %s", n.Architecture, why))
		}
	}
	s.reduceEmulatedCPUs()
	for _, m := range s.toStart {
		if !slices.Contains(s.disconnectedNames, m.Name) { // a machine that restarts frees its memory first
			needed += m.Memory
		}
		tooSmall := (m.Role == spec.ControlPlane && m.Memory < minControlPlaneMemoryMiB) || (m.needsTwoCPUs() && m.CPUs < 2)
		if tooSmall && slices.Contains(s.toCreate, m) {
			s.Print(fmt.Sprintf("warning: kubeadm refuses a control plane with less than 2G or 2 CPUs, such as %s", m.Name))
		}
	}
	if free := s.Host.freeMemoryMiB(); free > 0 && needed > free {
		return fmt.Errorf("the machines need %s of memory, and this computer has %s for them: close other programs, remove nodes from the "+
			"spec, or add -memory control-plane=2G,worker=1G", formatMiBAsGiB(needed), formatMiBAsGiB(free))
	}
	s.warnIfHostTooSmall(needed)
	return s.checkDiskSpace()
}

// fetchImages assigns an OS image to each new machine. Unless UserImage is set, it reuses the image of another machine
// with the same profile and architecture.
func (s *upOperation) fetchImages(ctx context.Context) (err error) {
	alike := func(a, b *Machine) bool { return a.Profile == b.Profile && a.Architecture == b.Architecture }
	from := s.machines
	if s.UserImage != "" {
		from = s.toCreate
		if len(s.toCreate) == 0 {
			s.Print("-image is for new machines, and all machines have their disks")
		}
		if i := slices.IndexFunc(s.toCreate, func(m *Machine) bool { return !alike(m, s.toCreate[0]) }); i >= 0 {
			return fmt.Errorf("-image names one image, and %s and %s differ in profile or architecture: start one kind first, and then "+
				"add the other to the spec", s.toCreate[0].Name, s.toCreate[i].Name)
		}
	}
	for _, m := range s.toCreate {
		for _, other := range from {
			if !alike(m, other) || other.Image.Path == "" {
				continue
			}
			m.Image = other.Image
			if !slices.Contains(s.toCreate, other) {
				m.Image.Path, _ = filepath.EvalSymlinks(s.machinePath(other.Name, imageFile)) // empty if the image no longer exists
			}
		}
		if m.Image.Path == "" {
			if m.Image, err = s.FetchImage(ctx, s.request.findNode(m.Name).plan.Profile, m.Architecture, s.UserImage); err != nil {
				return err
			}
		}
		if size := s.Disk.forMachine(m); size > 0 && int64(size)<<20 < m.Image.Size {
			return fmt.Errorf("%s has a disk of %s: set -disk to at least that size", m.Image.Name,
				formatMiBAsGiB(int(m.Image.Size>>20)+103))
		}
	}
	return nil
}

// maxFwCfgSize is the largest Ignition config that is passed directly through QEMU's fw_cfg. The time to read it grows
// quadratically with its size, so the gateway serves larger configs over HTTP.
const maxFwCfgSize = 64 << 10

// createMachine creates a machine's directory, disks and boot config atomically.
func (s *upOperation) createMachine(ctx context.Context, m *Machine) error {
	m.UUID = uuid.New().String()
	in := func(name string) string { return s.machinePath(stagingDir, name) }
	image, err := filepath.Abs(m.Image.Path)
	if err := errors.Join(err, os.RemoveAll(in("")), durable.WriteJSON(in(machineFile), m)); err != nil {
		return err
	}
	if hardLink(image, in(imageFile)) != nil { // prefer a hard link, which keeps the image if the cache is deleted
		s.registerImageSymlink(m.Name, image)
		err = os.Symlink(image, in(imageFile))
	}
	config := s.request.findNode(m.Name).bootConfig
	files := map[string][]byte{seedFile: config}
	if m.Ignition {
		files = map[string][]byte{ignitionFile: config, fwCfgFile: config}
		if len(config) > maxFwCfgSize {
			files[fwCfgFile] = fmt.Appendf(nil, `{"ignition":{"version":"3.0.0","config":{"replace":{"source":"http://%s:%d/%s",`+
				`"verification":{"hash":"sha512-%[3]s"}}}}}`, s.state.Gateway, vmnet.FileServerPort, m.Digest)
		}
	}
	for name, contents := range files {
		err = errors.Join(err, durable.Replace(in(name), contents))
	}
	size := max(int64(cmp.Or(s.Disk.forMachine(m), defaultDiskMiB))<<20, m.Image.Size)
	sizes := map[string]int64{diskFile: size}
	for _, serial := range m.Serials {
		sizes[dataDiskFileName(serial)] = cmp.Or(s.request.findNode(m.Name).diskSizes[serial], size)
	}
	for name, size := range sizes {
		args := []string{"create", "-q", "-f", "qcow2"}
		if name == diskFile {
			args = append(args, "-b", imageFile, "-F", m.Image.Format)
		}
		args = append(args, in(name), strconv.FormatInt(size, 10))
		if said, failure := exec.CommandContext(ctx, "qemu-img", args...).CombinedOutput(); failure != nil {
			return fmt.Errorf("qemu-img cannot create a disk for %s (%w): %s", m.Name, cmp.Or(ctx.Err(), failure), said)
		}
		err = errors.Join(err, os.Chmod(in(name), 0o600))
	}
	if err != nil {
		return err
	}
	return durable.Rename(in(""), s.machinePath(m.Name, ""))
}

// hardLink is a variable so that tests, which have only one file system, can make it fail.
var hardLink = os.Link

// registerImageSymlink records in the download cache that a machine has a symlink to an image.
func (s *upOperation) registerImageSymlink(node, image string) {
	if err := download.RegisterSymlink(image, s.machinePath(node, imageFile)); err != nil {
		s.Print(fmt.Sprintf("warning: the cache cannot note that %s needs its image (%v): run gen prune only with this %s", node, err,
			StateDirEnvVar))
	}
}

// bootMachine starts QEMU, and returns once the machine is powered on.
func (s *upOperation) bootMachine(m *Machine) error {
	dir, log := s.machinePath(m.Name, ""), s.machinePath(m.Name, consoleLog)
	if _, err := os.Stat(s.machinePath(m.Name, imageFile)); err != nil {
		return fmt.Errorf("the disk of %s rests on %s, which is gone: put it back, or delete the machine with %s", m.Name, m.Image.Path,
			s.Command("down", "-delete", m.Name))
	}
	if image, err := os.Readlink(s.machinePath(m.Name, imageFile)); err == nil && !slices.Contains(s.toCreate, m) {
		s.registerImageSymlink(m.Name, image) // the machine may be from an earlier release, or may have been moved
	}
	_ = os.Rename(log, log+".1") // a new machine has no log yet
	if err := errors.Join(stopAndCleanUp(dir, qmpSocket, consoleSocket), os.WriteFile(log, nil, 0o600)); err != nil {
		return err
	}
	cable, err := net.DialTimeout("unix", s.path(networkDir, switchSocket), time.Minute)
	if err != nil {
		return err
	}
	defer cable.Close()
	plug, err := cable.(*net.UnixConn).File()
	if err != nil {
		return err
	}
	defer plug.Close()
	e := s.emulators[m.Architecture]
	qemu := exec.Command(e.binary, e.commandLine(s.Name, *m)...)
	qemu.ExtraFiles = []*os.File{plug}
	if err := startDetached(qemu, dir, qemuLog, func() error { return runQMPCommands(s.machinePath(m.Name, qmpSocket)) }); err != nil {
		return fmt.Errorf("QEMU does not start %s: %w", m.Name, err)
	}
	cpus := fmt.Sprintf("%d CPUs", m.CPUs)
	if m.CPUs == 1 {
		cpus = "1 CPU"
	}
	s.Print(fmt.Sprintf("started %s at %s: %s, %s, %s", m.Name, m.Address, cpus, formatMiBAsGiB(m.Memory), m.Image.Name))
	return nil
}
