package advice

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/plan"
	"muster/internal/spec"
)

var mountOrderRules = []func(*checker, plan.Machine){ruleDevicesCreatedBeforeMounts}

// Rule: An entry of system.mounts should not depend on a device or file system that commands.before or commands.after
// creates, because those commands run after the mounts (a warning).
func ruleDevicesCreatedBeforeMounts(c *checker, m plan.Machine) {
	for _, f := range m.Target.System.Mounts.Items {
		makes := func(command spec.Value[string]) bool {
			return mayCreateMountSource(commandWithReferencedFiles(m, command.V), f)
		}
		if !f.Device.Set || slices.ContainsFunc(m.Target.CommandsBeforeMounts(), makes) {
			continue
		}
		all := m.Target.AllCommands()
		if i := slices.IndexFunc(all, makes); i >= 0 {
			c.warn(f.At, "move that command to commands.beforeMounts",
				"the first boot waits for %s, and %s, which seems to create it, runs only after the mounts", f.Device.V, all[i].Path)
		}
	}
}

// commandWithReferencedFiles returns a command, followed by the contents of the spec's files that the command
// mentions.
func commandWithReferencedFiles(m plan.Machine, command string) string {
	texts := []string{command}
	for _, f := range m.Target.AllFiles() {
		if strings.Contains(command, path.Base(f.Path.V)) {
			texts = append(texts, fileContents(m, f.Path.V))
		}
	}
	return strings.Join(texts, "\n")
}

// deviceCreationCommands pairs device name patterns with the commands that create such devices. If the device pattern
// has a capture group, the command must also contain the captured word.
var deviceCreationCommands = []struct{ device, command *regexp.Regexp }{
	{regexp.MustCompile(`^/dev/(?:md|disk/by-id/md-)`), regexp.MustCompile(`\bmdadm\b.* (--create|--assemble|-[CA])`)},
	{regexp.MustCompile(`^/dev/(?:[^/]+/|disk/by-id/dm-name-)(?:[^/]*-)?([^/-]+)$`),
		regexp.MustCompile(`\b(lvcreate|dmsetup create|cryptdisks_start)\b|cryptsetup(@|.* (open|luksOpen|attach)\b)`)},
	{regexp.MustCompile(`^/dev/loop`), regexp.MustCompile(`\blosetup\b`)},
	{regexp.MustCompile(`^/dev/disk/by-path/ip-`), regexp.MustCompile(`\biscsiadm\b`)},
	{regexp.MustCompile(`^(?:/dev/zvol/)?(\w[\w.-]*)(?:/.*)?$`), regexp.MustCompile(`\b(zpool|zfs) (create|import)\b`)},
	{regexp.MustCompile(`^(/dev/.+?)(?:-part|p)?[0-9]+$`), partitionToolPattern},
	{regexp.MustCompile(`^(?:PARTLABEL=|/dev/disk/by-partlabel/)(.+)`), partitionToolPattern},
	{regexp.MustCompile(`^(?:LABEL=|UUID=|/dev/disk/by-(?:label|uuid)/)(.+)`), formatToolPattern},
}

var formatToolPattern = regexp.MustCompile(`\b(mkfs|mke2fs|e2label)\b`)

// mayCreateMountSource reports whether a shell script appears to create the device or file system that a mount needs.
func mayCreateMountSource(text string, f spec.FileSystem) bool {
	has := func(word string) bool {
		return strings.Contains(text, word) && regexp.MustCompile(`(^|\W)`+regexp.QuoteMeta(word)+`($|[^\w/])`).MatchString(text)
	}
	for _, maker := range deviceCreationCommands {
		found := maker.device.FindStringSubmatch(f.Device.V)
		if found != nil && maker.command.MatchString(text) && (len(found) == 1 || has(found[1])) {
			return true
		}
	}
	return !f.Format.V && formatToolPattern.MatchString(text) && has(f.Device.V)
}
