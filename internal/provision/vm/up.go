package vm

import (
	"cmp"
	"context"
	"crypto/rand"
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

	"muster/internal/base/durable"
	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/download/osimage"
	"muster/internal/provision/vm/vmnet"
	"muster/internal/spec"
	"muster/profiles"
)

// Sizes of a machine unless the user names others, in MiB. kubeadm demands two processors and 1700 MB of a control
// plane.
const (
	usualCPUs          = 2
	controlPlaneMemory = 3072
	workerMemory       = 2048
	kubeadmMemory      = 1900 // of which the kernel keeps a part
	usualDisk          = 20 << 10
)

// longestSocket is the length of a socket's path that macOS takes. Linux takes four bytes more.
const longestSocket = 103

// unfinished is the folder in which a machine is made, and in which it is deleted.
const unfinished = ".new"

// Start says how machines are started.
type Start struct {
	Host Host
	// Secrets is the fingerprint of the spec's secrets, and Spec the spec's file.
	Secrets, Spec string
	// SharedSecrets is true if the boot configs were made with these secrets, and not with derived ones.
	SharedSecrets bool
	// RealStorage opens the ports of storage servers for good.
	RealStorage bool
	// Proxy is what PassProxyOn has written into the boot configs of new machines.
	Proxy Proxy
	// RealAddresses are those of real machines, which the spec may lack.
	RealAddresses []netip.Addr
	// Restoring is set while a restore is not finished. Only control planes are made and started then.
	Restoring Restore
	// Store writes the boot configs into a folder. It is called when nothing is refused any more.
	Store func(folder string) error
	// Machines keep Memory and CPUs for later starts. Disk is for new ones.
	Memory, CPUs, Disk Sizes
	// Forwards replace those of the last start, unless they are nil.
	Forwards []Forward
	// OwnImage is the user's file for new machines, or empty. Image returns it, or else the profile's official image.
	OwnImage string
	Image    func(ctx context.Context, p *profiles.Profile, architecture, ownFile string) (osimage.Image, error)
}

// starting is one run of Up.
type starting struct {
	*Cluster
	Start
	wish *Request
	// machines are all that exist or are about to. fresh are to be made, and off are to be started, the fresh ones
	// too.
	machines, fresh, off []*Machine
	// on are the names of machines that run. They are stranded if they have lost their network.
	on, stranded []string
	emulators    map[string]emulator
}

// Up makes and starts what is missing of a cluster, and does not wait for it. It checks everything before it fetches,
// makes or starts anything. emulated is true if machines have no accelerator.
func (c *Cluster) Up(ctx context.Context, w *Request, start Start) (emulated bool, err error) {
	unlock, err := c.lock(ctx)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	s := &starting{Cluster: c, Start: start, wish: w, emulators: map[string]emulator{}}
	if err := s.run(ctx); err != nil {
		return false, err
	}
	for _, e := range s.emulators {
		if e.whySlow != "" {
			return true, nil
		}
	}
	return false, nil
}

func (s *starting) run(ctx context.Context) error {
	config, err := s.check(ctx)
	if err != nil {
		return err
	}
	if err := s.resume(s.on); err != nil {
		return err
	}
	s.tellProxy()
	s.warnOfSpace()
	if err := s.fetchImages(ctx); err != nil {
		return err
	}
	if err := s.checkSpace(); err != nil { // the images may have taken it
		return err
	}
	if err := durable.WriteJSON(s.path(clusterFile), s.state); err != nil {
		return err
	}
	if err := s.Store(s.BootConfigs()); err != nil {
		return err
	}
	if len(s.stranded) > 0 {
		s.Say("the process with the network has ended, so these machines have to restart: " + problem.Names(s.stranded))
		if err := s.shutDown(ctx, s.stranded, UsualPatience); err != nil {
			return err
		}
	}
	if err := s.applyNetwork(config); err != nil {
		return err
	}
	if s.Restoring != (Restore{}) { // a worker cannot join while the backup's Node has its name
		isWorker := func(m *Machine) bool { return m.Role != spec.ControlPlane }
		s.machines = slices.DeleteFunc(s.machines, isWorker)
		s.off = slices.DeleteFunc(s.off, isWorker)
	}
	for _, m := range s.machines {
		if err := s.save(ctx, m); err != nil {
			return err
		}
	}
	for _, m := range s.off {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.boot(m); err != nil {
			return err
		}
	}
	for _, f := range s.state.Forwards {
		s.Say(f.String())
	}
	return nil
}

