package installer

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

const testMAC = "52:54:00:12:34:00"

// testImage has an ESP of 1 MiB, boots with every firmware, and knows four drivers.
func testImage() *Image {
	head := make([]byte, mib)
	head[100] = 1
	copy(head[sectorSize-2:], "\x55\xaaEFI PART")
	le.PutUint64(head[sectorSize+entriesLBAOffset:], 2)
	le.PutUint32(head[sectorSize+entryCountOffset:], 128)
	le.PutUint32(head[sectorSize+entrySizeOffset:], gptEntrySize)
	copy(head[2*sectorSize:], le.AppendUint64(le.AppendUint64([]byte(espTypeGUID+"0123456789abcdef"), 2048), 4095))
	return &Image{gpt: true, name: "os.qcow2", architecture: "amd64", head: head, end: 2 * mib, body: []diskPiece{newZeroPiece(mib, mib)},
		bios: true,
		loaders: []efiLoader{{`\EFI\os\shimx64.efi`, true, map[string]int{"shim": 4}}, {`\EFI\os\grubx64.efi`, true,
			map[string]int{"grub": 4}}},
		drivers: driverIndex{map[string]bool{"e1000e": true, "ahci": true, "nvme": true}, map[string]bool{"virtio_net": true}}}
}

func testJob() Job {
	return Job{Cluster: "k8s", Node: "n1", MAC: testMAC, Image: testImage(), Seed: []byte("made for this test")}
}

// disk returns the lines of a blank disk. More lines replace its own.
func disk(name string, more ...string) string {
	return fmt.Sprintf("disk /dev/%s\nsize %d\nsector 512\nmodel M\nserial %[1]s1\nlink /dev/disk/by-id/wwn-0x%[1]s\n"+
		"link /dev/disk/by-id/ata-M_%[1]s1\ndriver ahci\nsignature \ncontent blank\n", name, int64(20<<30)) +
		strings.Join(append(more, ""), "\n")
}

func headLine(head []byte) string {
	return "head " + base64.StdEncoding.EncodeToString(head[:blockSize])
}

func variable(name, value string) string {
	return "variable " + name + " " + base64.StdEncoding.EncodeToString([]byte("\x07\x00\x00\x00"+value)) + "\n"
}

func reportText(lines string) []byte {
	return []byte("architecture x86_64\nnic eth0 " + testMAC + " e1000e\n" + lines + "end\n")
}

