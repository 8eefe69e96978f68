//go:build consumers

package templates

import "testing"

// newRunningRack has the commands plan, which prints a plan for MOUNTS, and job, which runs that plan as gen apply does.
func newRunningRack(t *testing.T, conf string) *rack {
	r := newRack(t, 0, "healthy() { :; }\n"+conf)
	job, err := ApplyScript("apt")
	must(t, err)
	r.write("apply.sh", string(job), 0o644)
	r.write("calls.sh", string(ApplyCalls())+string(MountCalls())+"plan_mounts", 0o644)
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
	r.want("plan", "match is 2")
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
