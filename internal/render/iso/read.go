package iso

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// These are byte offsets and flags in an ISO 9660 image (ECMA-119, 8.4 and 9.1).
const (
	descriptorOffset = 16 * sectorSize
	rootRecordOffset = descriptorOffset + 156
	// In a directory record, the name's length is the byte before recordNameOffset. recordFlagDirectory is a bit in
	// the byte at recordFlagsOffset.
	recordNameOffset    = 33
	recordFlagsOffset   = 25
	recordFlagDirectory = 2
)

var errDamaged = errors.New("the ISO image is damaged or cut off")

// IsImage reports whether data starts like an ISO 9660 image.
func IsImage(data []byte) bool {
	return len(data) >= descriptorOffset+sectorSize && bytes.HasPrefix(data[descriptorOffset:], []byte("\x01CD001"))
}

// ReadRootFiles returns the files in an image's root directory, with their Rock Ridge names but without their modes.
func ReadRootFiles(image []byte) (files []File, err error) {
	if !IsImage(image) {
		return nil, errDamaged
	}
	records, err := readExtent(image, image[rootRecordOffset:])
	if err != nil {
		return nil, err
	}
	for len(records) > 0 {
		size := int(records[0])
		if size == 0 { // the padding at the end of a sector
			records = records[1:]
			continue
		}
		if size <= recordNameOffset || size > len(records) || recordNameOffset+int(records[recordNameOffset-1]) > size {
			return nil, errDamaged
		}
		record := records[:size]
		records = records[size:]
		if record[recordFlagsOffset]&recordFlagDirectory != 0 {
			continue
		}
		data, err := readExtent(image, record)
		if err != nil {
			return nil, err
		}
		files = append(files, File{Name: recordFileName(record), Data: data})
	}
	return files, nil
}

// readExtent returns the bytes that a directory record points to.
func readExtent(image, record []byte) ([]byte, error) {
	start := int64(binary.LittleEndian.Uint32(record[2:])) * sectorSize
	end := start + int64(binary.LittleEndian.Uint32(record[10:]))
	if end > int64(len(image)) {
		return nil, errDamaged
	}
	return image[start:end], nil
}

// recordFileName returns the name in a directory record's Rock Ridge NM entry, or the ISO 9660 name if there is no
// such entry.
func recordFileName(record []byte) string {
	end := recordNameOffset + int(record[recordNameOffset-1])
	entries := record[min(end+end%2, len(record)):]
	for len(entries) > 4 && entries[2] >= 4 && int(entries[2]) <= len(entries) {
		entry := entries[:entries[2]]
		if len(entry) > 5 && string(entry[:2]) == "NM" {
			return string(entry[5:])
		}
		entries = entries[len(entry):]
	}
	return string(record[recordNameOffset:end])
}
