//go:build consumers

package templates

import (
	"fmt"
	"testing"
)

// newRunningRack has the commands plan, which prints a plan for MOUNTS, and job, which runs that plan as gen apply does.
func newRunningRack(t *testing.T, conf string) *rack {
	r := newRack(t, 0, "healthy() { :; }\n"+conf)
	job, err := ApplyScript("apt")
	must(t, err)
	r.write("apply.sh", string(job), 0o644)
	r.write("calls.sh", string(ApplyCalls())+string(PlanMountsScript())+"plan_mounts", 0o644)
	r.write("usr/bin/plan", "#!/bin/bash\nbash /calls.sh | cut -d' ' -f1 | base64 -d | tee /plan", 0o755)
	r.write("usr/bin/job", `#!/bin/bash
mkdir -p /run/muster /var/lib/muster/apply/job; cd /var/lib/muster/apply
echo 'steps=(apply_mounts); mapfile -t mount_plan </plan' >job/job.conf
cp /etc/muster/node.conf job; echo running >state; : >/run/muster/apply.go
bash /apply.sh run; echo "job: $(<state)"`, 0o755)
	return r
}

func TestJobTakesOnlyThePlannedDisk(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, "")
	planned := r.add("ln -sfn $PWD /planned")
	r.want("plan; echo 2 >/planned/diskseq; job", "so nothing was formatted")
	r.want("plan; mkdir /srv/a; touch /srv/a/.x; job; rm /srv/a/.x", "the directory has files")
	r.want("mkdir /volumeDevices; touch /volumeDevices/a; mount --bind /dev/sda /volumeDevices/a; plan", "is a Kubernetes volume")
	r.add("")
	r.want("plan", "2 blank disks match its diskSelector: narrow the selector")
	r.want("plan", "of these:\n  /dev/sda (size: 4M, transport: scsi, rotational: false, model: \"DATA SSD\", serial: none)\n  /dev/sdb (")
	r.disks[1].more = "ln -sfn $PWD /late; echo 0 >size"
	r.want("plan; echo 8192 >/late/size; job; mountpoint /srv/a", "job: done\n/srv/a is a mountpoint", planned)
	r.want("plan", "/etc/fstab already has a line")
}

func TestRolledBackMountKeepsItsData(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, `replaced_mounts=(/srv/a)
mount() { command mount "$@"; echo "written $CUT" >>/srv/a/file; cut_at mounted; }`)
	r.write("etc/fstab", "# /srv/a\nUUID=dead /srv/a ext4 nofail 0 2\nUUID=1 / ext4 defaults 0 1", 0o644)
	d := r.add("")
	r.want("plan; CUT=mounted job; ls /srv/a; cat /etc/fstab", "job: undone mounts\n# /srv/a\nUUID=dead /srv/a", d)
	r.want("plan | grep ' mount ' && job; head -n 2 /etc/fstab; cat /srv/a/file",
		"# /srv/a\nUUID=1 / ext4 defaults 0 1\nwritten mounted", d)
}

func TestJobFormatsOnlyAnUnusedDevice(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, "MOUNTS=('/dev/sda /srv/a ext4 nofail 0 2') MOUNTS_SELECTED=() MOUNTS_FORMAT=(${FORMAT-/dev/sda})")
	r.want("plan", "/dev/sda does not exist")
	d := r.add("")
	r.want("FORMAT= plan", "has no file system")
	r.want("plan; job; plan", "job: done\n/srv/a refuse - - something else is mounted", d)
	r.want(newSystem+"plan", "/srv/a mount /dev/sda")
	shell(t, `dd if=/dev/zero of="$0" bs=4k count=1 conv=fsync status=none`, d.loop)
	r.want("plan", "refuse - - /dev/sda has data behind an erased first block")
	shell(t, `mkswap "$0"`, d.loop)
	r.want("plan", "refuse - - /dev/sda has a partition table or a volume")
}

func TestPlanChecksAnExistingFileSystem(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, `replaced_mounts=(/srv/a)
if [[ ${DEVICE-} ]]; then MOUNTS=("$DEVICE /srv/a ext4 nofail 0 2") MOUNTS_SELECTED=(); fi
MOUNTS=("${MOUNTS[@]/ext4/${TYPE:-ext4}}")`)
	d := r.add("")
	r.want("plan; job", "job: done", d)
	r.want("plan", "/srv/a mount /dev/sda")
	r.want("TYPE=xfs plan", "refuse - - /dev/sda1 has ext4, but fsType is xfs")
	r.want("echo newer-disk >/var/lib/muster/muster-disk-a; plan", "/srv/a switch /dev/sda")
	shell(t, `wipefs -aq "$0" && mkfs.ext4 -qF "$0"`, d.loop)
	r.want("DEVICE=/dev/sda TYPE=xfs plan", "refuse - - /dev/sda has ext4, but fsType is xfs")
	r.want("DEVICE=/dev/sda TYPE=auto plan", "/srv/a mount /dev/sda")
}

const deviceConf = "MOUNTS=('/dev/sda /srv/a ext4 nofail 0 2') MOUNTS_SELECTED=() MOUNTS_FORMAT=(/dev/sda)\n"

// container returns commands that start a process named sleep in its own mount namespace, after it has run others there.
// stopContainer ends it.
func container(commands string) string {
	return fmt.Sprintf(`rm -f /started
unshare -m --propagation private bash -ec '%s; touch /started; exec /bin/sleep 200' & container=$!
until [[ -e /started && $(</proc/$container/comm) == sleep ]]; do /bin/sleep 0.1; done; `, commands)
}

