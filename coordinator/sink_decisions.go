package coordinator

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file applies the user's decisions about output that a sink's target rejects (rule E16 of docs/internals/exactly-once.md;
// stateserver/connector/kafka/DESIGN.md lists the cases).

// maxDiscarded limits how many records of one unit may be discarded individually, because the log and every snapshot list those
// records.
const maxDiscarded = 10_000

// applyRedirectSink changes the topics or properties of a sink. The sink gets a new token, so that no publication still in progress
// to the old target is recorded.
func (m *Machine) applyRedirectSink(index uint64, c *internalv1.RedirectSink) *internalv1.CommandResult {
	key := requestKey("redirect-sink", c.JobId, c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	j, s, e := m.waitingSink(c.JobId, c.SinkId)
	if e != nil {
		return refusal(e)
	}
	old, begun := sinkSpec(j, s), s.Opened || s.OpenedUnknown || s.Published > 0
	moves := MarkerPlace(old) != MarkerPlace(c.Spec)
	switch {
	case c.Spec.GetConnector() != old.Connector || len(c.Spec.Topics) != len(old.Topics):
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the sink %s has %d topics, and its records refer to them by position, so their number cannot change", Quote(s.Id), len(old.Topics)), "field", "topics"))
	case moves && begun && len(s.Units) > 0 && !c.AcceptRepeated:
		return refusal(jobStateError(j, fmt.Sprintf("the sink %s has published to %s, and some of the waiting output may be there too, or may still arrive; with --yes it is published to %s anyway",
			Quote(s.Id), Quote(MarkerPlace(old)), Quote(MarkerPlace(c.Spec)))))
	}
	spec := c.Spec
	if m.Has(feature.NamedDefaults) {
		spec = migration.InSink(spec, old.Properties[migration.Property])
	}
	redirect(s, old, spec)
	m.abandonCommit(j, s, c.TimeMs)
	return m.decided(index, key, j, s)
}

// `redirect` points a sink at a new target. Output that was published under the old target's marker still counts as published.
func redirect(s sinkState, old, spec *holdfastv1.SinkSpec) {
	switch first := old.Topics[0]; {
	case !s.Opened && !s.OpenedUnknown && s.Published == 0:
	case MarkerPlace(old) != MarkerPlace(spec):
		s.Resolved, s.Opened, s.OpenedUnknown = proto.Uint64(s.Published), true, false
		s.MarkerTopics = nil // the new brokers have no such topics, and the sink may lack permission to look for those topics
	case !Gathered(old) && first != spec.Topics[0] && !slices.Contains(s.MarkerTopics, first):
		s.MarkerTopics = append(slices.Clip(s.MarkerTopics), first)
	}
	s.Redirected = spec
}

// applyDiscardOutput discards waiting output: everything up to a checkpoint, or single records of one checkpoint.
func (m *Machine) applyDiscardOutput(index uint64, c *internalv1.DiscardOutput) *internalv1.CommandResult {
	key := requestKey("discard-output", c.JobId, c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	j, s, e := m.waitingSink(c.JobId, c.SinkId)
	if e == nil && len(c.Records) > 0 {
		e = discardRecords(s, c.Checkpoint, c.Records)
	} else if e == nil {
		e = m.discardUnits(j, s, c.Checkpoint)
	}
	if e != nil {
		return refusal(e)
	}
	if !IsTakenOver(s) {
		m.keepOutput(j, c.TimeMs) // otherwise a rollback would bring the discarded records back
	}
	return m.decided(index, key, j, s)
}

// `decided` finishes applying a user's decision about a sink. It clears the sink's problem, issues a new publisher token, and
// stores the result for retries of the request.
func (m *Machine) decided(index uint64, key string, j jobState, s sinkState) *internalv1.CommandResult {
	s.Problem, s.Token = nil, index
	m.settleSinks(j)
	res := &internalv1.CommandResult{FencingToken: index}
	m.keepResult(key, j.JobId, res)
	return res
}

// waitingSink looks up an unfinished sink of a job.
func (m *Machine) waitingSink(job, sink string) (j jobState, s sinkState, e *holdfastv1.Error) {
	if j = m.byID[job]; j == nil {
		return nil, nil, Failure(holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND, fmt.Sprintf("no job %q", job))
	}
	if s = sinkOf(j, sink); s == nil || Ended(j.Status) && !IsTakenOver(s) && len(s.Units) == 0 {
		return nil, nil, Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("job %q has no unfinished sink %s; `holdfast sink list` shows the sinks", j.Spec.Name, Quote(sink)), "field", "sink_id")
	}
	return j, s, nil
}

// discardUnits marks the units up to a checkpoint as published. A sink that was taken over is finished when its last unit is
// discarded.
func (m *Machine) discardUnits(j jobState, s sinkState, checkpoint uint64) *holdfastv1.Error {
	through := slices.IndexFunc(s.Units, func(u *holdfastv1.OutputUnit) bool { return u.CheckpointId > checkpoint })
	if through < 0 {
		through = len(s.Units)
	}
	if through == len(s.Units) && IsTakenOver(s) {
		m.dropTakenOver(j, s, true)
		return nil
	}
	var last *holdfastv1.OutputUnit
	switch inPack := through < len(s.Units) && EntryOf(s.Units, checkpoint) == through && checkpoint > s.Published; {
	case inPack && s.Problem.GetMetadata()["checkpoint"] == fmt.Sprint(checkpoint): // the publisher has seen that this unit exists
		last = &holdfastv1.OutputUnit{CheckpointId: checkpoint}
	case inPack:
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the output of checkpoints %d to %d is packed together; discard up to the last of them, or up to the checkpoint that the sink has stopped at",
			firstCheckpoint(s.Units[through]), s.Units[through].CheckpointId), "field", "checkpoint")
	case through == 0:
		return noOutput(s, checkpoint)
	default:
		last = s.Units[through-1]
	}
	m.releaseUnits(j, s, s.Units[:through])
	s.Units = slices.Clone(s.Units[through:])
	s.Published, s.PublishedSequenceSha256 = last.CheckpointId, last.SequenceSha256
	s.Resolved, s.Opened, s.OpenedUnknown = proto.Uint64(s.Published), true, false
	return nil
}

