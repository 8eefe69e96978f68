package installer

import (
	"encoding/base64"
	"strings"
	"testing"
)

const sdaText, sdaByID = "/dev/sda (M, serial sda1, 20 GiB)", "/dev/disk/by-id/ata-M_sda1"

var sdaIdentity = DiskIdentity{"sda1", 20 << 30}

// data returns the lines of a disk with a signature.
func data(name, signature string, more ...string) string {
	return disk(name, append([]string{"signature " + signature, "content data 0", "holds FS_TYPE " + signature}, more...)...)
}

// withOwnInstaller makes a job one of a system such as Fedora CoreOS.
func withOwnInstaller(j Job) Job {
	j.Image, j.Seed = nil, nil
	j.Labels = []string{"boot", "root"}
	return j
}

// decideForAll checks the outcome for a system with cloud-init, and for one with its own installer.
func decideForAll(t *testing.T, job Job, report, want string) {
	t.Helper()
	job.Cluster, job.Node = "k8s", "n1"
	job.Image, job.Seed = testImage(), testJob().Seed
	job.Image.fileSystemTags = []string{"LABEL=root"}
	for kind, j := range map[string]Job{"cloud-init": job, "own installer": withOwnInstaller(job)} {
		if got := outcome(Decide(j, parsed(t, report))); !matches(got, want) {
			t.Errorf("%s:\ngot  %s\nwant %s", kind, got, want)
		}
	}
}

func TestReinstallNeedsProof(t *testing.T) {
	const unproven = "*nothing shows that it is the system disk of n1 => connect a blank disk; or, only if *, write disk: " +
		sdaByID + " and *"
	ceph, dead := data("sda", "ceph_bluestore"), DiskIdentity{"dead", 20 << 30}
	remains, again := data("sda", "gpt", "holds FS_LABEL_ENC root"), Job{Installed: true, KnownDisk: sdaIdentity, ReinstallID: "r"}
	const port = "/dev/disk/by-path/pci-0000:00:1f.2-ata-1"
	inPort := data("sda", "xfs", "link "+port)
	without := func(partitions ...int) string {
		head := parsed(t, installed("sda", nil)).Disks[0].head
		for _, n := range partitions {
			clear(head[2*sectorSize+n*gptEntrySize:][:gptEntrySize])
		}
		return data("sda", "gpt", headLine(head), "holds FS_TYPE xfs")
	}
	for _, c := range []struct {
		name, report string
		job          Job
		want         string
	}{
		{"the system disk has died", ceph, Job{Installed: true, KnownDisk: dead, ReinstallID: "r"}, unproven},
		{"a record without a serial", ceph, Job{Installed: true, ReinstallID: "r"}, unproven},
		{"no record", ceph, Job{ReinstallID: "r"}, unproven},
		{"it has died while it was written", ceph, Job{InstallStarted: true, KnownDisk: dead}, unproven},
		{"the data disk has got its name", ceph, Job{Disk: "/dev/sda", KnownDisk: dead, ReinstallID: "r"}, unproven},
		{"a counter below /dev/disk", data("sda", "xfs", "link /dev/disk/by-diskseq/1"),
			Job{Disk: "/dev/disk/by-diskseq/1", ReinstallID: "r"}, unproven},
		{"another namespace with the same serial", ceph, Job{KnownDisk: DiskIdentity{"sda1", 30 << 30}, ReinstallID: "r"}, unproven},
		{"two disks with one serial", ceph + data("sdb", "xfs", "serial sda1"),
			Job{Disk: "/dev/sda", KnownDisk: sdaIdentity, ReinstallID: "r"}, unproven},
		{"no serial", data("sda", "xfs", "serial "), Job{ReinstallID: "r"}, unproven},
		{"no serial, so nothing is offered", data("sda", "xfs", "serial "), Job{}, unproven},
		{"no name at all", "disk /dev/xvda\nsize 21474836480\nsector 512\ncontent data 0\n", Job{}, "*fill it with zeros*"},
		{"a mount by the kernel's name", data("sda", "xfs") + data("sdb", "gpt"),
			Job{Mounts: []string{"/dev/sdb"}, ReinstallID: "r"}, unproven},
		{"the disk of a mount has moved up, so nothing is offered", data("sda", "xfs"), Job{Mounts: []string{"/dev/sdb1"}}, unproven},
		{"the known disk", ceph, Job{KnownDisk: sdaIdentity, ReinstallID: "r"}, "erases /dev/sda"},
		{"the known disk, without a request", ceph, Job{KnownDisk: sdaIdentity}, "* => gen serve -reinstall n1 erases " + sdaText},
		{"the system disk has another GUID", remains, again, "erases /dev/sda"},
		{"the system disk has become a data disk", ceph, again, unproven},
		{"it has data without a signature", disk("sda", "content data 0"), again, unproven},
		{"it has data since it was begun", ceph, Job{InstallStarted: true, KnownDisk: sdaIdentity, ReinstallID: "r"}, unproven},
		{"its partitions were replaced", without(0, 1), again, unproven},
		{"only its seed was removed", without(1), again, "erases /dev/sda"},
		{"named by its port", inPort, Job{Disk: port, Installed: true, KnownDisk: sdaIdentity, ReinstallID: "r"}, "erases /dev/sda"},
		{"another disk is in that port", inPort, Job{Disk: port, Installed: true, KnownDisk: dead, ReinstallID: "r"}, unproven},
		{"named by its ID", ceph, Job{Disk: sdaByID, KnownDisk: dead, ReinstallID: "r"}, "erases /dev/sda"},
		{"a new disk", ceph + disk("sdb"), Job{Installed: true, KnownDisk: dead, ReinstallID: "r"}, "writes /dev/sdb"},

		{"advice, and only the data disk is left", ceph, Job{Installed: true, KnownDisk: dead}, "n1 was installed" + unproven},
		{"advice for a new disk", disk("sda"), Job{Installed: true}, "* => gen serve -reinstall n1 installs it again on " + sdaText + "*"},
		{"advice for the known disk", remains, Job{Installed: true, KnownDisk: sdaIdentity},
			"* => gen serve -reinstall n1 erases " + sdaText},
		{"advice for a disk that has data now", ceph, Job{Installed: true, KnownDisk: sdaIdentity}, unproven},
		{"advice without a disk", "", Job{Installed: true}, "n1 was installed*finds no disk => connect one*"},
	} {
		t.Run(c.name, func(t *testing.T) { decideForAll(t, c.job, c.report, c.want) })
	}
}

