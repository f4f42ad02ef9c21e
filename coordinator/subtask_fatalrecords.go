package coordinator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	"github.com/holdfast-io/holdfast/internal/shell"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// One record can end every attempt that reads it: the record may make user code fail, kill the process, or take longer than the
// checkpoint timeout. The machine therefore counts ended attempts by record. If the record is unknown, the next attempts report
// each record before processing it (docs/internals/protocol.md, 8.4 to 8.6). This needs cluster version 4. From version 6, the mechanism also
// covers records from other subtasks. Each such record is identified by the source record that it derives from.
const (
	// silentEnds is the number of attempts that must end without an explanation before the next attempt reports each record that it
	// processes.
	silentEnds = 2
	// culpritEnds is how many attempts must end on the same record before that record is blamed.
	culpritEnds = 3
	// outageMs is how long a record is retried before it is blamed, if the program itself reports the failure. The cause may be an
	// outage of a service that the program needs.
	outageMs = 10 * 60 * 1000
	// maxSuspected limits the number of suspect records that are remembered for each subtask.
	maxSuspected = 16
)

// An end describes how an attempt ended.
type end struct {
	// `record` is the record that was being processed, or nil if that is unknown.
	record *holdfastv1.RecordPlace
	// `why` is the failure that the program reported, or nil if the program reported none.
	why    *holdfastv1.Error
	timeMs int64
}

// countEnd counts an ended attempt against the record that the attempt was processing. It returns an error, which suspends the job,
// if the record keeps ending attempts and the program does not allow failed records.
func (m *Machine) countEnd(ref SubtaskRef, e end) *holdfastv1.Error {
	st := ref.Subtask
	if !m.Has(feature.FailedRecords) || !CheckpointsEnabled(ref.Job) && e.why == nil {
		return nil // without checkpoints, nothing would ever turn the reporting off
	}
	if !hasSource(ref.Vertex) && !m.Has(feature.FatalAfterEdges) {
		return nil
	}
	if e.record == nil {
		st.EndsWithoutCheckpoint++
		return nil
	}
	s, nowMs := suspected(st, e.record), m.clock(e.timeMs)
	if s == nil {
		s = &internalv1.SuspectedRecord{Record: e.record, FirstMs: nowMs}
		st.Suspected = append(st.Suspected, s)
		st.Suspected = st.Suspected[max(len(st.Suspected)-maxSuspected, 0):]
	}
	s.Ends++
	if s.Ends < culpritEnds || e.why != nil && nowMs-s.FirstMs < outageMs {
		return nil
	}
	st.Suspected = slices.DeleteFunc(st.Suspected, func(x *internalv1.SuspectedRecord) bool { return x == s })
	// A program reports only the failures that it may not skip, such as under an operator's own policy to retry.
	mustNotSkip := e.why != nil && m.Has(feature.OwnPolicies) && ref.Job.Spec.Defaults != migration.Release030
	if mustNotSkip || ref.Job.Spec.RecordErrorAction == holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED {
		return recordEndsAttempts(ref, s, e.why)
	}
	passOver(ref, e.record)
	return nil
}

// passOver marks a record as failed for the next attempts of the subtask that reads the record. If the record ended attempts
// downstream of an edge, the record is also marked in all subtasks that may receive derived records.
func passOver(ref SubtaskRef, record *holdfastv1.RecordPlace) {
	add := func(st subtaskState) {
		st.FailedRecords = append(st.FailedRecords, record)
	}
	if hasSource(ref.Vertex) {
		add(ref.Subtask)
		return
	}
	ForRegion(ref.Job, ref.Vertex, func(v vertexState, st subtaskState) {
		reads := v.OperatorUid == record.OperatorUid && slices.ContainsFunc(splitsOf(v, st), func(s *holdfastv1.Split) bool {
			return s.Topic == record.Topic && s.Partition == record.Partition
		})
		if reads || !hasSource(v) {
			add(st)
			st.FailedRecords = st.FailedRecords[max(len(st.FailedRecords)-maxSuspected, 0):]
		}
	})
}

func suspected(st subtaskState, p *holdfastv1.RecordPlace) *internalv1.SuspectedRecord {
	for _, s := range st.Suspected {
		if s.Record.Topic == p.Topic && s.Record.Partition == p.Partition && s.Record.Offset == p.Offset {
			return s
		}
	}
	return nil
}

