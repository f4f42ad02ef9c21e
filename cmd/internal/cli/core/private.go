package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/procs"
)

// PrivateNode describes the node of a command with --local.
type PrivateNode struct {
	Dir string
	// Fresh deletes the node's earlier state.
	Fresh bool
	// Quiet leaves out the note with the node's addresses.
	Quiet bool
	// DataRoots are the directories that jobs may use besides the current one.
	DataRoots []string
	// Metrics is the address of the node's metrics, or empty for a free port on loopback.
	Metrics string
	// Flags are further flags of the node.
	Flags []string
	// Unneeded is asked when the node has stopped, and reports whether to remove its directory. It may be nil.
	Unneeded func() bool
}

// ErrPrivateNodeInUse means that another command is using the directory of a private node.
var ErrPrivateNodeInUse = errors.New("another command is using the private node")

// WithPrivateNode runs a private node while `use` runs, and directs the command's calls to that node. If the node's files are damaged, it
// returns nodes.ErrDamaged.
func (a *App) WithPrivateNode(ctx context.Context, p PrivateNode, use func(context.Context, *nodes.Cluster) error) (err error) {
	if a.Addresses != "" {
		return exit.Errorf(exit.Usage, "--local starts its own node, so it cannot be combined with --address")
	}
	lock, err := lockLocal(p.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	defer func() {
		if p.Unneeded != nil && p.Unneeded() {
			_ = os.RemoveAll(p.Dir) // a directory that stays does no harm
		}
	}()
	binary, err := procs.Find("holdfastd", "HOLDFASTD")
	if err != nil {
		return err
	}
	c, err := a.startLocal(ctx, binary, p)
	if c != nil {
		defer func() {
			_, _ = c.Stop(true) // the node dies with this process in any case, and has everything on disk
			if err != nil && c.HasDamagedNode() {
				err = fmt.Errorf("%s is %w: %w", p.Dir, nodes.ErrDamaged, err)
			}
		}()
	}
	if err != nil {
		return err
	}
	ctx, stopKeeping := a.keepNode(ctx, c, binary)
	err = use(ctx, c)
	return cmp.Or(stopKeeping(), err)
}

const (
	// localRoot is the directory that holds private nodes. Its name begins with a dot, so that jobs cannot access the files inside.
	localRoot = ".holdfast"
	// startLimit is how long to wait for a private node to start serving.
	startLimit = time.Minute
	// nodeRestarts is the maximum number of times that a run restarts its private node.
	nodeRestarts = 3
	nodePoll     = 200 * time.Millisecond
	// logLimit is the size at which the log of a private node is rotated. Nobody else looks after that file.
	logLimit = 8 << 20
)

// PrivateDir returns the directory of the private node for a job.
func PrivateDir(job string) string {
	return filepath.Join(localRoot, strings.TrimSuffix("local-"+regexp.MustCompile(`[^\w.-]`).ReplaceAllString(job, "_"), "-"))
}

// keepNode restarts the private node whenever the node dies. If a restart fails or the node dies too often, keepNode cancels the
// returned context. `stop` ends the monitoring, and returns the reason why the node is gone, or nil.
func (a *App) keepNode(ctx context.Context, c *nodes.Cluster, binary string) (_ context.Context, stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	lost := make(chan error, 1)
	bug.Go(func() {
		lost <- a.restartNode(ctx, c, binary)
		cancel()
	})
	return ctx, func() error {
		cancel()
		return <-lost
	}
}

// restartNode restarts the private node, and rotates its log. It returns nil if ctx ends first.
func (a *App) restartNode(ctx context.Context, c *nodes.Cluster, binary string) error {
	for deaths := 0; jobs.Pause(ctx, nodePoll) == nil; {
		n := c.Nodes()[0]
		if n.Running() {
			_ = n.RotateLog(logLimit) // a long log is no reason to end the job
			continue
		}
		deaths++
		if deaths > nodeRestarts {
			return exit.Errorf(exit.Failure, "the private node has died %d times; its log is %s. The same command continues the job", deaths, n.Log())
		}
		a.Note("the private node has died, and starts again; its log is %s", n.Log())
		if _, err := c.Start(binary); err != nil {
			return exit.Errorf(exit.Failure, "the private node has died, and cannot start again: %w", err)
		}
	}
	return nil
}

// lockLocal keeps a second run from using the same node.
func lockLocal(dir string) (*os.File, error) {
	if err := cmp.Or(os.MkdirAll(localRoot, 0o700), os.WriteFile(filepath.Join(localRoot, ".gitignore"), []byte("*\n"), 0o644)); err != nil {
		return nil, err
	}
	lock, err := os.Create(dir + ".lock")
	if err == nil && syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		_ = lock.Close() // it is empty
		return nil, ErrPrivateNodeInUse
	}
	return lock, err
}

// startLocal starts the private node, and directs later calls to that node.
func (a *App) startLocal(ctx context.Context, binary string, p PrivateNode) (*nodes.Cluster, error) {
	c, err := layOutLocal(p)
	if err != nil {
		return nil, err
	}
	if err := a.LeaveTakenPorts(ctx, c); err != nil {
		return nil, err
	}
	c.Bound = true
	c.HardLinks = true
	c.Flags = append(c.Flags, p.Flags...)
	if p.Metrics != "" {
		c.Flags = append(c.Flags, "--metrics-listen", p.Metrics, "--insecure-listen") // the other ports stay on loopback
	}
	if _, err = c.Start(binary); err == nil {
		err = c.WaitServing(ctx, startLimit)
	}
	if err != nil {
		return c, err
	}
	if _, console := c.URLs(c.Nodes()[0]); !p.Quiet {
		a.Note("a private node runs at %s; its console is %s", c.Addresses()[0], console)
	}
	_, err = a.OpenLocal(p.Dir)
	return c, err
}

// layOutLocal creates or opens the directory of a private node. The node is not running when layOutLocal returns.
func layOutLocal(p PrivateNode) (c *nodes.Cluster, err error) {
	if earlier, missing := nodes.Open(p.Dir); missing == nil {
		_, err = earlier.Stop(true)
	}
	if err == nil && p.Fresh {
		err = os.RemoveAll(p.Dir)
	}
	if err != nil {
		return nil, err
	}
	if c, err = nodes.Create(p.Dir, 1, 0, ""); err != nil {
		return nil, err
	}
	if _, err := AllowRoots(c, nil); err != nil {
		return nil, err
	}
	return c, AllowData(c, append([]string{"."}, p.DataRoots...)...)
}
