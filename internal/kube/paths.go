package kube

import (
	_ "embed" // of paths.txt
	"strings"
	"sync"
)

// pathsText has a line for each flag of kube-apiserver, kube-controller-manager and kube-scheduler whose value is a path, with
// what the program does there. A flag means the same in all three programs. Some flags are only in older versions.
//
//go:embed paths.txt
var pathsText string

// PathUse is what a program does at the path that a flag names.
type PathUse string

// The words of paths.txt.
const (
	ReadsFile    PathUse = "reads"
	ReadsKeyPair PathUse = "pair"   // CERTIFICATE,KEY or CERTIFICATE,KEY:NAMES
	WritesFile   PathUse = "writes" // and further files next to it, such as older logs
	UsesDir      PathUse = "folder" // for files that the program makes there if they are missing
	DialsSocket  PathUse = "socket" // of another program on the machine
)

var pathUseByFlag = sync.OnceValue(func() map[string]PathUse {
	all := map[string]PathUse{}
	for line := range strings.Lines(pathsText) {
		words := strings.Fields(line)
		all[words[0]] = PathUse(words[1])
	}
	return all
})

// FlagPathUse returns what a control plane program does at the path that a flag names. It is empty for a flag that names no path.
func FlagPathUse(flag string) PathUse { return pathUseByFlag()[flag] }
