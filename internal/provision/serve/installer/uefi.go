package installer

import (
	"bytes"
	"debug/pe"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// efiLoader describes a UEFI boot loader in an image.
type efiLoader struct {
	path   string
	signed bool
	// generations maps each component in the loader's .sbat section to its SBAT generation. See shim's SBAT.md.
	generations map[string]int
}

// readEFILoaders returns the boot loader that the firmware should start, and the GRUB in the same directory. It
// prefers the OS's shim. It returns nil if the ESP has no boot loader for the architecture.
func readEFILoaders(esp io.ReaderAt, ending string) (loaders []efiLoader, err error) {
	f, err := openFAT(esp)
	if err != nil {
		return nil, err
	}
	efi, err := f.readEntry(f.root, "efi")
	if err != nil {
		return nil, err
	}
	for _, first := range []string{"shim", "boot", "grub"} {
		for _, entry := range slices.DeleteFunc(parseFATDirectory(efi), func(e fatEntry) bool { return !e.isDir }) {
			dir, err := f.readEntry(efi, entry.name)
			if err != nil {
				return nil, err
			}
			for _, name := range slices.Compact([]string{first + ending + ".efi", "grub" + ending + ".efi"}) {
				data, err := f.readEntry(dir, name)
				if err != nil {
					return nil, err
				}
				if data == nil {
					break
				}
				loaders = append(loaders, parseEFILoader(`\EFI\`+entry.name+`\`+name, data))
			}
			if loaders != nil {
				return loaders, nil
			}
		}
	}
	return nil, nil
}

func parseEFILoader(path string, data []byte) efiLoader {
	l := efiLoader{path: path}
	file, err := pe.NewFile(bytes.NewReader(data))
	if err != nil {
		// debug/pe rejects some binaries that firmware accepts. Assume that the loader is signed, so that it causes no
		// refusal.
		l.signed = true
		return l
	}
	if header, is := file.OptionalHeader.(*pe.OptionalHeader64); is {
		l.signed = header.DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY].Size > 0
	}
	if section := file.Section(".sbat"); section != nil {
		text, _ := section.Data()
		l.generations = parseSBATGenerations(text)
	}
	return l
}

// parseSBATGenerations parses SBAT lines, each of which starts with a component name and its generation.
func parseSBATGenerations(text []byte) map[string]int {
	all := map[string]int{}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\x00", "")) {
		fields := append(strings.Split(strings.TrimSpace(line), ","), "")
		if n, err := strconv.Atoi(fields[1]); err == nil {
			all[fields[0]] = n
		}
	}
	return all
}

const bootEntryName = "Muster"

// bootEntryCommands returns the script commands that create a UEFI boot entry for the disk, and set it as BootNext.
// The entry goes first in BootOrder, unless network boot is first. Network boot then stays first, so that reinstalling
// needs no physical access.
func bootEntryCommands(r *Report, esp partition, path string) (lines []string) {
	const active, hardDrive, filePath, end = 1, "\x04\x01\x2a\x00", "\x04\x04", "\x7f\xff\x04\x00"
	device := le.AppendUint64(le.AppendUint64(le.AppendUint32([]byte(hardDrive), uint32(esp.number)), esp.first), esp.last-esp.first+1)
	device = append(device, esp.guid+"\x02\x02"+filePath...)
	device = append(append(le.AppendUint16(device, uint16(4+len(encodeUTF16(path)))), encodeUTF16(path)...), end...)
	option := slices.Concat(le.AppendUint16(le.AppendUint32(nil, active), uint16(len(device))), encodeUTF16(bootEntryName), device)

	number := -1
	for n := range 0x1000 {
		old, taken := r.uefiVariables[fmt.Sprintf("Boot%04X", n)]
		if bytes.HasPrefix(old[min(len(old), 6):], encodeUTF16(bootEntryName)) {
			number = n
			break
		}
		if !taken && number < 0 {
			number = n
		}
	}
	if number < 0 {
		return nil
	}
	own := le.AppendUint16(nil, uint16(number))
	old := r.uefiVariables["BootOrder"]
	order := slices.DeleteFunc(slices.Collect(slices.Chunk(old, 2)), func(n []byte) bool { return bytes.Equal(n, own) })
	place := 0
	if len(order) > 0 && bytes.HasPrefix(old, order[0]) && bytes.Equal(order[0], r.uefiVariables["BootCurrent"]) {
		place = 1
	}
	set := func(name string, value []byte) string {
		const lasting = "\x07\x00\x00\x00" // attributes: non-volatile, with boot service and runtime access
		return "variable " + name + " " + base64.StdEncoding.EncodeToString(append([]byte(lasting), value...))
	}
	lines = []string{set(fmt.Sprintf("Boot%04X", number), option), set("BootNext", own)}
	// Do not overwrite BootOrder if it could not be read.
	if len(order) > 0 {
		lines = append(lines, set("BootOrder", slices.Concat(slices.Insert(order, place, own)...)))
	}
	return lines
}

// parseShimSBATLevel returns the minimum SBAT generations that a shim enforces on a machine, or nil if the shim has
// none. Its .sbatlevel section holds a version and the offsets of two policies; shim applies the first policy
// automatically. See sbat_var.S in shim 16.1.
func parseShimSBATLevel(shim []byte) map[string]int {
	file, err := pe.NewFile(bytes.NewReader(shim))
	if err != nil {
		return nil
	}
	section := file.Section(".sbatlevel")
	if section == nil {
		return nil
	}
	data, err := section.Data()
	if err != nil || len(data) < 12 || le.Uint32(data) != 0 {
		return nil
	}
	at := min(4+uint64(le.Uint32(data[4:])), uint64(len(data)))
	text, _, _ := bytes.Cut(data[at:], []byte{0})
	return parseSBATGenerations(text)
}

// revokedComponent returns a component of the loader whose SBAT generation is lower than level requires, or "".
func (l efiLoader) revokedComponent(level map[string]int) string {
	for _, component := range slices.Sorted(maps.Keys(l.generations)) {
		if l.generations[component] < level[component] {
			return component
		}
	}
	return ""
}

// Revokes describes a boot loader of the image that the installer's shim revokes, or returns "". A machine with Secure
// Boot refuses that boot loader once it has run the shim.
func (s *NetbootFiles) Revokes(i *Image) string {
	level := parseShimSBATLevel(s.files[path.Base(s.BootFile(true))])
	for _, l := range i.loaders {
		component := l.revokedComponent(level)
		if component != "" {
			return fmt.Sprintf("%s of %s, which has SBAT generation %s,%d and needs %d", l.path, i.name, component,
				l.generations[component], level[component])
		}
	}
	return ""
}
