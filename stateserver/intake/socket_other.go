//go:build !linux || race

package intake

import "net"

// quietly returns c. The race detector learns the order of writes and reads only from ordinary system calls.
func quietly(c net.Conn) net.Conn { return c }
