package installer

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// MaxReportSize is the size of the largest report, which is enough for 150 disks.
const MaxReportSize = 1 << 20

// Report is what a machine says about itself. All its exported texts are short and printable ASCII.
type Report struct {
	// Architecture is amd64 or arm64.
	Architecture, Product string
	UEFI, SecureBoot      bool
	NICs                  []NIC
	Disks                 []Disk
	// cpuFlags are those of an amd64 processor. The installers of earlier releases send none.
	cpuFlags []string
	// writeFailure says why writing has failed since the machine was switched on.
	writeFailure string
	// uefiVariables are those of UEFI, without their attributes.
	uefiVariables map[string][]byte
}

// NIC has the name of its kernel module as Driver, which is empty if the driver is a part of the kernel.
type NIC struct{ Name, MAC, Driver string }

// Disk is a whole disk.
type Disk struct {
	Device, Model, Serial string
	Size                  int64
	// Links are its names below /dev/disk.
	Links []string

	sectorSize                int64
	removable, writeProtected bool
	// shared says that the disk is reached over a storage network, so other machines may use it.
	shared bool
	// contentTags are the names of what is on the disk and its partitions, as fstab has them, and TYPE=ext4 and the like.
	contentTags []string
	// driver is the module of its controller, and signature what blkid finds.
	driver, signature string
	// kind has its transport, whether it is rotational, and its whole model. Earlier releases send none.
	kind string
	// content is "blank", "data" or "unreadable", and at the place of the last two in MiB.
	content, contentOffsetMiB string
	// head is the first block, and tail the last sector. note is the sector of handoverNoteOffsetFromEnd.
	head, tail, handoverNote []byte
}

// DiskIdentity finds a disk again, whatever is on it. The size tells namespaces of NVMe apart, which share a serial.
type DiskIdentity struct {
	Serial string `json:"serial"`
	Size   int64  `json:"size"`
}

// Identity is zero for a disk without a serial.
func (d Disk) Identity() DiskIdentity {
	if d.Serial == "" {
		return DiskIdentity{}
	}
	return DiskIdentity{d.Serial, d.Size}
}

// Name returns the name for the spec: if possible one that is the same at every boot.
func (d Disk) Name() string {
	for _, pattern := range []*regexp.Regexp{serialLinkPattern, byIDLinkPattern, byPathLinkPattern} {
		if i := slices.IndexFunc(d.Links, pattern.MatchString); i >= 0 {
			return d.Links[i]
		}
	}
	return d.Device
}

func (d Disk) String() string {
	facts := []string{d.Model, "serial " + d.Serial, formatSize(d.Size)}
	facts = slices.DeleteFunc(facts, func(fact string) bool { return fact == "" || fact == "serial " })
	return d.Device + " (" + strings.Join(facts, ", ") + ")"
}

func formatSize(size int64) string {
	if size < 10<<30 {
		return fmt.Sprintf("%d MiB", size>>20)
	}
	return fmt.Sprintf("%d GiB", size>>30)
}

// Names of disks, with only the characters that the spec takes.
var (
	kernelNamePattern = regexp.MustCompile(`^/dev/[a-z][a-z0-9]*$`)
	serialLinkPattern = regexp.MustCompile(`^/dev/disk/by-id/(ata|nvme|virtio|mmc)-[A-Z0-9][-\w.:+]*$`)
	byIDLinkPattern   = regexp.MustCompile(`^/dev/disk/by-id/[-\w.:+]+$`)
	byPathLinkPattern = regexp.MustCompile(`^/dev/disk/by-path/[-\w.:+]+$`)
)

// sanitizeLine makes a text fit for one line of a terminal.
func sanitizeLine(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, strings.Join(strings.Fields(text), " "))
	return text[:min(len(text), limit)]
}

