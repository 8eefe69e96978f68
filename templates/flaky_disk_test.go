//go:build consumers

package templates

import (
	"encoding/binary"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// flakyDisk is a loop device whose reads fail with EIO while a file exists, as those of iSCSI do while a path comes
// up. Its writes always work. Behind the device is a FUSE file system that is one file. The messages are those of
// linux/fuse.h, version 7.26.
type flakyDisk struct {
	device  string
	image   *os.File
	failing string
	// failed counts the reads that failed.
	failed atomic.Int64
}

func newFlakyDisk(t *testing.T, image, failing string) *flakyDisk {
	t.Helper()
	file, err := os.OpenFile(image, os.O_RDWR, 0)
	must(t, err)
	d := &flakyDisk{image: file, failing: failing}
	fd, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	must(t, err)
	fuse := os.NewFile(uintptr(fd), "/dev/fuse")
	// The mount ends with its namespace, and the loop device keeps the file.
	attach := exec.Command("unshare", "--mount", "sh", "-ec",
		`mount -i -t fuse -o fd=3,rootmode=100600,user_id=0,group_id=0 flaky "$0"; echo; losetup --find --show "$0"`, image)
	attach.ExtraFiles, attach.Stderr = []*os.File{fuse}, os.Stderr
	out, err := attach.StdoutPipe()
	must(t, err)
	must(t, attach.Start())
	line := make([]byte, 100)
	_, err = out.Read(line[:1]) // nothing can be read from /dev/fuse before the mount
	must(t, err)
	go d.serve(fuse)
	n, err := out.Read(line)
	must(t, err)
	must(t, attach.Wait())
	d.device = strings.TrimSpace(string(line[:n]))
	return d
}

// serve answers the kernel until the loop device is detached.
func (d *flakyDisk) serve(fuse *os.File) {
	defer fuse.Close()
	defer d.image.Close()
	request := make([]byte, 1<<20)
	for {
		n, err := fuse.Read(request)
		if err != nil {
			return
		}
		answer, errno := d.answer(native.Uint32(request[4:]), request[40:n])
		header := native.AppendUint32(native.AppendUint32(nil, uint32(16+len(answer))), uint32(-int32(errno)))
		_, _ = fuse.Write(append(append(header, request[8:16]...), answer...)) // some requests take no answer
	}
}

var native = binary.NativeEndian

func (d *flakyDisk) answer(operation uint32, in []byte) ([]byte, syscall.Errno) {
	const getAttr, open, read, write, initialize = 3, 14, 15, 16, 26
	switch operation {
	case initialize:
		out := make([]byte, 64)
		native.PutUint32(out, 7)
		native.PutUint32(out[4:], 26)
		native.PutUint32(out[20:], 1<<16) // the largest write
		return out, 0
	case getAttr:
		info, err := d.image.Stat()
		if err != nil {
			return nil, syscall.EIO
		}
		out := make([]byte, 104)
		native.PutUint64(out[24:], uint64(info.Size()))
		native.PutUint32(out[76:], syscall.S_IFREG|0o600)
		return out, 0
	case open:
		out := make([]byte, 16)
		native.PutUint32(out[8:], 1) // no cache
		return out, 0
	case read:
		if _, err := os.Stat(d.failing); err == nil {
			d.failed.Add(1)
			return nil, syscall.EIO
		}
		out := make([]byte, native.Uint32(in[16:]))
		n, _ := d.image.ReadAt(out, int64(native.Uint64(in[8:]))) // it is short at the end
		return out[:n], 0
	case write:
		n, err := d.image.WriteAt(in[40:], int64(native.Uint64(in[8:])))
		if err != nil {
			return nil, syscall.EIO
		}
		return native.AppendUint32(native.AppendUint32(nil, uint32(n)), 0), 0
	default:
		return nil, syscall.ENOSYS
	}
}
