// Package testport reserves ports for tests.
//
// A test process owns each of its ports until the process ends, whether or not anything listens on the port. The reason is that a
// node which is killed and restarted needs its old port again, so it cannot listen on port 0. If another test took the port in
// between, the node's peers would find a node of another cluster there. The process reserves a TCP port by holding the UDP port
// with the same number. The UDP port has the same scope as the TCP port, and nothing else here uses UDP. The kernel releases the
// UDP port no matter how the process ends.
package testport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
)

// `from` and `until` bound the range of ports that tests get. The range lies below the ephemeral ports (from 32768), so that no
// outgoing connection takes the port of a restarting node. The range also avoids the ports of `holdfast cluster start` (from 12000)
// and of the end-to-end tests' Kafka (from 19092), which are not reserved.
const from, until = 20000, 32000

var (
	mu sync.Mutex
	// `held` contains the ports that have been handed out. They stay reserved until this process ends.
	held = map[int]net.PacketConn{}
)

// Free returns n loopback addresses on which nobody listens, and which no test process has been given before.
func Free(t testing.TB, n int) []string {
	t.Helper()
	mu.Lock()
	defer mu.Unlock()
	var out []string
	for tries := 0; len(out) < n; tries++ {
		if tries > 4*(until-from) {
			t.Fatalf("found no %d free ports from %d to %d", n, from, until)
		}
		port := from + rand.IntN(until-from)
		address := fmt.Sprintf("127.0.0.1:%d", port)
		if hold, err := take(address); err == nil {
			held[port] = hold
			out = append(out, address)
		}
	}
	return out
}

// `take` reserves a port if nobody listens on it.
func take(address string) (net.PacketConn, error) {
	hold, err := net.ListenPacket("udp4", address)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp4", address)
	if err != nil {
		_ = hold.Close() // it was only held
		return nil, err
	}
	return hold, l.Close()
}
