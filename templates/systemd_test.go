//go:build consumers

package templates

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// underSystemd boots the machine with its real systemd, in a container without stand-ins. It runs the script there and
// returns the script's output.
func (m *machine) underSystemd(script string) string {
	m.t.Helper()
	must(m.t, os.RemoveAll(m.path("usr/local/sbin")))
	m.write("script", script, 0o644)
	m.write("etc/systemd/system/script.service", `[Unit]
Requires=basic.target
After=basic.target
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
Type=oneshot
ExecStart=/bin/bash /script
StandardOutput=file:/output
StandardError=file:/output
`, 0o644)
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	group := "muster-" + filepath.Base(m.base)
	defer removeGroups(m.t, group)
	host := exec.CommandContext(ctx, "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "/bin/sh", "-ec",
		hostScript, "host", chrootFolder(m.t), group)
	host.Dir = m.base
	host.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the machine is killed if the thread that started it ends, and other tests end the threads that they lock
	defer runtime.UnlockOSThread()
	if out, err := host.CombinedOutput(); err != nil {
		m.t.Fatalf("systemd-nspawn: %v\n%s", err, out)
	}
	return m.read("output")
}

// hostScript mounts the machine's disk, and then becomes systemd-nspawn. That needs a control group of its own, in
// each hierarchy of version 1 or in the one of version 2. A new cpuset gets processors first, because processes cannot
// enter an empty one.
const hostScript = `
mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" merged
hierarchies=/sys/fs/cgroup
[ -e $hierarchies/cgroup.procs ] || hierarchies=$(dirname $hierarchies/*/cgroup.procs)
for hierarchy in $hierarchies; do
  mkdir "$hierarchy/$2"
  for file in cpuset.cpus cpuset.mems; do
    [ ! -e "$hierarchy/$file" ] || cat "$hierarchy/$file" >"$hierarchy/$2/$file"
  done
  echo $$ >"$hierarchy/$2/cgroup.procs"
done
exec systemd-nspawn --quiet --directory="$PWD/merged" --machine="$2" --register=no --keep-unit --boot --console=pipe --private-network \
  --resolv-conf=off --timezone=off --link-journal=no systemd.unit=script.service
`

// removeGroups removes a control group and those below it. It tries again while processes are still ending.
func removeGroups(t *testing.T, group string) {
	t.Helper()
	var out []byte
	for range 100 {
		var err error
		if out, err = exec.Command("find", "/sys/fs/cgroup", "-depth", "-type", "d", "-path", "*/"+group+"*",
			"-delete").CombinedOutput(); err == nil {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Errorf("control groups are left over: %s", out)
}
