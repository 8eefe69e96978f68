package installer

import (
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf16"
)

// fatReader reads the FAT file system of an EFI system partition, following Microsoft's FAT specification of 2005.
type fatReader struct {
	from io.ReaderAt
	// bits is the width of an entry in the allocation table: 12, 16 or 32.
	bits              int64
	table, root       []byte
	data, clusterSize int64
}

type fatEntry struct {
	name          string
	isDir         bool
	cluster, size int64
}

// maxFATReadSize limits the size of an allocation table, a directory or a boot loader.
const maxFATReadSize = 64 << 20

var errInvalidFAT = errors.New("it has no whole FAT file system")

func openFAT(from io.ReaderAt) (*fatReader, error) {
	boot, err := readAt(from, 0, sectorSize)
	if err != nil {
		return nil, err
	}
	number := func(short, long int) int64 {
		if n := le.Uint16(boot[short:]); n != 0 {
			return int64(n)
		}
		return int64(le.Uint32(boot[long:]))
	}
	unit, rootSize := int64(le.Uint16(boot[11:])), int64(le.Uint16(boot[17:]))*32
	tableAt, tableSize := int64(le.Uint16(boot[14:]))*unit, number(22, 36)*unit
	rootAt := tableAt + int64(boot[16])*tableSize
	f := &fatReader{from: from, bits: 16, data: rootAt + rootSize, clusterSize: int64(boot[13]) * unit}
	if f.clusterSize < sectorSize || tableSize > maxFATReadSize {
		return nil, errInvalidFAT
	}
	if f.table, err = readAt(from, tableAt, tableSize); err != nil {
		return nil, err
	}
	if rootSize == 0 {
		f.bits = 32
		f.root, err = f.readClusterChain(int64(le.Uint32(boot[44:])))
		return f, err
	}
	if (number(19, 32)*unit-f.data)/f.clusterSize < 4085 {
		f.bits = 12
	}
	f.root, err = readAt(from, rootAt, rootSize)
	return f, err
}

// readClusterChain returns the contents of the cluster chain that starts at cluster.
func (f *fatReader) readClusterChain(cluster int64) (all []byte, err error) {
	for mask := int64(1)<<min(f.bits, 28) - 1; cluster >= 2 && cluster < mask-7; {
		at := cluster * f.bits / 8
		if at+(f.bits+7)/8 > int64(len(f.table)) || len(all) > maxFATReadSize {
			return nil, errInvalidFAT
		}
		data, err := readAt(f.from, f.data+(cluster-2)*f.clusterSize, f.clusterSize)
		if err != nil {
			return nil, err
		}
		all = append(all, data...)
		var next [4]byte
		copy(next[:], f.table[at:])
		cluster = int64(le.Uint32(next[:])) >> (cluster * f.bits % 8) & mask
	}
	return all, nil
}

// parseFATDirectory parses the entries of a directory, and converts their names to lower case.
func parseFATDirectory(dir []byte) (all []fatEntry) {
	var long []uint16
	for e := range slices.Chunk(dir, 32) {
		switch {
		case len(e) < 32 || e[0] == 0:
			return all
		case e[0] != 0xe5 && e[11] == 0x0f:
			var part []uint16
			for unit := range slices.Chunk(slices.Concat(e[1:11], e[14:26], e[28:32]), 2) {
				part = append(part, le.Uint16(unit))
			}
			long = append(part, long[:min(len(long), 255)]...)
			continue
		case e[0] != 0xe5 && e[0] != '.' && e[11]&0x08 == 0:
			name, _, _ := strings.Cut(string(utf16.Decode(long)), "\x00")
			if name == "" {
				name = strings.TrimRight(strings.TrimSpace(string(e[:8]))+"."+string(e[8:11]), ". ")
			}
			cluster := int64(le.Uint16(e[20:]))<<16 | int64(le.Uint16(e[26:]))
			all = append(all, fatEntry{strings.ToLower(name), e[11]&0x10 != 0, cluster, int64(le.Uint32(e[28:]))})
		}
		long = nil
	}
	return all
}

// readEntry returns the contents of the named file or subdirectory of dir, or nil if it does not exist.
func (f *fatReader) readEntry(dir []byte, name string) ([]byte, error) {
	for _, e := range parseFATDirectory(dir) {
		if e.name == name {
			data, err := f.readClusterChain(e.cluster)
			if !e.isDir {
				data = data[:min(int64(len(data)), e.size)]
			}
			return data, err
		}
	}
	return nil, nil
}

func readAt(from io.ReaderAt, at, size int64) ([]byte, error) {
	data := make([]byte, size)
	_, err := io.ReadFull(io.NewSectionReader(from, at, size), data)
	return data, err
}
