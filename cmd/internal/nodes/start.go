package nodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// servingPoll is the polling interval for a node's health.
const servingPoll = 20 * time.Millisecond

// Start starts the named nodes, or all nodes if none is named, and skips nodes that are already running. `binary` is the path of
// the server program. Start returns the newly started nodes, and does not wait for them to serve.
func (c *Cluster) Start(binary string, names ...string) ([]Node, error) {
	var started []Node
	err := c.locked(func() error {
		if len(names) == 0 {
			for _, n := range c.nodes {
				names = append(names, n.Name)
			}
		}
		for _, name := range names {
			n, err := c.find(name)
			if err != nil {
				return err
			}
			if n.Running() {
				continue
			}
			if err := c.launch(binary, n); err != nil {
				return err
			}
			started = append(started, *n)
		}
		return nil
	})
	return started, err
}

// StartAsBefore starts a node in the way that procs.SpecOf has found it running earlier. It does nothing if the node is running.
func (c *Cluster) StartAsBefore(name string, before procs.Spec) error {
	return c.locked(func() error {
		n, err := c.find(name)
		if err != nil || n.Running() {
			return err
		}
		before.Args = slices.Clone(before.Args)
		web := n.webArgs()
		if i := slices.Index(before.Args, web[0]); i >= 0 { // the first start has left these ports to the node
			copy(before.Args[i:], web)
		}
		return c.spawn(n, before)
	})
}

func (c *Cluster) launch(binary string, n *Node) error {
	args := []string{"--data-dir", n.DataDir(), "--name", n.Name, "--listen", n.ClientAddress, "--peer-listen", n.PeerAddress, "--metrics-listen", anyPort}
	if n.Joined {
		args = append(args, "--join")
	} else {
		args = append(args, "--initial-cluster", c.initialCluster())
	}
	roots, err := c.rootArgs()
	if err != nil {
		return err
	}
	args = slices.Concat(args, n.webArgs(), c.tlsArgs(n.Name), roots, c.connectorArgs(binary), c.Flags)
	return c.spawn(n, procs.Spec{Path: binary, Args: args, Env: c.defaultsEnv()})
}

// spawn starts the process of a node, with its output in the node's log.
func (c *Cluster) spawn(n *Node, spec procs.Spec) error {
	log, err := os.OpenFile(n.Log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	spec.Stdout, spec.Stderr = log, log
	spec.DieWithParent = c.Bound
	p, err := procs.Start(spec)
	if err != nil {
		return err
	}
	n.Pid = p.Pid()
	c.children[n.Name] = p
	return nil
}

// WaitServing waits until the named nodes serve, or all nodes if none is named. A node serves when it knows a leader. WaitServing
// fails as soon as one of the nodes has ended.
func (c *Cluster) WaitServing(ctx context.Context, limit time.Duration, names ...string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, n := range c.Nodes() {
		if len(names) > 0 && !n.Named(names) {
			continue
		}
		if err := c.waitOne(ctx, n, limit); err != nil {
			return err
		}
	}
	return nil
}

// Named reports whether one of the names, such as n1 or 1, refers to the node.
func (n Node) Named(names []string) bool {
	for _, name := range names {
		if n.Name == name || n.Name == "n"+name {
			return true
		}
	}
	return false
}

func (c *Cluster) waitOne(ctx context.Context, n Node, limit time.Duration) error {
	client, err := c.ClientTLS().Open()
	if err != nil {
		return err
	}
	conn, err := connect.Dial(n.ClientAddress, client)
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		err := connect.Serving(ctx, conn)
		if err == nil {
			return nil
		}
		if !n.Running() {
			return fmt.Errorf("node %s has ended: %s; its log is %s", n.Name, procs.LastLine(n.Log()), n.Log())
		}
		select {
		case <-ctx.Done():
			if errors.Is(context.Cause(ctx), context.Canceled) {
				return context.Canceled
			}
			return exit.Errorf(exit.Unavailable, "node %s did not become ready within %s; its log is %s", n.Name, limit, n.Log())
		case <-time.After(servingPoll):
		}
	}
}
