package change

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	crypttabFile = "/etc/crypttab"
	// volumeKeysDir is the directory in which systemd-cryptsetup looks for a volume's key, if crypttab names no key
	// file.
	volumeKeysDir = "/etc/cryptsetup-keys.d"
)

var effectVolumeKeys = &Effect{Name: "disk-keys", Class: NotApplied, Fields: "`files` with the key of an encrypted disk",
	Does: `the disk would stay locked at the next boot: restore the old key, or see docs/configure/disk-recipes.md, "Rotate the key"`}

const volumeKeyMismatchWarning = "differs from the spec's disk key, so a reinstall would erase the only copy that may unlock the disk: " +
	`copy the machine's key into the spec, or finish docs/configure/disk-recipes.md, "Rotate the key"`

// destroysVolumeKey reports whether the plan would replace or delete the machine's key file for an encrypted volume.
// It is false for a new key, for a change of the file mode, and for a key that was already rotated on the machine.
func (m *MachineDiff) destroysVolumeKey(file string) bool {
	has := ParseFileMetadata(m.OnDisk[file]).Digest
	if has == "" || has == ParseFileMetadata(m.Desired[file]).Digest {
		return false
	}
	if path.Dir(file) == volumeKeysDir || m.Observed.HasLine("volume-keys", file) {
		return true
	}
	named := append(crypttabKeyFiles(m.Observed[crypttabFile]), volumeKeysDir)
	for text := range strings.SplitSeq(m.Observed["cryptsetup-users"], "\x00") {
		named = append(named, cryptsetupCommandKeyFiles(text)...)
	}
	// The changed path may also be a symlink to the key's directory.
	return slices.ContainsFunc(named, func(key string) bool { return isWithinDir(key, file) })
}

func isWithinDir(file, dir string) bool { return strings.HasPrefix(file+"/", dir+"/") }

// crypttabKeyFiles returns the key files in a crypttab. It includes detached headers, which hold the key slots. See
// crypttab(5).
func crypttabKeyFiles(text string) (paths []string) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		options := strings.Split(strings.Join(fields[3:], ","), ",")
		for _, word := range append(options, fields[2]) {
			file := strings.TrimPrefix(strings.Trim(word, `"'`), "header=")
			if path.IsAbs(file) {
				withoutDevice, _, _ := strings.Cut(file, ":")
				paths = append(paths, path.Clean(file), path.Clean(withoutDevice))
			}
		}
	}
	return paths
}

var (
	// keyArgumentPatterns capture the key file or the detached header in a command line of cryptsetup or
	// systemd-cryptsetup.
	keyArgumentPatterns = []*regexp.Regexp{
		regexp.MustCompile(`(?:--(?:(?:master-|volume-)?key-file|header)[=\s]|\s-d|header=|<)\s*(/[^\s,;|&)]+)`),
		regexp.MustCompile(`\battach\s+\S+\s+\S+\s+(/[^\s:;|&)]+)`),
		regexp.MustCompile(`\bcat\s+(/[^\s;|&)]+)\s*\|`),
	}
	pathAssignmentPattern    = regexp.MustCompile(`(\w+)=(/[^\s;]+)`)
	variableReferencePattern = regexp.MustCompile(`\$+\{?(\w+)\}?`)
	joinAndUnquote           = strings.NewReplacer("\\\n", " ", `"`, "", "'", "")
)

// cryptsetupCommandKeyFiles returns the key files and headers that a unit or script passes to cryptsetup, either
// directly or through a variable.
func cryptsetupCommandKeyFiles(text string) (paths []string) {
	text = joinAndUnquote.Replace(text)
	values := map[string]string{}
	for _, found := range pathAssignmentPattern.FindAllStringSubmatch(text, -1) {
		values[found[1]] = found[2]
	}
	for line := range strings.Lines(text) {
		line = variableReferencePattern.ReplaceAllStringFunc(line, func(use string) string {
			return cmp.Or(values[strings.Trim(use, "${}")], use)
		})
		if !strings.Contains(line, "cryptsetup") || strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, pattern := range keyArgumentPatterns {
			for _, found := range pattern.FindAllStringSubmatch(line, -1) {
				paths = append(paths, path.Clean(found[1]))
			}
		}
	}
	return paths
}
