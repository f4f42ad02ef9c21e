package chaos

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Run is a job from Kafka to Kafka with everything that it runs on.
type Run struct {
	T    testing.TB
	C    *harness.Cluster
	K    *kafka.Cluster
	Feed *Feed
	Job  job.Job
	// Operators are the processes of the job that were started and not killed by Bury.
	Operators []*harness.Operator
	// Env are more variables of operators.
	Env []string
	// Program is the operator of the chaos, unless it is set before the first Start.
	Program Program
	// Compare compares the state of a job that does something else than count, nil: one that counts.
	Compare func()

	outputs int32 // partitions of the output
}

// NewRun prepares a job on brokers and nodes: counts by key of a new topic. Its name is a
// random one.
func NewRun(t testing.TB, c *harness.Cluster, k *kafka.Cluster, seed uint64, partitions, keys int, guarantee string) *Run {
	t.Helper()
	r := &Run{T: t, C: c, K: k, Feed: NewFeed(t, k, seed, partitions, keys), outputs: int32(partitions)}
	r.Job = job.Job{
		Name: harness.RandomName("job"), Bootstrap: k.Bootstrap, Input: r.Feed.Topic, Guarantee: guarantee,
		Parallelism: 1, Slots: 1, Interval: 500 * time.Millisecond, Timeout: 10 * time.Second, Backend: "memory",
	}
	r.Job.Group = r.Job.Name
	if guarantee != job.NoSink {
		r.Job.Output = k.Topic("output", r.outputs)
	}
	return r
}

// Start starts a process of the job, which tries the nodes named first.
func (r *Run) Start(first ...int) *harness.Operator {
	r.T.Helper()
	env := r.Env
	if r.Job.Restore != "" {
		env = append(slices.Clone(env), "HOLDFAST_EXECUTION_STATE_RECOVERY_PATH="+r.Job.Restore)
	}
	if r.Program.Path == "" {
		r.Program = OwnProgram(r.T, harness.ChaosOperator)
	}
	o := harness.StartProgram(r.T, r.Program.Path, r.Program.Args(r.Job), r.C.Addresses(first...), env...)
	r.Operators = append(r.Operators, o)
	return o
}

// Bury kills a process of the job, and tells the cluster that it is gone as its
// supervisor would.
func (r *Run) Bury(o *harness.Operator) {
	o.Kill()
	r.forget(o)
}

// forget reports a process that is gone.
func (r *Run) forget(o *harness.Operator) {
	r.Operators = slices.DeleteFunc(r.Operators, func(x *harness.Operator) bool { return x == o })
	_ = r.C.Anywhere("an answer to ReportProcessExit", func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewJobServiceClient(conn).ReportProcessExit(ctx, &holdfastv1.ReportProcessExitRequest{ProcessId: o.ID})
		return err
	}) // without it the attempt waits longer, which is no fault
}

// WaitRunning waits until every subtask runs and a number of slots stand by.
func (r *Run) WaitRunning(standby uint32) *holdfastv1.JobDescription {
	r.T.Helper()
	return r.C.WaitJob(r.Job.Name, "every subtask running", func(d *holdfastv1.JobDescription) error {
		for _, st := range d.Subtasks {
			if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				return fmt.Errorf("subtask %d is %s; reason %v", st.Index, st.Status, d.Reason)
			}
		}
		if len(d.Subtasks) == 0 || d.StandbySlots < standby {
			return fmt.Errorf("%d subtasks, %d standby slots", len(d.Subtasks), d.StandbySlots)
		}
		return nil
	})
}

// WaitProgress waits for a checkpoint that begins from now on, and with an exactly-once
// sink until every sink has published something more, and compares a retained checkpoint
// with the oracle: state and positions are one cut (invariants 2 and 10).
func (r *Run) WaitProgress() {
	r.T.Helper()
	r.C.WaitCheckpoint(r.Job.Name, r.C.WaitCheckpoint(r.Job.Name, r.C.Completed(r.Job.Name)).Id)
	if r.Job.Guarantee == job.ExactlyOnce {
		r.waitPublishes()
	}
	r.Check()
}

