package installer

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sync"
)

const (
	// maxPieceSize limits the size of a piece, because the machine holds each piece in memory.
	maxPieceSize = 16 * mib
	// blockSize is the unit that a disk writes at once. The first block determines whether the firmware boots from the
	// disk.
	blockSize = 4096
	// tailWipeSize is the number of bytes that are zeroed at the end of a disk, to remove old signatures.
	tailWipeSize = 8 * mib
	// dataPartitionWipeSize is the number of bytes that are zeroed at the start of a new data partition.
	// docs/configure/disk-recipes.md relies on this value.
	dataPartitionWipeSize = 16 * mib
)

// inProgressMarker is the first block of a disk while the disk is being written. No firmware boots from it. Future
// releases must also recognize this marker.
var inProgressMarker = padToMultiple([]byte("Muster is writing this disk. It has no data, and gen serve writes it again.\n"), blockSize)

// diskPiece is a byte range to write to a disk. Its MD5 digest detects network, memory and disk errors. A stronger and
// slower hash would not stop an attacker, because the digest travels over the same channel as the data.
type diskPiece struct {
	offset, size int64
	digest       [md5.Size]byte
	// source holds the piece's data, starting at sourceOffset. It is nil for a piece of zeros.
	source       io.ReaderAt
	sourceOffset int64
}

// zeroDigestCache maps a size to the digest of that many zero bytes. All machines use the same few sizes.
var zeroDigestCache sync.Map

func newZeroPiece(at, size int64) diskPiece {
	digest, known := zeroDigestCache.Load(size)
	if !known {
		digest = md5.Sum(make([]byte, size))
		zeroDigestCache.Store(size, digest)
	}
	return diskPiece{offset: at, size: size, digest: digest.([md5.Size]byte)}
}

func padToMultiple(data []byte, unit int) []byte {
	return slices.Concat(data, make([]byte, (unit-len(data)%unit)%unit))
}

// WritePlan is the ordered list of pieces that one machine writes to its disk.
type WritePlan struct {
	// ID is a random string in the URLs of the pieces. It is a secret, because one of the pieces is the seed ISO.
	ID     string
	pieces []diskPiece
	// isHandover is true if the OS's native installer writes the rest of the disk.
	isHandover bool
}

// diskGUID returns the GUID that identifies an installation. Its first half is derived from the cluster and the node,
// and its second half from ReinstallID. Future releases must compute the same value.
func (j Job) diskGUID() []byte {
	node, request := sha256.Sum256([]byte("muster disk\x00"+j.Cluster+"\x00"+j.Node)), sha256.Sum256([]byte(j.ReinstallID))
	guid := slices.Concat(node[:8], request[:8])
	guid[7], guid[8] = guid[7]&0x0f|0x80, guid[8]&0x3f|0x80 // UUID version 8, see RFC 9562
	return guid
}

// seedGUID returns the GUID of the seed partition. GRUB uses it to find the node's disk, so it does not depend on
// ReinstallID.
func (j Job) seedGUID() []byte {
	j.ReinstallID = ""
	sum := sha256.Sum256(j.diskGUID())
	return sum[:16]
}

// SeedID returns the GUID of a node's seed partition as text, for BootOptions.SeedID.
func SeedID(cluster, node string) string {
	return formatGUID(Job{Cluster: cluster, Node: node}.seedGUID())
}

// minDiskSize returns the space needed for the image, the seed ISO and the backup GPT, each rounded up to whole MiB.
func (j Job) minDiskSize() int64 { return (j.Image.end+mib-1)/mib*mib + j.seedPartitionSize() + mib }

func (j Job) seedPartitionSize() int64 { return (int64(len(j.Seed))/mib + 1) * mib }

