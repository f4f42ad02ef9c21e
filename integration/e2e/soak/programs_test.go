//go:build full

package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const firstRelease = "first"

// program is a job with its workers. A new version needs a new process, so the lasting worker stands by while a visitor has the job, and
// gets the job back by a rollback.
type program struct {
	*rig
	job, output string
	// `table` has the totals, if the program writes them.
	table string
	run   harness.Command
	// `worker` is the lasting one. It reports its memory at the address `probe`.
	worker *harness.Operator
	probe  string
	// `visitor` runs the release `version`.
	visitor *harness.Process
	version string
}

// startGoProgram uses the default backend, whose generations share their files.
func (r *rig) startGoProgram() *program {
	self, err := os.Executable()
	require.NoError(r.t, err)
	r.shop.must("CREATE TABLE program_totals (key text PRIMARY KEY, total bigint)")
	p := r.startProgram("go", harness.Command{Path: self, Env: []string{"SOAK_DATABASE=" + r.shop.url("app")}})
	p.table = "program_totals"
	return p
}

// startPythonProgram uses a backend that gives each generation its own directory.
func (r *rig) startPythonProgram() *program {
	root := harness.ModuleRoot(r.t)
	return r.startProgram("python", harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"),
		Args: []string{filepath.Join(root, "integration", "e2e", "soak", "testdata", "worker.py")},
		Env:  []string{"PYTHONPATH=" + filepath.Join(root, "clients", "python"), "HOLDFAST_STATE_BACKEND_TYPE=filesystem"},
	})
}

func (r *rig) startProgram(job string, run harness.Command) *program {
	p := &program{rig: r, job: job, output: r.broker.Topic(job, partitions), run: run, probe: testport.Free(r.t, 1)[0]}
	p.run.Env = append(run.Env, "SOAK_JOB="+job, "SOAK_KAFKA="+r.broker.Bootstrap, "SOAK_INPUT="+r.feed.topic, "SOAK_OUTPUT="+p.output,
		"HOLDFAST_EXECUTION_CHECKPOINTING_DIR="+r.cluster.CheckpointDir(job), "HOLDFAST_EXECUTION_CHECKPOINTING_INTERVAL="+checkpointInterval)
	env := slices.Concat(p.run.Env, []string{"HOLDFAST_RELEASE=" + firstRelease, "SOAK_PROBE=" + p.probe})
	p.worker = harness.StartProgram(r.t, run.Path, run.Args, r.cluster.Addresses(lasting), env...)
	return p
}

// release starts a new version, which takes the job over.
func (p *program) release(version string) goal {
	p.version = version
	run := p.run
	run.Env = slices.Concat(run.Env, p.cluster.ClientEnv(), []string{"HOLDFAST_RELEASE=" + version})
	p.visitor = p.spawn(p.job+"-visitors", run)
	return func() error {
		d, err := p.settled(p.job)
		if err != nil {
			return err
		}
		isVisitor := func(x *holdfastv1.Process) bool { return int(x.Pid) == p.visitor.Pid() }
		if d.Summary.Release != version || !slices.ContainsFunc(d.Processes, isVisitor) {
			return fmt.Errorf("%s runs the release %s, and has the processes %v", p.job, d.Summary.Release, d.Processes)
		}
		return nil
	}
}

// restartVisitor kills the worker that has the job.
func (p *program) restartVisitor() goal {
	p.visitor.Kill()
	return p.release(p.version)
}

// rollBack returns the job to the lasting worker, and then ends the visitor.
func (p *program) rollBack() goal {
	return func() error {
		d, err := p.settled(p.job)
		if err != nil {
			return err
		}
		if d.Summary.Release == firstRelease {
			p.visitor.Kill()
			return nil
		}
		request := &holdfastv1.RollbackRequest{Job: p.job, RequestId: harness.RandomName("rollback")}
		for _, g := range d.Generations {
			if g.Release == firstRelease {
				request.Generation = g.Number
			}
		}
		refusal := p.cluster.Anywhere("an answer to Rollback", func(ctx context.Context, conn *grpc.ClientConn) error {
			_, err := holdfastv1.NewJobServiceClient(conn).Rollback(ctx, request)
			return err
		})
		return errors.Join(fmt.Errorf("%s runs the release %s", p.job, d.Summary.Release), refusal)
	}
}

func (p *program) compare(events []event) {
	want, counts := windowLines(events), map[string]int{}
	for _, e := range events {
		counts[e.key]++
		want = append(want, fmt.Sprintf("count %s %d", e.key, counts[e.key]), fmt.Sprintf("timer %s %d", e.key, e.at+timerDelay.Milliseconds()))
	}
	p.compareTopic(p.job, p.output, want, func(value []byte) string {
		if strings.Contains(string(value), " "+lastKey+" ") {
			return ""
		}
		return string(value)
	})
	if p.table != "" {
		p.compareTotals(p.table, events)
	}
}
