package backup

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
)

// These constants describe the file format of bbolt, etcd's storage engine. Source: internal/common of
// go.etcd.io/bbolt 1.4.3.
const (
	boltMagic, boltVersion                       = 0xED0CDAED, 2
	branchPage, leafPage, metaPage, freelistPage = 0x01, 0x02, 0x04, 0x10
	// A page header holds the page's ID, type, element count and number of overflow pages.
	headerSize, elementSize = 16, 16
	metaSize                = headerSize + 64
	noFreelist              = math.MaxUint64
	// A bucket's value starts with the ID of its root page. If the ID is 0, the bucket's only page follows inline.
	bucketFlag, bucketSize = 0x01, 16
)

// These limits are far above anything that etcd writes. They keep a corrupt page from exhausting memory.
const maxPageSize, maxNodeSize, maxDepth = 1 << 20, 1 << 28, 64

var littleEndian = binary.LittleEndian

// boltChecker verifies etcd's bbolt database as a stream. bbolt's built-in check needs the unencrypted data in a file.
// On corrupt data it also panics or segfaults, in goroutines that it starts itself.
//
// Pages arrive in file order, and which pages are in use is known only at the end. So Write keeps an outline of every
// page that looks like a B+tree node, and check walks the outlines. Pages have no checksums, so the only detectable
// corruption inside a value is an all-zero page.
type boltChecker struct {
	boltMeta
	// window buffers the unprocessed bytes. next is the ID of the first page in the buffer.
	window []byte
	next   uint64
	nodes  map[uint64]*nodeOutline
	free   []uint64
	// hasReadFreelist is true if a valid freelist was found at the page that the meta page names.
	hasReadFreelist bool
	// zeroed is the number of all-zero pages inside values. The check method sets it.
	zeroed int
	err    error
}

// boltMeta is a bbolt meta page. A database has two, and the page with the higher transaction ID is current.
type boltMeta struct{ pageSize, root, freelist, pages, transaction uint64 }

// nodeOutline holds the parts of a B+tree node that treeWalker needs.
type nodeOutline struct {
	pages       uint64
	size        uint64      // bytes used in these pages
	zeroed      int         // number of all-zero pages
	bitmaps     []byteRange // allocation bitmaps, which are mostly zeros
	first, last []byte      // lowest and highest key; nil in an empty node
	// children is set for a branch node, and buckets for a leaf node.
	children, buckets []nodeRef
}

// nodeRef points to a B+tree node. key is the node's lowest key, or the name of the bucket whose root it is.
type nodeRef struct {
	key    []byte
	page   uint64
	inline *nodeOutline
}

func newDatabaseError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDatabaseDamaged, fmt.Sprintf(format, args...))
}

// Write implements io.Writer. It never fails, even on corrupt data, because the caller must still read the rest of the
// backup.
func (d *boltChecker) Write(p []byte) (int, error) {
	if d.err != nil || (d.nodes != nil && d.next >= d.pages) {
		return len(p), nil
	}
	d.window = append(d.window, p...)
	if d.nodes == nil && !d.readMeta() {
		return len(p), nil
	}
	for d.next < d.pages && uint64(len(d.window)) >= d.pageSize {
		pages := uint64(littleEndian.Uint32(d.window[12:])) + 1
		if size := pages * d.pageSize; littleEndian.Uint64(d.window) == d.next && d.next+pages <= d.pages && size <= maxNodeSize {
			if uint64(len(d.window)) < size {
				break
			}
			d.readNode(d.window[:size], pages)
		}
		// Advance by only one page: this node may have been freed, and its overflow pages reused by other nodes.
		d.window, d.next = d.window[d.pageSize:], d.next+1
	}
	return len(p), nil
}

// readMeta parses both meta pages, and reports whether it succeeded. It returns false while the buffer is too short.
func (d *boltChecker) readMeta() bool {
	if len(d.window) < metaSize {
		return false
	}
	first, ok := parseMeta(d.window, 0)
	if !ok {
		d.err = newDatabaseError("it does not begin like one")
		return false
	}
	if uint64(len(d.window)) < 2*first.pageSize {
		return false
	}
	d.boltMeta, d.nodes = first, map[uint64]*nodeOutline{}
	second, ok := parseMeta(d.window[first.pageSize:], 1)
	if !ok || second.pageSize != first.pageSize {
		d.err = newDatabaseError("page 1 cannot be read")
		return false
	}
	if second.transaction > first.transaction {
		d.boltMeta = second
	}
	d.window, d.next = d.window[2*d.pageSize:], 2
	return true
}

func parseMeta(page []byte, id uint64) (boltMeta, bool) {
	data := page[headerSize:metaSize]
	m := boltMeta{pageSize: uint64(littleEndian.Uint32(data[8:])), root: littleEndian.Uint64(data[16:]),
		freelist: littleEndian.Uint64(data[32:]),
		pages:    littleEndian.Uint64(data[40:]), transaction: littleEndian.Uint64(data[48:])}
	sum := fnv.New64a()
	sum.Write(data[:56])
	return m, littleEndian.Uint64(page) == id && littleEndian.Uint16(page[8:]) == metaPage && littleEndian.Uint32(data) == boltMagic &&
		littleEndian.Uint32(data[4:]) == boltVersion && littleEndian.Uint64(data[56:]) == sum.Sum64() && m.pageSize >= metaSize &&
		m.pageSize <= maxPageSize
}

func (d *boltChecker) readNode(data []byte, pages uint64) {
	if d.next == d.freelist {
		d.readFreelist(data, pages)
	} else if o := parseNode(data, false); o != nil {
		o.pages = pages
		o.zeroed = countZeroedPages(data[:o.size], d.pageSize, o.bitmaps)
		d.nodes[d.next] = o
	}
}