// newImagePlan returns the plan that writes the job's image to a disk. The seed partition goes at the end of the OS
// area, so that the root partition can grow up to it. The first piece makes the disk unbootable, and only the last
// piece makes it bootable again.
func newImagePlan(j Job, d Disk) *WritePlan {
	usable := cmp.Or(j.osAreaSize(), d.Size/mib*mib)
	if !j.Image.gpt {
		usable = min(usable, maxMBRDiskSize)
	}
	seedAt := usable - mib - j.seedPartitionSize()
	guid := j.diskGUID()
	seed := partition{kind: linuxTypeGUID, guid: string(j.seedGUID()), name: seedLabel,
		first: uint64(seedAt / sectorSize), last: uint64((usable-mib)/sectorSize - 1)}
	var head, tail []byte
	p := newPlanWithMarker(inProgressMarker, d.Size, mib)
	switch {
	case !j.Image.gpt:
		head, tail = addSeedToMBR(j.Image.head, guid, seed)
	case j.RootSize == 0:
		head, tail = resizeGPT(j.Image.head, d.Size, guid, seed)
	default:
		data, kept := j.dataPartition(d)
		head, tail = resizeGPT(j.Image.head, d.Size, guid, seed, data)
		tail = tail[max(0, data.end()-(d.Size-mib)):] // the user may have enlarged the data partition
		if kept {
			p = newPlanWithMarker(slices.Concat(keepDataMarker, head[len(keepDataMarker):blockSize]), d.Size, data.end())
		} else {
			p.pieces = append(p.pieces, newZeroPiece(data.start(), dataPartitionWipeSize),
				newZeroPiece(data.end()-tailWipeSize, tailWipeSize))
		}
	}

	p.pieces = append(p.pieces, j.Image.body...)
	p.addData(seedAt, padToMultiple(j.Seed, sectorSize))
	p.addData(d.Size-int64(len(tail)), tail)
	p.addData(blockSize, head[blockSize:])
	p.addData(0, head[:blockSize])
	return p
}

// newPlanWithMarker starts a plan that writes firstBlock, and zeroes old signatures at both ends of the disk. The last
// argument is the lowest offset that the wipe at the end of the disk may touch.
func newPlanWithMarker(firstBlock []byte, diskSize, spared int64) *WritePlan {
	p := &WritePlan{ID: rand.Text()}
	p.addData(0, firstBlock)
	erased := min(tailWipeSize, diskSize-spared)
	p.pieces = append(p.pieces, newZeroPiece(diskSize-erased, erased), newZeroPiece(blockSize, mib-blockSize))
	return p
}

func (p *WritePlan) addData(at int64, data []byte) {
	for part := range slices.Chunk(data, maxPieceSize) {
		p.pieces = append(p.pieces, diskPiece{at, int64(len(part)), md5.Sum(part), bytes.NewReader(part), 0})
		at += int64(len(part))
	}
}

// OpenPiece returns the response body for the request piece/ID/N.
func (p *WritePlan) OpenPiece(n int) (body io.Reader, size int64, ok bool) {
	if n < 0 || n >= len(p.pieces) || p.pieces[n].source == nil {
		return nil, 0, false
	}
	piece := p.pieces[n]
	// Buffer the reads, because small reads would decompress each qcow2 cluster several times. The wrapper struct
	// hides WriteTo, so that io.Copy cannot bypass the buffer.
	return struct{ io.Reader }{bufio.NewReaderSize(io.NewSectionReader(piece.source, piece.sourceOffset, piece.size), mib)}, piece.size,
		true
}

// Percent returns the progress of the installation at the time when the machine requests piece n.
func (p *WritePlan) Percent(n int) int {
	if p.isHandover {
		return 0
	}
	return 100 * min(max(n, 0), len(p.pieces)) / len(p.pieces)
}

// ZerosAfter returns the number of zero bytes that directly follow piece n. The machine sends no requests while it
// checks and writes them.
func (p *WritePlan) ZerosAfter(n int) (size int64) {
	for _, piece := range p.pieces[n+1:] {
		if piece.source != nil {
			break
		}
		size += piece.size
	}
	return size
}

func (p *WritePlan) scriptCommands(disk Disk) []string {
	lines := []string{"disk " + disk.Device}
	for n, piece := range p.pieces {
		if n > 0 && p.Percent(n)/10 > p.Percent(n-1)/10 {
			lines = append(lines, consoleMessage(fmt.Sprintf("%d%% written", p.Percent(n))))
		}
		verb := "zeros"
		if piece.source != nil {
			verb = fmt.Sprintf("piece piece/%s/%d", p.ID, n)
		}
		lines = append(lines, fmt.Sprintf("%s %d %d %x", verb, piece.offset, piece.size, piece.digest))
	}
	if p.isHandover {
		lines = append(lines, "install")
	}
	return lines
}
