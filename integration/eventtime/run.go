package eventtime

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/eventtime/program"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Languages are those in which there are programs.
func Languages() []string { return []string{"go", "python"} }

// Run is a program of a shape with everything that it runs on. Its input is that of its feed, which several may have.
type Run struct {
	*chaos.Run
	Program program.Program
	Feed    *Feed

	outputs int32 // partitions of the output
}

// NewRun prepares a program that writes to a topic of its own, exactly once.
func NewRun(t testing.TB, c *harness.Cluster, k *kafka.Cluster, f *Feed, shape program.Shape, language string) *Run {
	t.Helper()
	const outputs = 2
	r := &Run{Run: &chaos.Run{T: t, C: c, K: k}, Feed: f, Program: program.Program{Shape: shape, Payments: f.Payments}, outputs: outputs}
	r.Job = job.Job{
		Name: harness.RandomName(string(shape)), Bootstrap: k.Bootstrap, Input: f.Orders, Output: k.Topic(string(shape), outputs),
		Guarantee: job.ExactlyOnce, Parallelism: 1, Slots: 1, Interval: 500 * time.Millisecond, Timeout: 10 * time.Second, Backend: "memory",
	}
	r.Job.Group = r.Job.Name
	r.Compare = func() {} // windows are compared in the end
	r.SetLanguage(language)
	return r
}

// SetLanguage chooses the program of the processes that start from now on.
func (r *Run) SetLanguage(language string) {
	t := r.T
	t.Helper()
	r.Run.Program = chaos.Program{Path: harness.Binary(t, harness.TimeOperator), Args: func(j job.Job) []string { return append(j.Args(), r.Program.Args()...) }}
	if language == "python" {
		root := harness.ModuleRoot(t)
		of := r.Run.Program.Args
		r.Run.Program = chaos.Program{Path: filepath.Join(root, "build", "venv-python", "bin", "python"), Args: func(j job.Job) []string {
			return append([]string{filepath.Join(root, "integration", "eventtime", "python", "timeprograms.py")}, of(j)...)
		}}
		r.Env = []string{"PYTHONPATH=" + filepath.Join(root, "clients", "python")}
	}
}

// Begin starts three processes at a parallelism. Two have the slots that the program needs.
func (r *Run) Begin(parallelism int) {
	r.T.Helper()
	subtasks := parallelism * 2 // that read, and that compute
	switch {
	case r.Program.Shape.HasPayments():
		subtasks = parallelism * 3
	case parallelism == 1:
		subtasks = 1 // all is in one chain
	case r.Program.Shape == program.Totals:
		subtasks = parallelism * 4 // windows behind windows, and a sink behind both
	}
	r.Job.Parallelism, r.Job.Slots = parallelism, (subtasks+1)/2
	r.Env = append(r.Env, "HOLDFAST_TASK_SLOTS="+strconv.Itoa(r.Job.Slots))
	for i := range 3 {
		r.Start(i)
	}
	r.WaitRunning(1)
}

// WaitTime waits until results up to a time are committed.
func (r *Run) WaitTime(time int64) {
	r.T.Helper()
	reader, newest := r.K.Read(r.Job.Output, r.outputs, true), int64(0)
	harness.Until(r.T, fmt.Sprintf("a result of %s behind the time %d", r.Job.Name, time), func() error {
		reader.ToEnd(func(rec *kgo.Record) { newest = max(newest, rec.Timestamp.UnixMilli()) })
		if newest < time {
			return fmt.Errorf("the newest is of %d", newest)
		}
		return nil
	})
}

// WaitWatermark waits until some subtask's watermark has passed a time.
func (r *Run) WaitWatermark(time int64) {
	r.T.Helper()
	r.C.WaitJob(r.Job.Name, fmt.Sprint("a watermark past ", time), func(d *holdfastv1.JobDescription) error {
		if !slices.ContainsFunc(d.Subtasks, func(s *holdfastv1.SubtaskDescription) bool { return s.GetFlow().GetWatermarkMs() > time }) {
			return errors.New("no subtask has one")
		}
		return nil
	})
}

// Judge waits until the output has everything up to a time, and compares it with what follows from the input.
func (r *Run) Judge(through int64) Verdict {
	r.T.Helper()
	orders, payments := r.Feed.Read()
	want, reader := Want(r.Program.Shape, orders, payments), r.K.Read(r.Job.Output, r.outputs, true)
	var got []Result
	v := Verdict{}
	judge := func() error {
		reader.ToEnd(func(rec *kgo.Record) { got = append(got, Result{string(rec.Value), rec.Timestamp.UnixMilli()}) })
		if v = Judge(want, got, through); v.Lost > 0 {
			return fmt.Errorf("%d results are missing", v.Lost)
		}
		return nil
	}
	if harness.Soon(harness.Patience(), judge) == nil {
		// What comes twice could come with the next checkpoint.
		r.C.WaitCheckpoint(r.Job.Name, r.C.WaitCheckpoint(r.Job.Name, r.C.Completed(r.Job.Name)).Id)
		_ = judge()
	}
	return v
}
