// Package nodes runs the nodes of a cluster as processes of this machine, all in one directory: cluster.json (names, addresses,
// pids), <name>/ (data), logs/<name>.log, checkpoints/ and savepoints/. All state is in the directory, so any number of programs
// may use the cluster.
package nodes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	"github.com/holdfast-io/holdfast/internal/nodeexit"
)

// MaxNodes is the maximum size of a local cluster. It is limited by the port layout of --base-port.
const MaxNodes = 9

// stopGrace is how long a node may take to shut down after SIGTERM before it is killed.
const stopGrace = 15 * time.Second

// Cluster manages the nodes in one directory. It is safe for concurrent use.
type Cluster struct {
	dir string
	// Bound makes the nodes die with this process; see procs.Spec.
	Bound bool
	// Flags are passed to each node that is started, in addition to the node-specific flags.
	Flags []string
	// NoCheckpointDir stops the nodes from using CheckpointDir as the default checkpoint directory. A job without storage settings
	// then keeps its state in the log.
	NoCheckpointDir bool
	// HardLinks lets the nodes share files between their state and its checkpoints, unless the user has configured that.
	HardLinks bool

	mu     sync.Mutex
	nodes  []Node
	tlsDir string
	// `roots` lists the allowed roots other than SavepointDir and CheckpointDir.
	roots     []string
	dataRoots []string
	replaced  string
	// children holds the node processes that this process started and must reap.
	children map[string]*procs.Process
}

// Open reads the cluster in dir. If there is none, Open returns an *exit.Error with code NotFound.
func Open(dir string) (*Cluster, error) {
	c, err := at(dir)
	if err != nil {
		return nil, err
	}
	return c, c.load()
}

// Create lays out a cluster of n nodes in dir, or opens the existing cluster there. If basePort is 0, Create chooses free ports,
// which stay the same unless another program takes one (see LeaveTakenPorts). If tlsDir is set, all ports use TLS.
func Create(dir string, n, basePort int, tlsDir string) (*Cluster, error) {
	if n < 1 || n > MaxNodes {
		return nil, exit.Errorf(exit.Usage, "a local cluster must have 1 to %d nodes, got %d", MaxNodes, n)
	}
	if err := privateDir(filepath.Join(dir, "logs")); err != nil {
		return nil, err
	}
	c, err := at(dir)
	if err != nil {
		return nil, err
	}
	if tlsDir != "" {
		if tlsDir, err = checkTLSDir(tlsDir, n); err != nil {
			return nil, err
		}
	}
	if err := c.layOut(n, basePort, tlsDir); err != nil {
		return nil, err
	}
	if err := c.load(); err != nil {
		return nil, err
	}
	if tlsDir != "" && tlsDir != c.tlsDir {
		return nil, exit.Errorf(exit.Usage, "the cluster in %s was not created with --tls-dir %s", c.dir, tlsDir)
	}
	return c, nil
}

// privateDir creates a directory that only this user can enter, or closes the one that exists.
func privateDir(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return os.Chmod(path, 0o700)
}

func at(dir string) (*Cluster, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	// Resolve links, because processes are recognized by the path of their data directory.
	if real, err := filepath.EvalSymlinks(abs); err == nil {
		abs = real
	}
	return &Cluster{dir: abs, children: map[string]*procs.Process{}}, nil
}

// layOut writes the first cluster.json. It uses a link instead of a rename, so that only one of two concurrent starts wins.
func (c *Cluster) layOut(n, basePort int, tlsDir string) error {
	path := filepath.Join(c.dir, fileName)
	if _, err := os.Stat(path); err == nil {
		return c.sameShape(n)
	}
	client, peer, err := addresses(n, basePort)
	if err != nil {
		return exit.Errorf(exit.Refused, "%w", err)
	}
	fresh := &Cluster{dir: c.dir, tlsDir: tlsDir}
	for i := range n {
		fresh.nodes = append(fresh.nodes, Node{Name: fmt.Sprintf("n%d", i+1), ClientAddress: client[i], PeerAddress: peer[i], FixedPorts: basePort != 0})
	}
	return c.place(fresh, n)
}