// ParseReport reads the lines of disks.sh, each a key and a value. Those after "disk" are about that disk.
func ParseReport(body []byte) (*Report, error) {
	text, whole := strings.CutSuffix(string(body), "\nend\n")
	if !whole || len(body) > MaxReportSize {
		return nil, errors.New("the report is cut off or too long")
	}
	r := &Report{uefiVariables: map[string][]byte{}}
	for line := range strings.SplitSeq(text, "\n") {
		key, value, _ := strings.Cut(line, " ")
		if !r.parseField(key, value) && (len(r.Disks) == 0 || !r.Disks[len(r.Disks)-1].parseField(key, value)) {
			return nil, fmt.Errorf("the report has a wrong line: %s", sanitizeLine(line, 60))
		}
	}
	for i, d := range r.Disks {
		if d.Size <= 0 || d.sectorSize <= 0 || d.Size%d.sectorSize != 0 || d.content == "" || !kernelNamePattern.MatchString(d.Device) ||
			slices.ContainsFunc(r.Disks[:i], func(other Disk) bool { return other.Device == d.Device }) {
			return nil, fmt.Errorf("the report does not describe the disk %s", d.Device)
		}
		slices.Sort(d.Links)
	}
	if r.Architecture == "" {
		return nil, errors.New("the report names no known architecture")
	}
	r.SecureBoot = string(r.uefiVariables["SecureBoot"]) == "\x01"
	return r, nil
}

func (r *Report) parseField(key, value string) bool {
	text := sanitizeLine(value, 200)
	switch key {
	case "architecture":
		for name, facts := range architectures {
			if facts.machine == text {
				r.Architecture = name
			}
		}
	case "flags":
		r.cpuFlags = strings.Fields(value)
	case "product":
		r.Product = text
	case "uefi":
		r.UEFI = true
	case "failed":
		r.writeFailure = cmp.Or(text, "writing has failed")
	case "variable":
		name, encoded, _ := strings.Cut(value, " ")
		data, err := base64.StdEncoding.DecodeString(encoded)
		r.uefiVariables[name] = data[min(len(data), 4):]
		return err == nil
	case "nic":
		words := append(strings.Fields(text), "", "", "")
		r.NICs = append(r.NICs, NIC{words[0], words[1], words[2]})
		return len(r.NICs) <= 1000
	case "disk":
		r.Disks = append(r.Disks, Disk{Device: text})
		return len(r.Disks) <= 1000
	default:
		return false
	}
	return true
}

// fstabTagsByBlkidKey are fstab's words for those of blkid -o udev.
var fstabTagsByBlkidKey = map[string]string{
	"FS_TYPE": "TYPE", "FS_LABEL_ENC": "LABEL", "FS_UUID_ENC": "UUID", "PART_ENTRY_NAME": "PARTLABEL", "PART_ENTRY_UUID": "PARTUUID",
}

func (d *Disk) parseField(key, value string) bool {
	var err error
	text := sanitizeLine(value, 200)
	switch key {
	case "size":
		d.Size, err = strconv.ParseInt(text, 10, 60)
	case "sector":
		d.sectorSize, err = strconv.ParseInt(text, 10, 32)
	case "model":
		d.Model = text
	case "kind":
		d.kind = text
	case "serial":
		d.Serial = text
	case "link":
		d.Links = append(d.Links, text)
	case "removable":
		d.removable = true
	case "shared":
		d.shared = true
	case "holds":
		key, name, _ := strings.Cut(value, " ")
		d.contentTags = append(d.contentTags, fstabTagsByBlkidKey[key]+"="+unescape(name))
		return fstabTagsByBlkidKey[key] != ""
	case "note":
		d.handoverNote, err = base64.StdEncoding.DecodeString(value)
	case "protected":
		d.writeProtected = true
	case "driver":
		d.driver = text
	case "signature":
		d.signature = text
	case "content":
		d.content, d.contentOffsetMiB, _ = strings.Cut(text, " ")
		return slices.Contains([]string{"blank", "data", "unreadable"}, d.content)
	case "tail":
		d.tail, err = base64.StdEncoding.DecodeString(value)
	case "head":
		d.head, err = base64.StdEncoding.DecodeString(value)
	default:
		return false
	}
	return err == nil
}
