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

// MaxReportSize limits the size of a report in bytes. It is enough for 150 disks.
const MaxReportSize = 1 << 20

// Report is the hardware inventory that a machine's installer sends. All exported strings are short, printable ASCII.
type Report struct {
	// Architecture is amd64 or arm64.
	Architecture, Product string
	UEFI, SecureBoot      bool
	NICs                  []NIC
	Disks                 []Disk
	// cpuFlags are the flags of an amd64 CPU. Installers of earlier releases do not send them.
	cpuFlags []string
	// writeFailure is the reason for a failed disk write since the machine booted, or empty.
	writeFailure string
	// uefiVariables maps the names of UEFI variables to their values, without the attribute bytes.
	uefiVariables map[string][]byte
}

// NIC describes a network interface. Driver is its kernel module, or empty if the driver is built into the kernel.
type NIC struct{ Name, MAC, Driver string }

// Disk describes a whole disk of a machine, as the installer reports it.
type Disk struct {
	Device, Model, Serial string
	Size                  int64
	// Links are the disk's symlinks under /dev/disk.
	Links []string

	sectorSize                int64
	removable, writeProtected bool
	// shared is true if the disk is attached over a storage network, so other machines may be using it.
	shared bool
	// contentTags are the blkid tags of the disk and its partitions, in fstab syntax, such as LABEL=root or TYPE=ext4.
	contentTags []string
	// driver is the kernel module of the disk's controller. signature is the type of content that blkid detects.
	driver, signature string
	// kind holds the disk's transport, rotational flag and full model name. Installers of earlier releases do not send
	// it.
	kind string
	// content is "blank", "data" or "unreadable". contentOffsetMiB is where the data or the read error was found.
	content, contentOffsetMiB string
	// head is the disk's first block, and tail its last sector. handoverNote is the sector at
	// handoverNoteOffsetFromEnd.
	head, tail, handoverNote []byte
}

// DiskIdentity identifies a disk regardless of its contents. Size distinguishes NVMe namespaces, which share a serial.
type DiskIdentity struct {
	Serial string `json:"serial"`
	Size   int64  `json:"size"`
}

// Identity returns the disk's serial and size, or the zero value if the disk has no serial.
func (d Disk) Identity() DiskIdentity {
	if d.Serial == "" {
		return DiskIdentity{}
	}
	return DiskIdentity{d.Serial, d.Size}
}

// Name returns the device name to use in the spec, preferring a name that is stable across boots.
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

// Patterns for disk names. They accept only the characters that are valid in the spec.
var (
	kernelNamePattern = regexp.MustCompile(`^/dev/[a-z][a-z0-9]*$`)
	serialLinkPattern = regexp.MustCompile(`^/dev/disk/by-id/(ata|nvme|virtio|mmc)-[A-Z0-9][-\w.:+]*$`)
	byIDLinkPattern   = regexp.MustCompile(`^/dev/disk/by-id/[-\w.:+]+$`)
	byPathLinkPattern = regexp.MustCompile(`^/dev/disk/by-path/[-\w.:+]+$`)
)

// sanitizeLine converts text to a single line of printable ASCII, at most limit bytes long.
func sanitizeLine(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, strings.Join(strings.Fields(text), " "))
	return text[:min(len(text), limit)]
}

// ParseReport parses the output of disks.sh. Each line has a key and a value. The lines after a "disk" line describe
// that disk.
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

// fstabTagsByBlkidKey maps the keys that blkid -o udev prints to fstab tags.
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
