package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/child"
	"github.com/holdfast-io/holdfast/raftstore"
)

// Processes starts a cluster of holdfastd processes, with the configuration
// that users get unless the options say else.
func Processes(t testing.TB, o Options) *Cluster {
	t.Helper()
	binary := Binary(t, o.program())
	var env []string
	if o.Program != ReleasedBuild { // it refuses keys that it does not know
		env = append(env, fmt.Sprintf("HOLDFAST_STATE_KEEP_ENDED=%d ms", o.KeepState.Milliseconds()))
	}
	c := newCluster(t, o, func(c *Cluster) Backend {
		return &processes{binary: binary, builds: map[int]string{}, dir: c.dir, security: c.security, flags: o.flags(), env: append(env, o.Env...), running: map[int]*Process{}, roots: o.Roots, files: o.Files, dataLimit: o.DataLimit,
			launcher: o.Launcher}
	})
	c.SessionTimeout, c.ElectionTimeout = 15*time.Second, raftstore.DefaultConfig().HeartbeatTimeout
	if o.SessionTimeout > 0 {
		c.SessionTimeout = o.SessionTimeout
	}
	return c
}

func (o Options) flags() []string {
	flags := []string{"--log-level", "debug", "--metrics-listen", "127.0.0.1:0"}
	if o.SessionTimeout > 0 {
		flags = append(flags, "--session-timeout", o.SessionTimeout.String(), "--heartbeat-interval", (o.SessionTimeout / 8).String())
	}
	if o.SnapshotThreshold > 0 {
		flags = append(flags, "--raft-snapshot-threshold", strconv.Itoa(o.SnapshotThreshold), "--raft-snapshot-interval", "1s")
	}
	return append(flags, o.Flags...)
}

func (o Options) program() string {
	if o.Program == "" {
		return "holdfastd"
	}
	return o.Program
}

// processes runs nodes as child processes.
type processes struct {
	files       bool
	binary, dir string
	security    *Security
	flags, env  []string
	// roots are directories for checkpoints, beside the cluster's own.
	roots []string
	// dataLimit is RLIMIT_DATA, 0 for none.
	dataLimit uint64
	launcher  func(Node) []string

	mu      sync.Mutex
	running map[int]*Process
	// builds are the binaries of nodes that run another one than the rest.
	builds map[int]string
}

// Kind implements Backend.
func (*processes) Kind() string { return "processes" }

