package backup

import (
	"bytes"
	"regexp"
	"slices"
)

// byteRange is a range of bytes, relative to the start of a B+tree node.
type byteRange struct{ from, to uint64 }

// bitmapKeyPattern matches the etcd keys of the allocation bitmaps for Service IP addresses and node ports. Source:
// pkg/registry/core/rest/storage_core.go of Kubernetes 1.35.12.
var bitmapKeyPattern = regexp.MustCompile(`/ranges/(serviceips|secondaryserviceips|servicenodeports)$`)

// isBitmap reports whether an etcd record has a key that matches bitmapKeyPattern. The record is a protobuf message
// that starts with a field tag, the key's length and the key.
func isBitmap(value []byte) bool {
	const keyTag = 0x0a
	if len(value) < 2 || value[0] != keyTag {
		return false
	}
	length := int(value[1])
	rest := value[2:]
	return length <= len(rest) && bitmapKeyPattern.Match(rest[:length])
}

// countZeroedPages counts a B+tree node's all-zero pages, except pages inside an allocation bitmap. A last page with
// only a few used bytes is skipped, because Kubernetes objects end with one or two zero bytes.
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
