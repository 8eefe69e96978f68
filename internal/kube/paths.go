package kube

import (
	_ "embed" // of paths.txt
	"strings"
	"sync"
)

// pathsText lists the flags of kube-apiserver, kube-controller-manager and kube-scheduler whose value is a path, and
// how the path is used. A flag has the same meaning in all three components. Some flags exist only in older versions.
//
//go:embed paths.txt
var pathsText string

// PathUse describes how a control plane component uses the path in a flag.
type PathUse string

// The uses that appear in paths.txt.
const (
	ReadsFile    PathUse = "reads"
	ReadsKeyPair PathUse = "pair"   // CERTIFICATE,KEY or CERTIFICATE,KEY:NAMES
	WritesFile   PathUse = "writes" // also creates files next to it, such as rotated logs
	UsesDir      PathUse = "folder" // creates missing files in the directory
	DialsSocket  PathUse = "socket" // connects to another process on the machine
)

var pathUseByFlag = sync.OnceValue(func() map[string]PathUse {
	all := map[string]PathUse{}
	for line := range strings.Lines(pathsText) {
		words := strings.Fields(line)
		all[words[0]] = PathUse(words[1])
	}
	return all
})

// FlagPathUse returns how a control plane component uses the path in a flag. It returns "" if the flag's value is not
// a path.
func FlagPathUse(flag string) PathUse { return pathUseByFlag()[flag] }
