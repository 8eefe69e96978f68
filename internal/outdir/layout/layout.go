// Package layout defines the names of the files and directories in the output directory. It knows nothing about their
// contents. Start reading at MachineDir.
package layout

import "strings"

// Names in the output directory and in each machine's directory. Package outdir defines the name of the manifest.
const (
	// PXEDir is the directory that is served for a network boot.
	PXEDir = "pxe"
	// PXESiteDir holds the configuration with which a site's own PXE servers chain-load gen serve. Its files are secret.
	PXESiteDir = PXEDir + "/site"
	// ServedDir is the directory that users upload to a web server. It holds the rendezvous binary, and files that are
	// too large for a boot config.
	ServedDir = "rendezvous"
	// SeedISO is the seed ISO in a machine's directory.
	SeedISO = "seed.iso"
	// InstallScript is the script in the directory of a node whose OS is already installed.
	InstallScript = "install.sh"
	// OSDisk lists the settings that select a node's OS disk. It is only for review, and no machine reads it.
	OSDisk = "os-disk.txt"
	// FilesDir is the subdirectory of a machine's directory that holds copies of the files in its boot config.
	FilesDir = "files"
)

const (
	nodesDir         = "nodes"
	poolsDir         = "pools"
	binaryPathPrefix = ServedDir + "/rendezvous-"
)

// MachineDir returns the directory of a node or a pool: nodes/NAME or pools/NAME.
func MachineDir(pool bool, name string) string {
	if pool {
		return poolsDir + "/" + name
	}
	return nodesDir + "/" + name
}

// SplitMachineDir splits a path into the machine's directory and the rest. machine is empty if the file belongs to no
// machine.
func SplitMachineDir(file string) (machine, rest string) {
	parts := strings.SplitN(file, "/", 3)
	if len(parts) < 3 || (parts[0] != nodesDir && parts[0] != poolsDir) {
		return "", file
	}
	return parts[0] + "/" + parts[1], parts[2]
}

// IsSeedOrInstallScript reports whether a file is a machine's seed ISO or install.sh. Both only repackage the
// machine's boot config.
func IsSeedOrInstallScript(file string) bool {
	machine, rest := SplitMachineDir(file)
	return machine != "" && (rest == SeedISO || rest == InstallScript)
}

// Embedded converts a file's absolute path on the machine to its path in the machine's directory, such as
// files/etc/hosts.
func Embedded(path string) string { return FilesDir + path }

// PathOnMachine converts an embedded file's path in the output directory to its absolute path on the machine.
func PathOnMachine(file string) (path string, embedded bool) {
	machine, rest := SplitMachineDir(file)
	below, embedded := strings.CutPrefix(rest, FilesDir+"/")
	if machine == "" || !embedded {
		return "", false
	}
	return "/" + below, true
}

// BinaryPath returns the path of the rendezvous binary for an architecture, in ServedDir.
func BinaryPath(architecture string) string { return binaryPathPrefix + architecture }

// BinaryPathWithDigest is like BinaryPath, but adds the digest, so binaries of several releases can be served side by
// side.
func BinaryPathWithDigest(architecture, digest string) string {
	return BinaryPath(architecture) + "-" + digest
}

// BinaryArchitecture returns the architecture of the rendezvous binary at a path. isBinary is false for any other
// file.
func BinaryArchitecture(file string) (architecture string, isBinary bool) {
	name, isBinary := strings.CutPrefix(file, binaryPathPrefix)
	architecture, _, _ = strings.Cut(name, "-")
	return architecture, isBinary
}

// HasDigestInName reports whether the name of a served file contains its digest. Uploading such a file never
// overwrites another version.
func HasDigestInName(file string) bool {
	architecture, isBinary := BinaryArchitecture(file)
	return IsFetchedByDigest(file) || (isBinary && file != BinaryPath(architecture))
}

// FetchedFilePath returns the path of a file that machines download by its digest.
func FetchedFilePath(digest string) string { return ServedDir + "/" + digest }

// IsFetchedByDigest reports whether machines download the file by its digest.
func IsFetchedByDigest(file string) bool {
	return strings.HasPrefix(file, ServedDir+"/") && !strings.HasPrefix(file, binaryPathPrefix)
}
