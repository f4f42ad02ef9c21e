package harness

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// ShufflerConfig shapes a shuffler's job and load. Zero values get defaults.
type ShufflerConfig struct {
	Job string
	// CheckpointMs is the interval; 0 disables checkpoints.
	CheckpointMs uint64
	Mode         holdfastv1.CheckpointMode
	// StateBackend is where the state is; default: memory. Directory is for checkpoints of those on hosts.
	StateBackend, Directory string
	// Sources and Counters are the subtasks of the two operators. One of each are a chain, and no records move.
	Sources, Counters int
	// Partitions of the source.
	Partitions int
	// Spare are slots beyond those that are needed.
	Spare int
	// Records of each partition, and different keys.
	Records int64
	Keys    int
	// Pause is the time between two batches of a source.
	Pause time.Duration
	// Restore is what the job begins from; nil: nothing.
	Restore *holdfastv1.RestoreFrom
	// Watermarks, if set, is how the sources tell the time, which is the offset. Counters look that no record is late.
	Watermarks *holdfastv1.WatermarkStrategy
	// Sink, if set, is a sink of the guarantee EXACTLY_ONCE, to which the sources put out a copy of each record.
	Sink *holdfastv1.SinkSpec
}

const (
	shufflerSource = "numbers"
	shufflerSink   = "copies"
	// ShufflerCounter and ShufflerState name the shuffler's state.
	ShufflerCounter = "counter"
	ShufflerState   = "count"
	// shufflerBatch is how many records a source emits at a time.
	shufflerBatch = 20
)

func (c *ShufflerConfig) setDefaults() {
	for p, d := range map[*int]int{&c.Sources: 2, &c.Counters: 2, &c.Partitions: 2, &c.Keys: 40} {
		if *p == 0 {
			*p = d
		}
	}
	if c.Records == 0 {
		c.Records = 4000
	}
	if c.StateBackend == "" {
		c.StateBackend = "memory"
	}
	if c.Job == "" {
		c.Job = RandomName("shuffler")
	}
	if c.Pause == 0 {
		c.Pause = 5 * time.Millisecond
	}
}

