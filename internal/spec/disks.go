package spec

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
)

// Partition names. They are stored on the disks of existing machines, so later releases must still recognize them.
const (
	// DataPartition is the partition that takes the space after rootSize on the OS disk.
	DataPartition = "muster-data"
	// VolumePrefix, followed by a mount's label, is the name of the partition on the disk that the mount's
	// diskSelector chose.
	VolumePrefix = "muster-disk-"
)

var (
	diskSizePattern  = regexp.MustCompile(`^([0-9]{1,9}(?:\.[0-9]+)?)([MGT]i?)$`)
	diskModelPattern = regexp.MustCompile(`^[A-Za-z0-9 ._+/(),:*-]+$`)
	// volumeLabelPattern limits a label's length, so that VolumePrefix and the label fit the 36 characters of a
	// partition name.
	volumeLabelPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,23}$`)
	// modelSpacesPattern treats spaces and underscores alike, because some versions of lsblk print spaces in disk
	// models as underscores.
	modelSpacesPattern = regexp.MustCompile(`[ _]+`)
	sizeUnits          = map[string]int64{"M": 1e6, "G": 1e9, "T": 1e12, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}
)

// ParseDiskSize converts a size such as 500G or 1.5Ti to bytes. It returns 0 if the size is invalid.
func ParseDiskSize(text string) int64 {
	found := diskSizePattern.FindStringSubmatch(text)
	if found == nil {
		return 0
	}
	size, _ := new(big.Rat).SetString(found[1]) // the pattern matches only numbers
	bytes, _ := size.Mul(size, big.NewRat(sizeUnits[found[2]], 1)).Float64()
	if bytes < 1e6 || bytes > 1<<53 {
		return 0
	}
	return int64(bytes)
}

func validateDiskSize(text string) (what, instead string) {
	if ParseDiskSize(text) > 0 {
		return "", ""
	}
	return fmt.Sprintf("%.70q is not a disk size", text), "use a number with M, G, T, Mi, Gi or Ti, such as 500G or 1.5Ti"
}

// DiskMatcher is a compiled DiskSelector. Both the installer and the first boot use it.
type DiskMatcher struct {
	MinSize, MaxSize int64
	// Kind is a POSIX regular expression. It is matched against the lowercased output of disk_kind in
	// templates/scripts/disks.sh.
	Kind string
}

// Matcher compiles the selector.
func (s DiskSelector) Matcher() DiskMatcher {
	model := regexp.QuoteMeta(strings.ToLower(cmp.Or(s.Model.V, "*")))
	model = modelSpacesPattern.ReplaceAllString(strings.ReplaceAll(model, `\*`, ".*"), modelSpacesPattern.String())
	rotational := "[a-z]+"
	if s.Rotational.Set {
		rotational = fmt.Sprint(s.Rotational.V)
	}
	return DiskMatcher{
		MinSize: ParseDiskSize(s.MinSize.V),
		MaxSize: cmp.Or(ParseDiskSize(s.MaxSize.V), math.MaxInt64),
		Kind:    fmt.Sprintf(`^transport: %s, rotational: %s, model: "%s"$`, cmp.Or(s.Transport.V, "[a-z]+"), rotational, model),
	}
}

// Matches reports whether a disk matches the selector. kind is the disk's description from disk_kind.
func (m DiskMatcher) Matches(size int64, kind string) bool {
	return size >= m.MinSize && size <= m.MaxSize && regexp.MustCompilePOSIX(m.Kind).MatchString(strings.ToLower(kind))
}

// FstabSource returns the device field of the file system's entry in /etc/fstab.
func (f FileSystem) FstabSource() string {
	if f.DiskSelector.Known() {
		return "PARTLABEL=" + VolumePrefix + f.Label.V
	}
	return f.Device.V
}

// IsOnDataPartition reports whether the mount uses the partition that rootSize creates.
func (f FileSystem) IsOnDataPartition() bool {
	return f.Device.V == "/dev/disk/by-partlabel/"+DataPartition || f.Device.V == "PARTLABEL="+DataPartition
}
