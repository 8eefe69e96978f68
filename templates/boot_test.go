//go:build consumers

package templates

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The test binary is also two other programs. With the first variable it is the first program in the namespaces of a
// machine. With the second one it is a web server from which machines download.
const (
	machineVariable = "MUSTER_TEST_MACHINE"
	serveVariable   = "MUSTER_TEST_SERVE"
)

// scratch are folders that tests share. They are removed when all tests have run.
var scratch []string

func TestMain(m *testing.M) {
	switch {
	case os.Getenv(machineVariable) != "":
		fmt.Fprintln(os.Stderr, bootMachine(os.Getenv(machineVariable), os.Args[1], os.Args[2], os.Args[3:]))
		os.Exit(99)
	case os.Getenv(serveVariable) != "":
		fmt.Fprintln(os.Stderr, serve(os.Getenv(serveVariable)))
		os.Exit(99)
	}
	code := m.Run()
	for _, folder := range scratch {
		if err := os.RemoveAll(folder); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

func serve(folder string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:80")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(folder, ".ready"), nil, 0o644); err != nil {
		return err
	}
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A folder with the file .login wants the USER:PASSWORD in it.
		login, err := os.ReadFile(filepath.Join(folder, filepath.Dir(r.URL.Path), ".login"))
		if user, password, _ := r.BasicAuth(); err == nil && user+":"+password != string(login) {
			w.Header().Set("WWW-Authenticate", `Basic realm="tests"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		// It is also a proxy for the same files, which wants the login in .proxy if there is one.
		login, err = os.ReadFile(filepath.Join(folder, ".proxy"))
		if err == nil && r.URL.IsAbs() && r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString(login) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if strings.Contains(r.URL.Path, "/manifests/") { // of a registry
			w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v2+json")
		}
		// These dates have whole seconds, so apt would miss a package list that a test replaces within a second.
		r.Header.Del("If-Modified-Since")
		http.FileServer(http.Dir(folder)).ServeHTTP(w, r)
	}))
}

// bootMachine boots the machine in the folder base. Its files are Debian 12 (lower) with an overlay, and run is its
// /run. bootMachine does what the kernel and systemd do before Muster's units start, and then becomes the command.
func bootMachine(base, lower, run string, command []string) error {
	merged, standin := filepath.Join(base, "merged"), filepath.Join(base, "standin")
	if err := mountMachine(base, lower, run); err != nil {
		return err
	}
	if err := errors.Join(indexModules(merged), startEnabled(merged)); err != nil {
		return err
	}
	if err := registerNode(merged, filepath.Join(standin, "cluster/nodes")); err != nil {
		return err
	}
	if err := copyIfThere(filepath.Join(standin, "discovery.conf"), filepath.Join(run, "muster/discovery.conf")); err != nil {
		return err
	}
	if err := startServer(filepath.Join(standin, "www")); err != nil {
		return err
	}
	if err := errors.Join(syscall.Sethostname([]byte("node1")), syscall.Chroot(merged), os.Chdir("/")); err != nil {
		return err
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, machineVariable) })
	if _, err := os.Stat("/standin/services/boot"); err == nil { // this program starts real services first
		command = append([]string{"/standin/services/boot"}, command...)
	}
	return syscall.Exec(command[0], command, append(env, "BASH_ENV=/standin/bin/env"))
}

func mountMachine(base, lower, run string) error {
	merged, standin := filepath.Join(base, "merged"), filepath.Join(base, "standin")
	in := func(name string) string { return filepath.Join(merged, name) }
	var failed []error
	mount := func(source, target, kind string, flags uintptr, data string) {
		if err := syscall.Mount(source, target, kind, flags, data); err != nil {
			failed = append(failed, fmt.Errorf("mount %s on %s: %w", source, target, err))
		}
	}
	bind := func(source, target string) { // a file can only be mounted on a file that exists
		if _, err := os.Stat(target); errors.Is(err, fs.ErrNotExist) {
			failed = append(failed, os.WriteFile(target, nil, 0o644))
		}
		mount(source, target, "", syscall.MS_BIND, "")
	}
	mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")
	disk := base
	if _, err := os.Stat(filepath.Join(base, ownDisk)); err == nil {
		disk = filepath.Join(base, "disk")
		if out, err := exec.Command("mount", "-o", "loop", filepath.Join(base, ownDisk), disk).CombinedOutput(); err != nil {
			return fmt.Errorf("mount %s: %w: %s", ownDisk, err, out)
		}
	}
	mount("overlay", merged, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%s/upper,workdir=%s/work", lower, disk, disk))
	mount(run, in("run"), "", syscall.MS_BIND, "")
	mount("proc", in("proc"), "proc", 0, "")
	for _, name := range []string{"sys", "tmp", "dev"} {
		mount("tmpfs", in(name), "tmpfs", 0, "")
	}
	failed = append(failed, os.Mkdir(in("tmp/upper"), 0o755), os.Symlink("/proc/self/fd", in("dev/fd")))
	mount(filepath.Join(disk, "upper"), in("tmp/upper"), "", syscall.MS_BIND, "")
	mount(standin, in("standin"), "", syscall.MS_BIND, "")
	for _, name := range []string{"null", "zero", "urandom"} {
		bind("/dev/"+name, in("dev/"+name))
	}
	bind(filepath.Join(standin, "console"), in("dev/console"))
	if _, err := os.Stat(filepath.Join(standin, "medium")); err == nil {
		failed = append(failed, makeMedium(in("dev")))
	}
	for _, name := range []string{"modules", "swaps"} {
		// A kernel without loadable modules does not have /proc/modules.
		if _, err := os.Stat(in("proc/" + name)); err == nil {
			failed = append(failed, os.WriteFile(filepath.Join(run, "proc-"+name), nil, 0o644))
			bind(filepath.Join(run, "proc-"+name), in("proc/"+name))
		}
	}
	// What the boot loader gave the kernel.
	arguments, err := os.ReadFile(filepath.Join(disk, "upper/boot/cmdline"))
	if err != nil {
		arguments, err = os.ReadFile(filepath.Join(disk, "upper/boot/firmware/cmdline.txt")) // of a Raspberry Pi
	}
	if err != nil {
		arguments = []byte("BOOT_IMAGE=/vmlinuz root=/dev/vda1 console=tty0\n")
	}
	failed = append(failed, os.WriteFile(filepath.Join(run, "proc-cmdline"), arguments, 0o644))
	bind(filepath.Join(run, "proc-cmdline"), in("proc/cmdline"))
	return errors.Join(failed...)
}

// makeMedium makes the link by which udev shows the boot medium. The medium is a file, so it also makes loop devices
// for mount.
func makeMedium(dev string) error {
	const loop, loopControl = 7, 10<<8 | 237
	failed := []error{
		os.MkdirAll(filepath.Join(dev, "disk/by-label"), 0o755),
		os.Symlink("/standin/medium", filepath.Join(dev, "disk/by-label/cidata")),
		syscall.Mknod(filepath.Join(dev, "loop-control"), syscall.S_IFCHR|0o600, loopControl),
	}
	for n := range 256 {
		failed = append(failed, syscall.Mknod(filepath.Join(dev, fmt.Sprint("loop", n)), syscall.S_IFBLK|0o600, loop<<8|n))
	}
	return errors.Join(failed...)
}

// indexModules makes the index with which modprobe finds modules. Normally the installation of a kernel does that.
func indexModules(root string) error {
	folders, err := filepath.Glob(filepath.Join(root, "usr/lib/modules/*/kernel"))
	if err != nil || len(folders) == 0 {
		return err
	}
	return runOn(root, "/usr/sbin/depmod")
}

func runOn(root string, command ...string) error {
	c := exec.Command(command[0], command[1:]...)
	c.SysProcAttr, c.Dir = &syscall.SysProcAttr{Chroot: root}, "/"
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command[0], err, out)
	}
	return nil
}

// startEnabled starts the enabled units, and sets swap and SELinux as their files say.
func startEnabled(root string) error {
	for _, folder := range []string{"run/active", "sys/fs/selinux", "run/systemd/generator", "run/systemd/generator.early",
		"run/systemd/generator.late"} {
		if err := os.MkdirAll(filepath.Join(root, folder), 0o755); err != nil {
			return err
		}
	}
	for _, pattern := range []string{"etc/systemd/system/multi-user.target.wants/*.service", "etc/systemd/system/*.swap",
		"usr/lib/systemd/system/*.swap"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return err
		}
		for _, file := range files {
			if err := startUnit(root, filepath.Base(file)); err != nil {
				return err
			}
		}
	}
	if err := startSwapOfFstab(root); err != nil {
		return err
	}
	for mode, enforce := range map[string]string{"enforcing": "1", "permissive": "0"} {
		config, err := os.ReadFile(filepath.Join(root, "etc/selinux/config"))
		if err == nil && strings.Contains("\n"+string(config), "\nSELINUX="+mode+"\n") {
			if err := os.WriteFile(filepath.Join(root, "sys/fs/selinux/enforce"), []byte(enforce), 0o644); err != nil {
				return err
			}
		}
	}
	return nil
}

// startSwapOfFstab starts the swap units that systemd makes from fstab.
func startSwapOfFstab(root string) error {
	fstab, err := os.ReadFile(filepath.Join(root, "etc/fstab"))
	if err != nil || !strings.Contains(string(fstab), "swap") {
		return err
	}
	folder := "/run/systemd/generator"
	if err := runOn(root, "/usr/lib/systemd/system-generators/systemd-fstab-generator", folder, folder+".early",
		folder+".late"); err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(root, folder, "*.swap"))
	if err != nil {
		return err
	}
	for _, file := range files {
		if err := startUnit(root, filepath.Base(file)); err != nil {
			return err
		}
	}
	return nil
}

// startUnit starts a unit unless it is masked. See the stand-in of systemctl for the file that it writes.
func startUnit(root, unit string) error {
	if target, err := os.Readlink(filepath.Join(root, "etc/systemd/system", unit)); err == nil && target == "/dev/null" {
		return nil
	}
	var read []byte
	if file, err := os.Open(filepath.Join(root, "usr/lib/systemd/system", unit)); err == nil {
		defer file.Close()
		for lines := bufio.NewScanner(file); lines.Scan(); {
			if name, found := strings.CutPrefix(lines.Text(), "# reads "); found {
				if read, err = os.ReadFile(filepath.Join(root, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return err
				}
			}
		}
	}
	if strings.HasSuffix(unit, ".swap") {
		swaps, err := os.OpenFile(filepath.Join(root, "proc/swaps"), os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		defer swaps.Close()
		if _, err := fmt.Fprintf(swaps, "Filename\n/dev/%s partition 100 0 -2\n", strings.TrimSuffix(unit, ".swap")); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(root, "run/active", unit), read, 0o644)
}

// registerNode does what a kubelet with credentials does at its start: it registers its node.
func registerNode(root, nodes string) error {
	if _, err := os.Stat(filepath.Join(root, "run/active/kubelet.service")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if conf, err := os.ReadFile(filepath.Join(root, "etc/kubernetes/kubelet.conf")); errors.Is(err, fs.ErrNotExist) || len(conf) == 0 {
		return nil
	}
	return errors.Join(os.MkdirAll(nodes, 0o755), os.WriteFile(filepath.Join(nodes, "node1"), []byte("node1=True\n"), 0o644))
}

func copyIfThere(from, to string) error {
	text, err := os.ReadFile(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o600))
}

// startServer starts a web server for a folder on the machine's loopback interface, if the folder exists.
func startServer(folder string) error {
	if _, err := os.Stat(folder); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if out, err := exec.Command("ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		return fmt.Errorf("ip link set lo up: %w: %s", err, out)
	}
	ready := filepath.Join(folder, ".ready")
	if err := os.Remove(ready); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	server := exec.Command("/proc/self/exe")
	server.Env = []string{serveVariable + "=" + folder}
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		return err
	}
	for range 1000 {
		if _, err := os.Stat(ready); err == nil {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return errors.New("the web server did not start")
}