// Only the advice for a node that never had a disk makes one known.
func TestWhatIsOffered(t *testing.T) {
	for _, c := range []struct {
		job  Job
		want bool
	}{{Job{}, true}, {Job{Installed: true}, false}, {Job{InstallStarted: true}, false}, {Job{ReinstallID: "r"}, false}} {
		d := Decide(withOwnInstaller(c.job), parsed(t, data("sda", "ext4")))
		if d.SuggestsErase != c.want || (d.SuggestsErase && d.Disk.Identity() != sdaIdentity) {
			t.Errorf("%+v: offered is %t, for %s", c.job, d.SuggestsErase, d.Disk)
		}
	}
}

func TestDiskOfAMountIsNeverWritten(t *testing.T) {
	const path = "/dev/disk/by-path/pci-0000:00:1f.2-ata-1"
	sda := data("sda", "gpt", "link "+path, "link /dev/disk/by-id/ata-My-partner", `holds FS_LABEL_ENC my\x20data`,
		"holds FS_UUID_ENC 0a1b-2C3D", "holds PART_ENTRY_NAME store", "holds PART_ENTRY_UUID 1234abcd-01",
		"holds FS_TYPE zfs_member", "holds FS_LABEL_ENC tank")
	for _, mount := range []string{
		"/dev/sda", "/dev/sda2", "/dev//sda", sdaByID, sdaByID + "-part12", "ID=ata-M_sda1", "/dev/disk/by-id/ata-My-partner",
		"/dev/disk/by-id/scsi-SATA_M_sda1-part1", path, path + "-part1", path + "-part/by-partnum/1",
		`LABEL=my\040data`, `LABEL="my\040data"`, `/dev/disk/by-label/my\x20data`, "UUID=0A1B-2c3d", "/dev/disk/by-uuid/0a1b-2C3D",
		"PARTLABEL=store", "/dev/disk/by-partlabel/store", "PARTUUID=1234abcd-01", "/dev/disk/by-partuuid/1234abcd-01", "tank/media",
	} {
		t.Run(mount, func(t *testing.T) {
			j := Job{Mounts: []string{"nas:/media", mount}, KnownDisk: sdaIdentity, ReinstallID: "r"}
			decideForAll(t, j, sda, "the spec mounts every disk: *")
			decideForAll(t, j, sda+disk("sdb"), "writes /dev/sdb")
			for _, j.Disk = range []string{"/dev/sda", sdaByID} {
				decideForAll(t, j, sda, sdaText+" is never written, because the spec mounts it as "+mount+" => *")
			}
		})
	}
	for _, mount := range []string{"/dev/sdaa", "/dev/sdb1", "LABEL=other", "/dev/disk/by-id/ata-M_xsda1", "nas:/sda", "/srv/sda"} {
		decideForAll(t, Job{Mounts: []string{mount}, Disk: sdaByID, ReinstallID: "r"}, sda, "erases /dev/sda")
	}
	decideForAll(t, Job{Mounts: []string{"/dev/nvme0n1p2"}}, disk("nvme0n1")+disk("nvme0n12"), "writes /dev/nvme0n12")
	decideForAll(t, Job{Mounts: []string{"/dev/nvme0n12"}}, disk("nvme0n1")+disk("nvme0n12"), "writes /dev/nvme0n1")
	decideForAll(t, Job{Mounts: []string{sdaByID}, Disk: "/dev/sda"}, disk("sda")+disk("sdb"), "*is never written*")
	decideForAll(t, Job{Mounts: []string{"/dev/sda"}, ReinstallID: "r"}, installed("sda", nil)+disk("sdb"), "*is never written*")
}

