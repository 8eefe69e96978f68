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

// elfMachineTypes are the machine types in an ELF file, by architecture (a GOARCH value).
var elfMachineTypes = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// ExtractRendezvousBinary returns the control planes' program for an architecture, packed with gzip, as the documents in the folder
// dir have it. It looks in the documents, on the boot media and in the served folder, and returns nil if none has it.
//
// It serves a gen that was built by Go alone. The program's digest and bytes are in several of a control plane's files,
// so without it gen diff could not tell that such a folder is up to date, and would end with 1.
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

// isBinaryForArchitecture reports whether a packed file is a program for an architecture.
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

// isoSectorSize is the size of a medium's sectors, in bytes. Each file begins at one.
const isoSectorSize = 2048

// findBinaryInSeedISO finds the program among the files of a boot medium.
func findBinaryInSeedISO(architecture string, seedISO []byte) []byte {
	for at := 0; at < len(seedISO); at += isoSectorSize {
		rest := bytes.NewReader(seedISO[at:])
		r, err := gzip.NewReader(rest)
		if err != nil {
			continue
		}
		r.Multistream(false) // what follows the file is not its own
		if _, err := io.Copy(io.Discard, r); err != nil {
			continue
		}
		if packed := seedISO[at : len(seedISO)-rest.Len()]; isBinaryForArchitecture(architecture, packed) {
			return packed
		}
	}
	return nil
}
