package faketest

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Sinks configures how a cluster receives the output that is to be published.
type Sinks struct {
	// MessageBytes and InFlight are limits that the cluster announces to clients. A value of 0 selects the default.
	MessageBytes, InFlight uint32
	// HoldAck is the probability that a SinkAck is delayed until the next one.
	HoldAck float64
	// PerRecord is the maximum number of batches that one record may emit.
	PerRecord int
	// Batches counts the batches received.
	Batches int
}

// attemptOutput holds the output of the current attempt, and the output that completed checkpoints have published.
type attemptOutput struct {
	sent, kept uint64
	records    []put
	// `cuts` holds the number of records received before each BarrierPassed. `done` is that number for the newest completed
	// checkpoint.
	cuts map[uint64]int
	done int
	// `published` holds the published records by sink.
	published map[string][]sink.Record
}

// A `put` is one record written to a sink.
type put struct {
	uid    string
	record sink.Record
}

func (o *attemptOutput) unpublished() int { return len(o.records) - o.done }

// `publishers` returns the sinks whose output the cluster publishes.
func (c *Cluster) publishers() (sinks []*holdfastv1.Operator) {
	for _, op := range c.spec.GetOperators() {
		if op.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			sinks = append(sinks, op)
		}
	}
	return sinks
}

func (c *Cluster) publishes() bool { return len(c.publishers()) > 0 }

// assignSinks numbers the sinks of a new attempt. The attempt begins without any output (E5).
func (c *Cluster) assignSinks(a *holdfastv1.Assign) {
	for i, op := range c.publishers() {
		a.Sinks = append(a.Sinks, &holdfastv1.SinkId{OperatorUid: op.GetUid(), Id: uint32(i + 1)})
	}
	c.sinks = attemptOutput{cuts: map[uint64]int{}, published: c.sinks.published}
}

// takeOutput receives a batch of output from the current attempt.
func (c *Cluster) takeOutput(m *holdfastv1.SinkOutput, answer func(any)) {
	o := &c.sinks
	if m.GetOutputSeq() != o.sent+1 {
		c.t.Errorf("output %d follows %d", m.GetOutputSeq(), o.sent)
	}
	o.sent = m.GetOutputSeq()
	c.Sinks.Batches++
	if inFlight := int(o.sent - o.kept); inFlight > int(c.Sinks.InFlight)+c.Sinks.PerRecord {
		c.t.Errorf("%d batches are in flight, and the window is %d (rule 12.3)", inFlight, c.Sinks.InFlight)
	}
	if n := proto.Size(m); n > int(c.Sinks.MessageBytes) {
		c.t.Errorf("a batch has %d bytes (rule 12.1)", n)
	}
	op := c.publishers()[m.GetSinkId()-1]
	for _, r := range OutputRecords(m.GetBatch(), op.GetSink().GetTopics()) {
		o.records = append(o.records, put{op.GetUid(), r})
	}
	if !c.chance(c.Sinks.HoldAck) {
		c.ackOutput(answer)
	}
}

func (c *Cluster) ackOutput(answer func(any)) {
	if o := &c.sinks; o.kept < o.sent {
		o.kept = o.sent
		answer(&holdfastv1.HostMessage_SinkAck{SinkAck: &holdfastv1.SinkAck{FencingToken: c.token, ThroughOutputSeq: o.kept}})
	}
}

// cutOutput notes that all output so far precedes the cut of a checkpoint (rule 12.2).
func (c *Cluster) cutOutput(checkpoint uint64) {
	if c.sinks.cuts != nil {
		c.sinks.cuts[checkpoint] = len(c.sinks.records)
	}
}

// publishOutput publishes the output that precedes the cut of a completed checkpoint.
func (c *Cluster) publishOutput(checkpoint uint64) {
	o := &c.sinks
	cut, ok := o.cuts[checkpoint]
	if !ok && c.publishes() {
		c.t.Errorf("CheckpointReady{%d} without BarrierPassed", checkpoint)
	}
	if o.published == nil {
		o.published = map[string][]sink.Record{}
	}
	for _, p := range o.records[o.done:max(cut, o.done)] {
		o.published[p.uid] = append(o.published[p.uid], p.record)
	}
	o.done = max(cut, o.done)
}

// `published` returns a copy of the published records.
func (c *Cluster) published() map[string][]sink.Record {
	out := maps.Clone(c.sinks.published)
	for uid := range out {
		out[uid] = slices.Clip(out[uid])
	}
	return out
}
