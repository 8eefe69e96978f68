//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const groups = "/sys/fs/cgroup"

// cgroupV2 is false on a host with cgroup v1, even if that host has a hierarchy of v2 too. The machines that are
// containers have the version of their host.
var cgroupV2 = func() bool {
	_, err := os.Stat(groups + "/cgroup.controllers")
	return err == nil
}()

// hierarchies returns the mounted hierarchies of control groups.
func hierarchies() ([]string, error) {
	if cgroupV2 {
		return []string{groups}, nil
	}
	if _, err := os.Stat(groups + "/systemd/cgroup.procs"); err != nil {
		return nil, fmt.Errorf("the machines need control groups, and %s has neither cgroup v2 nor systemd's hierarchy of v1", groups)
	}
	files, err := filepath.Glob(groups + "/*/cgroup.procs")
	if err != nil {
		return nil, err
	}
	for i, file := range files {
		files[i] = filepath.Dir(file)
	}
	return files, nil
}

// makeGroup makes a control group in every hierarchy, and returns their files of members.
func makeGroup(name string) ([]string, error) {
	all, err := hierarchies()
	if err != nil {
		return nil, err
	}
	prepare := inheritProcessors
	if cgroupV2 {
		prepare = enableControllers
	}
	var members []string
	for _, hierarchy := range all {
		above := hierarchy
		for part := range strings.SplitSeq(name, "/") {
			dir := filepath.Join(above, part)
			if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
				return nil, err
			}
			if err := prepare(dir); err != nil {
				return nil, err
			}
			above = dir
		}
		members = append(members, filepath.Join(above, "cgroup.procs"))
	}
	return members, nil
}

// inheritProcessors gives a group of v1 the processors of its parent, because a cpuset accepts no members before.
func inheritProcessors(dir string) error {
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		value, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
		if errors.Is(err, fs.ErrNotExist) {
			return nil // another hierarchy
		}
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, file), value, 0); err != nil {
			return err
		}
	}
	return nil
}

// controllersOf returns the controllers of a group of v2 that a kubelet and its containers use.
func controllersOf(dir string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		return nil, err
	}
	unused := func(name string) bool {
		return !slices.Contains([]string{"cpuset", "cpu", "io", "memory", "pids"}, name)
	}
	return slices.DeleteFunc(strings.Fields(string(text)), unused), nil
}

// enableControllers gives a group of v2 the controllers of its parent. At the root of the host they stay enabled after
// the run, because other groups may have begun to use them.
func enableControllers(dir string) error {
	above := filepath.Dir(dir)
	controllers, err := controllersOf(above)
	if err != nil {
		return err
	}
	for _, name := range controllers {
		if err := os.WriteFile(filepath.Join(above, "cgroup.subtree_control"), []byte("+"+name), 0); err != nil {
			return fmt.Errorf("cannot give the machines the controller %s: %w", name, err)
		}
	}
	return nil
}

// setCPU makes a group, and writes one of its files in the hierarchy that shares out the processor.
func setCPU(name, file, value string) error {
	if _, err := makeGroup(name); err != nil {
		return err
	}
	hierarchy := groups + "/cpu"
	if cgroupV2 {
		hierarchy = groups
	}
	return os.WriteFile(filepath.Join(hierarchy, name, file), []byte(value), 0)
}

// limitToOneCore gives a group 100 ms of processor time in each period, which is 100 ms long.
func limitToOneCore(name string) error {
	if cgroupV2 {
		return setCPU(name, "cpu.max", "100000")
	}
	return setCPU(name, "cpu.cfs_quota_us", "100000")
}

// preferThisRun gives the machines and this process, which is their mirror, 100 times the weight of other work on the host.
func preferThisRun() error {
	if err := setCPU(groupOfAll+"/harness", "cgroup.procs", "0"); err != nil {
		return err
	}
	if cgroupV2 {
		return setCPU(groupOfAll, "cpu.weight", "10000")
	}
	return setCPU(groupOfAll, "cpu.shares", "102400")
}

// killGroup kills the processes of a group until none is left.
func killGroup(name string) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		pids, err := membersOf(name)
		if err != nil || len(pids) == 0 {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("processes %v of %s do not die", pids, name)
		}
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have died just now
		}
		if err := thaw(name); err != nil {
			return err
		}
	}
}

// isGone reports whether an error comes from a group that went while it was looked at.
func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENODEV) }

// thaw lets frozen processes end. runc freezes a container to set it up, and may have been killed before it thawed
// the container. With cgroup v2 they end anyway.
func thaw(name string) error {
	if cgroupV2 {
		return nil
	}
	return filepath.WalkDir(filepath.Join(groups, "freezer", name), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "freezer.state" {
			err = os.WriteFile(path, []byte("THAWED"), 0)
		}
		if isGone(err) {
			return nil
		}
		return err
	})
}

// membersOf returns the living processes of a group and those below it. One hierarchy is enough, because every
// machine entered all of them at its start.
func membersOf(name string) ([]int, error) {
	hierarchy := groups + "/systemd"
	if cgroupV2 {
		hierarchy = groups
	}
	var pids []int
	err := filepath.WalkDir(filepath.Join(hierarchy, name), func(path string, d fs.DirEntry, err error) error {
		if isGone(err) {
			return nil
		}
		if err != nil || d.Name() != "cgroup.procs" {
			return err
		}
		text, err := os.ReadFile(path)
		for word := range strings.FieldsSeq(string(text)) {
			var pid int
			if _, err := fmt.Sscan(word, &pid); err == nil && pid > 0 && alive(pid) {
				pids = append(pids, pid)
			}
		}
		if isGone(err) {
			return nil
		}
		return err
	})
	return pids, err
}

