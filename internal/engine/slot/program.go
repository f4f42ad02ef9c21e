package slot

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Program creates the user code for each attempt.
type Program interface {
	// NewTask creates and opens the operators of one attempt.
	NewTask(rt *Runtime) (Task, error)
}

// Task is the user code of one attempt. All calls come from one goroutine.
//
// Records are handled in two steps, so that all keys of a batch can be fetched in one request. Collect runs everything up to the
// first keyed operators and notes the keys. Process does the rest, record by record. A checkpoint's cut lies between two calls of
// Process, so Collect must not change state or write output.
type Task interface {
	// Collect runs the first step for the records of a run, and returns how many it has collected. If Runtime.Attention returns
	// true, Collect may stop early, after at least one record.
	Collect(run *Run) (int, error)
	// LookUp finds the entries of all collected keys. It is called after the last Collect of a run.
	LookUp() error
	// Process completes the n-th record, and may continue with later records while Runtime.MayGoOn returns true. It returns the
	// index of the next record.
	Process(n int) (next int, err error)
	// Reset forgets the collected records.
	Reset()
	// Failing returns the index of the record on which Collect, LookUp or Process has just failed or panicked, and the uid of the
	// operator whose code failed.
	Failing() (record int, operator string)
	// Outputs returns the output that the task has written since the last call. The caller takes over the buffers.
	Outputs() []*Output
	// Snapshot returns the current operator state, and is called between two calls of Process. `checkpoint` is 0 at the end of the
	// source. The result does not change afterwards.
	Snapshot(checkpoint uint64) ([]*holdfastv1.OperatorState, error)
	// Close closes the user code. It is also called after an error.
	Close() error
}

// ErrTooLarge means that a key or a value is above its limit.
var ErrTooLarge = errors.New("above the limit")

// ErrKeySpread means that records of one key are in several partitions of a co-partitioned source.
var ErrKeySpread = errors.New("the source is not partitioned by the key")

// Run is a sequence of consecutive records of a batch.
type Run struct {
	batch    *source.Batch
	splits   []source.Split
	from, to int
	origins  origins
	// `moved` is set if the records come from other subtasks.
	moved bool
	// `times` holds the timestamps that the program has assigned. It is nil if the program assigns none.
	times, timeRoom []int64
	// `revisions` holds the source records that the task has marked as revisions.
	revisions map[int]bool
}

// Len returns the number of records.
func (r *Run) Len() int { return r.to - r.from }

// Record returns record i of the run.
func (r *Run) Record(i int) source.Record {
	return r.batch.Record(r.from+i, r.split(i))
}

// Headers returns the headers of record i.
func (r *Run) Headers(i int) []source.Header { return r.batch.Headers(r.from + i) }

// Partition returns the partition of record i.
func (r *Run) Partition(i int) uint32 { return r.split(i).Partition }

// TimestampMillis returns the timestamp of record i in ms since 1970, or 0 if it has none.
func (r *Run) TimestampMillis(i int) int64 {
	if r.times != nil && r.times[i] != noTime {
		return r.times[i]
	}
	return r.batch.TimestampMillis(r.from + i)
}

// SourceTimestamp is like TimestampMillis, but ignores a timestamp that the program has assigned.
func (r *Run) SourceTimestamp(i int) int64 { return r.batch.TimestampMillis(r.from + i) }

// Unreadable returns the error of record i if the source could not read that record, and otherwise nil.
func (r *Run) Unreadable(i int) error { return r.batch.Unreadable(r.from + i) }

// Readable returns the number of records before the first one that the source could not read.
func (r *Run) Readable() int {
	for i := 0; r.batch.HasUnreadable() && i < r.Len(); i++ {
		if r.Unreadable(i) != nil {
			return i
		}
	}
	return r.Len()
}

// Value returns the value of record i, or nil if it is null.
func (r *Run) Value(i int) []byte { return r.batch.Value(r.from + i) }

// Key returns the key of record i, or nil if it is null.
func (r *Run) Key(i int) []byte { return r.batch.Key(r.from + i) }

// Input returns the index in Runtime.Inputs of the edge on which record i came.
func (r *Run) Input(i int) int { return r.batch.Split(r.from + i) }

func (r *Run) split(i int) *source.Split { return &r.splits[r.batch.Split(r.from+i)] }

// Runtime gives a task access to its attempt: state, time and output.
type Runtime struct {
	a *attempt
}

