package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"github.com/holdfast-io/holdfast/raftstore"
)

// listenClients binds the client port, and the Unix socket if one is configured.
func listenClients(cfg Config) ([]net.Listener, error) {
	port, err := net.Listen("tcp", cfg.Listen)
	if err != nil {
		return nil, raftstore.ListenError("listen", cfg.Listen, err)
	}
	port = cfg.guardClients(port)
	if cfg.ListenSocket == "" {
		return []net.Listener{port}, nil
	}
	socket, err := listenSocket(cfg.ListenSocket)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen-socket: %w", err), port.Close())
	}
	return []net.Listener{port, socket}, nil
}

// listenSocket listens on a Unix socket that only this process's user and group may use. It replaces a socket left by a killed
// node, but no other file.
func listenSocket(path string) (net.Listener, error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case info.Mode().Type() != fs.ModeSocket:
		return nil, fmt.Errorf("%s exists and is not a socket; name another path", path)
	default:
		if conn, err := net.Dial("unix", path); err == nil {
			return nil, errors.Join(fmt.Errorf("another process listens at %s; name another path", path), conn.Close())
		}
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o660); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// agentAddress returns the address at which other nodes reach an agent that listens on all interfaces. That is the address of the
// interface which routes to the agent's join addresses. No packet is sent. agentAddress returns "" if there is no such interface.
func agentAddress(cfg Config) string {
	host, port, err := net.SplitHostPort(cfg.PeerListen)
	if all := host == "" || net.ParseIP(host).IsUnspecified(); !cfg.Agent || cfg.PeerAdvertise != "" || err != nil || !all || port == "0" {
		return cfg.PeerAdvertise
	}
	for _, a := range cfg.JoinAddresses {
		way, err := net.Dial("udp", a)
		if err != nil {
			continue
		}
		own, _, err := net.SplitHostPort(way.LocalAddr().String())
		if errors.Join(err, way.Close()) == nil {
			return net.JoinHostPort(own, port)
		}
	}
	return ""
}

// closeAll closes listeners, which the server may already have closed.
func closeAll(listeners []net.Listener) (err error) {
	for _, l := range listeners {
		if closed := l.Close(); !errors.Is(closed, net.ErrClosed) {
			err = errors.Join(err, closed)
		}
	}
	return err
}

// `reachable` returns the address at which others can reach a port that is bound to `bound`. For a port that is bound to all
// interfaces, the result has the host at which peers reach this node.
func reachable(bound string, peers func() string) string {
	host, port, err := net.SplitHostPort(bound)
	if err != nil || !net.ParseIP(host).IsUnspecified() {
		return bound
	}
	if host, _, err = net.SplitHostPort(peers()); err != nil {
		return bound
	}
	return net.JoinHostPort(host, port)
}

// warnOfLoopback warns if this machine's name resolves to a loopback address. The hosts files of some distributions map that name
// to an address like 127.0.1.1.
func (d *Daemon) warnOfLoopback() {
	for key, port := range map[string]struct{ listen, told string }{"listen": {d.cfg.Listen, d.ClientAddress()}, "peer-listen": {d.cfg.PeerListen, d.PeerAddress()}} {
		host, _, err := net.SplitHostPort(port.listen)
		if err != nil || host == "" || host == "localhost" || net.ParseIP(host) != nil {
			continue
		}
		if ips, err := net.LookupIP(host); err == nil && len(ips) > 0 && ips[0].IsLoopback() {
			d.cfg.Logger.Warn("the host name in "+key+" is a loopback address on this machine, by its hosts file: other machines cannot connect; set "+key+" to 0.0.0.0 or to an IP address",
				"listen", port.listen, "address", ips[0].String(), "advertised", port.told)
		}
	}
}

// warnOfAddress logs which address clients get if the user has not chosen one.
func (d *Daemon) warnOfAddress() {
	if told := d.ClientAddress(); d.cfg.Advertise == "" && told != d.client.String() {
		d.cfg.Logger.Warn("advertise is not set and the node listens on all interfaces, so clients are sent to the host name that other nodes use; "+
			"set advertise if clients need another name", "listen", d.cfg.Listen, "advertised", told)
	}
}
