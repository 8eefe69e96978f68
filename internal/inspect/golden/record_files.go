package golden

import (
	"regexp"
	"strings"
)

// The RECORD_FILES variable in node.conf lists most of a machine's files on a single line of over 1,000 characters.
// Golden files split that line.
var (
	singleLineRecordFilesPattern = regexp.MustCompile(`(?m)^RECORD_FILES=\(.+\)$`)
	multiLineRecordFilesPattern  = regexp.MustCompile(`(?m)^RECORD_FILES=\(\n(?:  .*\n)+\)$`)
	recordPathSplitter           = strings.NewReplacer(" /", "\n  /", " '/", "\n  '/")
)

const recordFilesPrefix = "RECORD_FILES=("

// splitRecordFiles puts each path in RECORD_FILES on a separate line, so that a diff shows which path was added.
func splitRecordFiles(conf string) string {
	return singleLineRecordFilesPattern.ReplaceAllStringFunc(conf, func(line string) string {
		paths := line[len(recordFilesPrefix) : len(line)-1]
		return recordFilesPrefix + "\n  " + recordPathSplitter.Replace(paths) + "\n)"
	})
}

// joinRecordFiles is the inverse of splitRecordFiles.
func joinRecordFiles(conf string) string {
	return multiLineRecordFilesPattern.ReplaceAllStringFunc(conf, func(lines string) string {
		paths := strings.TrimSuffix(strings.TrimPrefix(lines, recordFilesPrefix+"\n  "), "\n)")
		return recordFilesPrefix + strings.ReplaceAll(paths, "\n  ", " ") + ")"
	})
}
