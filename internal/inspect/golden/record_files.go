package golden

import (
	"regexp"
	"strings"
)

// RECORD_FILES in node.conf lists most files of a machine, in one line of more than 1,000 characters.
var (
	joinedRecordFiles = regexp.MustCompile(`(?m)^RECORD_FILES=\(.+\)$`)
	splitRecordList   = regexp.MustCompile(`(?m)^RECORD_FILES=\(\n(?:  .*\n)+\)$`)
	splitter          = strings.NewReplacer(" /", "\n  /", " '/", "\n  '/")
)

const recordFilesStart = "RECORD_FILES=("

// splitRecordFiles gives each path its own line, so that a diff shows which one was added.
func splitRecordFiles(conf string) string {
	return joinedRecordFiles.ReplaceAllStringFunc(conf, func(line string) string {
		paths := line[len(recordFilesStart) : len(line)-1]
		return recordFilesStart + "\n  " + splitter.Replace(paths) + "\n)"
	})
}

// joinRecordFiles is the reverse of splitRecordFiles.
func joinRecordFiles(conf string) string {
	return splitRecordList.ReplaceAllStringFunc(conf, func(lines string) string {
		paths := strings.TrimSuffix(strings.TrimPrefix(lines, recordFilesStart+"\n  "), "\n)")
		return recordFilesStart + strings.ReplaceAll(paths, "\n  ", " ") + ")"
	})
}