func TestMountThatTheInstallerCannotSee(t *testing.T) {
	for _, mount := range []string{"/dev/mapper/vg-data", "/dev/vg/data", "/dev/md0", "/dev/disk/by-id/dm-name-data", "LABEL=inside"} {
		j := Job{Mounts: []string{mount}, Disk: sdaByID, ReinstallID: "r"}
		for _, sda := range []string{data("sda", "LVM2_member"), data("sda", "gpt", "holds FS_TYPE crypto_LUKS"),
			data("sda", "linux_raid_member"), disk("sda", "content unreadable 0")} {
			decideForAll(t, j, sda, "*because the spec mounts "+mount+", which may be on it*")
			decideForAll(t, j, sda+data("sdb", "LVM2_member"), "erases /dev/sda")
		}
		decideForAll(t, j, data("sda", "ext4"), "erases /dev/sda")
	}
	j := Job{Mounts: []string{"LABEL=data", "/dev/disk/by-id/ata-gone", "/dev/sdc"}, Disk: sdaByID, ReinstallID: "r"}
	decideForAll(t, j, data("sda", "LVM2_member")+data("sdb", "ext4", "holds FS_LABEL_ENC data"), "erases /dev/sda")
}

func TestNoSecondSystemInAMachine(t *testing.T) {
	const erase, takeOut = " => take it out, or write disk: /dev/disk/by-id/ata-M_sdb1 and erase *", " => take it out, or remove *"
	// Each build of an image has other partition GUIDs.
	strangers := func(name string) string {
		return installed(name, func(j *Job) { j.Cluster = "last year's"; j.Image.head[2*sectorSize+16]++ })
	}
	root := data("sdb", "gpt", "holds FS_LABEL_ENC root")
	for _, c := range []struct {
		name, others string
		job          Job
		want         string
	}{
		{"another cluster's", strangers("sdb"), Job{}, "/dev/sdb * (cidata), *" + erase},
		{"a seed in capitals", data("sdb", "vfat", "holds FS_LABEL_ENC CIDATA"), Job{}, "* (cidata), *" + erase},
		{"a seed on a stick", data("sdb", "iso9660", "holds FS_LABEL_ENC cidata", "removable yes"), Job{}, "*" + takeOut},
		{"a label of the system", root, Job{}, "* has a file system with LABEL=root, *" + erase},
		{"on the disk of a mount", root, Job{Mounts: []string{"/dev/sdb1"}}, "*" + takeOut},
		{"two of them", root + strangers("sdc"), Job{}, "*" + takeOut},
		{"another label", data("sdb", "gpt", "holds FS_LABEL_ENC roots"), Job{}, "writes /dev/sda"},
		{"on the disk that is erased", root, Job{Disk: "/dev/disk/by-id/ata-M_sdb1", ReinstallID: "r"}, "erases /dev/sdb"},
	} {
		t.Run(c.name, func(t *testing.T) { decideForAll(t, c.job, disk("sda")+c.others, c.want) })
	}
}