// save makes a new machine, or keeps the sizes of one that exists.
func (s *starting) save(ctx context.Context, m *Machine) error {
	if slices.Contains(s.fresh, m) {
		return s.create(ctx, m)
	}
	return durable.WriteJSON(s.file(m.Name, machineFile), m)
}

// check decides what is to be done, and changes nothing.
func (s *starting) check(ctx context.Context) (config vmnet.Config, err error) {
	if err := cmp.Or(s.Load(s.Secrets), s.Memory.check(s.wish), s.CPUs.check(s.wish), s.Disk.check(s.wish)); err != nil {
		return config, err
	}
	if s.SharesSecrets() != s.SharedSecrets {
		return config, fmt.Errorf("another gen has just created or deleted the machines: run %s again", s.Command("up"))
	}
	var open []uint16
	if s.Reachable() {
		open = s.state.ports()
	}
	s.state.Secrets = s.Secrets
	s.state.Spec = s.Start.Spec
	s.state.Derived = !s.SharedSecrets
	s.state.RealStorage = s.state.RealStorage || s.RealStorage
	s.state.Restore = cmp.Or(s.Restoring, s.state.Restore)
	if s.state.Ports == nil {
		s.state.Ports = map[string]uint16{}
	}
	if s.Forwards != nil {
		s.state.Forwards = s.Forwards
	}
	if err := s.compare(); err != nil {
		return config, err
	}
	if err := s.checkFolder(); err != nil {
		return config, err
	}
	if err := s.checkHost(ctx); err != nil {
		return config, err
	}
	if err := s.chooseNetwork(s.wish, s.machines); err != nil {
		return config, err
	}
	if err := s.choosePorts(s.wish, open); err != nil {
		return config, err
	}
	s.state.remember(s.wish, s.machines, s.RealAddresses)
	return s.config(s.wish, s.machines)
}

// checkFolder refuses to replace the user's files, which the cluster's folder may have.
func (s *starting) checkFolder() error {
	var needed []string
	if _, written := s.saved(); !written {
		needed = append(needed, s.path(clusterFile), s.path(networkFolder), s.BootConfigs())
	}
	for _, m := range s.fresh {
		needed = append(needed, s.file(m.Name, ""))
	}
	for _, path := range needed {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("gen up needs the path %s, which has unknown contents: move that elsewhere, or set %s to another directory",
				path, StateVariable)
		}
	}
	return nil
}

// compare sorts the machines that exist and the nodes of the spec.
func (s *starting) compare() error {
	names, err := s.Nodes()
	if err != nil {
		return err
	}
	s.on = s.running(names)
	if !s.Reachable() {
		s.stranded = s.on
	}
	var changed []string
	for _, name := range names {
		m, err := s.machine(name)
		if err != nil {
			return err
		}
		s.machines = append(s.machines, &m)
		switch n := s.wish.node(name); {
		case n == nil:
			s.Say(fmt.Sprintf("%s is not in the spec, so it is not started; %s deletes it", name, s.Command("down", "-delete", name)))
		case n.Role != m.Role || n.Architecture != m.Architecture || cmp.Or(n.Address, m.Address) != m.Address:
			return fmt.Errorf("%s was created as a %s for %s at %s, and the spec has changed: revert that change, or delete the machine "+
				"with %s", name, m.Role, m.Architecture, m.Address, s.Command("down", "-delete", name))
		case len(m.RealStorage) > 0 && len(n.RealStorage) == 0:
			s.warnOfStorage(&m)
		case n.Restored == m.Restored && !n.hasConfig(cmp.Or(m.Applied, m.Digest)):
			changed = append(changed, name)
		}
	}
	if len(changed) > 0 {
		s.Say(fmt.Sprintf("the boot config of %s has changed, but a machine reads it only at its first boot; %s updates it, and after %s "+
			"it is recreated", problem.Names(changed), s.Command("apply"), s.Command("down", "-delete", "NODE")))
	}
	for _, n := range s.wish.nodes {
		i := slices.IndexFunc(s.machines, func(m *Machine) bool { return m.Name == n.Name })
		m := &n.Machine
		if i >= 0 {
			m = s.machines[i]
		} else {
			m.Proxy = s.Proxy
			m.CPUs = usualCPUs
			m.Memory = workerMemory
			if m.Role == spec.ControlPlane {
				m.Memory = controlPlaneMemory
			}
			s.machines = append(s.machines, m)
			s.fresh = append(s.fresh, m)
		}
		was := *m
		m.Memory, m.CPUs = cmp.Or(s.Memory.of(m), m.Memory), cmp.Or(s.CPUs.of(m), m.CPUs)
		if !runs(s.file(m.Name, pidFile)) || slices.Contains(s.stranded, m.Name) {
			s.off = append(s.off, m)
		} else if was.Memory != m.Memory || was.CPUs != m.CPUs {
			s.Say(fmt.Sprintf("%s runs, and gets its new size after %s", m.Name, s.Command("down", m.Name)))
		}
	}
	return nil
}