const stopContainer = "; kill $container; wait $container; "

func TestDeviceInUseIsNotMountedAgain(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, deviceConf)
	d := r.add("")
	d.more = "touch holders/dm-3"
	r.want("plan", "refuse - - /dev/sda is in use (the device dm-3 is built on it)")
	shell(t, `mkfs.ext4 -qF "$0"`, d.loop)
	r.want("plan", "refuse - - /dev/sda is in use (the device dm-3 is built on it)")
	d.more = ""
	r.want("mkdir -p /sys/fs/ext4/sda; plan", "refuse - - /dev/sda is in use (the kernel still has its file system open")
	r.want("mkdir /volume; mount /dev/sda /volume; plan; umount /volume", "is in use (the host has mounted it at /volume)", d)
	r.want(container("mount /dev/sda /volume")+"plan"+stopContainer+":", "refuse - - /dev/sda is in use (sleep (PID ", d)
	r.want("plan; "+container("mount /dev/sda /volume")+"job"+stopContainer+":", "job: undone mounts", d)
	r.want(container(":")+"plan; job"+stopContainer+":", "job: done", d)
}

func TestSelectedDiskInUseIsNotMountedAgain(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, "replaced_mounts=(/srv/a)")
	d := r.add("")
	r.want("plan; job; mkdir /data; "+container("mount --bind /srv/a /data; umount /srv/a")+"umount /srv/a; plan"+stopContainer+"plan",
		"has mounted it at /data): stop the pods and processes that use it, including those of DaemonSets, and unmount it\n/srv/a mount", d)
}

func TestFileSystemInUseIsNotReplaced(t *testing.T) {
	t.Parallel()
	const elsewhere = "mount --bind /srv/a /data; umount /srv/a"
	for name, test := range map[string]struct{ fstab, applied, mount, container string }{
		"by /etc/fstab":       {fstab: "/dev/old", mount: "/dev/old", container: elsewhere},
		"by the applied spec": {applied: "/dev/old", mount: "/dev/old", container: elsewhere},
		"without a name":      {fstab: "/dev/gone", mount: "-t tmpfs old", container: ":"},
		"a bind mount":        {fstab: "/bulk/old", mount: "--bind /bulk/old", container: elsewhere},
		"a share":             {fstab: "nas:/old", mount: "-t tmpfs nas:/old", container: elsewhere},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRunningRack(t, "MOUNTS=('/dev/new /srv/a ext4 nofail 0 2') MOUNTS_SELECTED=() MOUNTS_FORMAT=(/dev/new)\n"+
				"replaced_mounts=(/srv/a) replaced_sources=("+test.applied+")")
			if test.fstab != "" {
				r.write("etc/fstab", test.fstab+" /srv/a auto nofail 0 0\n", 0o644)
			}
			old := r.add("ln -s $disk /dev/old")
			shell(t, `mkfs.ext4 -qF "$0"`, old.loop)
			blank := r.add("ln -s $disk /dev/new")
			inUse := "mkdir -p /srv/a /data /bulk/old; mount " + test.mount + " /srv/a; " + container(test.container) + "umount /srv/a; "
			r.want(inUse+"plan"+stopContainer+":", "/srv/a refuse - - its old file system is still in use (sleep (PID ", old)
			r.want(inUse+":"+stopContainer+"plan; job", "job: done", old, blank)
		})
	}
}

// A pod has the empty mount point after its disk has failed, and another one has an unrelated volume at the same path.
func TestOtherMountsAreNoUsers(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, deviceConf+"replaced_mounts=(/srv/a) replaced_sources=(/dev/gone)")
	d := r.add("")
	r.want("mkdir -p /srv/a /data /volume; mount -t tmpfs volume /volume; "+
		container("mount --bind /srv/a /data; mount --bind /volume /srv/a")+"plan; job"+stopContainer+":", "job: done", d)
}

func TestUnreadableMountPointIsNotEmpty(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, deviceConf+"ls() { return 2; }")
	r.add("")
	r.want("mkdir /srv/a; plan", "/srv/a refuse - - the directory has files, which the mount would hide, or cannot be read")
}

func TestPlanNeedsMkfs(t *testing.T) {
	t.Parallel()
	r := newRunningRack(t, deviceConf+`MOUNTS=("${MOUNTS[@]/ext4/otherfs}") packages=(${PACKAGE-})`)
	r.add("")
	r.want("plan", "refuse - - mkfs.otherfs is not installed")
	r.want("PACKAGE=otherfs-tools plan", "/srv/a format /dev/sda")
}

func TestOnlyAnInterruptedFormatIsResumed(t *testing.T) {
	t.Parallel()
	const damaged = "has data behind an erased first block"
	r := newRunningRack(t, deviceConf+`mkfs.ext4() {
  command mkfs.ext4 "$@"; dd if=/dev/zero of=/dev/sda bs=4k count=1 conv=fsync status=none
  if [[ ${CUT-} ]]; then commit job/interrupted; fi
  return 1
}`)
	d := r.add("")
	r.write("var/lib/muster/formatting", "/dev/sda\n", 0o644)
	r.want("plan; job; plan", damaged, d)
	shell(t, `dd if=/dev/zero of="$0" bs=1M count=4 conv=fsync status=none`, d.loop)
	r.want("plan; CUT=yes job; plan", "job: undone mounts\n/srv/a format /dev/sda", d)
	r.write("keep.sh", string(ApplyCalls())+"echo | save_record 1", 0o644)
	r.want("bash /keep.sh; plan", damaged)
}
