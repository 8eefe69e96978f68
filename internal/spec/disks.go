package spec

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
)

// The names of partitions. Machines have them on their disks, so later releases have to know them too.
const (
	// DataPartition is the part of the system's disk after rootSize.
	DataPartition = "muster-data"
	// VolumePrefix and a mount's label are the name of the partition on the disk that its selector has chosen.
	VolumePrefix = "muster-disk-"
)

var (
	diskSizePattern  = regexp.MustCompile(`^([0-9]{1,9}(?:\.[0-9]+)?)([MGT]i?)$`)
	diskModelPattern = regexp.MustCompile(`^[A-Za-z0-9 ._+/(),:*-]+$`)
	// volumeLabelPattern leaves room for VolumePrefix in the 36 characters of a partition's name.
	volumeLabelPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,23}$`)
	// modelSpacesPattern are the same to a selector, because some versions of lsblk show underscores for spaces.
	modelSpacesPattern = regexp.MustCompile(`[ _]+`)
	sizeUnits          = map[string]int64{"M": 1e6, "G": 1e9, "T": 1e12, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}
)

// ParseDiskSize returns a size of the spec in bytes, or 0 if the text is none.
func ParseDiskSize(text string) int64 {
	found := diskSizePattern.FindStringSubmatch(text)
	if found == nil {
		return 0
	}
	size, _ := new(big.Rat).SetString(found[1]) // the pattern takes only numbers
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

// DiskMatcher is a selector in the form that both the installer and the first boot use.
type DiskMatcher struct {
	MinSize, MaxSize int64
	// Kind is a POSIX expression for the line that disk_kind of templates/scripts/disks.sh prints, in lower case.
	Kind string
}

// Matcher returns what a disk has to be.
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

// Matches reports whether a disk matches.
func (m DiskMatcher) Matches(size int64, kind string) bool {
	return size >= m.MinSize && size <= m.MaxSize && regexp.MustCompilePOSIX(m.Kind).MatchString(strings.ToLower(kind))
}

// FstabSource returns what is mounted, as /etc/fstab can name it.
func (f FileSystem) FstabSource() string {
	if f.DiskSelector.Known() {
		return "PARTLABEL=" + VolumePrefix + f.Label.V
	}
	return f.Device.V
}

// IsOnDataPartition reports whether the mount names the partition that rootSize makes.
func (f FileSystem) IsOnDataPartition() bool {
	return f.Device.V == "/dev/disk/by-partlabel/"+DataPartition || f.Device.V == "PARTLABEL="+DataPartition
}
