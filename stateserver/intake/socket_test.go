package intake

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

func socketPair(t *testing.T) (quiet net.Conn, other *net.TCPConn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	dialled, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	accepted, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = dialled.Close(), accepted.Close() })
	return quietly(accepted), dialled.(*net.TCPConn)
}

func TestSocket_CarriesMoreThanItsBuffersHold(t *testing.T) {
	quiet, other := socketPair(t)
	sent := make([]byte, 32<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() {
		_, _ = io.CopyN(other, other, int64(len(sent)))
		_ = other.CloseWrite()
	}()
	written := make(chan int)
	go func() {
		n, _ := quiet.Write(sent)
		written <- n
	}()
	echo, err := io.ReadAll(quiet)
	if n := <-written; err != nil || n != len(sent) || !bytes.Equal(echo, sent) {
		t.Errorf("wrote %d and read %d of %d bytes, with the error %v", n, len(echo), len(sent), err)
	}
}

func TestSocket_FailsAsOtherConnectionsDo(t *testing.T) {
	for want, cause := range map[error]func(quiet net.Conn, other *net.TCPConn) error{
		os.ErrDeadlineExceeded: func(quiet net.Conn, _ *net.TCPConn) error { return quiet.SetDeadline(time.Now().Add(time.Millisecond)) },
		net.ErrClosed:          func(quiet net.Conn, _ *net.TCPConn) error { return quiet.Close() },
		syscall.ECONNRESET:     func(_ net.Conn, other *net.TCPConn) error { return errors.Join(other.SetLinger(0), other.Close()) },
	} {
		quiet, other := socketPair(t)
		require.NoError(t, cause(quiet, other))
		if _, err := quiet.Read(make([]byte, 1)); !errors.Is(err, want) {
			t.Errorf("Read returned %v, want %v", err, want)
		}
		if _, err := quiet.Write([]byte{1}); err == nil {
			t.Errorf("Write succeeded after %v", want)
		}
	}
}
