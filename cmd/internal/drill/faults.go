package drill

import (
	"context"
	"errors"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// Fault is something that the drill does to a process. A kill is a crash, which closes the process's connections. A freeze closes
// nothing, like the loss of a machine.
type Fault string

// The faults.
const (
	KillLeader   Fault = "kill-leader"
	FreezeLeader Fault = "freeze-leader"
	KillHost     Fault = "kill-host"
	FreezeHost   Fault = "freeze-host"
	KillWorker   Fault = "kill-worker"
	FreezeWorker Fault = "freeze-worker"
)

// Faults returns all faults in their usual order.
func Faults() []Fault {
	return []Fault{KillLeader, FreezeLeader, KillHost, FreezeHost, KillWorker, FreezeWorker}
}

func (f Fault) freezes() bool { return strings.HasPrefix(string(f), "freeze-") }

func (f Fault) signal() string {
	if f.freezes() {
		return "SIGSTOP"
	}
	return "SIGKILL"
}

// victim is the process that a fault is aimed at.
type victim struct {
	// `name` describes the process, as in "the leader n2".
	name string
	pid  int
	// `node` is empty for a worker.
	node string
	// `strike` causes the fault. `undo` waits until the process, or its replacement, is at work again.
	strike func() (undo func(context.Context) error, err error)
}

// sparedError says why a fault cannot be tried on this job.
type sparedError string

// Error implements error.
func (e sparedError) Error() string { return string(e) }

// `choose` returns the victim of a fault, or a sparedError.
func (d *drill) choose(ctx context.Context, f Fault) (victim, error) {
	if f == KillWorker || f == FreezeWorker {
		return d.chooseWorker(f)
	}
	leader, err := d.Leader(ctx)
	if err != nil {
		return victim{}, err
	}
	if f == KillLeader || f == FreezeLeader {
		return d.nodeVictim(f, leader, "the leader "), nil
	}
	host, err := d.chooseHost(ctx, leader)
	return d.nodeVictim(f, host, "the state host "), err
}

// chooseHost returns a node that hosts a subtask of the job, if possible another one than the leader.
func (d *drill) chooseHost(ctx context.Context, leader nodes.Node) (nodes.Node, error) {
	var host nodes.Node
	for _, s := range d.job.GetSubtasks() {
		if !isRunning(s) {
			continue
		}
		if n, err := d.Host(ctx, s); err == nil && (host.Name == "" || host.Name == leader.Name) {
			host = n
		}
	}
	if host.Name == "" {
		return host, sparedError("no node of the local cluster hosts a subtask of the job")
	}
	return host, nil
}

func (d *drill) nodeVictim(f Fault, n nodes.Node, role string) victim {
	v := victim{name: role + n.Name, pid: n.Pid, node: n.Name}
	v.strike = func() (func(context.Context) error, error) {
		if f.freezes() {
			return d.freezeNode(n)
		}
		return d.KillNode(n)
	}
	return v
}

func (d *drill) freezeNode(n nodes.Node) (undo func(context.Context) error, err error) {
	if !n.Running() {
		return nil, errors.New("node " + n.Name + " has ended; its log is " + n.Log())
	}
	thaw, err := procs.Freeze(n.Pid)
	return func(ctx context.Context) error {
		if err := thaw(); err != nil {
			return err
		}
		d.Then("%s runs again after SIGCONT", n.Name)
		return d.awaitServing(ctx, n.Name)
	}, err
}