func parsed(t *testing.T, lines string) *Report {
	t.Helper()
	r, err := ParseReport(reportText(lines))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// installed returns the lines of a disk to which a job has been written.
func installed(name string, change func(*Job)) string {
	j := testJob()
	if change != nil {
		change(&j)
	}
	p := newImagePlan(j, Disk{Size: 20 << 30})
	body, _, _ := p.OpenPiece(len(p.pieces) - 1)
	head, _ := io.ReadAll(body)
	return disk(name, "signature gpt", "content data 0", headLine(head))
}

func outcome(d Decision) string {
	switch {
	case d.Refusal != nil && d.Plan == nil && !d.Finished:
		return d.Refusal.Cause + " => " + d.Refusal.Fix
	case d.Finished && d.Plan == nil:
		return "finished " + d.Disk.Device
	case d.Plan == nil:
		return "nothing"
	case d.Erases:
		return "erases " + d.Disk.Device
	}
	return "writes " + d.Disk.Device
}

func TestDecide(t *testing.T) {
	used := func(name string, more ...string) string {
		return disk(name, append(more, "signature LVM2_member", "content data 0")...)
	}
	cut := func(name string, more ...string) string {
		return disk(name, append(more, "content data 0", headLine(inProgressMarker))...)
	}
	named := func(name string) func(*Job) { return func(j *Job) { j.Disk = name } }
	again := func(name string) func(*Job) {
		return func(j *Job) {
			j.Disk, j.ReinstallID = name, "request"
			j.Installed = true
		}
	}
	known := func(then func(*Job)) func(*Job) {
		return func(j *Job) { j.KnownDisk = DiskIdentity{"sda1", 20 << 30}; then(j) }
	}
	mounts := func(device string, then func(*Job)) func(*Job) {
		return func(j *Job) { j.Mounts = []string{device}; then(j) }
	}
	secure := func(level string) string {
		return "uefi yes\n" + variable("SecureBoot", "\x01") + variable("SbatLevelRT", "sbat,1,2025021800\nshim,4\n"+level+"\n")
	}
	const seed = "holds FS_LABEL_ENC cidata"
	const sda, byID = "/dev/sda (M, serial sda1, 20 GiB)", "/dev/disk/by-id/ata-M_sda1"
	for _, c := range []struct {
		name, report string
		job          func(*Job)
		// want is the outcome, in which * stands for any text.
		want string
	}{
		{"one blank disk", disk("sda"), nil, "writes /dev/sda"},
		{"one blank among others", used("sda") + disk("sdb") + disk("sdc", "removable yes") + disk("sdd", "content unreadable 0") +
			disk("sde", "protected yes"), nil, "writes /dev/sdb"},
		{"two blank", disk("sda") + disk("sdb"), nil, "several disks could take the system: " + byID +
			" (M, serial sda1, 20 GiB) is blank; /dev/disk/by-id/ata-M_sdb1 * => write one of them as disk of n1 in the spec"},
		{"two blank, one for a mount", disk("sda") + disk("sdb"), mounts(byID, named("")), "writes /dev/sdb"},
		{"the blank one is for a mount", disk("sda"), mounts(byID+"-part1", named("")), "the spec mounts every disk: *"},
		{"only a stick", disk("sda", "removable yes"), nil, "no fixed disk * is blank, and is removable => write one *spec"},
		{"only a volume of a SAN", disk("sda", "shared yes"), nil, "no fixed disk * is blank, and is in a storage network => *"},
		{"a named stick", disk("sda", "removable yes"), named("/dev/sda"), "writes /dev/sda"},
		{"named by ID", disk("sda") + disk("sdb"), named(byID), "writes /dev/sda"},
		{"named and absent", disk("sda"), named("/dev/vda"), "there is no disk /dev/vda: " + byID + " *"},
		{"named twice", disk("sda") + disk("sdb", "link "+byID), named(byID), "several disks are " + byID + "*by-path*"},
		{"no disk", "", nil, "the installer finds no disk => *AHCI*"},
		{"used", used("sda"), nil, sda + " is not blank: it has LVM2_member => gen serve -reinstall n1 erases " + sda},
		{"named and used", used("sda") + disk("sdb"), named("/dev/sda"), sda + " is not blank*"},
		{"all used", used("sda") + used("sdb"), nil, "no fixed disk is blank* => *spec, and erase it with gen serve -reinstall n1"},
		{"a signature between the samples", disk("sda", "signature zfs_member"), nil, "*it has zfs_member*"},
		{"data behind zeros", disk("sda", "content data 1024"), nil, "*it has data without a signature at 1024 MiB => *-reinstall n1*"},
		{"unreadable", disk("sda", "content unreadable 7"), nil, sda + " cannot be read at 7 MiB => gen serve -reinstall n1 erases " + sda},
		{"write-protected", disk("sda", "protected yes"), named(byID), sda + " is write-protected => *"},
		{"4K", used("sda", "sector 4096"), again(""),
			sda + " has sectors of 4096 bytes, and os.qcow2 boots only with 512 => *nvme format*"},
		{"just large enough", disk("sda", fmt.Sprint("size ", 4*mib)), nil, "writes /dev/sda"},
		{"too small", disk("sda", fmt.Sprint("size ", 4*mib-512)), nil,
			"* is too small: os.qcow2 needs 4 MiB => name another disk in the spec"},

		{"cut off", disk("sda") + cut("sdb"), nil, "writes /dev/sdb"},
		{"cut off, and in a RAID since", cut("sda", "signature linux_raid_member"), nil, "*it has linux_raid_member*"},
		{"written and not reported", disk("sda") + installed("sdb", nil), named("/dev/sda"), "finished /dev/sdb"},
		{"another node's", installed("sda", func(j *Job) { j.Node = "n2" }), nil, "*is not blank: it has gpt*"},
		{"another cluster's", installed("sda", func(j *Job) { j.Cluster = "other" }), nil, "*is not blank: it has gpt*"},
		{"a copy of the image next to a blank disk", installed("sda", func(j *Job) { j.Node = "n2" }) + disk("sdb"), nil,
			sda + " has an earlier installation, * => take it out, or write disk: " + byID + " and erase it *"},
		{"installed, and the disk was replaced", disk("sda"), func(j *Job) { j.Installed = true },
			"n1 was installed, * => *-reinstall n1 *"},
		{"a failed write", "failed /dev/sda cannot be written\n" + installed("sda", nil), nil, "/dev/sda cannot be written => replace *"},

		{"reinstall the known disk", used("sda", seed) + used("sdb"), known(again("")), "erases /dev/sda"},
		{"reinstall by the kernel's name", used("sda", seed), known(again("/dev/sda")), "erases /dev/sda"},
		{"reinstall what cannot be read", disk("sda", "content unreadable 0"), again(byID), "erases /dev/sda"},
		{"what cannot be read may be data by now", disk("sda", "content unreadable 0"), known(again("")), "*nothing shows that it is*"},
		{"reinstall takes the node's disk", disk("sda") + used("sdb") + installed("sdc", nil), again(""), "erases /dev/sdc"},
		{"reinstall the node's disk by the kernel's name", installed("sda", nil) + used("sdb"), again("/dev/sda"), "erases /dev/sda"},
		{"reinstall does not guess", used("sda") + used("sdb"), again(""), "no fixed disk is blank* => *in the spec, and erase*"},
		{"reinstall and a mount by label", used("sda"), mounts("LABEL=data", again("")), "*nothing shows that it is*"},
		{"reinstall after names have changed", used("sda") + used("sdb"), again("/dev/sda"), "*nothing shows that it is*"},
		{"reinstall by ID", used("sda") + used("sdb"), again(byID), "erases /dev/sda"},
		{"reinstall next to the old system", disk("sda") + installed("sdb", func(j *Job) { j.Image.head[2*sectorSize+16]++ }), again(byID),
			"/dev/sdb * has an earlier installation*"},
		{"reinstall, cut off", cut("sda") + used("sdb"), again(""), "writes /dev/sda"},
		{"reinstall, written and not reported", installed("sda", again("")), again(""), "finished /dev/sda"},
		{"reinstall once more", installed("sda", func(j *Job) { j.ReinstallID = "earlier" }), again(""), "erases /dev/sda"},
		{"reinstalled earlier", installed("sda", again("")), nil, "finished /dev/sda"},

		{"another architecture", "architecture aarch64\n" + disk("sda"), nil, "the machine is arm64, * => write architecture: arm64 *"},
		{"no UEFI loader", "uefi yes\n" + disk("sda"), func(j *Job) { j.Image.loaders = nil }, "*no boot loader for UEFI => *BIOS*"},
		{"no BIOS loader", disk("sda"), func(j *Job) { j.Image.bios = false }, "*no boot loader for BIOS => *UEFI*"},
		{"no loader", disk("sda"), func(j *Job) { j.Image.bios, j.Image.loaders = false, nil }, "*no boot loader for amd64 => *"},
		{"Secure Boot", secure("grub,4\ngrub.proxmox,2") + disk("sda"), nil, "writes /dev/sda"},
		{"revoked", secure("grub,5") + disk("sda"), nil,
			`*\EFI\os\grubx64.efi of os.qcow2, which is revoked: it has SBAT generation grub,4, *demands 5 => *Secure Boot off`},
		{"revoked without Secure Boot", secure("grub,5") + variable("SecureBoot", "\x00") + disk("sda"), nil, "writes /dev/sda"},
		{"not signed", secure("") + disk("sda"), func(j *Job) { j.Image.loaders[0].signed = false }, "*shimx64.efi * is not signed => *"},
		{"no driver of the NIC", "nic eth1 52:54:00:12:34:ab r8169\n" + disk("sda"), func(j *Job) { j.MAC = "52:54:00:12:34:AB" },
			"os.qcow2 lacks the driver r8169, which the NIC 52:54:00:12:34:ab needs => *another NIC"},
		{"no driver of another NIC", "nic eth1 52:54:00:12:34:ab r8169\n" + disk("sda"), nil, "writes /dev/sda"},
		{"no driver of the controller", disk("sda", "driver smartpqi"), nil,
			"os.qcow2 lacks the driver smartpqi, which " + sda + " needs*"},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := testJob()
			if c.job != nil {
				c.job(&j)
			}
			d := Decide(j, parsed(t, c.report))
			if got := outcome(d); !matches(got, c.want) {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			if answer := string(d.ResponseBody()); d.Refusal != nil && !matches(answer, "say "+d.Refusal.Cause+"; *\nwait\nend\n") {
				t.Errorf("the answer to a refusal is %q", answer)
			}
		})
	}
}

