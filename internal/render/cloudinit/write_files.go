package cloudinit

import (
	"bytes"
	"fmt"

	"gopkg.in/yaml.v3"

	"muster/internal/render/payload"
)

// These caches hold the parsed and decoded contents of large files, for reading user-data back.
var (
	largeEntryCache     payload.Cache[writeFile]
	plainContentsCache  payload.Cache[[]byte]
	base64ContentsCache payload.Cache[[]byte]
	gzipContentsCache   payload.Cache[[]byte]
)

// smallEntryCache is separate from largeEntryCache, because small per-machine files would keep evicting the large
// entries.
var smallEntryCache payload.Cache[writeFile]

// These constants are the line prefixes in the write_files section.
const (
	writeFilesKey = "write_files:\n"
	entryPrefix   = "  - "
	entryIndent   = "    "
	contentKey    = entryIndent + "content: "
	blockIndent   = entryIndent + "  "
)

// parseUserData unmarshals a cloud-config. It parses each write_files entry separately and caches the result, so an
// entry that many machines share is parsed once.
func parseUserData(body []byte) (user userData, err error) {
	var files []writeFile
	body = bytes.TrimPrefix(body, []byte(writeFilesKey))
	for bytes.HasPrefix(body, []byte(entryPrefix)) {
		entry := firstListEntry(body)
		body = body[len(entry):]
		cache := &smallEntryCache
		if len(entry) >= payload.LargeFileSize {
			cache = &largeEntryCache
		}
		file, err := cache.Get(entry, func() (writeFile, error) { return parseWriteFilesEntry(entry) })
		if err != nil {
			return user, fmt.Errorf("entry %d of write_files: %w", len(files)+1, err)
		}
		files = append(files, file)
	}
	if err := yaml.Unmarshal(body, &user); err != nil {
		return user, fmt.Errorf("after write_files: %w", err)
	}
	user.WriteFiles = files
	return user, nil
}

// firstListEntry returns the first entry of a YAML list: the first line and the indented lines below it.
func firstListEntry(lines []byte) []byte {
	end := 0
	for line := range bytes.Lines(lines) {
		if end > 0 && line[0] != '\n' && !bytes.HasPrefix(line, []byte(entryIndent)) {
			break
		}
		end += len(line)
	}
	return lines[:end]
}

func parseWriteFilesEntry(entry []byte) (writeFile, error) {
	var list []writeFile
	if err := yaml.Unmarshal(entry, &list); err != nil {
		return writeFile{}, err
	}
	if len(list) != 1 {
		return writeFile{}, errMore
	}
	return list[0], nil
}
