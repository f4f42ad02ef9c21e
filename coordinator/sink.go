package coordinator

import (
	"fmt"
	"slices"
	"strings"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file handles EXACTLY_ONCE output (docs/internals/exactly-once.md). A job has one sink record for each subtask of a Kafka sink, and a
// single record for any other sink. A completed checkpoint adds units of output to a record. A unit is removed once it is
// published.

// MaxUnits is how many entries (units or packs) may wait in a sink before periodic checkpoints are held back.
const MaxUnits = 1024

// OutputFormat is the value of StateHandle.format for sink output.
const OutputFormat = "sink-output"

type sinkState = *internalv1.Sink

// SinkID returns the id of a sink's subtask. The id serves as the transactional.id and as the consumer group of the sink's marker.
// A sink id contains the job's id, and is therefore never reused.
func SinkID(jobID, operatorUID string, index uint32) string {
	return fmt.Sprintf("%s/%s/%d", jobID, operatorUID, index)
}

// exactlyOnce reports whether an operator is a sink whose output the hosts publish.
func exactlyOnce(o *holdfastv1.Operator) bool {
	return o.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
}

// sinksOf lists the exactly-once sinks of a chain, in the order of the specification.
func sinksOf(j jobState, v vertexState) (out []*holdfastv1.Operator) {
	for _, o := range j.Spec.Operators {
		if exactlyOnce(o) && slices.Contains(v.Chain, o.Uid) {
			out = append(out, o)
		}
	}
	return out
}

// hasOutput reports whether a subtask has a sink whose output the hosts publish.
func hasOutput(ref SubtaskRef) bool { return len(sinksOf(ref.Job, ref.Vertex)) > 0 }

// Resumable reports whether another stream may continue an attempt. That requires an attempt that has nothing tied to its stream:
// no working state on the host, no spool (rule E5) and no exchange of records.
func Resumable(ref SubtaskRef) bool {
	return !OnHost(ref.Job) && !hasOutput(ref) && ref.Vertex.Region == 0
}

// makeSinks creates the records of a job's own sinks. They are placed after the records of the sinks that the job took over.
func makeSinks(j jobState) {
	for _, o := range j.Spec.Operators {
		if !exactlyOnce(o) {
			continue
		}
		for i := range o.Parallelism {
			j.Sinks = append(j.Sinks, &internalv1.Sink{Id: sinkIDOf(j, o, i), OperatorUid: o.Uid, SubtaskIndex: i})
			if Gathered(o.Sink) {
				break
			}
		}
	}
}

func sinkOf(j jobState, id string) sinkState {
	for _, s := range j.GetSinks() {
		if s.Id == id {
			return s
		}
	}
	return nil
}

// IsTakenOver reports whether a sink came from a job that this one was restored from. Such a sink keeps that job's specification.
func IsTakenOver(s sinkState) bool { return s.Spec != nil }

// sinkSpec returns the specification that a sink currently publishes with.
func sinkSpec(j jobState, s sinkState) *holdfastv1.SinkSpec {
	if s.Redirected != nil {
		return s.Redirected
	}
	if IsTakenOver(s) {
		return s.Spec
	}
	for _, o := range j.Spec.Operators {
		if o.Uid == s.OperatorUid {
			return o.Sink
		}
	}
	return nil
}

// lineage returns the id of the job that created a sink.
func lineage(sinkID string) string {
	job, _, _ := strings.Cut(sinkID, "/")
	return job
}

// newestUnit returns the checkpoint of the last unit in a sink's sequence, or 0 if there is none.
func newestUnit(s sinkState) uint64 {
	if n := len(s.Units); n > 0 {
		return s.Units[n-1].CheckpointId
	}
	return s.Published
}

// newestHash returns the hash of a sink's whole sequence of units, or nil if the sequence is empty or the hash is unknown.
func newestHash(s sinkState) []byte {
	if n := len(s.Units); n > 0 {
		return s.Units[n-1].SequenceSha256
	}
	return s.PublishedSequenceSha256
}

// Publishes reports whether a sink needs a publisher. A running job's own sink always needs one, at least to write the first
// marker. An ended job's own sink needs one only while output remains. A sink taken over from another job needs a publisher for as
// long as the sink's record exists, but only once the preceding sinks have finished. Until then, the sink's marker may be ahead of
// the units that the publisher would be given.
func Publishes(j jobState, s sinkState) bool {
	if IsTakenOver(s) {
		return handedOut(j, s)
	}
	return !Ended(j.Status) || len(s.Units) > 0
}

// outputWaits reports whether a job has unfinished sinks. The sinks' files and records are kept even after the job has ended.
func outputWaits(j jobState) bool {
	return slices.ContainsFunc(j.Sinks, func(s sinkState) bool { return IsTakenOver(s) || len(s.Units) > 0 })
}