func matches(text, pattern string) bool {
	parts := strings.Split(pattern, "*")
	text, ok := strings.CutPrefix(text, parts[0])
	for _, part := range parts[1:max(1, len(parts)-1)] {
		_, rest, found := strings.Cut(text, part)
		text, ok = rest, ok && found
	}
	return ok && ((len(parts) == 1 && text == "") || (len(parts) > 1 && strings.HasSuffix(text, parts[len(parts)-1])))
}

// Disks of earlier releases have these, and would count as strangers' after a change.
func TestWhatStaysOnDisks(t *testing.T) {
	if got := hex.EncodeToString(testJob().diskGUID()); got != "3280fe5d955c198ca3b0c44298fc1c14" {
		t.Errorf("the disk's GUID is %s", got)
	}
	got := string(bytes.TrimRight(inProgressMarker, "\x00"))
	if got != "Muster is writing this disk. It has no data, and gen serve writes it again.\n" {
		t.Errorf("the mark is %q", got)
	}
	if mbrTrailerMagic != "Muster wrote this disk.\n" {
		t.Errorf("the receipt begins with %q", mbrTrailerMagic)
	}
}

func TestBootEntry(t *testing.T) {
	others := variable("Boot0000", "\x01\x00\x00\x00\x04\x00disk") + variable("Boot0001", "\x01\x00\x00\x00\x04\x00network")
	ours := variable("Boot0007", "\x01\x00\x00\x00\x04\x00"+string(encodeUTF16(bootEntryName)))
	for _, c := range []struct{ name, variables, order, wantEntry, wantOrder string }{
		{"disk first", others, "\x00\x00\x01\x00", "Boot0002", "020000000100"},
		{"network first", others, "\x01\x00\x00\x00", "Boot0002", "010002000000"},
		{"again, disk first", others + ours, "\x07\x00\x01\x00\x00\x00", "Boot0007", "070001000000"},
		{"again, network first", others + ours, "\x01\x00\x00\x00\x07\x00", "Boot0007", "010007000000"},
		{"no order", others, "", "Boot0002", ""},
	} {
		r := parsed(t, "uefi yes\n"+c.variables+variable("BootOrder", c.order)+variable("BootCurrent", "\x01\x00")+installed("sda", nil))
		set := map[string][]byte{}
		for line := range strings.Lines(string(Decide(testJob(), r).ResponseBody())) {
			if words := strings.Fields(line); words[0] == "variable" {
				data, _ := base64.StdEncoding.DecodeString(words[2])
				set[words[1]] = data[4:]
			}
		}
		if got := hex.EncodeToString(set["BootOrder"]); got != c.wantOrder {
			t.Errorf("%s: the order is %s, want %s", c.name, got, c.wantOrder)
		}
		if !bytes.Contains(set[c.wantEntry], encodeUTF16(`\EFI\os\shimx64.efi`)) || fmt.Sprintf("Boot%04X",
			le.Uint16(set["BootNext"])) != c.wantEntry {
			t.Errorf("%s: %s is not the next entry: %q", c.name, c.wantEntry, set)
		}
	}
}

