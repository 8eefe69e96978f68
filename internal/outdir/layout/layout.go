// Package layout owns the names in the output folder: of machines' documents and files, and of everything next to
// them. It does not know what is in the files.
package layout

import "strings"

// Names next to the folders of machines and in them. outdir owns the name of the manifest.
const (
	// PXE is the folder that is served for a network boot.
	PXE = "pxe"
	// Served is the folder that people upload: the rendezvous, and the files that boot configs have no room for.
	Served = "rendezvous"
	// Seed is the boot medium in a machine's folder.
	Seed = "seed.iso"
	// InstallScript is the script in the folder of a node whose machine is already installed.
	InstallScript = "install.sh"
	// Files is the folder in a machine's folder with the files that its document embeds.
	Files = "files"
)

const (
	nodes    = "nodes"
	pools    = "pools"
	programs = Served + "/rendezvous-"
)

// Machine is the folder of a node or a pool.
func Machine(pool bool, name string) string {
	if pool {
		return pools + "/" + name
	}
	return nodes + "/" + name
}

// Split splits the path of a file after the folder of its machine. machine is empty if the file belongs to none.
func Split(file string) (machine, rest string) {
	parts := strings.SplitN(file, "/", 3)
	if len(parts) < 3 || (parts[0] != nodes && parts[0] != pools) {
		return "", file
	}
	return parts[0] + "/" + parts[1], parts[2]
}

// IsPackaging reports whether a file is a machine's seed ISO or install.sh. Both only repackage its boot config.
func IsPackaging(file string) bool {
	machine, rest := Split(file)
	return machine != "" && (rest == Seed || rest == InstallScript)
}

// Embedded returns the path, in a machine's folder, of a file with an absolute path on the machine.
func Embedded(path string) string { return Files + path }

// OnMachine returns the absolute path on the machine of an embedded file, given its path in the output folder.
func OnMachine(file string) (path string, embedded bool) {
	machine, rest := Split(file)
	below, embedded := strings.CutPrefix(rest, Files+"/")
	if machine == "" || !embedded {
		return "", false
	}
	return "/" + below, true
}

// Program returns the path of the rendezvous program for an architecture, which people serve.
func Program(architecture string) string { return programs + architecture }

// ProgramWithDigest returns the path of a rendezvous program that people serve next to those of other releases.
func ProgramWithDigest(architecture, digest string) string {
	return Program(architecture) + "-" + digest
}

// Architecture returns the architecture of the rendezvous program at a path.
func Architecture(file string) (architecture string, isProgram bool) {
	name, isProgram := strings.CutPrefix(file, programs)
	architecture, _, _ = strings.Cut(name, "-")
	return architecture, isProgram
}

// HasDigest reports whether a served file has its digest in its name, so that no upload replaces it.
func HasDigest(file string) bool {
	architecture, isProgram := Architecture(file)
	return IsFetched(file) || (isProgram && file != Program(architecture))
}

// Fetched returns the path of a file that machines fetch by its digest.
func Fetched(digest string) string { return Served + "/" + digest }

// IsFetched reports whether machines fetch the file at a path by its digest.
func IsFetched(file string) bool {
	return strings.HasPrefix(file, Served+"/") && !strings.HasPrefix(file, programs)
}