// readFreelist records the free pages. It includes the pages of the freelist itself, because no node may use them
// either.
func (d *boltChecker) readFreelist(data []byte, pages uint64) {
	count, ids := uint64(littleEndian.Uint16(data[10:])), data[headerSize:]
	if count == math.MaxUint16 {
		count, ids = littleEndian.Uint64(ids), ids[8:]
	}
	if d.hasReadFreelist = littleEndian.Uint16(data[8:]) == freelistPage && count <= uint64(len(ids))/8; !d.hasReadFreelist {
		return
	}
	for i := range count {
		d.free = append(d.free, littleEndian.Uint64(ids[8*i:]))
	}
	for i := range pages {
		d.free = append(d.free, d.next+i)
	}
}

// parseNode returns the outline of a branch or leaf node. It returns nil if data is neither, or if the keys are not
// sorted and contiguous.
func parseNode(data []byte, inline bool) *nodeOutline {
	if len(data) < headerSize {
		return nil
	}
	kind, count := littleEndian.Uint16(data[8:]), uint64(littleEndian.Uint16(data[10:]))
	end := headerSize + count*elementSize
	if (kind != leafPage && (kind != branchPage || count == 0 || inline)) || end > uint64(len(data)) {
		return nil
	}
	o := &nodeOutline{}
	for i := range count {
		at := headerSize + i*elementSize
		field := func(n uint64) uint64 { return uint64(littleEndian.Uint32(data[at+4*n:])) }
		offset := field(0)
		keySize := field(1)
		valueSize := uint64(0)
		if kind == leafPage {
			offset = field(1)
			keySize = field(2)
			valueSize = field(3)
		}
		if at+offset != end || keySize == 0 || end+keySize+valueSize > uint64(len(data)) {
			return nil
		}
		key, value := data[end:end+keySize], data[end+keySize:end+keySize+valueSize]
		if i == 0 {
			o.first = key
		} else if bytes.Compare(o.last, key) >= 0 {
			return nil
		}
		o.last, end = key, end+keySize+valueSize
		switch {
		case kind == branchPage:
			o.children = append(o.children, nodeRef{key: bytes.Clone(key), page: littleEndian.Uint64(data[at+8:])})
		case field(0)&bucketFlag == 0:
			if isBitmap(value) {
				o.bitmaps = append(o.bitmaps, byteRange{end - valueSize, end})
			}
		case inline || len(value) < bucketSize:
			return nil
		default:
			bucket := nodeRef{key: bytes.Clone(key), page: littleEndian.Uint64(value)}
			if bucket.page == 0 {
				bucket.inline = parseNode(value[bucketSize:], true)
			}
			o.buckets = append(o.buckets, bucket)
		}
	}
	o.first, o.last = bytes.Clone(o.first), bytes.Clone(o.last)
	o.size = end
	return o
}

// check verifies all B+trees of the database, and returns etcd's latest revision.
func (d *boltChecker) check() (revision int64, err error) {
	switch {
	case d.err != nil:
		return 0, d.err
	case d.nodes == nil || d.next != d.pages:
		return 0, newDatabaseError("its end is missing")
	case d.freelist != noFreelist && !d.hasReadFreelist:
		return 0, newDatabaseError("page %d is no list of free pages", d.freelist)
	}
	w := treeWalker{nodes: d.nodes, taken: make([]bool, d.pages), lastKeys: map[string][]byte{}}
	for _, page := range d.free {
		if page < 2 || page >= d.pages || w.taken[page] {
			return 0, newDatabaseError("its list of free pages is wrong")
		}
		w.taken[page] = true
	}
	if err := w.visit(nodeRef{page: d.root}, "", nil, nil, 0); err != nil {
		return 0, err
	}
	d.zeroed = w.zeroed
	last, hasKeys := w.lastKeys["/key"]
	if _, hasMeta := w.lastKeys["/meta"]; !hasKeys || !hasMeta {
		return 0, newDatabaseError("it has no keys of etcd")
	}
	if len(last) < 8 {
		return 0, nil
	}
	return int64(binary.BigEndian.Uint64(last)), nil
}

// treeWalker holds the state of one traversal of all B+trees.
type treeWalker struct {
	nodes map[uint64]*nodeOutline
	taken []bool // indexed by page ID
	// lastKeys maps each bucket's path to the bucket's highest key.
	lastKeys map[string][]byte
	zeroed   int
}

// visit verifies a node and its descendants. All keys must be in the range [low, high). A nil high means no upper
// bound.
func (w *treeWalker) visit(to nodeRef, bucket string, low, high []byte, depth int) error {
	o := to.inline
	if to.page != 0 {
		o = w.nodes[to.page]
	}
	switch {
	case o == nil || depth > maxDepth:
		return newDatabaseError("page %d cannot be read", to.page)
	case o.first != nil && (bytes.Compare(o.first, low) < 0 || (high != nil && bytes.Compare(o.last, high) >= 0)):
		return newDatabaseError("page %d has keys that belong elsewhere", to.page)
	}
	for page := to.page; page < to.page+o.pages; page++ {
		if w.taken[page] {
			return newDatabaseError("page %d is used twice", page)
		}
		w.taken[page] = true
	}
	w.lastKeys[bucket] = o.last
	w.zeroed += o.zeroed
	for i, child := range o.children {
		next := high
		if i+1 < len(o.children) {
			next = o.children[i+1].key
		}
		if err := w.visit(child, bucket, child.key, next, depth+1); err != nil {
			return err
		}
	}
	for _, child := range o.buckets {
		if err := w.visit(child, bucket+"/"+string(child.key), nil, nil, depth+1); err != nil {
			return err
		}
	}
	return nil
}