func TestWrongReports(t *testing.T) {
	for _, text := range [][]byte{
		nil, []byte("architecture x86_64\n"), []byte("architecture riscv64\nend\n"), reportText("size 512\n"), reportText("color red\n"),
		reportText(strings.Replace(disk("sda"), "content blank\n", "", 1)), reportText(disk("sda", "content ")),
		reportText(disk("sda", "size -512")), reportText(disk("sda", "size 513")), reportText(disk("sda", "sector 0")),
		reportText(disk("sda", "holds COLOR red")),
		reportText(disk("sda", "head ?")), reportText(disk("sda") + disk("sda")), reportText(disk("../etc/passwd")),
		reportText("product " + strings.Repeat("x", MaxReportSize) + "\n"),
	} {
		if _, err := ParseReport(text); err == nil {
			t.Errorf("this is taken: %.200q", text)
		}
	}
}

// Whatever a machine reports, people see plain text, and only a free disk is written.
func FuzzReport(f *testing.F) {
	f.Add(reportText(disk("sda", "model \x1b[2J\xff") + disk("sdb", "removable yes")))
	f.Add(reportText("uefi yes\n" + variable("BootOrder", "\x01") + variable("SecureBoot", "\x01") + installed("sda", nil)))
	f.Add(reportText("failed \r\n" + disk("sda", "content data \x07")))
	j := testJob()
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := ParseReport(text)
		shown := fmt.Sprint(err)
		if err == nil {
			d := Decide(j, r)
			if d.Plan != nil && (!d.Disk.isFree() || slices.ContainsFunc(d.Plan.pieces, func(p diskPiece) bool {
				return p.offset < 0 || p.offset+p.size > d.Disk.Size
			})) {
				t.Errorf("%s would be written", d.Disk)
			}
			shown = fmt.Sprint(r.Product, r.NICs, r.Disks, *cmp.Or(d.Refusal, &Refusal{}),
				strings.ReplaceAll(string(d.ResponseBody()), "\n", ""))
		}
		if strings.ContainsFunc(shown, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("this is shown: %q", shown)
		}
	})
}