// Attention reports whether the attempt needs the task's goroutine for other work.
func (rt *Runtime) Attention() bool { return rt.a.slot.inbox.attention.Load() }

// MayGoOn reports whether the next record may be processed, with nothing to be done first.
func (rt *Runtime) MayGoOn() bool { return rt.a.mayGoOn() }

// InUserCode reports whether user code is running, to distinguish panics in user code from panics in this package.
func (rt *Runtime) InUserCode() bool { return rt.a.userCode }

// CountFailed counts a record that failed without ending the attempt.
func (rt *Runtime) CountFailed() { rt.a.slot.session.progress.failed.Add(1) }

// CountLate counts a record that arrived after all its windows had closed.
func (rt *Runtime) CountLate() { rt.a.slot.session.progress.late.Add(1) }

// EndedAttempts reports whether earlier attempts repeatedly ended while processing record i of the run (rule 8.5).
func (rt *Runtime) EndedAttempts(i int) bool {
	ended := rt.a.assign.GetFailedRecords()
	if len(ended) == 0 {
		return false
	}
	at := rt.a.records.Origin(i)
	return at.Split != nil && slices.ContainsFunc(ended, func(p *holdfastv1.RecordPlace) bool {
		return p.GetOffset() == at.Offset && p.GetPartition() == at.Split.GetPartition() && p.GetTopic() == at.Split.GetTopic() &&
			(p.GetOperatorUid() == "" || p.GetOperatorUid() == at.Split.GetOperatorUid())
	})
}

// Inputs returns the edges on which records arrive from other subtasks. It is empty if the chain has a source.
func (rt *Runtime) Inputs() []*holdfastv1.EdgeId { return rt.a.assign.GetInputs() }

// Outputs returns the edges on which records go to other subtasks.
func (rt *Runtime) Outputs() []*holdfastv1.EdgeId { return rt.a.assign.GetOutputs() }

// OperatorUID returns the uid of the first operator of the chain.
func (rt *Runtime) OperatorUID() string { return rt.a.assign.GetOperatorUid() }

// SubtaskIndex returns the index of the subtask, from 0 to Parallelism-1.
func (rt *Runtime) SubtaskIndex() int { return int(rt.a.assign.GetSubtaskIndex()) }

// Parallelism returns the number of subtasks.
func (rt *Runtime) Parallelism() int { return int(rt.a.assign.GetParallelism()) }

// Attempt returns the number of the attempt. Attempt numbers increase across all subtasks.
func (rt *Runtime) Attempt() uint64 { return rt.a.id }

// Reading returns the id of the job's newest reading (rule 8.8), or "".
func (rt *Runtime) Reading() string {
	if all := rt.a.assign.GetReadings(); len(all) > 0 {
		return all[len(all)-1].GetId()
	}
	return ""
}

// CoPartitioned reports whether the key group of a record is the record's source partition.
func (rt *Runtime) CoPartitioned() bool { return rt.a.assign.GetCoPartitioned() }

// EventTime reports whether the job uses event time.
func (rt *Runtime) EventTime() bool { return rt.a.assign.GetEventTime() }

// Partitions returns the number of partitions of a co-partitioned task's source.
func (rt *Runtime) Partitions() uint32 { return rt.a.assign.GetMaxParallelism() }

// FirstKeyGroup returns the first of the subtask's own key groups.
func (rt *Runtime) FirstKeyGroup() uint32 { return rt.a.assign.GetKeyGroupStart() }

// KeyGroups returns the number of the subtask's own key groups.
func (rt *Runtime) KeyGroups() uint32 {
	return max(rt.a.assign.GetKeyGroupEnd()-rt.a.assign.GetKeyGroupStart(), 1)
}

// KeyHashes returns the hash functions against which a co-partitioned task checks its records. There are none if the user has
// accepted the source's partitioning, or if the source names no hash.
func (rt *Runtime) KeyHashes() []source.KeyHash {
	h, ok := rt.a.slot.cfg.Sources[rt.OperatorUID()].(source.KeyHasher)
	if !ok || !rt.CoPartitioned() || rt.a.assign.GetPartitioningAccepted() {
		return nil
	}
	return h.KeyHashes()
}

// OneTopic reports whether all splits belong to the same topic.
func (rt *Runtime) OneTopic() bool {
	return !slices.ContainsFunc(rt.a.read.splits, func(sp source.Split) bool { return sp.Topic != rt.a.read.splits[0].Topic })
}

// Logger returns a logger whose lines name the subtask.
func (rt *Runtime) Logger() *slog.Logger { return rt.a.log }