// waitPublishes waits until every sink of the job has published more than it had, or all
// that there is. How much waits is a matter of how busy the machine is.
func (r *Run) waitPublishes() {
	r.T.Helper()
	had := map[string]uint64{}
	var late *holdfastv1.SinkDescription
	published := func() error {
		late = nil
		d, err := r.C.Describe(r.Job.Name)
		if err != nil {
			return err
		}
		n := 0
		for _, s := range d.Sinks {
			if s.Border > 0 {
				continue // of the job before
			}
			n++
			before, known := had[s.Id]
			if !known {
				had[s.Id] = s.Published
			}
			if !known || s.Published <= before && s.Units > 0 {
				late = s
			}
		}
		if late != nil {
			return fmt.Errorf("sink %d, on %s, has published %d and waits with %d units; problem %v", late.SubtaskIndex, late.NodeName, late.Published, late.Units, late.Problem)
		}
		if n != r.Job.Parallelism {
			return fmt.Errorf("%d sinks of %d subtasks", n, r.Job.Parallelism)
		}
		return nil
	}
	if err := harness.Soon(harness.Patience(), published); err != nil {
		if late != nil {
			r.T.Logf("another client that asks for the offsets of the group of %s is told: %v", late.Id, r.K.Coordinated(late.Id))
		}
		r.T.Fatalf("waited %s for more of every sink published of job %q: %v", harness.Patience(), r.Job.Name, err)
	}
}

// StopWithSavepoint stops the job with a savepoint, tells its path, and waits until the
// processes of the job have ended, as they must.
func (r *Run) StopWithSavepoint() (path string) {
	r.T.Helper()
	harness.Until(r.T, "a savepoint with which the job stops", func() (err error) {
		path, err = r.C.TryStopWithSavepoint(r.Job.Name, r.C.CheckpointDir("savepoints"))
		return err
	})
	r.C.WaitStatus(r.Job.Name, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
	for _, o := range r.Operators {
		if code := o.WaitExit(r.T); code != 0 {
			r.T.Errorf("operator %d of a job that is finished ended with status %d", o.Pid(), code)
		}
	}
	r.Operators = nil
	return path
}

// Trigger takes a checkpoint of a job whose interval is long.
func (r *Run) Trigger() {
	r.T.Helper()
	before := r.C.Completed(r.Job.Name)
	harness.Until(r.T, "a checkpoint that was asked for", func() error {
		all := r.C.Checkpoints(r.Job.Name)
		if harness.Completed(all).GetId() > before {
			return nil
		}
		if all.Counts.GetTriggered() == all.Counts.GetCompleted()+all.Counts.GetAborted() {
			r.TriggerAnyhow() // the first one, or the one before was aborted
		}
		return fmt.Errorf("the counts are %v", all.Counts)
	})
}

// TriggerAnyhow begins a checkpoint, which may never complete.
func (r *Run) TriggerAnyhow() {
	r.T.Helper()
	if _, err := r.C.Trigger(r.Job.Name, harness.RandomName("trigger")); err != nil {
		r.T.Fatalf("begin a checkpoint of %s: %v", r.Job.Name, err)
	}
}

// WaitCounted waits until the live state has so many records.
func (r *Run) WaitCounted(n int64) {
	r.T.Helper()
	harness.Until(r.T, fmt.Sprintf("%d records to be counted", n), func() error {
		got, err := r.counts(0)
		if err == nil && harness.Sum(got) != n {
			err = fmt.Errorf("counted %d", harness.Sum(got))
		}
		return err
	})
}

// Check compares the newest checkpoint that can be read with the oracle. One with records in flight has them beside its state, so
// the next one is awaited. On a busy machine all have some: then a savepoint is asked for, which has none.
func (r *Run) Check() {
	r.T.Helper()
	if r.Compare != nil {
		r.Compare()
		return
	}
	var k *holdfastv1.Checkpoint
	var got map[string]int64
	asked := time.Now()
	harness.Until(r.T, "the state of a checkpoint of "+r.Job.Name, func() (err error) {
		k = r.C.WaitCheckpoint(r.Job.Name, 0)
		for _, a := range k.GetAcks() {
			if a.InFlightBytes == 0 {
				continue
			}
			if time.Since(asked) > alignedWithin {
				r.askForSavepoint()
				asked = time.Now()
			}
			return fmt.Errorf("checkpoint %d has %d bytes in flight to subtask %d", k.Id, a.InFlightBytes, a.SubtaskId)
		}
		got, err = r.counts(k.Id)
		return err // it may be subsumed while it is read
	})
	at := Positions(k)
	if d := harness.Difference(got, r.Feed.Counts(at)); d != "" {
		r.T.Fatalf("checkpoint %d of %s at %v: %s", k.Id, r.Job.Name, at, d)
	}
}

// alignedWithin is how long Check waits for a checkpoint without records in flight.
const alignedWithin = 3 * time.Second

func (r *Run) askForSavepoint() {
	request := &holdfastv1.TriggerSavepointRequest{Job: r.Job.Name, RequestId: harness.RandomName("savepoint"), Directory: r.C.CheckpointDir("savepoints")}
	_ = r.C.Anywhere("an answer to TriggerSavepoint", func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewJobServiceClient(conn).TriggerSavepoint(ctx, request)
		return err
	}) // if it is refused it is asked for again
}