func recordEndsAttempts(ref SubtaskRef, s *internalv1.SuspectedRecord, why *holdfastv1.Error) *holdfastv1.Error {
	p, name := s.Record, ref.Job.Spec.Name
	source := cmp.Or(p.OperatorUid, ref.Vertex.OperatorUid)
	what := "the record killed its process, or took longer than the checkpoint timeout"
	if why != nil {
		what = why.Message
	}
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_RECORD_ENDS_ATTEMPTS, fmt.Sprintf(
		"%d attempts ended at %s[%d] offset %d: %s. Start a program that can process the record, or one that lets records fail "+
			"(execution.record-errors.action), or move the source past it with `holdfast seek %s --source %s --to %[2]s:%[3]d=%[8]d`; "+
			"`holdfast resume %[6]s` tries it again",
		s.Ends, p.Topic, p.Partition, p.Offset, what, shell.Word(name), shell.Word(source), p.Offset+1),
		"topic", p.Topic, "partition", fmt.Sprint(p.Partition), "offset", fmt.Sprint(p.Offset))
}

// ReportsRecords reports whether the next attempt of a subtask must report each record before processing it.
func ReportsRecords(st subtaskState) bool { return st.EndsWithoutCheckpoint >= silentEnds }

// passRecords forgets the suspect records that a completed checkpoint has passed. passRecords runs before the checkpoint becomes
// the newest one. A checkpoint with unchanged positions proves nothing, because its barrier may have arrived before the first
// record.
func passRecords(j jobState, p *holdfastv1.Checkpoint) {
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if st.EndsWithoutCheckpoint == 0 && len(st.Suspected)+len(st.FailedRecords) == 0 {
			return
		}
		i := slices.IndexFunc(p.Acks, func(a *holdfastv1.SubtaskAck) bool { return a.SubtaskId == st.Id })
		if i < 0 {
			return
		}
		a := p.Acks[i]
		passed := func(r *holdfastv1.RecordPlace) bool { return isPast(a.Positions, r) }
		if !hasSource(v) { // records derived from a suspect one may still be in flight
			passed = func(r *holdfastv1.RecordPlace) bool {
				return InFlightPart(a.Handles) == nil && slices.ContainsFunc(p.Acks, func(x *holdfastv1.SubtaskAck) bool {
					return x.OperatorUid == r.OperatorUid && isPast(x.Positions, r)
				})
			}
		}
		st.Suspected = slices.DeleteFunc(st.Suspected, func(s *internalv1.SuspectedRecord) bool { return passed(s.Record) })
		st.FailedRecords = slices.DeleteFunc(st.FailedRecords, passed)
		if moved(startSplits(j, v, st), a.Positions) || !hasSource(v) && regionMoved(j, v, p) {
			st.EndsWithoutCheckpoint = 0
		}
	})
}

func isPast(positions []*holdfastv1.Position, r *holdfastv1.RecordPlace) bool {
	return slices.ContainsFunc(positions, func(x *holdfastv1.Position) bool {
		return x.Topic == r.Topic && x.Partition == r.Partition && x.NextOffset > r.Offset
	})
}

// regionMoved reports whether any source upstream of a vertex has advanced since the previous checkpoint.
func regionMoved(j jobState, v vertexState, p *holdfastv1.Checkpoint) (yes bool) {
	ForRegion(j, v, func(v vertexState, st subtaskState) {
		if yes || !hasSource(v) {
			return
		}
		i := slices.IndexFunc(p.Acks, func(a *holdfastv1.SubtaskAck) bool { return a.SubtaskId == st.Id })
		yes = i >= 0 && moved(startSplits(j, v, st), p.Acks[i].Positions)
	})
	return yes
}

// `moved` reports whether the positions in `to` are beyond the positions at which a new attempt would begin.
func moved(from []*holdfastv1.Split, to []*holdfastv1.Position) bool {
	return slices.ContainsFunc(to, func(p *holdfastv1.Position) bool {
		return slices.ContainsFunc(from, func(s *holdfastv1.Split) bool {
			return s.Topic == p.Topic && s.Partition == p.Partition && p.NextOffset > s.GetStartOffset()
		})
	})
}

// silentlyEnded returns the subtasks that had not acked a checkpoint by the time that the checkpoint was aborted.
func silentlyEnded(j jobState) (refs []SubtaskRef) {
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED && !HasAcked(j.Pending, st.Id) {
			refs = append(refs, SubtaskRef{j, v, st})
		}
	})
	return refs
}
