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
	// maxPieceSize is what a machine holds in its memory.
	maxPieceSize = 16 * mib
	// blockSize is what a disk writes at once. The first block decides whether the firmware boots from the disk.
	blockSize = 4096
	// tailWipeSize is the part at the end of a disk that is erased.
	tailWipeSize = 8 * mib
	// dataPartitionWipeSize is the part at the start of a new data partition that is erased. docs/disk-recipes.md relies on it.
	dataPartitionWipeSize = 16 * mib
)

// inProgressMarker is the first block of a disk while it is being written. No firmware boots from it. Later releases have to know
// it too.
var inProgressMarker = padToMultiple([]byte("Muster is writing this disk. It has no data, and gen serve writes it again.\n"), blockSize)

// diskPiece is a part of a disk. Its digest finds faults of the network, the memory and the disk. It comes by the same way
// as the piece, so a stronger and slower one would not stop an attacker either.
type diskPiece struct {
	offset, size int64
	digest       [md5.Size]byte
	// source has the bytes, from sourceOffset on. It is nil for zeros.
	source       io.ReaderAt
	sourceOffset int64
}

// zeroDigestCache has the digest for each size. All machines get the same few sizes.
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

// WritePlan is what one machine writes.
type WritePlan struct {
	// ID is random, and a part of the pieces' URLs. One of the pieces is the seed ISO, so ID is a secret.
	ID     string
	pieces []diskPiece
	// isHandover says that the system's own installer writes the rest.
	isHandover bool
}

// diskGUID says whose installation a disk has: its first half is of the cluster and the node, and the second of the
// request to reinstall. Later releases have to compute the same.
func (j Job) diskGUID() []byte {
	node, request := sha256.Sum256([]byte("muster disk\x00"+j.Cluster+"\x00"+j.Node)), sha256.Sum256([]byte(j.ReinstallID))
	guid := slices.Concat(node[:8], request[:8])
	guid[7], guid[8] = guid[7]&0x0f|0x80, guid[8]&0x3f|0x80 // version 8 of RFC 9562
	return guid
}

// seedGUID is that of the seed's partition. GRUB finds the node's disk by it, so it is the same for every request.
func (j Job) seedGUID() []byte {
	j.ReinstallID = ""
	sum := sha256.Sum256(j.diskGUID())
	return sum[:16]
}

// SeedID returns Boot.SeedID for a node.
func SeedID(cluster, node string) string {
	return formatGUID(Job{Cluster: cluster, Node: node}.seedGUID())
}

// minDiskSize is the size of the smallest disk: the image, the seed and the backup table, each in whole MiB.
func (j Job) minDiskSize() int64 { return (j.Image.end+mib-1)/mib*mib + j.seedPartitionSize() + mib }

func (j Job) seedPartitionSize() int64 { return (int64(len(j.Seed))/mib + 1) * mib }

// newImagePlan puts the seed at the end of the system's part of the disk, so that the root partition can grow up to it. The
// disk cannot boot from the first piece on, until the last.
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
		tail = tail[max(0, data.end()-(d.Size-mib)):] // people may have enlarged the partition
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

// newPlanWithMarker marks a disk, and erases the signatures at both of its ends. At its end it erases nothing before spared.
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

// OpenPiece returns the body for the call piece/ID/N.
func (p *WritePlan) OpenPiece(n int) (body io.Reader, size int64, ok bool) {
	if n < 0 || n >= len(p.pieces) || p.pieces[n].source == nil {
		return nil, 0, false
	}
	piece := p.pieces[n]
	// Small reads would unpack a cluster of qcow2 several times. The struct keeps io.Copy from going past the buffer.
	return struct{ io.Reader }{bufio.NewReaderSize(io.NewSectionReader(piece.source, piece.sourceOffset, piece.size), mib)}, piece.size,
		true
}

// Percent returns how much is done when the machine asks for a piece.
func (p *WritePlan) Percent(n int) int {
	if p.isHandover {
		return 0
	}
	return 100 * min(max(n, 0), len(p.pieces)) / len(p.pieces)
}

// ZerosAfter returns how many bytes of zeros follow a piece. The machine makes no call while it checks and writes them.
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
