package coordinator

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Output of the guarantee EXACTLY_ONCE (docs/exactly-once.md). A job has one record for
// each subtask of each such sink. Its units come with completed checkpoints and go when a
// publisher says that they are in Kafka.

// MaxUnits is how many units of a sink may wait to be published before no periodic
// checkpoint begins.
const MaxUnits = 1024

// OutputFormat is the value of StateHandle.format for sink output.
const OutputFormat = "sink-output"

// KafkaConnector is the only connector whose output the hosts publish.
const KafkaConnector = "kafka"

type sinkState = *internalv1.Sink

// SinkID returns the id of a sink's subtask, which is its transactional.id and the group of its marker. It contains the job's id, so it is
// never reused.
func SinkID(jobID, operatorUID string, index uint32) string {
	return fmt.Sprintf("%s/%s/%d", jobID, operatorUID, index)
}

// exactlyOnce reports whether the hosts publish what an operator gets.
func exactlyOnce(o *holdfastv1.Operator) bool {
	return o.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
}

// sinksOf lists such sinks of a chain, in the order of the specification.
func sinksOf(j jobState, v vertexState) (out []*holdfastv1.Operator) {
	for _, o := range j.Spec.Operators {
		if exactlyOnce(o) && slices.Contains(v.Chain, o.Uid) {
			out = append(out, o)
		}
	}
	return out
}

// hasOutput reports whether a subtask emits what hosts publish.
func hasOutput(ref SubtaskRef) bool { return len(sinksOf(ref.Job, ref.Vertex)) > 0 }

// Resumable reports whether another stream may continue an attempt. That requires an attempt with nothing tied to its stream: no working state
// on the host, no spool (rule E5) and no exchange of records.
func Resumable(ref SubtaskRef) bool {
	return !OnHost(ref.Job) && !hasOutput(ref) && ref.Vertex.Region == 0
}

// makeSinks makes the records of a job's own sinks, after those that it took over.
func makeSinks(j jobState) {
	for _, o := range j.Spec.Operators {
		if !exactlyOnce(o) {
			continue
		}
		for i := range o.Parallelism {
			j.Sinks = append(j.Sinks, &internalv1.Sink{Id: SinkID(j.JobId, o.Uid, i), OperatorUid: o.Uid, SubtaskIndex: i})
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

// sinkSpec returns what a sink publishes with.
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

// lineage returns the job that a sink was made for.
func lineage(sinkID string) string {
	job, _, _ := strings.Cut(sinkID, "/")
	return job
}

// newestUnit returns the end of a sink's sequence, 0 for none.
func newestUnit(s sinkState) uint64 {
	if n := len(s.Units); n > 0 {
		return s.Units[n-1].CheckpointId
	}
	return s.Published
}

// newestHash returns the hash of a sink's whole sequence; nil for none, or where it is not known.
func newestHash(s sinkState) []byte {
	if n := len(s.Units); n > 0 {
		return s.Units[n-1].SequenceSha256
	}
	return s.PublishedSequenceSha256
}

// Publishes reports whether a sink needs a publisher. The sink of a running job always does, at least to write its first marker; that of an
// ended job only while output remains. A sink that was taken over needs one as long as it is recorded. A sink that waits for others has none
// yet, because its marker may be ahead of the units that it would be given.
func Publishes(j jobState, s sinkState) bool {
	if IsTakenOver(s) {
		return handedOut(j, s)
	}
	return !Ended(j.Status) || len(s.Units) > 0
}

// outputWaits reports whether a job has sinks that are not finished. What they need stays,
// whatever became of the job.
func outputWaits(j jobState) bool {
	return slices.ContainsFunc(j.Sinks, func(s sinkState) bool { return IsTakenOver(s) || len(s.Units) > 0 })
}

// emptyBehind is how many units of a sink may wait before no more empty ones are made: they would fill MaxUnits while
// there is hardly any output. Nobody needs them, since each unit names the one before it.
const emptyBehind = 64

// makeUnits makes the unit of a completed checkpoint for each sink (rule E6): nothing
// else can be published.
func (m *Machine) makeUnits(j jobState, p *holdfastv1.Checkpoint) {
	acked := j.AckedOutputs
	j.AckedOutputs = nil
	if len(acked) == 0 {
		return
	}
	sinks := make(map[string]sinkState, len(j.Sinks))
	for _, s := range j.Sinks {
		sinks[s.Id] = s
	}
	acks := make(map[uint64]*holdfastv1.SubtaskAck, len(p.Acks))
	for _, a := range p.Acks {
		acks[a.SubtaskId] = a
	}
	for _, o := range acked {
		if !o.Complete {
			j.OutputInlineBytes -= outputInline(o.Outputs)
			continue
		}
		st := m.bySubtask[o.SubtaskId].Subtask
		ack := acks[o.SubtaskId]
		for _, x := range o.Outputs {
			s := sinks[SinkID(j.JobId, x.OperatorUid, st.Index)]
			if x.Records == 0 && len(s.Units) >= emptyBehind && m.Has(feature.FewerEmptyUnits) {
				continue
			}
			s.Units = append(s.Units, unitOf(p.Id, newestUnit(s), newestHash(s), x))
			ack.OutputRecords += x.Records
			ack.OutputBytes += x.Content.Size
		}
	}
}

// sequenceHash is that of a sequence up to unit n, which follows one with the hash before
// (rule E10). Two clusters that were made from one backup give their units the same ids, and
// empty ones the same content: only what came before tells them apart.
func sequenceHash(before []byte, n uint64, content []byte) []byte {
	h := sha256.New()
	h.Write(before)
	h.Write(binary.BigEndian.AppendUint64(nil, n))
	h.Write(content)
	return h.Sum(nil)
}

func unitOf(n, prev uint64, before []byte, o *internalv1.SinkOutputHandle) *holdfastv1.OutputUnit {
	h := o.Content
	u := &holdfastv1.OutputUnit{
		CheckpointId: n, Prev: prev, Records: o.Records, Size: h.Size, Sha256: h.Sha256, SequenceSha256: sequenceHash(before, n, h.Sha256),
	}
	if h.File != "" {
		u.Content = &holdfastv1.Content{Handle: &holdfastv1.Content_File{File: &holdfastv1.FileHandle{Path: h.File, Size: h.Size, Sha256: h.Sha256}}}
	} else {
		u.Content = &holdfastv1.Content{Handle: &holdfastv1.Content_Inline{Inline: h.Inline}}
	}
	return u
}
