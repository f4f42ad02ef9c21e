package daemon

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestListenSocket_TakesOnlyWhatNobodyUses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	first, err := listenSocket(path)
	require.NoError(t, err)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the socket has the mode %v, %v", info.Mode(), err)
	}
	if _, err := listenSocket(path); err == nil || !strings.Contains(err.Error(), "another process listens") {
		t.Errorf("a second listener: %v", err)
	}
	// As a killed node leaves it.
	first.(*net.UnixListener).SetUnlinkOnClose(false)
	require.NoError(t, first.Close())
	next, err := listenSocket(path)
	if err != nil {
		t.Fatalf("behind a killed node: %v", err)
	}
	if err := next.Close(); err != nil {
		t.Error(err)
	}
	require.NoError(t, os.WriteFile(path, []byte("kept"), 0o600))
	if _, err := listenSocket(path); err == nil || !strings.Contains(err.Error(), "is not a socket") {
		t.Errorf("a file: %v", err)
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != "kept" {
		t.Errorf("the file has %q, %v", b, err)
	}
}

// TestDaemon_AddressesOfAllInterfaces: a client cannot connect to 0.0.0.0, so it gets the
// host that the other nodes use, and the log says so.
func TestDaemon_AddressesOfAllInterfaces(t *testing.T) {
	var log bytes.Buffer
	d := startNode(t, func(c *Config) { c.PeerAdvertise = "n1.example.org:7080" })
	d.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	d.warnOfAddress()
	if got := d.ClientAddress(); got != d.client.String() || log.Len() != 0 {
		t.Errorf("of one interface: %s, logged %q", got, log.String())
	}
	for _, all := range []net.IP{net.IPv4zero, net.IPv6unspecified} {
		d.client = &net.TCPAddr{IP: all, Port: 7070}
		log.Reset()
		d.warnOfAddress()
		if got, want := d.ClientAddress(), "n1.example.org:7070"; got != want || !strings.Contains(log.String(), "advertised="+want) {
			t.Errorf("of %s: %s, want %s; logged %q", all, got, want, log.String())
		}
	}
	d.client, d.cfg.Listen = &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7070}, "n1.example.net:0"
	if got := d.ClientAddress(); got != "n1.example.net:7070" {
		t.Errorf("of a host name: %s", got)
	}
	d.cfg.Advertise = "public.example.org:443"
	log.Reset()
	d.warnOfAddress()
	if got := d.ClientAddress(); got != "public.example.org:443" || log.Len() != 0 {
		t.Errorf("with advertise: %s, logged %q", got, log.String())
	}
}