// checkHost refuses what this computer cannot run.
func (s *starting) checkHost(ctx context.Context) (err error) {
	needed := 0
	for _, n := range s.wish.nodes {
		if socket := s.file(n.Name, consoleSocket); len(socket) > longestSocket {
			return fmt.Errorf("%s is longer than the %d bytes that a socket's path may have: set %s to a shorter directory", socket,
				longestSocket, StateVariable)
		}
		if _, known := s.emulators[n.Architecture]; known {
			continue
		}
		if s.emulators[n.Architecture], err = s.Host.emulator(ctx, n.Architecture); err != nil {
			return err
		}
		if why := s.emulators[n.Architecture].whySlow; why != "" && len(s.off) > 0 {
			s.Say(fmt.Sprintf("warning: QEMU has to emulate %s, which is many times slower, because %s", n.Architecture, why))
		}
	}
	s.shareCPUs()
	for _, m := range s.off {
		if !slices.Contains(s.stranded, m.Name) { // which gives its memory back first
			needed += m.Memory
		}
		tooSmall := (m.Role == spec.ControlPlane && m.Memory < kubeadmMemory) || (m.needsTwoCPUs() && m.CPUs < 2)
		if tooSmall && slices.Contains(s.fresh, m) {
			s.Say(fmt.Sprintf("warning: kubeadm refuses a control plane with less than 2G or 2 CPUs, such as %s", m.Name))
		}
	}
	if free := s.Host.freeMemory(); free > 0 && needed > free {
		return fmt.Errorf("the machines need %s of memory, and this computer has %s for them: close other programs, remove nodes from the "+
			"spec, or add -memory control-plane=2G,worker=1G", mebibytes(needed), mebibytes(free))
	}
	s.warnOfSmallHost(needed)
	return s.checkSpace()
}

// fetchImages gives each new machine its image. Without OwnImage that is the image of another machine of its kind.
func (s *starting) fetchImages(ctx context.Context) (err error) {
	alike := func(a, b *Machine) bool { return a.Profile == b.Profile && a.Architecture == b.Architecture }
	from := s.machines
	if s.OwnImage != "" {
		from = s.fresh
		if len(s.fresh) == 0 {
			s.Say("-image is for new machines, and all machines have their disks")
		}
		if i := slices.IndexFunc(s.fresh, func(m *Machine) bool { return !alike(m, s.fresh[0]) }); i >= 0 {
			return fmt.Errorf("-image names one image, and %s and %s differ in profile or architecture: start one kind first, and then "+
				"add the other to the spec", s.fresh[0].Name, s.fresh[i].Name)
		}
	}
	for _, m := range s.fresh {
		for _, other := range from {
			if !alike(m, other) || other.Image.Path == "" {
				continue
			}
			m.Image = other.Image
			if !slices.Contains(s.fresh, other) {
				m.Image.Path, _ = filepath.EvalSymlinks(s.file(other.Name, imageFile)) // empty if it is gone
			}
		}
		if m.Image.Path == "" {
			if m.Image, err = s.Image(ctx, s.wish.node(m.Name).plan.Profile, m.Architecture, s.OwnImage); err != nil {
				return err
			}
		}
		if size := s.Disk.of(m); size > 0 && int64(size)<<20 < m.Image.Size {
			return fmt.Errorf("%s has a disk of %s: set -disk to at least that size", m.Image.Name, mebibytes(int(m.Image.Size>>20)+103))
		}
	}
	return nil
}