// counts reads the state, of a checkpoint or, with 0, the live one.
func (r *Run) counts(checkpoint uint64) (map[string]int64, error) {
	ref := harness.StateRef{Job: r.Job.Name, Operator: job.OperatorUID, State: r.Program.State, Checkpoint: checkpoint}
	return r.C.ReadCounts(ref)
}

// Positions returns the next offsets of a checkpoint.
func Positions(k *holdfastv1.Checkpoint) map[uint32]int64 {
	out := map[uint32]int64{}
	for _, a := range k.GetAcks() {
		for _, p := range a.Positions {
			out[p.Partition] = p.NextOffset
		}
	}
	return out
}

// Finish waits, with the input at rest and everything up again, until all of it is
// counted and in a checkpoint whose offsets Kafka shows, and judges the output.
func (r *Run) Finish() (Input, Verdict) {
	r.T.Helper()
	in := r.Feed.Read()
	r.settle(in)
	in = r.Feed.Whole(in)
	return in, r.judge(in)
}

// settle waits until the state has every record of the input once, and the newest
// checkpoint and the offsets that Kafka shows are at its end.
func (r *Run) settle(in Input) {
	r.T.Helper()
	ends := map[uint32]int64{}
	for p, records := range in {
		ends[uint32(p)] = records[len(records)-1].Offset + 1
	}
	want := r.Feed.Counts(ends)
	harness.Until(r.T, fmt.Sprintf("the %d records of the input to be counted", harness.Sum(want)), func() error {
		got, err := r.counts(0)
		if err != nil || maps.Equal(got, want) {
			return err
		}
		if harness.Sum(got) > harness.Sum(want) {
			return harness.Stop("counted %d: %s", harness.Sum(got), harness.Difference(got, want))
		}
		return fmt.Errorf("counted %d: %s", harness.Sum(got), harness.Difference(got, want))
	})
	harness.Until(r.T, fmt.Sprintf("a checkpoint at %v", ends), func() error {
		if at := Positions(r.C.WaitCheckpoint(r.Job.Name, 0)); !maps.Equal(at, ends) {
			return fmt.Errorf("the newest is at %v", at)
		}
		return nil
	})
	if r.Job.Group != "" {
		r.waitShown(ends)
	}
}

// judge waits until the output has as many results as the input has records, and judges
// it. What is missing then is lost.
func (r *Run) judge(in Input) Verdict {
	r.T.Helper()
	if r.Job.Output == "" {
		return Verdict{Records: r.Feed.Written()}
	}
	reader, out := r.K.Read(r.Job.Output, r.outputs, true), Output{}
	// A sink publishes behind the checkpoint: what is missing counts as lost once nothing
	// came for as long as the patience lasts.
	v := Verdict{Lost: math.MaxInt64}
	for before := v.Lost; ; before = v.Lost {
		_ = harness.Soon(harness.Patience(), func() error {
			r.readOn(reader, out)
			if v = Judge(in, out); v.Lost > 0 {
				return fmt.Errorf("%d results are missing", v.Lost)
			}
			return nil
		}) // the verdict says what is missing
		if v.Lost == 0 || v.Lost >= before {
			break
		}
	}
	if r.Job.Guarantee == job.ExactlyOnce {
		r.waitPublishes() // what came twice could come late
		r.readOn(reader, out)
		v = Judge(in, out)
	}
	return v
}

// readOn adds what is new in the output.
func (r *Run) readOn(reader *kafka.Reader, out Output) {
	r.T.Helper()
	reader.ToEnd(func(rec *kgo.Record) {
		x, err := r.Program.Parse(string(rec.Value))
		if err != nil {
			r.T.Errorf("the output %s/%d at %d: %v", rec.Topic, rec.Partition, rec.Offset, err)
		}
		out[rec.Partition] = append(out[rec.Partition], x)
	})
}

// waitShown waits until Kafka shows some offsets for the group: those of the newest
// checkpoint, once nobody commits older ones.
func (r *Run) waitShown(want map[uint32]int64) {
	r.T.Helper()
	harness.Until(r.T, fmt.Sprintf("Kafka to show the offsets %v of the group", want), func() error {
		got, err := r.K.Committed(r.Job.Group, r.Job.Input)
		if err != nil {
			return err
		}
		for p, o := range want {
			if got[int32(p)] != o {
				return fmt.Errorf("it shows %v", got)
			}
		}
		return nil
	})
}
