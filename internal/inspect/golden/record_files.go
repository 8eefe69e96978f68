package golden

import (
	"regexp"
	"strings"
)

// RECORD_FILES in node.conf lists most files of a machine, in one line of more than 1,000 characters.
var (
	singleLineRecordFilesPattern = regexp.MustCompile(`(?m)^RECORD_FILES=\(.+\)$`)
	multiLineRecordFilesPattern  = regexp.MustCompile(`(?m)^RECORD_FILES=\(\n(?:  .*\n)+\)$`)
	recordPathSplitter           = strings.NewReplacer(" /", "\n  /", " '/", "\n  '/")
)

const recordFilesPrefix = "RECORD_FILES=("

// splitRecordFiles gives each path its own line, so that a diff shows which one was added.
func splitRecordFiles(conf string) string {
	return singleLineRecordFilesPattern.ReplaceAllStringFunc(conf, func(line string) string {
		paths := line[len(recordFilesPrefix) : len(line)-1]
		return recordFilesPrefix + "\n  " + recordPathSplitter.Replace(paths) + "\n)"
	})
}

// joinRecordFiles is the reverse of splitRecordFiles.
func joinRecordFiles(conf string) string {
	return multiLineRecordFilesPattern.ReplaceAllStringFunc(conf, func(lines string) string {
		paths := strings.TrimSuffix(strings.TrimPrefix(lines, recordFilesPrefix+"\n  "), "\n)")
		return recordFilesPrefix + strings.ReplaceAll(paths, "\n  ", " ") + ")"
	})
}
