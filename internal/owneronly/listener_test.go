package owneronly

import (
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// integration/e2e has the tests with a second user.

func TestListen_AcceptsItsOwnUser(t *testing.T) {
	for _, listen := range []string{"127.0.0.1:0", "127.0.0.2:0", "[::1]:0"} {
		l, err := net.Listen("tcp", listen)
		if err != nil && listen != "127.0.0.1:0" {
			continue // this machine lacks the address
		}
		require.NoError(t, err)
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer client.Close()
		conn, err := Listen(l, slog.New(slog.DiscardHandler)).Accept()
		require.NoError(t, err)
		if conn.RemoteAddr().String() != client.LocalAddr().String() {
			t.Errorf("accepted %s, want %s", conn.RemoteAddr(), client.LocalAddr())
		}
		conn.Close()
	}
}

// A caller could send its request and close at once. Linux reports root as the owner of such a socket.
func TestIsOwn_AClosedSocketHasNoOwner(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	require.NoError(t, client.Close())
	server := l.Addr().(*net.TCPAddr)
	for what, remote := range map[string]*net.TCPAddr{"a closed socket": client.LocalAddr().(*net.TCPAddr), "a listener": server} {
		if own, err := isOwn(server, remote); own || err != nil && !errors.Is(err, errNoOwner) {
			t.Errorf("%s: got %t and %v, want no owner", what, own, err)
		}
	}
}