// Table returns the working copy of a named state.
func (rt *Runtime) Table(operatorUID, stateName string) (*workingcopy.Table, error) {
	for _, id := range rt.a.assign.GetStateIds() {
		if id.GetOperatorUid() == operatorUID && id.GetStateName() == stateName {
			return rt.a.store.Table(id.GetId()), nil
		}
	}
	return nil, fmt.Errorf("the job has no state %q for operator %q; was it declared when the job was submitted?",
		stateName, operatorUID)
}

// HasState reports whether the job has a keyed state. The job lacks a state that is declared only_if_restored and was not restored.
func (rt *Runtime) HasState(operatorUID, stateName string) bool {
	return slices.ContainsFunc(rt.a.assign.GetStateIds(), func(id *holdfastv1.StateId) bool {
		return id.GetOperatorUid() == operatorUID && id.GetStateName() == stateName
	})
}

// OperatorState returns the initial content of an operator state, or nil if it has none.
func (rt *Runtime) OperatorState(operatorUID, stateName string) (content []byte) {
	for _, s := range rt.a.restored {
		if s.GetOperatorUid() == operatorUID && s.GetStateName() == stateName {
			content = append(content, s.GetContent()...)
		}
	}
	return content
}

// Fetch waits until all missing entries of the working copy are loaded. It may be called from within Process, for keys that Collect
// could not know.
func (rt *Runtime) Fetch() error {
	rt.a.userCode = false
	err := rt.a.fetchInRecord()
	rt.a.userCode = true
	return err
}

// Fail ends the attempt after the current record, for an error that cannot be returned to user code.
func (rt *Runtime) Fail(err error) {
	if rt.a.stopped == nil {
		rt.a.stopped = internalFailure(err)
	}
}

// CheckKey returns an error if a key exceeds the size limit.
func (rt *Runtime) CheckKey(key []byte) error {
	if limit := rt.a.slot.limits.key; len(key) > limit {
		return tooLarge("key", len(key), limit)
	}
	return nil
}

// timerRoom is the number of bytes by which a timer may exceed the key size limit.
const timerRoom = 1024

// CheckTimer returns an error if a timer, including its key and its name, exceeds the size limit.
func (rt *Runtime) CheckTimer(t workingcopy.Timer) error {
	if limit := rt.a.slot.limits.key + timerRoom; t.Size() > limit {
		return tooLarge("timer", t.Size(), limit)
	}
	return nil
}

// CheckPieced checks the size of a value against the limit for values that may be sent in pieces.
func (rt *Runtime) CheckPieced(n int) error {
	if limit := int(rt.a.assign.GetPiecedValueBytes()); limit > 0 {
		if n > limit {
			return tooLarge("value", n, limit)
		}
		return nil
	}
	return rt.CheckValueBytes(n)
}

// FitsValue reports whether a value of n bytes is within the size limit.
func (rt *Runtime) FitsValue(n int) bool { return n <= rt.a.slot.limits.value }

// CheckValueBytes returns an error if a value of n bytes exceeds the size limit.
func (rt *Runtime) CheckValueBytes(n int) error {
	if limit := rt.a.slot.limits.value; n > limit {
		return tooLarge("value", n, limit)
	}
	return nil
}

func tooLarge(what string, n, limit int) error {
	return fmt.Errorf("a %s of %d bytes is %w of %d bytes", what, n, ErrTooLarge, limit)
}

// Notify makes the attempt check its outputs again. It may be called from any goroutine.
func (rt *Runtime) Notify() { rt.a.slot.inbox.poke() }

// Err returns an error if state cannot be used any more, because the attempt was taken away while user code ran.
func (rt *Runtime) Err() error { return rt.a.stopped }

// Checkpoints reports whether the job takes checkpoints.
func (rt *Runtime) Checkpoints() bool { return rt.a.checkpoints() }

// Restored reports whether the attempt begins from a checkpoint or a savepoint.
func (rt *Runtime) Restored() bool { return rt.a.assign.GetRestoredCheckpointId() != 0 }

// JobID returns the unique id of the job.
func (rt *Runtime) JobID() string { return rt.a.slot.cfg.JobID }

// LatestCompleted returns the newest checkpoint that was complete when the attempt began, or 0 if there was none. That checkpoint
// may be newer than the checkpoint that the attempt restored.
func (rt *Runtime) LatestCompleted() uint64 { return rt.a.assign.GetLatestCompletedId() }
