package installer

import (
	"slices"
	"testing"

	"muster/internal/spec"
)

const testRootSize = 10 << 30

func withRootSize(j *Job) { j.RootSize = testRootSize }

// entryOf returns an entry of the disk's table: 1 is the ESP, 2 the seed, and 3 the data.
func entryOf(d *Disk, number int) []byte {
	return d.head[2*sectorSize+(number-1)*gptEntrySize:][:gptEntrySize]
}

// addPartition puts a partition of the user into the disk's table, from one sector to another.
func addPartition(d *Disk, first, last uint64) {
	copy(entryOf(d, 4), le.AppendUint64(le.AppendUint64([]byte(linuxTypeGUID+"0123456789abcdeF"), first), last))
}

// guardCase changes a job and the first disk of a report. Its outcome depends on a single condition.
type guardCase struct {
	name, disks string
	change      func(*Job, *Disk)
	want        string
}

func checkGuards(t *testing.T, setUp func(*Job), cases []guardCase) {
	t.Helper()
	for _, c := range cases {
		j, r := testJob(), parsed(t, c.disks)
		setUp(&j)
		if c.change != nil {
			c.change(&j, &r.Disks[0])
		}
		d := Decide(j, r)
		if got := outcome(d) + "\n" + string(d.ResponseBody()); !matches(got, c.want+"*") {
			t.Errorf("%s:\ngot  %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestWhichDataPartitionIsZeroed(t *testing.T) {
	for report, want := range map[string]bool{
		installed("sda", withRootSize): false,
		data("sda", "PMBR"):            false,
		disk("sda", "content data 1"):  false,
		data("sda", "ext4"):            true,
		disk("sda"):                    true,
	} {
		j, d := testJob(), parsed(t, report).Disks[0]
		withRootSize(&j)
		zeroed := slices.ContainsFunc(newImagePlan(j, d).pieces, func(p diskPiece) bool { return p.offset == testRootSize })
		if said := j.DescribeErasure(d); zeroed != want || (said == sdaText) != want {
			t.Errorf("a disk that %s: zeroed is %t, and gen says that it erases %s", d.describeContents(), zeroed, said)
		}
	}
}

func TestGuardsOfTheDataPartition(t *testing.T) {
	limited, whole := installed("sda", withRootSize), installed("sda", nil)
	const holdsData = "holds FS_LABEL_ENC a\nholds PART_ENTRY_NAME muster-data\n"
	const noRoom, mounted = "rootSize needs a usual GPT", "*is never written"
	eraseHeader := func(_ *Job, d *Disk) { clear(d.head[:2*sectorSize]) }
	mountsA := func(j *Job, _ *Disk) { j.Mounts = []string{"LABEL=a"} }
	entries := func(count uint32) func(*Job, *Disk) {
		return func(j *Job, _ *Disk) { le.PutUint32(j.Image.head[sectorSize+entryCountOffset:], count) }
	}
	cutOff := func(_ *Job, d *Disk) {
		copy(d.head, keepDataMarker)
		d.signature = ""
	}
	checkGuards(t, func(j *Job) {
		withRootSize(j)
		j.ReinstallID = "request"
		j.Disk = sdaByID
	}, []guardCase{
		{"only the backup table", whole, eraseHeader, "*is damaged, and may have had muster-data"},
		{"the kernel sees partitions", whole + "holds PART_ENTRY_UUID 1\n", eraseHeader, "erases"},
		{"4K sectors", whole + "sector 4096\n", eraseHeader, "*has sectors of 4096"},
		{"the entry is left", limited, eraseHeader, "erases"},
		{"it ends before its start", limited, func(_ *Job, d *Disk) { le.PutUint64(entryOf(d, 3)[40:], 1) }, "muster-data does not fit"},
		{"it reaches into the backup table", limited, func(_ *Job, d *Disk) {
			le.PutUint64(entryOf(d, 3)[40:], uint64(d.Size/sectorSize-gptBackupSectors))
		}, "muster-data does not fit"},
		{"damaged entries", whole, func(_ *Job, d *Disk) { clear(entryOf(d, 2)) }, "*is damaged, and may have had muster-data"},
		{"a partition after the seed", limited + "holds PART_ENTRY_UUID 1\n", func(_ *Job, d *Disk) {
			clear(entryOf(d, 3))
			addPartition(d, testRootSize/sectorSize, testRootSize/sectorSize+1)
		}, "only muster-data is kept, and partition 4"},
		{"a partition that reaches into it", limited, func(_ *Job, d *Disk) { addPartition(d, 8192, testRootSize/sectorSize) },
			"only muster-data is kept, and partition 4"},
		{"no seed", limited, func(_ *Job, d *Disk) { clear(entryOf(d, 2)) }, "erases"},
		{"an added partition without rootSize", limited, func(j *Job, d *Disk) {
			j.RootSize = 0
			copy(entryOf(d, 3)[56:], encodeUTF16("mine"))
		}, "erases"},
		{"the advice to erase", limited, func(j *Job, _ *Disk) {
			j.Node = "n2"
			j.ReinstallID = ""
		}, "*apart from its partition muster-data"},
		{"cut off", limited, cutOff, "writes"},
		{"cut off, and listed", limited, func(j *Job, d *Disk) {
			cutOff(j, d)
			j.Disk = "/dev/sdz"
		}, "*data that are kept"},
		{"the mark without data", whole, cutOff, "erases"},
		{"wiped, without the mark", limited + "signature \n", eraseHeader, "erases"},
		{"a mount on it", limited + holdsData + "holds PART_ENTRY_UUID 3\n", mountsA, "erases"},
		{"its UUID is missing", limited + holdsData, mountsA, mounted},
		{"something else follows it", limited + holdsData + "holds FS_TYPE xfs\n", mountsA, mounted},
		{"a mount of the first partition", limited + "holds PART_ENTRY_UUID 1\n",
			func(j *Job, _ *Disk) { j.Mounts = []string{"PARTUUID=1"} }, mounted},
		{"only blkid sees it", whole + holdsData + "holds PART_ENTRY_UUID 3\n", nil, "the partition table * cannot be read"},
		{"another disk has one", disk("sda") + data("sdb", "gpt") + holdsData, nil, "*the data partition of an earlier"},
		{"another disk has one, without rootSize", disk("sda") + data("sdb", "gpt") + holdsData,
			func(j *Job, _ *Disk) { j.RootSize = 0 }, "writes"},
		{"another disk has none", disk("sda") + data("sdb", "gpt"), nil, "writes"},
		{"a full table", disk("sda"), entries(2), noRoom},
		{"a huge table", disk("sda"), entries(1024), noRoom},
		{"no GPT", disk("sda"), func(j *Job, _ *Disk) { clear(j.Image.head) }, noRoom},
		{"entries elsewhere", disk("sda"), func(j *Job, _ *Disk) { j.Image.head[sectorSize+entriesLBAOffset] = 64 }, noRoom},
	})
}

func TestGuardsOfAReinstall(t *testing.T) {
	const port, unproven, none = "/dev/disk/by-path/pci-1", "*nothing shows that it is the system disk", "the selectors leave no"
	remains := data("sda", "gpt", "holds FS_LABEL_ENC cidata", "link "+port)
	other := remains + "serial other\n"
	all := func(changes ...func(*Job, *Disk)) func(*Job, *Disk) {
		return func(j *Job, d *Disk) {
			for _, change := range changes {
				change(j, d)
			}
		}
	}
	begun := func(j *Job, _ *Disk) {
		j.Installed = false
		j.InstallStarted = true
	}
	byPort := func(j *Job, _ *Disk) { j.Disk = port }
	selected := func(j *Job, _ *Disk) { j.Selector = &spec.DiskMatcher{MaxSize: 1 << 40} }
	checkGuards(t, func(j *Job) {
		j.ReinstallID = "request"
		j.Installed = true
		j.KnownDisk = sdaIdentity
	}, []guardCase{
		{"another machine's system", other, nil, unproven},
		{"another disk in the port", other, all(byPort, begun), unproven},
		{"only offered before", other, all(byPort, func(j *Job, _ *Disk) { j.Installed = false }), "erases"},
		{"the node's GUID, and the user's partitions", installed("sda", nil), func(_ *Job, d *Disk) {
			clear(d.head[2*sectorSize:])
			addPartition(d, 2048, 4095)
		}, unproven},
		{"no disk was recorded", other, all(byPort, func(j *Job, _ *Disk) { j.KnownDisk = DiskIdentity{} }), "erases"},
		{"it has no other name", other, all(byPort, func(_ *Job, d *Disk) { d.Links = []string{port} }), "erases"},
		{"its serial is not unique", other + data("sdb", "xfs", "serial other"), byPort, "erases"},
		{"named by its ID", other, func(j *Job, _ *Disk) { j.Disk = sdaByID }, "erases"},
		{"selected and installed", remains, selected, "erases"},
		{"selected and begun", remains, all(selected, begun), "erases"},
		{"selected, and only offered", remains, all(selected, func(j *Job, _ *Disk) { j.Installed = false }), none},
		{"selected, and another's", other, selected, none},
		{"selected, and a data disk now", data("sda", "xfs"), selected, none},
		{"selected and mounted", remains, all(selected, func(j *Job, _ *Disk) { j.Mounts = []string{sdaByID} }), "*the spec names it"},
		{"its system is on a stick", installed("sda", nil) + "removable yes\n", nil, "no fixed disk"},
		{"begun, without a request", remains, all(begun, func(j *Job, _ *Disk) { j.ReinstallID = "" }),
			"*=> gen serve -reinstall n1 erases"},
		{"a rival in a SAN", disk("sdb") + remains + "shared yes\n", nil, "*take it out, or remove"},
		{"two systems", remains + data("sdb", "gpt", "holds FS_LABEL_ENC cidata"), nil, "*take it out, or remove"},
		{"a rival with only the node's GUID", installed("sda", nil) + disk("sdb"), func(j *Job, d *Disk) {
			clear(d.head[2*sectorSize:])
			j.Disk = "/dev/sdb"
		}, "*has an earlier installation"},
	})
}

func TestGuardsOfMounts(t *testing.T) {
	const offered, mounted, hidden = "*=> gen serve -reinstall n1 erases", "*is never written", "*which may be on it"
	mounts := func(device string) func(*Job, *Disk) { return func(j *Job, _ *Disk) { j.Mounts = []string{device} } }
	used, lvm := data("sda", "xfs", "holds FS_LABEL_ENC tank"), data("sda", "LVM2_member")
	checkGuards(t, func(j *Job) { j.Disk = "/dev/sda" }, []guardCase{
		{"a name like a partition's", disk("sda", "link /dev/disk/by-id/a-part1"), mounts("/dev/disk/by-id/a-part1"), mounted},
		{"a serial after a dash", disk("sda"), mounts("/dev/disk/by-id/google-sda1"), mounted},
		{"no serial", disk("sda", "serial "), mounts("/dev/disk/by-id/a_"), "writes"},
		{"a serial in another path", disk("sda"), mounts("/srv/a_sda1"), "writes"},
		{"a serial in another disk's name", disk("sda") + disk("sdb", "link /dev/disk/by-id/a_sda1"), mounts("ID=a_sda1"), "writes"},
		{"a label that is no pool", used, mounts("tank/a"), offered},
		{"a kernel's name that exists", used + disk("sdb"), mounts("/dev/sdb"), offered},
		{"several signatures", data("sda", "several signatures"), mounts("LABEL=a"), hidden},
		{"one of two members, by a kernel's name", lvm + data("sdb", "LVM2_member"), mounts("LABEL=a"), hidden},
		{"a selector's volume is not in LVM", lvm, mounts("PARTLABEL=muster-disk-a"), offered},
		{"but may be unreadable", disk("sda", "content unreadable 0"), mounts("PARTLABEL=muster-disk-a"), hidden},
		{"a marked disk hides nothing", disk("sda", "content unreadable 9", headLine(inProgressMarker)), mounts("LABEL=a"), "writes"},
	})
}

func TestGuardsOfNotes(t *testing.T) {
	noted := func(text string) func(*Job, *Disk) { return func(_ *Job, d *Disk) { d.handoverNote = []byte(text) } }
	used := disk("sda", "content data 0")
	const kept = "*is not blank"
	checkGuards(t, func(j *Job) {
		*j = withOwnInstaller(*j)
		j.InstallStarted = true
	}, []guardCase{
		{"cut off by the first release", used, noted("begun k8s n1"), "writes*\ninstall\n"},
		{"finished", used, noted("written k8s n1"), kept},
		{"another node", used, noted("begun k8s n2"), kept},
		{"a later release", used, noted("begun k8s n1 0123"), kept},
		{"other partitions since", data("sda", "gpt"), noted("begun k8s n1"), kept},
	})
}
