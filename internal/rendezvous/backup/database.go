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

var le = binary.LittleEndian

// database checks etcd's database while it streams past. bbolt's own check needs the unencrypted data in a file, and
// panics or faults at damage, in goroutines of its own.
//
// The pages come in the order of the file, and only the end shows which are in use. So Write keeps the outline of all
// that looks like a node of a tree, and check walks these outlines. Pages have no checksums, so the only damage
// that shows inside a value is a page of zeros.
type database struct {
	meta
	// window has the bytes from the page with the id next on.
	window []byte
	next   uint64
	nodes  map[uint64]*outline
	free   []uint64
	// freeRead is true if the list of free pages was where the meta page says.
	freeRead bool
	// zeroed is the number of pages of zeros inside values. check sets it.
	zeroed int
	err    error
}

// meta is a meta page. Each database has two, of which the later one counts.
type meta struct{ pageSize, root, freelist, pages, transaction uint64 }

// outline is what the walk needs of a node.
type outline struct {
	pages       uint64
	size        uint64 // of what is used of these pages, in bytes
	zeroed      int    // pages
	bitmaps     []span // values that are mostly zeros
	first, last []byte // keys; nil if it is empty
	// below are the nodes below a branch, and buckets are those in a leaf.
	below, buckets []link
}

// link leads to a node, with its lowest key or the name of its bucket.
type link struct {
	key    []byte
	page   uint64
	inline *outline
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDatabase, fmt.Sprintf(format, args...))
}

