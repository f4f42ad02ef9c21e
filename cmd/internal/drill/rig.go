package drill

import (
	"context"
	"fmt"
	"os/exec"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// poll is the interval at which the cluster is polled.
const poll = 25 * time.Millisecond

// Rig kills and restarts the nodes of a local cluster, waits for the consequences, and reports both on a timeline. The drill and the
// demos are built on it.
type Rig struct {
	*Timeline
	Cluster *nodes.Cluster
	API     *connect.Cluster
	// Limit is the timeout of each wait.
	Limit time.Duration
	// Remind is how often a long wait says what it is waiting for.
	Remind time.Duration
	// Failure, if set, returns an error once no wait can succeed any more.
	Failure func() error
}

// Until polls until `ready` returns true or an error, or Limit has passed.
func (r *Rig) Until(ctx context.Context, what string, ready func(context.Context) (bool, error)) error {
	return r.within(ctx, r.Limit, what, ready)
}

// `within` is like Until, with a limit of its own.
func (r *Rig) within(ctx context.Context, limit time.Duration, what string, ready func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %s waiting for %s", limit, what))
	defer cancel()
	return r.Slowly(what, func() error {
		for {
			ok, err := ready(ctx)
			if !ok && err == nil && r.Failure != nil {
				err = r.Failure()
			}
			if ok || err != nil {
				return err
			}
			if jobs.Pause(ctx, poll) != nil {
				return context.Cause(ctx)
			}
		}
	})
}

// Slowly calls `wait`. If the call takes long, Slowly prints what it is waiting for.
func (r *Rig) Slowly(what string, wait func() error) error {
	ticker := time.NewTicker(r.Remind)
	defer ticker.Stop()
	done, began := make(chan error, 1), time.Now()
	bug.Go(func() { done <- wait() })
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			r.Then("still waiting for %s (%d s)", what, int(time.Since(began).Seconds()))
		}
	}
}

// Leader waits until a node reports that it is the leader. It ignores the nodes named in `not`.
func (r *Rig) Leader(ctx context.Context, not ...string) (leader nodes.Node, err error) {
	err = r.Slowly("a leader", func() (err error) {
		leader, err = r.Cluster.Leader(ctx, r.Limit, not...)
		return err
	})
	return leader, err
}

// NodeName returns the name of the node with the given id, or the id itself if no node currently knows the name.
func (r *Rig) NodeName(ctx context.Context, id string) string {
	var answer *holdfastv1.ClusterServiceDescribeResponse
	err := r.API.Do(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		answer, err = connect.View(ctx, conn)
		return err
	})
	if err == nil {
		for _, m := range answer.GetMembers() {
			if m.GetNodeId() == id {
				return m.GetName()
			}
		}
	}
	return id
}

// Host returns the node that hosts a subtask.
func (r *Rig) Host(ctx context.Context, s *holdfastv1.SubtaskDescription) (nodes.Node, error) {
	return r.Cluster.Node(r.NodeName(ctx, s.GetNodeId()))
}

// KillNode kills a node with SIGKILL. The returned function starts the node again, and waits until it serves. On Linux the node gets
// the program, flags and environment that it had before, which may hold secrets that this process lacks.
func (r *Rig) KillNode(n nodes.Node) (startAgain func(context.Context) error, err error) {
	start, err := r.starter(n)
	if err != nil {
		return nil, fmt.Errorf("node %s is not killed, because it could not be started again: %w", n.Name, err)
	}
	if _, err := r.Cluster.Kill(n.Name); err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		began := time.Now()
		if err := start(); err != nil {
			return err
		}
		if err := r.awaitServing(ctx, n.Name); err != nil {
			return err
		}
		now, err := r.Cluster.Node(n.Name)
		r.Then("%s is up again (pid %d) after %d ms", n.Name, now.Pid, time.Since(began).Milliseconds())
		return err
	}, nil
}

// `starter` returns a function that starts a node after it has been killed. The node must still be running.
func (r *Rig) starter(n nodes.Node) (func() error, error) {
	if before, err := procs.SpecOf(n.Pid); err == nil {
		_, err := exec.LookPath(before.Path)
		return func() error { return r.Cluster.StartAsBefore(n.Name, before) }, err
	}
	binary, err := procs.Find("holdfastd", "HOLDFASTD")
	return func() error {
		_, err := r.Cluster.Start(binary, n.Name)
		return err
	}, err
}

func (r *Rig) awaitServing(ctx context.Context, name string) error {
	return r.Slowly(name+" to serve", func() error { return r.Cluster.WaitServing(ctx, r.Limit, name) })
}
