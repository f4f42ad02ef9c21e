package nodes

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// fileName is the name of the file that describes a local cluster. The file is in the cluster's directory.
const fileName = "cluster.json"

// fileVersion is incremented when an older program would misread the file. Version 2 added the TLS settings. Nodes that were
// started without these settings could not reach each other.
const fileVersion = 2

type file struct {
	Version int    `json:"version"`
	TLSDir  string `json:"tls_dir,omitempty"`
	// AllowedRoots lists the values of storage.allowed-roots, other than the cluster's own directories.
	AllowedRoots []string `json:"allowed_roots,omitempty"`
	// DataRoots are passed to the nodes as connector.allowed-roots.
	DataRoots []string `json:"data_roots,omitempty"`
	// Replaced is the context that was current before this cluster became current.
	Replaced string `json:"replaced_context,omitempty"`
	Nodes    []Node `json:"nodes"`
}

// Node is one node of a local cluster.
type Node struct {
	Name          string `json:"name"`
	ClientAddress string `json:"client_address"`
	PeerAddress   string `json:"peer_address"`
	// Joined is set if the node was added later, rather than being an initial member.
	Joined bool `json:"joined,omitempty"`
	// FixedPorts is set if the user chose the node's ports, which are then never changed.
	FixedPorts bool `json:"fixed_ports,omitempty"`
	// Pid is the id of the most recently started process, or 0 if that process has been stopped.
	Pid int `json:"pid"`

	dir string
}

// DataDir returns the node's --data-dir as an absolute path. This argument also identifies the node's process.
func (n Node) DataDir() string { return filepath.Join(n.dir, n.Name) }

// Log returns the path of the file that receives the node's stderr.
func (n Node) Log() string { return filepath.Join(n.dir, "logs", n.Name+".log") }

func (c *Cluster) load() error {
	raw, err := os.ReadFile(filepath.Join(c.dir, fileName))
	if errors.Is(err, os.ErrNotExist) {
		return exit.Errorf(exit.NotFound, "no cluster in %s; `holdfast cluster start --dir %s` makes one", c.dir, c.dir)
	}
	if err != nil {
		return err
	}
	var f file
	if err := json.Unmarshal(raw, &f); err != nil {
		return fmt.Errorf("%s is %w: %w", filepath.Join(c.dir, fileName), ErrDamaged, err)
	}
	if f.Version < 1 || f.Version > fileVersion {
		return fmt.Errorf("%s has format version %d, but this program reads versions 1 to %d; use a newer holdfast", filepath.Join(c.dir, fileName), f.Version, fileVersion)
	}
	if err := f.check(); err != nil {
		return fmt.Errorf("%s is %w: %w", filepath.Join(c.dir, fileName), ErrDamaged, err)
	}
	for i := range f.Nodes {
		f.Nodes[i].dir = c.dir
	}
	c.nodes, c.tlsDir, c.roots, c.dataRoots, c.replaced = f.Nodes, f.TLSDir, f.AllowedRoots, f.DataRoots, f.Replaced
	return nil
}

// `check` rejects a file with invalid names or pids. An invalid name could point outside the directory, and an invalid pid could
// send signals to a whole process group.
func (f file) check() error {
	seen := map[string]bool{}
	for _, n := range f.Nodes {
		switch {
		case n.Name == "" || n.Name != filepath.Base(n.Name) || n.Name == "." || n.Name == "..":
			return fmt.Errorf("%q is not a valid node name", n.Name)
		case seen[n.Name]:
			return fmt.Errorf("two nodes have the name %q", n.Name)
		case n.Pid < 0:
			return fmt.Errorf("node %q has the invalid process id %d", n.Name, n.Pid)
		}
		seen[n.Name] = true
	}
	return nil
}

// `save` replaces the file atomically, so that a reader sees either the old or the new version.
func (c *Cluster) save() error {
	f := file{Version: 1, Nodes: c.nodes, TLSDir: c.tlsDir, AllowedRoots: c.roots, DataRoots: c.dataRoots, Replaced: c.replaced}
	if f.TLSDir != "" {
		f.Version = fileVersion
	}
	raw, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(c.dir, fileName)
	if err := os.WriteFile(path+".new", append(raw, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// `locked` reads the file, runs f, and writes the file back, all under a lock that excludes other processes.
func (c *Cluster) locked(f func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	lock, err := os.OpenFile(filepath.Join(c.dir, "cluster.lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if err := c.load(); err != nil {
		return err
	}
	if err := f(); err != nil {
		return errors.Join(err, c.save())
	}
	return c.save()
}

// find returns the node with a name such as n1 or 1.
func (c *Cluster) find(name string) (*Node, error) {
	var names []string
	for i := range c.nodes {
		if n := &c.nodes[i]; n.Name == name || n.Name == "n"+name {
			return n, nil
		}
		names = append(names, c.nodes[i].Name)
	}
	return nil, exit.Errorf(exit.NotFound, "no node %q in %s; the cluster has %s", name, c.dir, strings.Join(names, ", "))
}
