package backup

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
)

// The file format of bbolt, in which etcd keeps its data. Source: internal/common of go.etcd.io/bbolt 1.4.3.
const (
	boltMagic, boltVersion                       = 0xED0CDAED, 2
	branchPage, leafPage, metaPage, freelistPage = 0x01, 0x02, 0x04, 0x10
	// A page begins with its id, its kind, the number of its elements, and the number of further pages that belong to it.
	headerSize, elementSize = 16, 16
	metaSize                = headerSize + 64
	noFreelist              = math.MaxUint64
	// The value of a bucket begins with its root page. If that is 0, its only page follows.
	bucketFlag, bucketSize = 0x01, 16
)

// Limits far beyond what etcd writes. Without them a damaged page could take all memory.
const maxPageSize, maxNodeSize, maxDepth = 1 << 20, 1 << 28, 64

var littleEndian = binary.LittleEndian

// boltChecker checks etcd's database while it streams past. bbolt's own check needs the unencrypted data in a file, and
// panics or faults at damage, in goroutines of its own.
//
// The pages come in the order of the file, and only the end shows which are in use. So Write keeps the outline of all
// that looks like a node of a tree, and check walks these outlines. Pages have no checksums, so the only damage
// that shows inside a value is a page of zeros.
type boltChecker struct {
	boltMeta
	// window has the bytes from the page with the id next on.
	window []byte
	next   uint64
	nodes  map[uint64]*nodeOutline
	free   []uint64
	// hasReadFreelist is true if the list of free pages was where the meta page says.
	hasReadFreelist bool
	// zeroed is the number of pages of zeros inside values. check sets it.
	zeroed int
	err    error
}

// boltMeta is a meta page. Each database has two, of which the later one counts.
type boltMeta struct{ pageSize, root, freelist, pages, transaction uint64 }

// nodeOutline is what the walk needs of a node.
type nodeOutline struct {
	pages       uint64
	size        uint64      // of what is used of these pages, in bytes
	zeroed      int         // pages
	bitmaps     []byteRange // values that are mostly zeros
	first, last []byte      // keys; nil if it is empty
	// children are the nodes below a branch, and buckets are those in a leaf.
	children, buckets []nodeRef
}

// nodeRef leads to a node, with its lowest key or the name of its bucket.
type nodeRef struct {
	key    []byte
	page   uint64
	inline *nodeOutline
}

func newDatabaseError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDatabaseDamaged, fmt.Sprintf(format, args...))
}

// Write never fails, because the rest of the backup has to be read too.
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
		// Only one page is dropped: this node may be a freed one, whose further pages have other nodes by now.
		d.window, d.next = d.window[d.pageSize:], d.next+1
	}
	return len(p), nil
}

// readMeta reports whether the meta pages are read.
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

// readFreelist counts the list's own pages as free, because no node may have them either.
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

// parseNode returns nil unless data are a branch or a leaf whose keys are sorted, and follow each other without a gap.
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

// check walks all trees, and returns etcd's latest revision.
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

// treeWalker is one walk through all trees.
type treeWalker struct {
	nodes map[uint64]*nodeOutline
	taken []bool // by page
	// lastKeys has the highest key of each bucket, by its path.
	lastKeys map[string][]byte
	zeroed   int
}

// visit checks a node and all below it. Its keys have to be from low on, and below high unless that is nil.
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
