package diff

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"io"
	"maps"
	"path"
	"slices"

	"muster/internal/outdir"
	"muster/internal/outdir/layout"
)

// elfMachineTypes maps an architecture (a GOARCH value) to its ELF machine type.
var elfMachineTypes = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// ExtractRendezvousBinary returns the gzip-compressed rendezvous binary for an architecture from the output directory
// dir. It searches the files to be served, the boot configs and the seed ISOs, and returns nil if it finds no binary.
//
// A gen that was built with plain go build has no rendezvous binary, and needs this function. Several control plane
// files contain the binary or its digest. Without the binary, gen diff would report an up-to-date directory as
// changed, and exit with 1.
func ExtractRendezvousBinary(dir, architecture string) []byte {
	written, err := outdir.Read(dir)
	if err != nil {
		return nil
	}
	c := newComparison(dir, nil, nil, written, nil)
	served := layout.BinaryPath(architecture)
	for _, entry := range written.Files {
		if own, isProgram := layout.BinaryArchitecture(entry.Path); isProgram && own == architecture {
			served = entry.Path
		}
	}
	if plain, err := c.onDisk(served); err == nil {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := w.Write(plain); err == nil && w.Close() == nil {
			return packed.Bytes()
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(c.known)) {
		if !c.wasControlPlane(folder) {
			continue
		}
		if config, err := c.before(folder); err == nil && len(config.Programs) > 0 {
			if packed := config.Programs[0].Gzip; isBinaryForArchitecture(architecture, packed) {
				return packed
			}
			continue
		}
		if seedISO, err := c.onDisk(path.Join(folder, layout.SeedISO)); err == nil {
			if packed := findBinaryInSeedISO(architecture, seedISO); packed != nil {
				return packed
			}
		}
	}
	return nil
}

// isBinaryForArchitecture reports whether gzip-compressed data is an ELF binary for the given architecture.
func isBinaryForArchitecture(architecture string, packed []byte) bool {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return false
	}
	plain, err := io.ReadAll(r)
	if err != nil {
		return false
	}
	program, err := elf.NewFile(bytes.NewReader(plain))
	return err == nil && program.Machine == elfMachineTypes[architecture]
}

// isoSectorSize is the sector size of an ISO image in bytes. Every file starts at a sector boundary.
const isoSectorSize = 2048

// findBinaryInSeedISO returns the compressed rendezvous binary from a seed ISO, or nil if the ISO does not contain it.
func findBinaryInSeedISO(architecture string, seedISO []byte) []byte {
	for at := 0; at < len(seedISO); at += isoSectorSize {
		rest := bytes.NewReader(seedISO[at:])
		r, err := gzip.NewReader(rest)
		if err != nil {
			continue
		}
		r.Multistream(false) // stop at the end of this file's gzip stream
		if _, err := io.Copy(io.Discard, r); err != nil {
			continue
		}
		if packed := seedISO[at : len(seedISO)-rest.Len()]; isBinaryForArchitecture(architecture, packed) {
			return packed
		}
	}
	return nil
}
