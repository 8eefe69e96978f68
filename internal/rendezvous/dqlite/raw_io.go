//go:build libsqlite3

package dqlite

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// rawConn is a net.Conn that uses raw system calls, which bypass Go's scheduler. This is safe because the socket never
// blocks. Raft heartbeats cross these connections 30 times a second. In an idle process, each ordinary system call
// wakes the runtime's monitor thread (entersyscall in runtime/proc.go), which costs more CPU time than the heartbeat
// itself.
type rawConn struct {
	net.Conn
	socket syscall.RawConn
}

// withRawIO wraps conn in a rawConn. It returns conn unchanged if conn is not an open socket.
func withRawIO(conn net.Conn) net.Conn {
	withSocket, ok := conn.(syscall.Conn)
	if !ok {
		return conn
	}
	socket, err := withSocket.SyscallConn()
	if err != nil {
		return conn
	}
	return rawConn{conn, socket}
}

func (c rawConn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := rawReadOrWrite(c.socket.Read, syscall.SYS_READ, p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c rawConn) Write(p []byte) (int, error) {
	written := 0
	for written < len(p) {
		n, err := rawReadOrWrite(c.socket.Write, syscall.SYS_WRITE, p[written:])
		if err != nil {
			return written, err
		}
		written += n
	}
	return written, nil
}

// rawReadOrWrite performs one read or write system call, and retries on EINTR and EAGAIN. whenReady waits for the
// socket, and respects deadlines and Close.
func rawReadOrWrite(whenReady func(func(fd uintptr) bool) error, call uintptr, p []byte) (int, error) {
	var n uintptr
	var errno syscall.Errno
	err := whenReady(func(fd uintptr) bool {
		for {
			n, _, errno = syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
			if errno != syscall.EINTR {
				return errno != syscall.EAGAIN
			}
		}
	})
	if err != nil {
		return 0, err
	}
	if errno != 0 {
		return 0, &net.OpError{Op: "transfer", Net: "socket", Err: os.NewSyscallError("read or write", errno)}
	}
	return int(n), nil
}

// rawListener is a net.Listener that wraps each accepted connection in a rawConn.
type rawListener struct{ net.Listener }

func (l rawListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return withRawIO(conn), nil
}
