//go:build !race

package intake

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// A `socket` reads and writes without telling Go's scheduler of its system calls, which never block. Each ordinary call wakes the
// runtime's monitor thread, which then polls every 20 µs. On a node that passes records on, that was a tenth of all processor time.
type socket struct {
	*net.TCPConn
	raw syscall.RawConn
}

// quietly returns a connection that behaves like c, but is a `socket` if possible.
func quietly(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	return &socket{tcp, raw}
}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	var n int
	var errno syscall.Errno
	err := s.raw.Read(func(fd uintptr) bool {
		n, errno = transfer(syscall.SYS_READ, fd, b)
		return errno != syscall.EAGAIN
	})
	if err = s.failure("read", err, errno); err == nil && n == 0 {
		return 0, io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	var written int
	var errno syscall.Errno
	err := s.raw.Write(func(fd uintptr) bool {
		for errno = 0; written < len(b) && errno == 0; {
			var n int
			n, errno = transfer(syscall.SYS_WRITE, fd, b[written:])
			written += n
		}
		return errno != syscall.EAGAIN
	})
	return written, s.failure("write", err, errno)
}

// `transfer` reads or writes bytes, of which there must be some.
func transfer(call, fd uintptr, b []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
		if errno == 0 {
			return int(n), 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}

// `failure` returns the error of waiting for the socket, or else that of the system call, or nil.
func (s *socket) failure(op string, waiting error, errno syscall.Errno) error {
	if waiting != nil || errno == 0 {
		return waiting
	}
	return &net.OpError{Op: op, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError(op, errno)}
}