func TestNotesOfOwnInstallers(t *testing.T) {
	note := func(text string) string {
		return "note " + base64.StdEncoding.EncodeToString(padToMultiple([]byte(text), sectorSize))
	}
	system := func(text string) string { return data("sda", "gpt", "holds FS_LABEL_ENC boot", note(text)) }
	request := Job{ReinstallID: "r"}.requestID()
	cut := disk("sda", "content data 1", note("begun k8s n1"))
	for _, c := range []struct {
		name, report string
		job          Job
		want         string
	}{
		{"written and not reported", system("begun k8s n1 " + request), Job{ReinstallID: "r"}, "finished /dev/sda"},
		{"another request", system("begun k8s n1 "+request) + disk("sdb"), Job{ReinstallID: "s"}, "erases /dev/sda"},
		{"another node", system("begun k8s n2 " + request), Job{ReinstallID: "r"}, "*nothing shows*"},
		{"another cluster", system("begun k9s n1 " + request), Job{}, "*is not blank*"},
		{"a file system since", data("sda", "ext4", "holds FS_LABEL_ENC root", note("begun k8s n1")), Job{InstallStarted: true},
			"*is not blank*"},
		{"partitions with data since", data("sda", "gpt", note("written k8s n1")), Job{ReinstallID: "r"}, "*nothing shows*"},
		{"too small", disk("sda", "size 104857600"), Job{}, "*too small*"},

		{"the first release has written it", system("written k8s n1"), Job{Installed: true}, "finished /dev/sda"},
		{"and it is reinstalled", system("written k8s n1") + data("sdb", "xfs"), Job{Installed: true, ReinstallID: "r"}, "erases /dev/sda"},
		{"the first release was cut off", cut, Job{InstallStarted: true}, "writes /dev/sda"},
		{"and the record has gone on", cut, Job{}, "*is not blank*"},
		{"and another disk was begun since", cut, Job{InstallStarted: true, KnownDisk: DiskIdentity{"other", 1}}, "*is not blank*"},
	} {
		c.job.Cluster, c.job.Node = "k8s", "n1"
		if got := outcome(Decide(withOwnInstaller(c.job), parsed(t, c.report))); !matches(got, c.want) {
			t.Errorf("%s:\ngot  %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestSeedIDIsTheSameForEveryRequest(t *testing.T) {
	for _, request := range []string{"", "r"} {
		d := parsed(t, installed("sda", func(j *Job) { j.ReinstallID = request })).Disks[0]
		seed := parsePartitions(d.head)[1]
		if got := formatGUID([]byte(seed.guid)); got != SeedID("k8s", "n1") || strings.Count(got, "-") != 4 {
			t.Errorf("with the request %q the seed is %s", request, got)
		}
	}
}

func TestKnownDiskOfAProfileWithoutLabels(t *testing.T) {
	j := Job{Node: "n1", Installed: true, KnownDisk: sdaIdentity, ReinstallID: "r"}
	for signature, want := range map[string]string{"gpt": "erases /dev/sda", "xfs": "*nothing shows*"} {
		if got := outcome(Decide(j, parsed(t, data("sda", signature)))); !matches(got, want) {
			t.Errorf("with %s: %s", signature, got)
		}
	}
}