func TestDriversOfAnImage(t *testing.T) {
	d := driverIndex{map[string]bool{}, map[string]bool{}}
	d.scan([]byte("\x0d\x01e1000e.ko.zst\x00\x09\x00pigb.ko.xz\x01 \x0f\x01xhci-pci.ko\x00kernel/drivers/net/r8169.ko\n"))
	if d.isMissing("r8169") {
		t.Error("without a list of built-in drivers nothing is known")
	}
	d.scan([]byte("\x00virtio_net.file=drivers/net/virtio_net\x00"))
	for name, want := range map[string]bool{"e1000e": false, "igb": false, "xhci_pci": false, "virtio_net": false, "": false,
		"r8169": true, "e1000": true} {
		if d.isMissing(name) != want {
			t.Errorf("lack(%q) is not %v", name, want)
		}
	}
}

func FuzzBootLoaders(f *testing.F) {
	boot := make([]byte, 4*sectorSize)
	copy(boot[11:], "\x00\x02\x01\x01\x00\x01\x10\x00\x04\x00\xf8\x01\x00")
	copy(boot[2*sectorSize:], "EFI        \x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00")
	f.Add(boot)
	f.Fuzz(func(_ *testing.T, esp []byte) { _, _ = readEFILoaders(bytes.NewReader(esp), "x64") })
}
