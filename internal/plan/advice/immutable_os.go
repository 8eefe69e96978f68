package advice

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

// immutableOSRules check the limitations of Ignition, and the path restrictions that a profile lists. They report only
// notices, because the same spec works on an older OS release, or with a DHCP server that the spec does not mention.
var immutableOSRules = []func(*checker, plan.Machine){ruleInitramfsDownloadsNeedNetwork, ruleNoExecutablesOnNoexecMounts,
	ruleNoWritesThroughReadOnlySymlinks, ruleNoNestedMountsUnderSysextDirs}

// Rule: An Ignition machine without DHCP should not download files in its initramfs, because the static network is not
// yet configured at that stage (a notice).
func ruleInitramfsDownloadsNeedNetwork(c *checker, m plan.Machine) {
	if m.Profile.Format.V != "ignition" || hasInitramfsNetwork(c, m) {
		return
	}
	const (
		problem  = "%s downloads %s before its static network starts, and does not boot without DHCP"
		argument = "add the kernel argument ip=, as in docs/configure/snippets.md"
	)
	for _, source := range m.Target.FromSnippets.Downloads {
		c.notice(source, "list the file with its URL under the spec's files, which Muster downloads later, or "+argument, problem,
			m.Config.Name, "this")
	}
	for _, f := range m.Target.AllFiles() {
		if slices.Contains(decode.Strings(m.Profile.Paths.DownloadLists), f.Path.V) &&
			downloadEntryPattern.MatchString(fileContents(m, f.Path.V)) {
			c.notice(f.Path.At, argument, problem, m.Config.Name, "what this file lists")
		}
	}
}

// downloadEntryPattern matches a line that requests a download: it is not a comment, and does not start with the minus
// that removes an entry.
var downloadEntryPattern = regexp.MustCompile(`(?m)^[ \t]*[^#\s-]`)

// hasInitramfsNetwork reports whether the spec implies that the initramfs has a network. Clouds and PXE boots have
// DHCP.
func hasInitramfsNetwork(c *checker, m plan.Machine) bool {
	if m.Config.Network == nil || spec.Platforms[m.Target.Platform.V].IsCloud() || c.cluster.Spec.PXE.BaseURL.Set {
		return true
	}
	arguments := slices.Concat(m.Config.KernelArguments, m.Target.FromSnippets.KernelArguments)
	return slices.ContainsFunc(m.Config.Network.Links(), func(l *node.Link) bool { return l.DHCP4 }) ||
		slices.ContainsFunc(arguments, func(argument string) bool { return strings.HasPrefix(argument, "ip=") })
}

// Rule: Executables should not be in a directory that the OS mounts with noexec (a notice). A script that is passed to
// a shell as an argument is allowed.
func ruleNoExecutablesOnNoexecMounts(c *checker, m plan.Machine) {
	for _, directory := range decode.Strings(m.Profile.Paths.NoExec) {
		texts := strings.Join(allSpecTexts(m), "\n")
		for _, f := range m.Target.AllFiles() {
			if f.Inside(directory) && !f.Link.Set && isExecuted(f, texts) {
				c.notice(f.Path.At, "move it to /opt", "newer releases of %s mount %s with noexec, so this file cannot be executed",
					m.Profile.Name.V, directory)
			}
		}
	}
}

// commandPrefixPattern matches the text before an executable's path in a shell command, a systemd unit or a udev rule.
const commandPrefixPattern = `(?m)(?:^|[;&|({]|\b(?:sudo|exec|nohup|env|time|if|then|else|do|until|while|sh -e?c)\s|` +
	`\bExec\w+=[-@+!:]*|\b(?:RUN|PROGRAM)\+?==?)[ \t]*["']?`

// isExecuted reports whether the file is run directly by a command in texts. An executable file that texts does not
// mention is assumed to be run by a user or a service, unless it is in /etc/profile.d or /etc/systemd.
func isExecuted(f spec.File, texts string) bool {
	mode, _ := strconv.ParseUint(f.Mode.V, 8, 32) // an unset mode yields 0
	if !strings.Contains(texts, f.Path.V) {
		return mode&0o111 != 0 && !f.Inside("/etc/profile.d") && !f.Inside("/etc/systemd")
	}
	return regexp.MustCompile(commandPrefixPattern + regexp.QuoteMeta(f.Path.V) + `(?:$|[\s;&|)"'])`).MatchString(texts)
}

// Rule: Files, commands and units should not write through a symlink that points into a read-only directory (a
// notice). Writing a complete file at that path is allowed, because the file replaces the symlink.
func ruleNoWritesThroughReadOnlySymlinks(c *checker, m plan.Machine) {
	const problem = "%s is a link to a read-only file in newer releases of %s, so %s"
	for _, link := range decode.Strings(m.Profile.Paths.ReadOnlyLinks) {
		files := slices.DeleteFunc(m.Target.AllFiles(), func(f spec.File) bool { return f.Path.V != link })
		if slices.ContainsFunc(files, func(f spec.File) bool { return !m.Target.FromSnippets.IsAppended(f) }) {
			continue
		}
		for _, f := range files {
			c.notice(f.Path.At, "replace append with contents", problem, link, m.Profile.Name.V, "Ignition fails")
		}
		writes := regexp.MustCompile(`(?:>|\btee(?:\s+-\S+)*\s)\s*["']?` + regexp.QuoteMeta(link) + `(?:$|[\s;&|)"'])`)
		report := func(text spec.Value[string]) {
			if writes.MatchString(text.V) {
				c.notice(text.At, "write the whole file under files", problem, link, m.Profile.Name.V, "this cannot write to it")
			}
		}
		for _, command := range m.Target.AllCommands() {
			report(command)
		}
		for _, unit := range m.Target.AllUnits() {
			report(unit.Contents)
		}
		for _, f := range m.Target.AllFiles() {
			report(spec.Value[string]{At: f.Path.At, V: fileContents(m, f.Path.V)})
		}
	}
}

// Rule: Mounts should not be nested below a directory that the OS overlays with system extensions. Some OS releases
// then fail to load the extensions (a notice).
func ruleNoNestedMountsUnderSysextDirs(c *checker, m plan.Machine) {
	for _, directory := range decode.Strings(m.Profile.Paths.Extended) {
		mounts := slices.DeleteFunc(mountPoints(m), func(p spec.Value[string]) bool { return !strings.HasPrefix(p.V, directory+"/") })
		for _, inner := range mounts {
			i := slices.IndexFunc(mounts, func(outer spec.Value[string]) bool { return strings.HasPrefix(inner.V, outer.V+"/") })
			if i >= 0 {
				c.notice(inner.At, "move one of the two out of "+directory, "with a mount inside the mount %s, some releases of %s "+
					"load no system extensions after a reboot, and so lack containerd", mounts[i].V, m.Profile.Name.V)
			}
		}
	}
}

// mountPoints returns the directories of system.mounts, of mount units, and of the file systems that snippets mount.
func mountPoints(m plan.Machine) []spec.Value[string] {
	points := slices.Clone(m.Target.FromSnippets.Mounts)
	for _, mount := range m.Target.System.Mounts.Items {
		points = append(points, mount.Path)
	}
	for _, unit := range m.Target.AllUnits() {
		if found := mountWherePattern.FindStringSubmatch(unit.Contents.V); found != nil && path.Ext(unit.Name.V) == ".mount" {
			points = append(points, spec.Value[string]{At: unit.Name.At, V: path.Clean(found[1])})
		}
	}
	return points
}