func noOutput(s sinkState, checkpoint uint64) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the sink %s has no waiting output of checkpoint %d", Quote(s.Id), checkpoint), "field", "checkpoint")
}

// discardRecords marks individual records of a unit as discarded, so that they are not published.
func discardRecords(s sinkState, checkpoint uint64, records []uint64) *holdfastv1.Error {
	i := EntryOf(s.Units, checkpoint)
	if i < 0 || checkpoint <= s.Published {
		return noOutput(s, checkpoint)
	}
	u := s.Units[i]
	for _, n := range records {
		if n == 0 || n > u.Records {
			return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("the output of checkpoint %d has the records 1 to %d, so there is no record %d", checkpoint, u.Records, n), "field", "records")
		}
	}
	all := slices.Concat(discardedOf(s.Units, checkpoint), records)
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) > maxDiscarded {
		return Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, fmt.Sprintf("%d records of checkpoint %d would be discarded "+
			"individually, but the limit is %d; discard the whole checkpoint", len(all), checkpoint, maxDiscarded), "field", "records")
	}
	s.Units = slices.Clone(s.Units)
	s.Units[i] = withDiscarded(u, checkpoint, all)
	return nil
}

// `inherit` updates a taken-over sink with the redirections and discards that happened after the snapshot. `same` lists the other
// records of the same sink, newest last.
func inherit(s sinkState, same []sinkState) {
	for _, was := range same {
		if was.Redirected != nil {
			s.Redirected = was.Redirected
		}
		for _, topic := range was.MarkerTopics {
			if !slices.Contains(s.MarkerTopics, topic) {
				s.MarkerTopics = append(slices.Clip(s.MarkerTopics), topic)
			}
		}
		for _, u := range Discards(was.Units) {
			if i := EntryOf(s.Units, u.CheckpointId); i >= 0 && len(u.Discarded) > len(discardedOf(s.Units, u.CheckpointId)) {
				s.Units[i] = withDiscarded(s.Units[i], u.CheckpointId, u.Discarded)
			}
		}
	}
}
