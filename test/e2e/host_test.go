//go:build e2e

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	bridge  = "br0"
	gateway = "10.77.0.1" // of the specs in test/e2e/specs

	recordFile = hostFolder + "/settings.json"
)

// makeNetwork makes the bridge between the machines. There is nothing behind the gateway, and the gateway says so at
// once, because a machine would otherwise wait for each lost packet.
//
// The bridge has a fixed hardware address, like a real gateway. Otherwise the bridge has the address of one of the
// machines, which changes when that machine goes. The other machines' connections to the gateway would then stop
// until they have asked for the new address.
func makeNetwork() error {
	for _, command := range []string{
		"ip link set lo up",
		"ip link add " + bridge + " address 02:00:00:77:00:01 type bridge",
		"ip address add " + gateway + "/24 dev " + bridge,
		"ip link set " + bridge + " up",
		"ip route add unreachable default",
	} {
		words := strings.Fields(command)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command, err, out)
		}
	}
	return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0)
}

// room is how many gigabytes have to be free for the disks of a cluster's machines.
const room = 3

func checkRoom() error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(build, &disk); err != nil {
		return fmt.Errorf("%s: %w", build, err)
	}
	if free := float64(disk.Bavail) * float64(disk.Bsize) / 1e9; free < room {
		return fmt.Errorf("the file system of %s has %.1f GB free, and the machines' disks need %d", absolute(build), free, room)
	}
	return nil
}

// settings returns the host's kernel settings that belong to no namespace, because machines could change them. It
// leaves out what the kernel counts by itself.
func settings() map[string]string {
	values := map[string]string{}
	for _, area := range []string{"kernel", "vm", "fs"} {
		_ = filepath.WalkDir("/proc/sys/"+area, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return nil
			}
			info, err := d.Info()
			if err != nil || info.Mode()&0o200 == 0 || info.Mode()&0o400 == 0 ||
				strings.HasPrefix(path, "/proc/sys/kernel/random/") || d.Name() == "ns_last_pid" {
				return nil
			}
			if value, err := os.ReadFile(path); err == nil {
				values[path] = string(value)
			}
			return nil
		})
	}
	return values
}

// recordSettings keeps a record that exists: it is older than the changes of a run that goes on, or was killed.
func recordSettings() error {
	text, err := json.MarshalIndent(settings(), "", "\t")
	if err != nil {
		return err
	}
	file, err := os.OpenFile(recordFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// raiseLimits raises limits that all root users of the host's user namespace share. The kernel's defaults are for one
// machine, and a kubelet without an inotify instance does not start.
func raiseLimits() error {
	for name, value := range map[string]string{"max_user_instances": "8192", "max_user_watches": "524288"} {
		if err := os.WriteFile("/proc/sys/fs/inotify/"+name, []byte(value), 0); err != nil {
			return fmt.Errorf("cannot make room for the machines: %w", err)
		}
	}
	return nil
}

// restoreSettings restores settings that differ from the record, and removes the record.
func restoreSettings() error {
	text, err := os.ReadFile(recordFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	before := map[string]string{}
	if err := json.Unmarshal(text, &before); err != nil {
		return fmt.Errorf("%s: %w", recordFile, err)
	}
	now := settings()
	for path, value := range before {
		if now[path] == value {
			continue
		}
		if err := os.WriteFile(path, []byte(value), 0); err != nil {
			return fmt.Errorf("cannot set %s back to %q: %w", path, value, err)
		}
	}
	return os.Remove(recordFile)
}
