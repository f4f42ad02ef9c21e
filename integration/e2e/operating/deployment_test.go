//go:build full

package operating

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// A deployment is a way to run `holdfast sql`.
type deployment interface {
	// sql runs the command until its job is submitted. It returns the output, and reports whether the command has succeeded.
	sql(args ...string) (string, bool)
	// ask runs another command.
	ask(args ...string) string
	// runs reports whether there are nodes.
	runs() bool
	// kill kills one node, of which `which` chooses among three. A cluster starts it again.
	kill(which int)
	// stop ends the job, but keeps its state.
	stop(savepoint bool)
	// lose kills all nodes, and returns a deployment without their state.
	lose() deployment
}

var (
	secret   = "HOLDFAST_SECRET_PG=" + postgrestest.Password
	sqlFlags = []string{"sql", "--password", "${env:HOLDFAST_SECRET_PG}"}
)

type cluster struct {
	*harness.Cluster
	t *testing.T
}

func newCluster(t *testing.T) cluster {
	return cluster{harness.Processes(t, harness.Options{Size: 3, KeepState: time.Hour, Env: []string{secret}}), t}
}

func (c cluster) sql(args ...string) (string, bool) {
	out, errs, code := c.CommandLine().Run(slices.Concat(sqlFlags, args, []string{"--set", "execution.checkpointing.dir=" + c.CheckpointDir("jobs")})...)
	return errs + out, code == 0
}

func (c cluster) ask(args ...string) string {
	out, errs, _ := c.CommandLine().Run(args...)
	return errs + out
}

func (cluster) runs() bool { return true }

func (c cluster) kill(which int) {
	c.Restart((c.Leader().Index + which) % 3)
	c.Leader()
}

func (c cluster) stop(savepoint bool) {
	if savepoint {
		c.StopWithSavepoint("revenue", c.CheckpointDir("savepoints"), false)
	} else {
		c.CommandLine().Must("cancel", "revenue")
	}
}

func (c cluster) lose() deployment {
	c.KillAll()
	return newCluster(c.t)
}

// local is a terminal in which one command with --local runs at a time.
type local struct {
	t            *testing.T
	dir, address string
	process      *harness.Process
}

func newLocal(t *testing.T) *local { return &local{t: t, dir: t.TempDir()} }

var runsAt = regexp.MustCompile(`runs at (\S+) until`)

func (l *local) sql(args ...string) (said string, ok bool) {
	l.stop(false)
	log, err := os.Create(filepath.Join(l.dir, "log"))
	require.NoError(l.t, err)
	defer log.Close()
	l.process, err = harness.Spawn(harness.Command{
		Path: harness.Binary(l.t, "holdfast"), Args: slices.Concat(sqlFlags, args, []string{"--local"}),
		Env: []string{secret, "XDG_CONFIG_HOME=" + l.dir}, Dir: l.dir, Stdout: log, Stderr: log,
	})
	require.NoError(l.t, err)
	l.t.Cleanup(l.process.Kill)
	harness.Until(l.t, "the command to answer", func() error {
		runs := l.runs()
		said = l.output()
		if found := runsAt.FindStringSubmatch(said); found != nil {
			l.address = found[1]
		} else if runs {
			return errors.New(said)
		}
		return nil
	})
	return said, l.runs() || l.process.ExitCode() == 0
}

func (l *local) output() string {
	out, _ := os.ReadFile(filepath.Join(l.dir, "log"))
	return string(out)
}

func (l *local) ask(args ...string) string {
	if !l.runs() {
		return "the command has ended: " + l.output()
	}
	out, errs, _ := harness.NewCommandLine(l.t, []string{"HOLDFAST_ADDRESS=" + l.address}).Run(args...)
	return errs + out
}

func (l *local) runs() bool {
	if l.process == nil {
		return false
	}
	select {
	case <-l.process.Done():
		return false
	default:
		return true
	}
}

func (l *local) kill(int) { l.process.Kill() }

func (l *local) stop(bool) {
	if l.runs() {
		require.NoError(l.t, l.process.Signal(syscall.SIGINT))
		<-l.process.Done()
	}
}

func (l *local) lose() deployment {
	l.kill(0)
	return newLocal(l.t)
}