// Start implements Backend.
func (b *processes) Start(n Node, initialCluster string) error {
	log, err := os.OpenFile(filepath.Join(b.dir, n.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	flags := b.flags
	if b.security != nil {
		flags = append(slices.Clone(flags), b.security.flags(n.Name)...)
	}
	path, args := withDataLimit(b.dataLimit, b.build(n))
	if b.launcher != nil {
		words := b.launcher(n)
		path, args = words[0], slices.Concat(words[1:], []string{path}, args)
	}
	if b.files {
		args = append(args, "--connector-allowed-roots", "file://"+filesDir(b.dir))
	}
	p, err := Spawn(Command{
		Path: path, Env: b.env,
		Args: append(append(args,
			"--data-dir", n.DataDir, "--name", n.Name, "--listen", n.ListenAddress, "--advertise", n.ClientAddress, "--peer-listen", n.PeerAddress,
			"--peer-advertise", n.PeerAdvertise, "--storage-allowed-roots", strings.Join(append([]string{checkpointRoot(b.dir)}, b.roots...), ","),
		), append(n.beginning(initialCluster), flags...)...),
		Stdout: log, Stderr: log,
	})
	if err != nil {
		return err
	}
	b.mu.Lock()
	b.running[n.Index] = p
	b.mu.Unlock()
	return nil
}

// Kill implements Backend.
func (b *processes) Kill(nodes ...Node) {
	var victims []*Process
	for _, n := range nodes {
		if p := b.take(n); p != nil {
			_ = p.Signal(syscall.SIGKILL) // what is gone needs no signal
			victims = append(victims, p)
		}
	}
	for _, p := range victims {
		p.Kill()
	}
}

// Close implements Backend.
func (b *processes) Close(n Node) error {
	p := b.take(n)
	if p == nil {
		return nil
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.Done():
	case <-time.After(Patience()):
		p.Kill()
		return fmt.Errorf("node %s did not end within %s after SIGTERM", n.Name, Patience())
	}
	if code := p.ExitCode(); code != 0 {
		return fmt.Errorf("node %s ended with status %d", n.Name, code)
	}
	return nil
}

// Freeze implements Backend.
func (b *processes) Freeze(n Node) bool { return b.get(n).Signal(syscall.SIGSTOP) == nil }

// Thaw implements Backend.
func (b *processes) Thaw(n Node) { _ = b.get(n).Signal(syscall.SIGCONT) }

// Pid returns the process id of a running node, 0 in process.
func (c *Cluster) Pid(i int) int {
	if b, ok := c.Backend.(*processes); ok {
		return b.get(c.nodes[i]).Pid()
	}
	return 0
}

// UseBuild makes a node run another binary from its next start on. It is for
// processes.
func (c *Cluster) UseBuild(i int, binary string) {
	c.t.Helper()
	b, ok := c.Backend.(*processes)
	if !ok {
		c.t.Fatalf("nodes %s have no binary of their own", c.Backend.Kind())
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.builds[i] = binary
}

func (b *processes) build(n Node) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if other := b.builds[n.Index]; other != "" {
		return other
	}
	return b.binary
}

// WaitRefused waits until a node that was started has ended by itself, and
// returns its status and what it wrote meanwhile.
func (c *Cluster) WaitRefused(i int) (status int, said string) {
	c.t.Helper()
	b, ok := c.Backend.(*processes)
	if !ok {
		c.t.Fatalf("nodes %s have no status", c.Backend.Kind())
	}
	p := b.get(c.nodes[i])
	select {
	case <-p.Done():
	case <-time.After(Patience()):
		c.t.Fatalf("waited %s for node %s to end; it logged:\n%s", Patience(), c.nodes[i].Name, tail(c.LogFile(i), 25))
	}
	b.take(c.nodes[i])
	c.setRunning(i, false)
	return p.ExitCode(), tail(c.LogFile(i), 25)
}

// Ended reports whether the process of a node that was started has ended by itself,
// and its status.
func (c *Cluster) Ended(i int) (status int, ended bool) {
	b, ok := c.Backend.(*processes)
	if !ok {
		return 0, false
	}
	select {
	case <-b.get(c.nodes[i]).Done():
		return b.get(c.nodes[i]).ExitCode(), true
	default:
		return 0, false
	}
}

// WaitExit waits until a node's process has ended by itself, and returns its
// status. The node can be started again then.
func (c *Cluster) WaitExit(i int) int {
	c.t.Helper()
	b, ok := c.Backend.(*processes)
	if !ok {
		c.t.Fatalf("nodes of this back end (%s) do not end by themselves", c.Backend.Kind())
	}
	p := b.get(c.nodes[i])
	select {
	case <-p.Done():
	case <-time.After(Patience()):
		c.t.Fatalf("waited %s for %s to end", Patience(), c.nodes[i].Name)
	}
	b.take(c.nodes[i])
	c.setRunning(i, false)
	return p.ExitCode()
}

// Log returns what a node has logged so far.
func (c *Cluster) Log(i int) string { return read(c.LogFile(i)) }

func (b *processes) get(n Node) *Process {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.running[n.Index]
}

func (b *processes) take(n Node) *Process {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.running[n.Index]
	delete(b.running, n.Index)
	return p
}

// Run runs the tests and removes what was built for them.
func Run(m *testing.M) int {
	defer removeBuilt()
	return m.Run()
}

// Process is a child of the test.
type Process = child.Process

// Command says what to start.
type Command = child.Command

// Spawn starts a child process.
func Spawn(c Command) (*Process, error) { return child.Start(c) }
