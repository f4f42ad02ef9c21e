package nodes

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
)

// anyPort is a listen address that lets a node choose a free port.
const anyPort = "127.0.0.1:0"

// daemonFile is the file that a node writes into its data directory once the node answers requests.
type daemonFile struct {
	NodeID         string `json:"node_id"`
	PID            int    `json:"pid"`
	RESTAddress    string `json:"rest_address"`
	ConsoleAddress string `json:"console_address"`
}

// daemonFile reads the file that the node wrote at its last start. The result is empty if the node never started.
func (n Node) daemonFile() (f daemonFile) {
	raw, err := os.ReadFile(filepath.Join(n.DataDir(), "daemon.json"))
	if err != nil || json.Unmarshal(raw, &f) != nil {
		return daemonFile{}
	}
	return f
}

// webArgs returns the flags that make a node serve REST and the console at the same addresses as before, so that an open browser
// page can reconnect.
func (n Node) webArgs() []string {
	before := n.daemonFile()
	return []string{"--rest-listen", freeAgain(before.RESTAddress), "--console-listen", freeAgain(before.ConsoleAddress)}
}

// freeAgain returns the given address if it is a free loopback port, and anyPort otherwise.
func freeAgain(address string) string {
	if host, _, err := net.SplitHostPort(address); err != nil || host != "127.0.0.1" || !isFree(address) {
		return anyPort
	}
	return address
}

// URLs returns the addresses of a node's REST API and console. An address is empty if the node is not running or does not offer
// that service.
func (c *Cluster) URLs(n Node) (rest, console string) {
	f := n.daemonFile()
	if f.PID != n.Pid || !n.Running() {
		return "", ""
	}
	url := func(address string) string {
		switch {
		case address == "":
			return ""
		case c.tlsDir != "":
			return "https://" + address
		}
		return "http://" + address
	}
	return url(f.RESTAddress), url(f.ConsoleAddress)
}
