// Package layout owns the names in the output folder: of machines' documents and files, and of everything next to
// them. It does not know what is in the files.
package layout

import "strings"

// Names next to the folders of machines and in them. outdir owns the name of the manifest.
const (
	// PXEDir is the folder that is served for a network boot.
	PXEDir = "pxe"
	// ServedDir is the folder that people upload: the rendezvous, and the files that boot configs have no room for.
	ServedDir = "rendezvous"
	// SeedISO is the boot medium in a machine's folder.
	SeedISO = "seed.iso"
	// InstallScript is the script in the folder of a node whose machine is already installed.
	InstallScript = "install.sh"
	// FilesDir is the folder in a machine's folder with the files that its document embeds.
	FilesDir = "files"
)

const (
	nodesDir         = "nodes"
	poolsDir         = "pools"
	binaryPathPrefix = ServedDir + "/rendezvous-"
)

// MachineDir is the folder of a node or a pool.
func MachineDir(pool bool, name string) string {
	if pool {
		return poolsDir + "/" + name
	}
	return nodesDir + "/" + name
}

// SplitMachineDir splits the path of a file after the folder of its machine. machine is empty if the file belongs to none.
func SplitMachineDir(file string) (machine, rest string) {
	parts := strings.SplitN(file, "/", 3)
	if len(parts) < 3 || (parts[0] != nodesDir && parts[0] != poolsDir) {
		return "", file
	}
	return parts[0] + "/" + parts[1], parts[2]
}

// IsSeedOrInstallScript reports whether a file is a machine's seed ISO or install.sh. Both only repackage its boot config.
func IsSeedOrInstallScript(file string) bool {
	machine, rest := SplitMachineDir(file)
	return machine != "" && (rest == SeedISO || rest == InstallScript)
}

// Embedded returns the path, in a machine's folder, of a file with an absolute path on the machine.
func Embedded(path string) string { return FilesDir + path }

// PathOnMachine returns the absolute path on the machine of an embedded file, given its path in the output folder.
func PathOnMachine(file string) (path string, embedded bool) {
	machine, rest := SplitMachineDir(file)
	below, embedded := strings.CutPrefix(rest, FilesDir+"/")
	if machine == "" || !embedded {
		return "", false
	}
	return "/" + below, true
}

// BinaryPath returns the path of the rendezvous program for an architecture, which people serve.
func BinaryPath(architecture string) string { return binaryPathPrefix + architecture }

// BinaryPathWithDigest returns the path of a rendezvous program that people serve next to those of other releases.
func BinaryPathWithDigest(architecture, digest string) string {
	return BinaryPath(architecture) + "-" + digest
}

// BinaryArchitecture returns the architecture of the rendezvous program at a path.
func BinaryArchitecture(file string) (architecture string, isBinary bool) {
	name, isBinary := strings.CutPrefix(file, binaryPathPrefix)
	architecture, _, _ = strings.Cut(name, "-")
	return architecture, isBinary
}

// HasDigestInName reports whether a served file has its digest in its name, so that no upload replaces it.
func HasDigestInName(file string) bool {
	architecture, isBinary := BinaryArchitecture(file)
	return IsFetchedByDigest(file) || (isBinary && file != BinaryPath(architecture))
}

// FetchedFilePath returns the path of a file that machines fetch by its digest.
func FetchedFilePath(digest string) string { return ServedDir + "/" + digest }

// IsFetchedByDigest reports whether machines fetch the file at a path by its digest.
func IsFetchedByDigest(file string) bool {
	return strings.HasPrefix(file, ServedDir+"/") && !strings.HasPrefix(file, binaryPathPrefix)
}