// Write never fails, because the rest of the backup has to be read too.
func (d *database) Write(p []byte) (int, error) {
	if d.err != nil || (d.nodes != nil && d.next >= d.pages) {
		return len(p), nil
	}
	d.window = append(d.window, p...)
	if d.nodes == nil && !d.readMeta() {
		return len(p), nil
	}
	for d.next < d.pages && uint64(len(d.window)) >= d.pageSize {
		pages := uint64(le.Uint32(d.window[12:])) + 1
		if size := pages * d.pageSize; le.Uint64(d.window) == d.next && d.next+pages <= d.pages && size <= maxNodeSize {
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
func (d *database) readMeta() bool {
	if len(d.window) < metaSize {
		return false
	}
	first, ok := parseMeta(d.window, 0)
	if !ok {
		d.err = damaged("it does not begin like one")
		return false
	}
	if uint64(len(d.window)) < 2*first.pageSize {
		return false
	}
	d.meta, d.nodes = first, map[uint64]*outline{}
	second, ok := parseMeta(d.window[first.pageSize:], 1)
	if !ok || second.pageSize != first.pageSize {
		d.err = damaged("page 1 cannot be read")
		return false
	}
	if second.transaction > first.transaction {
		d.meta = second
	}
	d.window, d.next = d.window[2*d.pageSize:], 2
	return true
}

func parseMeta(page []byte, id uint64) (meta, bool) {
	data := page[headerSize:metaSize]
	m := meta{pageSize: uint64(le.Uint32(data[8:])), root: le.Uint64(data[16:]), freelist: le.Uint64(data[32:]),
		pages: le.Uint64(data[40:]), transaction: le.Uint64(data[48:])}
	sum := fnv.New64a()
	sum.Write(data[:56])
	return m, le.Uint64(page) == id && le.Uint16(page[8:]) == metaPage && le.Uint32(data) == boltMagic &&
		le.Uint32(data[4:]) == boltVersion && le.Uint64(data[56:]) == sum.Sum64() && m.pageSize >= metaSize && m.pageSize <= maxPageSize
}

func (d *database) readNode(data []byte, pages uint64) {
	if d.next == d.freelist {
		d.readFreelist(data, pages)
	} else if o := parseNode(data, false); o != nil {
		o.pages = pages
		o.zeroed = zeroedPages(data[:o.size], d.pageSize, o.bitmaps)
		d.nodes[d.next] = o
	}
}

// readFreelist counts the list's own pages as free, because no node may have them either.
func (d *database) readFreelist(data []byte, pages uint64) {
	count, ids := uint64(le.Uint16(data[10:])), data[headerSize:]
	if count == math.MaxUint16 {
		count, ids = le.Uint64(ids), ids[8:]
	}
	if d.freeRead = le.Uint16(data[8:]) == freelistPage && count <= uint64(len(ids))/8; !d.freeRead {
		return
	}
	for i := range count {
		d.free = append(d.free, le.Uint64(ids[8*i:]))
	}
	for i := range pages {
		d.free = append(d.free, d.next+i)
	}
}

// parseNode returns nil unless data are a branch or a leaf whose keys are sorted, and follow each other without a gap.
func parseNode(data []byte, inline bool) *outline {
	if len(data) < headerSize {
		return nil
	}
	kind, count := le.Uint16(data[8:]), uint64(le.Uint16(data[10:]))
	end := headerSize + count*elementSize
	if (kind != leafPage && (kind != branchPage || count == 0 || inline)) || end > uint64(len(data)) {
		return nil
	}
	o := &outline{}
	for i := range count {
		at := headerSize + i*elementSize
		field := func(n uint64) uint64 { return uint64(le.Uint32(data[at+4*n:])) }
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
			o.below = append(o.below, link{key: bytes.Clone(key), page: le.Uint64(data[at+8:])})
		case field(0)&bucketFlag == 0:
			if isBitmap(value) {
				o.bitmaps = append(o.bitmaps, span{end - valueSize, end})
			}
		case inline || len(value) < bucketSize:
			return nil
		default:
			bucket := link{key: bytes.Clone(key), page: le.Uint64(value)}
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
func (d *database) check() (revision int64, err error) {
	switch {
	case d.err != nil:
		return 0, d.err
	case d.nodes == nil || d.next != d.pages:
		return 0, damaged("its end is missing")
	case d.freelist != noFreelist && !d.freeRead:
		return 0, damaged("page %d is no list of free pages", d.freelist)
	}
	w := walk{nodes: d.nodes, taken: make([]bool, d.pages), lastKeys: map[string][]byte{}}
	for _, page := range d.free {
		if page < 2 || page >= d.pages || w.taken[page] {
			return 0, damaged("its list of free pages is wrong")
		}
		w.taken[page] = true
	}
	if err := w.visit(link{page: d.root}, "", nil, nil, 0); err != nil {
		return 0, err
	}
	d.zeroed = w.zeroed
	last, hasKeys := w.lastKeys["/key"]
	if _, hasMeta := w.lastKeys["/meta"]; !hasKeys || !hasMeta {
		return 0, damaged("it has no keys of etcd")
	}
	if len(last) < 8 {
		return 0, nil
	}
	return int64(binary.BigEndian.Uint64(last)), nil
}

// walk is one walk through all trees.
type walk struct {
	nodes map[uint64]*outline
	taken []bool // by page
	// lastKeys has the highest key of each bucket, by its path.
	lastKeys map[string][]byte
	zeroed   int
}

// visit checks a node and all below it. Its keys have to be from low on, and below high unless that is nil.
func (w *walk) visit(to link, bucket string, low, high []byte, depth int) error {
	o := to.inline
	if to.page != 0 {
		o = w.nodes[to.page]
	}
	switch {
	case o == nil || depth > maxDepth:
		return damaged("page %d cannot be read", to.page)
	case o.first != nil && (bytes.Compare(o.first, low) < 0 || (high != nil && bytes.Compare(o.last, high) >= 0)):
		return damaged("page %d has keys that belong elsewhere", to.page)
	}
	for page := to.page; page < to.page+o.pages; page++ {
		if w.taken[page] {
			return damaged("page %d is used twice", page)
		}
		w.taken[page] = true
	}
	w.lastKeys[bucket] = o.last
	w.zeroed += o.zeroed
	for i, child := range o.below {
		next := high
		if i+1 < len(o.below) {
			next = o.below[i+1].key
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
