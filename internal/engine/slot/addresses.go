package slot

import (
	"cmp"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
)

// Dialer creates a connection to one node. It does not wait until the connection is established.
type Dialer func(address string) (*grpc.ClientConn, error)

// Addresses is the list of nodes that a process knows. The process's slots share the list, which is safe for concurrent use.
type Addresses struct {
	mu   sync.Mutex
	list []string
	// `given` is the number of addresses that the program was given, which come first in the list. `slots` counts the slots that
	// have called Turn.
	given, slots int
	// `neighbours` is the number of consecutive slots that start at the same address.
	neighbours int
	// `job` is set if the slots of all its processes start at the same address.
	job string
}

// NewAddresses returns a list that starts with the addresses that the program was given.
func NewAddresses(list []string) *Addresses {
	return &Addresses{list: slices.Clone(list), given: len(list), neighbours: 1}
}

// The slots of a job with at most smallJob subtasks all start at one node. Those of a larger job do so in groups of groupSlots.
const smallJob, groupSlots = 6, 4

// GroupSlots makes several slots start at the same node. This helps subtasks that exchange records, because a record within a group
// passes through one node instead of two. Larger groups would put too much of a job's state on one node. `subtasks` is the number
// of the job's subtasks in all processes, or 0 if that is unknown.
func (a *Addresses) GroupSlots(job string, subtasks int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.neighbours, a.job = groupSlots, ""
	if 0 < subtasks && subtasks <= smallJob {
		a.job = job
	}
}

// SpreadSlots makes consecutive slots start at different nodes, as they do before the first call of GroupSlots.
func (a *Addresses) SpreadSlots() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.neighbours, a.job = 1, ""
}

// Turn chooses where a process's next slot opens its first stream. It returns the index of that address, and the direction (1 or
// -1) in which the slot tries the other addresses. The first slot starts at a hash of the process id, and later slots start at the
// following addresses. Half of the slots try the addresses in reverse order. This spreads the streams of many jobs, and the streams
// of a lost node, over all nodes. If the first address is a Unix socket, every slot starts at that address, which leads to the
// local node.
func (a *Addresses) Turn(process string) (first, step int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.given == 0 || strings.HasPrefix(a.list[0], "unix:") {
		return 0, 1
	}
	turn := a.firstTurn(process)
	if a.job == "" {
		turn += a.slots / a.neighbours
	}
	a.slots++
	first, step = turn%a.given, 1
	if turn/a.given%2 == 1 {
		step = -1
	}
	return first, step
}

// Home returns the index of the address at which the first slot of a process starts.
func (a *Addresses) Home(process string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.given == 0 || strings.HasPrefix(a.list[0], "unix:") {
		return 0
	}
	return a.firstTurn(process) % a.given
}

// firstTurn returns the turn of a process's first slot. The caller holds mu.
func (a *Addresses) firstTurn(process string) int {
	return int(crc32.ChecksumIEEE([]byte(cmp.Or(a.job, process))) % uint32(2*a.given))
}

// Meant returns the address to dial when the node at `by` redirects the program to `named`. If a remote node names a loopback
// address, the address can only mean this machine's agent. Meant then returns the agent's Unix socket, which is the only way for a
// program in a container to reach the agent.
func (a *Addresses) Meant(named, by string) string {
	if socket := a.Socket(); socket != "" && isLoopback(named) && !isLoopback(by) && by != socket {
		return socket
	}
	return named
}

// Socket returns the Unix socket address of the local node, or "" if the program was given none.
func (a *Addresses) Socket() string {
	if first := a.At(0); strings.HasPrefix(first, "unix:") {
		return first
	}
	return ""
}

func isLoopback(address string) bool {
	a, err := netip.ParseAddrPort(address)
	return err == nil && a.Addr().IsLoopback()
}

// At returns address number i, wrapping around at the end of the list.
func (a *Addresses) At(i int) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := len(a.list)
	return a.list[(i%n+n)%n]
}

// Len returns the number of addresses.
func (a *Addresses) Len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.list)
}

// Add adds the addresses that a Welcome has announced.
func (a *Addresses) Add(list []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, address := range list {
		if address != "" && !slices.Contains(a.list, address) {
			a.list = append(a.list, address)
		}
	}
}

// Index returns the index of an address, and adds the address if it is new.
func (a *Addresses) Index(address string) int {
	a.Add([]string{address})
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Index(a.list, address)
}
