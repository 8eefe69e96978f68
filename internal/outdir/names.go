package outdir

import (
	"crypto/sha256"
	"encoding/hex"
	"path"
	"strings"
)

// Names in the folder that only runs use. No file of a tree can have them.
const (
	runName         = ".muster-run" // the manifest that becomes manifest.json when all files are in place; see the package comment
	temporaryPrefix = ".muster-"
)

// temporary returns the temporary name of p, which is next to its place.
func temporary(p string) string {
	dir, name := path.Split(p)
	return dir + temporaryPrefix + digest(dir) + digest(name)
}

// isTemporary reports whether a run made this name. The name has a digest of its folder's path, so no other file has
// it by chance, and a copy in another folder does not match.
func isTemporary(p string) bool {
	dir, name := path.Split(p)
	return strings.HasPrefix(name, temporaryPrefix+digest(dir)) && len(name) == len(temporaryPrefix)+2*len(digest(""))
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}
