package acceptance

import (
	"fmt"
	"sync/atomic"
)

// host is a network namespace on the bridge, with an address that none had before.
type host struct{ ip, network string }

var hosts atomic.Int32

func newHost() host {
	n := hosts.Add(1)
	return host{fmt.Sprintf("10.88.%d.%d", 1+n/250, 1+n%250), fmt.Sprint("host", n)}
}

func (h host) plug() error {
	_, err := try("sh", "-ec", fmt.Sprintf(`ip netns add %[1]s; ip link add %[1]s type veth peer name eth0 netns %[1]s; ip link set %[1]s master %[2]s up
		ip -n %[1]s link set lo up; ip -n %[1]s address add %[3]s/16 dev eth0; ip -n %[1]s link set eth0 up`, h.network, bridge, h.ip))
	return err
}

// unplug cuts off what still runs there.
func (h host) unplug() {
	_, _ = try("sh", "-c", `ip link delete "$0"; ip netns delete "$0"`, h.network) // it may be gone
}
