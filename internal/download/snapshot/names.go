package snapshot

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"
)

// urlNamePrefix begins the result of URLName.
const urlNamePrefix = "url:"

// URLName returns the name of a key, and of all keys below it, that does not reveal the key. A URL may be a secret.
func URLName(key string) string {
	sum := sha256.Sum256([]byte(strings.TrimPrefix(key, "http/")))
	return fmt.Sprintf("%s%x", urlNamePrefix, sum[:8])
}

// IsURLName reports whether a name has the form that URLName returns.
func IsURLName(name string) bool { return strings.HasPrefix(name, urlNamePrefix) }

// Selects reports whether the value of a flag selects the item with a name and a key. The value is that name, the name
// of a package or image without its version, or a URLName. key may be empty.
func Selects(value, name, key string) bool {
	if value == "" || value == name {
		return value != ""
	}
	if IsURLName(value) {
		for ; strings.Trim(key, "./") != ""; key = path.Dir(key) {
			if URLName(key) == value {
				return true
			}
		}
		return false
	}
	version, found := strings.CutPrefix(name, value)
	if !found {
		return false
	}
	isImage := strings.Contains(value, "/") && slices.Contains([]byte(":@"), version[0])
	return isImage || (version[0] == '_' && path.Ext(name) == ".deb")
}
