package coordinator

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A job's readings record the offsets at which the job began to read its Kafka topics, initially and after each rewind. Readings
// are part of the job's state, so they survive a restore but not a fresh start. cmd/internal/deadletters/DESIGN.md describes the
// rule that depends on the readings.
const (
	// maxReadings and maxReadingBytes limit the number and the total size of a job's readings. Beyond these limits, the two oldest
	// readings are merged.
	maxReadings, maxReadingBytes = 16, 128 << 10
	// maxReadingPartitions is the maximum number of offsets that a reading stores for one topic.
	maxReadingPartitions = 1 << 14
	// notMoved stands in a reading for the offset of a partition whose position did not change.
	notMoved = -1
)

// startReadings gives a job the readings of the job's restore point. startReadings also adds a new reading unless the job continues
// exactly where the earlier job stopped. `from` is the earlier job, and may be nil.
func (m *Machine) startReadings(j, from jobState) {
	if !m.Has(feature.Readings) {
		return
	}
	j.Readings = cloneReadings(j.Restore.GetReadings())
	if from == nil || j.Restore == nil || j.FromTakeOver || !endedAt(from, j.Restore.CheckpointId) {
		addReading(j, &holdfastv1.Reading{Generation: GenerationOf(j)})
	}
}

// endedAt reports whether a job has processed nothing after a checkpoint.
func endedAt(j jobState, checkpoint uint64) bool {
	c := completedCheckpoint(j)
	return c != nil && c.Id == checkpoint && (IsCut(c) || stops(c) || j.Status == holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

// addReading assigns an id to a reading and appends the reading to the job's readings, if the job reads from Kafka.
func addReading(j jobState, r *holdfastv1.Reading) {
	if !slices.ContainsFunc(j.Spec.Operators, func(o *holdfastv1.Operator) bool { return traits.OfSource(o.Source).GetReadsTopics() }) {
		return
	}
	r.Id = readingID(j.JobId)
	if r.Generation == 0 {
		r.Id = readingID(j.JobId + newestReading(j).GetId())
	}
	j.Readings = append(j.Readings, r)
	boundReadings(j)
}

func readingID(of string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(of))) }

func newestReading(j jobState) *holdfastv1.Reading {
	if len(j.Readings) == 0 {
		return nil
	}
	return j.Readings[len(j.Readings)-1]
}

// noteStarts records the start offsets of a source's splits in the job's readings. `first` is set for the source's initial splits.
// If the job began a reading of its own, the initial splits go into that reading. Any other split goes into the newest reading, but
// only if no reading mentions the split's topic yet.
func noteStarts(j jobState, v vertexState, first bool) {
	if len(j.Readings) == 0 || !traits.OfSource(sourceOf(j, v)).GetReadsTopics() {
		return
	}
	to, others := newestReading(j), j.Readings
	if own := slices.IndexFunc(j.Readings, func(r *holdfastv1.Reading) bool { return r.Id == readingID(j.JobId) }); own >= 0 && first {
		to, others = j.Readings[own], nil
	}
	for _, start := range startsOf(v, restorePositions(j, v.OperatorUid), (*holdfastv1.Split).GetStartOffset) {
		if !slices.ContainsFunc(others, func(r *holdfastv1.Reading) bool { return startIn(r, start.Topic) != nil }) {
			includeStart(to, start)
		}
	}
	boundReadings(j)
}

// noteSeek starts a reading at the positions that a seek sets in a checkpoint. `checkpoint` is 0 if the job has no checkpoint.
func (m *Machine) noteSeek(j jobState, v vertexState, checkpoint uint64) {
	if !m.Has(feature.Readings) || !traits.OfSource(sourceOf(j, v)).GetReadsTopics() {
		return
	}
	starts := startsOf(v, j.Sought, func(*holdfastv1.Split) int64 { return notMoved })
	addReading(j, &holdfastv1.Reading{CheckpointId: checkpoint, Starts: starts})
}

// startsOf returns an offset for each split of a source, by topic. The offset is the split's position or, if the split has no
// position, the result of calling `otherwise`.
func startsOf(v vertexState, positions []*holdfastv1.Position, otherwise func(*holdfastv1.Split) int64) (starts []*holdfastv1.ReadingStart) {
	offsets := map[splitKey]int64{}
	for _, p := range positions {
		offsets[splitKey{p.Topic, p.Partition}] = p.NextOffset
	}
	byTopic := map[string]*holdfastv1.ReadingStart{}
	for _, s := range v.Splits {
		if s.Partition >= maxReadingPartitions {
			continue
		}
		start := byTopic[s.Topic]
		if start == nil {
			start = &holdfastv1.ReadingStart{Topic: s.Topic}
			byTopic[s.Topic] = start
			starts = append(starts, start)
		}
		for len(start.Offsets) <= int(s.Partition) {
			start.Offsets = append(start.Offsets, notMoved)
		}
		offset, known := offsets[splitKey{s.Topic, s.Partition}]
		if !known {
			offset = otherwise(s)
		}
		start.Offsets[s.Partition] = offset
	}
	return starts
}

func startIn(r *holdfastv1.Reading, topic string) *holdfastv1.ReadingStart {
	if i := slices.IndexFunc(r.Starts, func(s *holdfastv1.ReadingStart) bool { return s.Topic == topic }); i >= 0 {
		return r.Starts[i]
	}
	return nil
}

// includeStart extends the reading r so that it also covers the records from the offsets in `other` onwards.
func includeStart(r *holdfastv1.Reading, other *holdfastv1.ReadingStart) {
	start := startIn(r, other.Topic)
	if start == nil {
		r.Starts = append(r.Starts, other)
		return
	}
	start.Offsets = start.Offsets[:min(len(start.Offsets), len(other.Offsets))]
	for i, offset := range start.Offsets {
		if offset == notMoved || other.Offsets[i] != notMoved && other.Offsets[i] < offset {
			start.Offsets[i] = other.Offsets[i]
		}
	}
}

// boundReadings merges a job's oldest readings until the readings are within their limits. After a merge, the dead letters of the
// older reading count as read again, which is the safe choice.
func boundReadings(j jobState) {
	for len(j.Readings) > maxReadings || len(j.Readings) > 1 && proto.Size(&holdfastv1.Assign{Readings: j.Readings}) > maxReadingBytes {
		for _, start := range j.Readings[0].Starts {
			includeStart(j.Readings[1], start)
		}
		j.Readings = slices.Delete(j.Readings, 0, 1)
	}
}

// readingsAt returns the readings of a job up to a checkpoint, or all readings if the checkpoint is nil.
func readingsAt(j jobState, c *holdfastv1.Checkpoint) []*holdfastv1.Reading {
	return slices.DeleteFunc(cloneReadings(j.Readings), func(r *holdfastv1.Reading) bool { return c != nil && r.CheckpointId > c.Id })
}

func cloneReadings(readings []*holdfastv1.Reading) (out []*holdfastv1.Reading) {
	for _, r := range readings {
		out = append(out, proto.CloneOf(r))
	}
	return out
}