// fwCfgRoom is the size up to which an Ignition config is in fw_cfg itself. The time to read that grows with the
// square of the size, so a larger one comes from the gateway.
const fwCfgRoom = 64 << 10

// create makes a machine, which appears whole or not at all.
func (s *starting) create(ctx context.Context, m *Machine) error {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // it never fails
	m.UUID = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	in := func(name string) string { return s.file(unfinished, name) }
	image, err := filepath.Abs(m.Image.Path)
	if err := errors.Join(err, os.RemoveAll(in("")), durable.WriteJSON(in(machineFile), m)); err != nil {
		return err
	}
	if hardLink(image, in(imageFile)) != nil { // with a hard link the disk outlives the cache
		s.noteLink(m.Name, image)
		err = os.Symlink(image, in(imageFile))
	}
	config := s.wish.node(m.Name).bootConfig
	files := map[string][]byte{seedFile: config}
	if m.Ignition {
		files = map[string][]byte{ignitionFile: config, fwCfgFile: config}
		if len(config) > fwCfgRoom {
			files[fwCfgFile] = fmt.Appendf(nil, `{"ignition":{"version":"3.0.0","config":{"replace":{"source":"http://%s:%d/%s",`+
				`"verification":{"hash":"sha512-%[3]s"}}}}}`, s.state.Gateway, vmnet.FilePort, m.Digest)
		}
	}
	for name, contents := range files {
		err = errors.Join(err, durable.Replace(in(name), contents))
	}
	size := max(int64(cmp.Or(s.Disk.of(m), usualDisk))<<20, m.Image.Size)
	sizes := map[string]int64{diskFile: size}
	for _, serial := range m.Serials {
		sizes[dataFile(serial)] = cmp.Or(s.wish.node(m.Name).sizes[serial], size)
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
	return durable.Rename(in(""), s.file(m.Name, ""))
}

// hardLink is replaced by tests, which have one file system.
var hardLink = os.Link

// noteLink tells the cache that a machine has a symbolic link to an image.
func (s *starting) noteLink(node, image string) {
	if err := download.NoteLink(image, s.file(node, imageFile)); err != nil {
		s.Say(fmt.Sprintf("warning: the cache cannot note that %s needs its image (%v): run gen prune only with this %s", node, err,
			StateVariable))
	}
}

// boot starts QEMU, and returns when the machine is on.
func (s *starting) boot(m *Machine) error {
	folder, log := s.file(m.Name, ""), s.file(m.Name, consoleLog)
	if _, err := os.Stat(s.file(m.Name, imageFile)); err != nil {
		return fmt.Errorf("the disk of %s rests on %s, which is gone: put it back, or delete the machine with %s", m.Name, m.Image.Path,
			s.Command("down", "-delete", m.Name))
	}
	if image, err := os.Readlink(s.file(m.Name, imageFile)); err == nil && !slices.Contains(s.fresh, m) {
		s.noteLink(m.Name, image) // an earlier release may have made it, or it may have moved
	}
	_ = os.Rename(log, log+".1") // a new machine has none
	if err := errors.Join(stop(folder, qmpSocket, consoleSocket), os.WriteFile(log, nil, 0o600)); err != nil {
		return err
	}
	cable, err := net.DialTimeout("unix", s.path(networkFolder, switchSocket), time.Minute)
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
	qemu := exec.Command(e.binary, e.arguments(s.Name, *m)...)
	qemu.ExtraFiles = []*os.File{plug}
	if err := launch(qemu, folder, qemuLog, func() error { return order(s.file(m.Name, qmpSocket)) }); err != nil {
		return fmt.Errorf("QEMU does not start %s: %w", m.Name, err)
	}
	cpus := fmt.Sprintf("%d CPUs", m.CPUs)
	if m.CPUs == 1 {
		cpus = "1 CPU"
	}
	s.Say(fmt.Sprintf("started %s at %s: %s, %s, %s", m.Name, m.Address, cpus, mebibytes(m.Memory), m.Image.Name))
	return nil
}