// alive reports whether a process still runs, or is only an entry that its parent has not read yet.
func alive(pid int) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	return !strings.HasPrefix(rest, "Z") && !strings.HasPrefix(rest, "X")
}

// removeGroups removes a group and those below it from every hierarchy, when the last process in them has ended.
func removeGroups(name string) error {
	if err := killGroup(name); err != nil {
		return err
	}
	all, err := hierarchies()
	if err != nil {
		return err
	}
	for _, hierarchy := range all {
		var dirs []string
		err := filepath.WalkDir(filepath.Join(hierarchy, name), func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				dirs = append(dirs, path)
			}
			return nil
		})
		if err != nil {
			return err
		}
		for _, dir := range slices.Backward(dirs) {
			if err := removeGroup(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

func removeGroup(dir string) error {
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		err := os.Remove(dir)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("cannot remove the control group: %w", err)
		}
	}
}

// If the power is cut while runc sets up a container, the container is frozen. It still has to end with its machine.
func TestHost_Frozen(t *testing.T) {
	name := groupOfAll + "/frozen"
	members, err := makeGroup(name)
	must(t, err)
	sleep := exec.Command("sleep", "600")
	must(t, sleep.Start())
	for _, file := range members {
		must(t, os.WriteFile(file, fmt.Append(nil, sleep.Process.Pid), 0))
	}
	if cgroupV2 {
		must(t, os.WriteFile(filepath.Join(groups, name, "cgroup.freeze"), []byte("1"), 0))
	} else {
		must(t, os.WriteFile(filepath.Join(groups, "freezer", name, "freezer.state"), []byte("FROZEN"), 0))
	}
	must(t, killGroup(name))
	if alive(sleep.Process.Pid) {
		t.Fatal("the frozen process is still alive")
	}
	_ = sleep.Wait() // it was killed
	must(t, removeGroups(groupOfAll))
}

// restartOnce has the files of a machine that does nothing but note its controllers at each start, and restart once.
var restartOnce = map[string]string{
	"etc/cloud/cloud-init.disabled":     "",
	"etc/systemd/system/default.target": "[Unit]\nDefaultDependencies=no\nWants=note.service\n",
	"etc/systemd/system/note.service":   "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/bash /note.sh\n",
	"note.sh": `echo "start: $(cat /sys/fs/cgroup/cgroup.controllers)" >>/starts
if [ "$(wc -l </starts)" = 1 ]; then kill -s RTMIN+15 1; fi
`,
}

// A machine that restarts by itself comes back. With cgroup v2 it has the controllers that a kubelet needs at both
// starts. When its power is cut, none of its control groups is left.
func TestHost_Restart(t *testing.T) {
	folder := filepath.Join(runs, t.Name())
	for name, text := range restartOnce {
		file := filepath.Join(folder, "layer", name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte(text), 0o644))
	}
	var controllers []string
	if cgroupV2 {
		var err error
		controllers, err = controllersOf(groups)
		must(t, err)
	}
	t.Logf("cgroup v2: %t, with the controllers %v", cgroupV2, controllers)

	plain := system{layers: []string{folder + "/layer", plainRoot}}
	m := newMachine(t, plain, "host", t.TempDir(), filepath.Join(folder, "host"), filepath.Join(last, t.Name()))
	m.boot(t)
	var starts []byte
	for end := time.Now().Add(soon); strings.Count(string(starts), "\n") < 2; time.Sleep(100 * time.Millisecond) {
		if !m.running() || time.Now().After(end) {
			t.Fatalf("the machine has not started twice: %q; see %s", starts, m.kept)
		}
		starts, _ = os.ReadFile(m.path("starts")) // it is missing at first
	}
	want := strings.Repeat("start: "+strings.Join(controllers, " ")+"\n", 2)
	if string(starts) != want {
		t.Errorf("the machine has noted %q, not %q", starts, want)
	}

	m.cut(t)
	all, err := hierarchies()
	must(t, err)
	for _, hierarchy := range all {
		if _, err := os.Stat(filepath.Join(hierarchy, groupOfAll, m.name)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the machine's group is left in %s: %v", hierarchy, err)
		}
	}
}

// Specs allow cgroup v1 only on a host that has it, and only CentOS 7 is refused on a host with v2.
func TestHost_CgroupVersions(t *testing.T) {
	defer func(own bool) { cgroupV2 = own }(cgroupV2)
	for _, v2 := range []bool{false, true} {
		cgroupV2 = v2
		for _, name := range []string{debian, debian13, flatcar, "three-control-planes.yaml", "virtual-ip.yaml"} {
			allowsV1 := strings.Contains(encode(t, parse(t, readSpec(t, name))), "failCgroupV1: false")
			if allowsV1 == v2 {
				t.Errorf("%s with cgroup v2 %t: failCgroupV1 is set: %t", name, v2, allowsV1)
			}
		}
		for profile, s := range systems {
			err := s.checkHost()
			if (err != nil) != (v2 && profile == "centos7-docker") {
				t.Errorf("%s with cgroup v2 %t: %v", profile, v2, err)
			}
		}
	}
}
