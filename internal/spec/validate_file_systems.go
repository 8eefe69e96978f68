package spec

import (
	"fmt"
	"regexp"
	"strings"
)

var fileSystemRules = []func(*validator, Scope){ruleNoWildcardInMountDevice, ruleFormatNeedsBlockDevice}

// fstabFieldPattern matches a field of /etc/fstab. The field has no spaces, and cannot be mistaken for a comment or a
// command-line option.
var fstabFieldPattern = regexp.MustCompile(`^[A-Za-z0-9_/\[][!-~]*$`)

// passwordOptionPattern matches the SMB and Ceph mount options that contain a password.
var passwordOptionPattern = regexp.MustCompile(`(^|[, ])((pass|password2?|secret)=|user(name)?=[^,]*%)`)

// validateMountOption checks a single mount option.
func validateMountOption(text string) (what, instead string) {
	switch {
	case passwordOptionPattern.MatchString(text):
		return "everybody on the machine could read this password in /etc/fstab",
			`put it in a file with mode: "0600" under files, and pass that with credentials=PATH, or secretfile=PATH for Ceph`
	case !fstabFieldPattern.MatchString(text) || strings.Contains(text, ","):
		return fmt.Sprintf("%.70q is not a mount option", text), "use one option per entry, such as noatime"
	}
	return "", ""
}

// Rule: A mount's device must not contain wildcards, because mount does not expand them.
func ruleNoWildcardInMountDevice(v *validator, s Scope) {
	for _, f := range s.System.Mounts.Items {
		if strings.HasPrefix(f.Device.V, "/dev/") && strings.ContainsAny(f.Device.V, "*?") {
			v.programErrorf(f.Device.At, `use its full name, or replace it with a diskSelector such as {model: "Samsung*"}`,
				"a device cannot have a wildcard")
		}
	}
}

// unstableDiskNamePattern matches device names such as /dev/sdb, which the kernel assigns in detection order.
var unstableDiskNamePattern = regexp.MustCompile(`^/dev/((sd|vd)[a-z]+|nvme[0-9]+n[0-9]+p?|mmcblk[0-9]+p?)[0-9]*$`)

// Rule: An entry of system.mounts with format: true must name a device under /dev, because a blank disk has no label,
// and a network share cannot be formatted. A name such as /dev/sdb gets a warning, because it can refer to a different
// disk after a reboot.
func ruleFormatNeedsBlockDevice(v *validator, s Scope) {
	for _, f := range s.System.Mounts.Items {
		if f.Format.V && f.Device.Set && !v.failed[f.Device.Path] && !strings.HasPrefix(f.Device.V, "/dev/") {
			v.errorf(f.Device.At,
				"use a device such as /dev/disk/by-id/virtio-data; if the file system already exists, remove format",
				"%s is not a device that can be formatted", f.Device.V)
		}
		if f.Format.V && unstableDiskNamePattern.MatchString(f.Device.V) {
			v.warnf(f.Device.At, "use its name in /dev/disk/by-id or /dev/disk/by-path",
				"%s can be another disk at each boot, so the wrong one may be formatted or mounted", f.Device.V)
		}
	}
}
