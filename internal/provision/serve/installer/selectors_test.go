package installer

import (
	"strings"
	"testing"

	"muster/internal/spec"
)

func TestSelectors(t *testing.T) {
	const (
		sata = `kind transport: sata, rotational: true, model: "M"`
		nvme = `kind transport: nvme, rotational: false, model: "M"`
		used = "signature ext4\ncontent data 0"
		kept = "signature gpt\ncontent data 0\nholds PART_ENTRY_NAME muster-disk-a"
		none = "the selectors leave no blank*"
	)
	on := func(transport string) spec.DiskSelector {
		return spec.DiskSelector{At: spec.At{Line: 1}, Transport: spec.Value[string]{V: transport}}
	}
	for _, c := range []struct{ name, system, mount, named, disks, want string }{
		{"one of two", "nvme", "", "", disk("sda", sata) + disk("sdb", nvme), "writes /dev/sdb"},
		{"two", "sata", "", "", disk("sda", sata) + disk("sdb", sata), "the selectors leave 2 disks*"},
		{"a used one", "sata", "", "", disk("sda", sata, used) + disk("sdb", nvme), none},
		{"an unreadable one", "sata", "", "", disk("sda", sata, "content unreadable 0"), none},
		{"a removable one", "sata", "", "", disk("sda", sata, "removable yes"), none},
		{"an earlier installer", "sata", "", "", disk("sda"), none},
		{"the mount's is left", "", "nvme", "", disk("sda", sata) + disk("sdb", nvme), "writes /dev/sda"},
		{"the mount leaves a used one", "", "nvme", "", disk("sda", sata, used) + disk("sdb", nvme), none},
		{"the mount has its disk", "", "nvme", "", disk("sda", nvme, kept) + disk("sdb", nvme), "writes /dev/sdb"},
		{"two equal ones", "", "sata", "", disk("sda", sata, used) + disk("sdb", sata) + disk("sdc", sata), "writes /dev/sdb"},
		{"three equal ones", "", "sata", "", disk("sda", sata) + disk("sdb", sata) + disk("sdc", sata), none},
		{"two sizes", "", "sata", "", disk("sda", sata) + disk("sdb", sata, "size 21474836992"), none},
		{"two models", "", "sata", "", disk("sda", sata) + disk("sdb", strings.Replace(sata, "M", "N", 1)), none},
		{"a name wins", "sata", "nvme", "/dev/sdb", disk("sda", sata) + disk("sdb", nvme), "writes /dev/sdb"},
		{"but not over a volume", "", "nvme", sdaByID, disk("sda", nvme, kept), "*is never written*"},
	} {
		j := testJob()
		j.Disk, j.KnownDisk = c.named, sdaIdentity
		if c.system != "" {
			j.Selector = new(on(c.system).Matcher())
		}
		if c.mount != "" {
			j.Volumes = []spec.FileSystem{{Path: spec.Value[string]{V: "/a"}, Label: spec.Value[string]{V: "a"}, DiskSelector: on(c.mount)}}
			j.Mounts = []string{j.Volumes[0].FstabSource()}
		}
		r := parsed(t, c.disks)
		for _, j.ReinstallID = range []string{"", "request"} {
			d := Decide(j, r)
			if !matches(outcome(d), c.want) || d.SuggestsErase {
				t.Errorf("%s: %s; offered: %t", c.name, outcome(d), d.SuggestsErase)
			}
			if strings.HasPrefix(c.want, "the selectors") && strings.Count(string(d.ResponseBody()), "(size: 21474M, ") != len(r.Disks) {
				t.Errorf("%s: a disk is not listed:\n%s", c.name, d.ResponseBody())
			}
		}
	}
}

func TestRootSize(t *testing.T) {
	const (
		size  = 10 << 30
		inLVM = "holds FS_TYPE LVM2_member\nholds PART_ENTRY_NAME muster-data\nholds PART_ENTRY_UUID 2\n"
		moves = "*would move or erase => write rootSize: 10Gi to keep it*sfdisk --delete " + sdaByID + " 3 *"
	)
	limited := installed("sda", func(j *Job) { j.RootSize = size })
	for _, c := range []struct {
		size        int64
		disks, want string
	}{
		{size, limited + inLVM, "erases /dev/sda"},
		{size, limited + "holds FS_TYPE LVM2_member\nholds PART_ENTRY_UUID 1\n" + inLVM, "*/dev/data/a, which may be on it*"},
		{size, installed("sda", nil), "erases /dev/sda"},
		{size + mib, limited, moves},
		{size - mib, limited, moves},
		{0, limited + inLVM, moves},
		{0, disk("sda", "signature gpt") + inLVM, "the partition table * cannot be read*"},
		{size, disk("sda", "content unreadable 0"), "the partition table * cannot be read*"},
		{size, limited + "size 16106127360\n", "muster-data does not fit*"},
		{mib, disk("sda"), "rootSize is too small*"},
		{1e6, disk("sda"), "rootSize is too small*"},
		{20 << 30, disk("sda"), "rootSize leaves no room*"},
	} {
		j := testJob()
		j.RootSize, j.ReinstallID, j.Disk = c.size, "request", sdaByID
		j.Mounts = []string{"PARTLABEL=muster-data", "/dev/data/a"}
		if got := outcome(Decide(j, parsed(t, c.disks))); !matches(got, c.want) {
			t.Errorf("with %d: got %s, want %s", c.size, got, c.want)
		}
	}
}
