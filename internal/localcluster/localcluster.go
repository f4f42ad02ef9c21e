// Package localcluster reads and writes the file that names this machine's current cluster. Commands and programs use that cluster
// unless they are given another.
//
// `holdfast cluster start` writes the file, and clients in every language read the file, so the file's fields are part of the
// interface.
package localcluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// Version is the file's format version. It increases when an older client would misread the file.
const Version = 1

// Cluster is the content of the file.
type Cluster struct {
	Version int    `json:"version"`
	Dir     string `json:"dir"`
	// Addresses are the nodes' client addresses, all on the loopback interface.
	Addresses []string `json:"addresses"`
	// TLS is nil if the cluster has no TLS.
	*TLS
}

// TLS names the files that clients use to connect to a local cluster.
type TLS struct {
	CA         string `json:"tls_ca"`
	Cert       string `json:"tls_cert"`
	Key        string `json:"tls_key"`
	ServerName string `json:"tls_server_name"`
}

// Path returns the path of the file: holdfast/local.json in the user's configuration directory ($XDG_CONFIG_HOME, else ~/.config on
// Linux).
func Path() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("there is no configuration directory: %w", err)
	}
	return filepath.Join(dir, "holdfast", "local.json"), nil
}

// ErrInvalid says that the file is not what `holdfast cluster start` writes.
var ErrInvalid = errors.New("not valid")

// Load reads the cluster file at `path`. It returns fs.ErrNotExist if the file is missing, and ErrInvalid if the file could direct
// a client to another machine.
func Load(path string) (*Cluster, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	c := &Cluster{}
	if err := json.Unmarshal(raw, c); err != nil {
		return nil, fmt.Errorf("%s is %w: %w", path, ErrInvalid, err)
	}
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("%s is %w: %w", path, ErrInvalid, err)
	}
	return c, nil
}

func (c *Cluster) check() error {
	if c.Version != Version {
		return fmt.Errorf("the file has version %d, but this program reads version %d", c.Version, Version)
	}
	if !filepath.IsAbs(c.Dir) || len(c.Addresses) == 0 {
		return errors.New("the file must have the absolute directory and the addresses of a cluster")
	}
	for _, a := range c.Addresses {
		host, _, err := net.SplitHostPort(a)
		if err != nil {
			return fmt.Errorf("the address %q: %w", a, err)
		}
		if ip := net.ParseIP(host); ip == nil || !ip.IsLoopback() {
			return fmt.Errorf("the address %s is not a loopback address", a)
		}
	}
	return nil
}