func (c *Cluster) place(fresh *Cluster, n int) error {
	tmp, err := os.MkdirTemp(c.dir, ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp) //nolint:errcheck // at worst, an empty directory is left behind
	fresh.dir = tmp
	if err := fresh.save(); err != nil {
		return err
	}
	err = os.Link(filepath.Join(tmp, fileName), filepath.Join(c.dir, fileName))
	if errors.Is(err, os.ErrExist) {
		return c.sameShape(n)
	}
	return err
}

func (c *Cluster) sameShape(n int) error {
	if err := c.load(); err != nil {
		return err
	}
	if len(c.nodes) != n {
		return exit.Errorf(exit.Usage, "the cluster in %s was made with --nodes %d, not %d", c.dir, len(c.nodes), n)
	}
	return nil
}

// Dir returns the absolute path of the cluster's directory.
func (c *Cluster) Dir() string { return c.dir }

// Nodes returns the nodes that the cluster's file lists.
func (c *Cluster) Nodes() []Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]Node(nil), c.nodes...)
}

// Addresses returns the client addresses of all nodes.
func (c *Cluster) Addresses() []string { return clientAddresses(c.Nodes()) }

func clientAddresses(nodes []Node) []string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.ClientAddress)
	}
	return out
}

// Running reports whether the node's most recent process is still running.
func (n Node) Running() bool { return procs.Is(n.Pid, n.DataDir()) }

// ErrDamaged means that the files of a cluster or of a node cannot be read.
var ErrDamaged = errors.New("damaged")

// HasDamagedNode reports whether a node that this process has started has ended because its data directory is damaged. Call it after Stop.
func (c *Cluster) HasDamagedNode() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, child := range c.children {
		if !child.Alive() && child.Exit().Code == nodeexit.Damaged {
			return true
		}
	}
	return false
}

// Kill ends one node with SIGKILL and returns the node, including its pid.
func (c *Cluster) Kill(name string) (Node, error) {
	var killed Node
	err := c.locked(func() error {
		n, err := c.find(name)
		if err != nil {
			return err
		}
		killed = *n
		if err := procs.Signal(n.Pid, n.DataDir(), syscall.SIGKILL); err != nil {
			if errors.Is(err, procs.ErrNotOurs) {
				return exit.Errorf(exit.Refused, "node %s is not running", n.Name)
			}
			return err
		}
		n.Pid = 0
		return nil
	})
	if err != nil {
		return killed, err
	}
	return killed, procs.WaitGone(killed.Pid, killed.DataDir(), stopGrace)
}

// Stop sends SIGTERM to every node, followed by SIGKILL after a grace period. If `hard` is set, it sends SIGKILL immediately. It
// returns the nodes that were running.
func (c *Cluster) Stop(hard bool) ([]Node, error) {
	var stopped []Node
	err := c.locked(func() error {
		errs := make([]error, len(c.nodes))
		var wg sync.WaitGroup
		for i := range c.nodes {
			n := &c.nodes[i]
			if n.Running() {
				stopped = append(stopped, *n)
			}
			wg.Go(bug.Guarded(func() {
				errs[i] = procs.End(n.Pid, n.DataDir(), hard, stopGrace)
				if errs[i] != nil {
					return
				}
				if child := c.children[n.Name]; child != nil && child.Pid() == n.Pid {
					<-child.Done() // only a reaped node counts in the processor time that `time` shows for this process
				}
				n.Pid = 0
			}))
		}
		wg.Wait()
		return errors.Join(errs...)
	})
	return stopped, err
}

// initialCluster returns the value of --initial-cluster, the same for every node.
func (c *Cluster) initialCluster() string {
	var parts []string
	for _, n := range c.nodes {
		if !n.Joined {
			parts = append(parts, n.Name+"="+n.PeerAddress)
		}
	}
	return strings.Join(parts, ",")
}
