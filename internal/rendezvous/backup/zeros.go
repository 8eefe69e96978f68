package backup

import (
	"bytes"
	"regexp"
	"slices"
)

// byteRange is a part of a node, in bytes from the node's start.
type byteRange struct{ from, to uint64 }

// bitmapKeyPattern matches the keys under which Kubernetes keeps one bit for each IP address and node port of services.
// Source: pkg/registry/core/rest/storage_core.go of Kubernetes 1.35.12.
var bitmapKeyPattern = regexp.MustCompile(`/ranges/(serviceips|secondaryserviceips|servicenodeports)$`)

// isBitmap reports whether a value of etcd has such a key. The value is a protobuf message, which begins with the tag
// of its first field, the key's length and the key.
func isBitmap(value []byte) bool {
	const keyTag = 0x0a
	if len(value) < 2 || value[0] != keyTag {
		return false
	}
	length := int(value[1])
	rest := value[2:]
	return length <= len(rest) && bitmapKeyPattern.Match(rest[:length])
}

// countZeroedPages counts the pages of a node that have only zeros, and are not inside a bitmap. The last page may have only
// the last bytes of a value, and the objects of Kubernetes end with a zero or two.
func countZeroedPages(node []byte, pageSize uint64, bitmaps []byteRange) (count int) {
	const telling = 8
	size := uint64(len(node))
	for from := uint64(0); from+telling <= size; from += pageSize {
		to := min(from+pageSize, size)
		inside := func(bitmap byteRange) bool { return bitmap.from < from && to < bitmap.to }
		if len(bytes.TrimLeft(node[from:to], "\x00")) == 0 && !slices.ContainsFunc(bitmaps, inside) {
			count++
		}
	}
	return count
}