// Spec returns the shuffler's job.
func (c ShufflerConfig) Spec() *holdfastv1.JobSpec {
	c.setDefaults()
	spec := &holdfastv1.JobSpec{
		Name: c.Job,
		Operators: []*holdfastv1.Operator{
			{Uid: shufflerSource, Parallelism: uint32(c.Sources), Source: &holdfastv1.SourceSpec{Connector: "shuffler"}, Watermarks: c.Watermarks},
			{
				Uid: ShufflerCounter, Parallelism: uint32(c.Counters),
				Inputs: []*holdfastv1.OperatorInput{{OperatorUid: shufflerSource, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}},
				States: []*holdfastv1.StateDescriptor{{Name: ShufflerState, Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64", TypeVersion: 1}},
			},
		},
		StateBackend: &holdfastv1.StateBackend{Name: c.StateBackend},
	}
	if c.Sink != nil {
		spec.Operators = append(spec.Operators, &holdfastv1.Operator{
			Uid: shufflerSink, Parallelism: uint32(c.Sources), Sink: c.Sink,
			Inputs: []*holdfastv1.OperatorInput{{OperatorUid: shufflerSource, Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		})
	}
	if c.CheckpointMs > 0 {
		spec.Checkpoint = &holdfastv1.CheckpointConfig{IntervalMs: c.CheckpointMs, Mode: c.Mode, NumRetained: 2, Directory: c.Directory, TolerableFailedCheckpoints: 1000}
	}
	return spec
}

// Shuffler is a job whose records move between subtasks: sources put out keys, and counters count them. It speaks the protocol itself,
// without the client library. Sources read the same at the same position again, so the counts tell what was lost or doubled.
type Shuffler struct {
	Config ShufflerConfig
	JobID  string

	t      testing.TB
	c      *Cluster
	slots  []*shufflerSlot
	wg     sync.WaitGroup
	finish map[string]chan struct{} // by operator: closed when its subtasks may finish
	once   sync.Once
}

// StartShuffler submits the job and starts its slots. They end with the test.
func StartShuffler(c *Cluster, cfg ShufflerConfig) *Shuffler {
	c.t.Helper()
	cfg.setDefaults()
	f := &Shuffler{Config: cfg, t: c.t, c: c, finish: map[string]chan struct{}{shufflerSource: make(chan struct{}), ShufflerCounter: make(chan struct{})}}
	id, err := c.SubmitFrom(cfg.Spec(), cfg.Restore)
	if err != nil {
		c.t.Fatalf("submit %q: %v", cfg.Job, err)
	}
	f.JobID = id
	for i := range cfg.Sources + cfg.Counters + cfg.Spare {
		s := &shufflerSlot{f: f, slot: newSlot(i, RandomName("process"))}
		f.slots = append(f.slots, s)
		f.wg.Go(s.run)
	}
	c.t.Cleanup(f.Close)
	return f
}

// Close ends the slots.
func (f *Shuffler) Close() {
	for _, s := range f.slots {
		s.close()
	}
	f.wg.Wait()
	if err := f.Err(); err != nil {
		f.t.Errorf("shuffler %s: %v", f.Config.Job, err)
	}
}

// Err returns the first violation of the protocol that a slot has seen.
func (f *Shuffler) Err() error {
	for _, s := range f.slots {
		s.mu.Lock()
		err := s.bad
		s.mu.Unlock()
		if err != nil {
			return fmt.Errorf("slot %d: %w", s.number, err)
		}
	}
	return nil
}

// Finish lets subtasks finish that are at their end. Until then the state can be read.
func (f *Shuffler) Finish() {
	f.once.Do(func() { close(f.finish[shufflerSource]) })
	close(f.finish[ShufflerCounter])
}

// FinishSources lets the sources finish, waits until they have, and returns a node that had one. The counters wait for Finish.
func (f *Shuffler) FinishSources() (node int) {
	f.t.Helper()
	f.once.Do(func() { close(f.finish[shufflerSource]) })
	f.c.WaitJob(f.JobID, "finished sources", func(d *holdfastv1.JobDescription) error {
		for _, s := range d.Subtasks {
			if s.OperatorUid != shufflerSource {
				continue
			}
			if s.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
				return fmt.Errorf("%s/%d is %s; %s", s.OperatorUid, s.Index, s.Status, f.where())
			}
			node = f.c.NodeIndex(s.NodeId)
		}
		return nil
	})
	return node
}

// Break ends the stream of a subtask without a word, and returns the node that it was on.
func (f *Shuffler) Break(operator string) (node int) {
	f.t.Helper()
	Until(f.t, "a stream that runs "+operator, func() error {
		for _, s := range f.slots {
			if at, ok := s.breakIf(operator); ok {
				node = f.c.IndexOfAddress(at)
				return nil
			}
		}
		return fmt.Errorf("none does: %s", f.where())
	})
	return node
}

// BreakSource and BreakCounter end the stream of one of the subtasks.
func (f *Shuffler) BreakSource() int { return f.Break(shufflerSource) }

// BreakCounter is for the other operator.
func (f *Shuffler) BreakCounter() int { return f.Break(ShufflerCounter) }

// HostOf returns a node that has a subtask of the counter.
func (f *Shuffler) HostOf(operator string) (node int) {
	f.t.Helper()
	Until(f.t, "a node that has "+operator, func() error {
		for _, s := range f.slots {
			if at := s.runs(operator); at != "" {
				node = f.c.IndexOfAddress(at)
				return nil
			}
		}
		return fmt.Errorf("none has: %s", f.where())
	})
	return node
}

// Want returns the counts once every record is counted once.
func (f *Shuffler) Want() map[string]int64 {
	out := map[string]int64{}
	for p := range f.Config.Partitions {
		for i := range f.Config.Records {
			out[f.key(uint32(p), i)]++
		}
	}
	return out
}

func (f *Shuffler) key(partition uint32, offset int64) string {
	return fmt.Sprintf("k%d", (offset*7+int64(partition))%int64(f.Config.Keys))
}

// WaitCounted waits until every record is counted. exactly: none may be counted twice.
func (f *Shuffler) WaitCounted(exactly bool) {
	f.t.Helper()
	want := f.Want()
	Until(f.t, "every record of "+f.Config.Job+" to be counted", func() error {
		if err := f.Err(); err != nil {
			return errStop{err}
		}
		got, err := f.c.ReadCounts(StateRef{Job: f.JobID, Operator: ShufflerCounter, State: ShufflerState})
		if err != nil {
			return err
		}
		for key, n := range want {
			switch {
			case exactly && got[key] > n:
				return Stop("%s", Difference(got, want))
			case got[key] < n:
				return fmt.Errorf("%d of %d are; %s", Sum(got), Sum(want), f.where())
			}
		}
		return nil
	})
}

// WaitMore waits until more than n records are counted, and returns how many are.
func (f *Shuffler) WaitMore(n int64) (counted int64) {
	f.t.Helper()
	Until(f.t, fmt.Sprintf("more than %d records of %s to be counted", n, f.Config.Job), func() error {
		got, err := f.c.ReadCounts(StateRef{Job: f.JobID, Operator: ShufflerCounter, State: ShufflerState})
		if counted = Sum(got); err == nil && counted <= n {
			err = fmt.Errorf("%d are; %s", counted, f.where())
		}
		return err
	})
	return counted
}

// where describes the slots for messages about waiting.
func (f *Shuffler) where() string {
	var out []string
	for _, s := range f.slots {
		out = append(out, s.where())
	}
	return strings.Join(out, "; ")
}
