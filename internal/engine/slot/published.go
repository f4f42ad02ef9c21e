package slot

import (
	"fmt"
	"slices"
	"time"
)

// published is what an attempt emits for sinks whose output the host publishes.
type published struct {
	limits  *limits
	outputs []*SinkOutput
	// sent and kept are the output_seq of the newest batch that was sent, and of the
	// newest that the host keeps.
	sent, kept uint64
	// sentAt is when all of it was sent.
	sentAt time.Time
	pace   pace
}

// send sends what the records so far have put out.
func (p *published) send() {
	for _, o := range p.outputs {
		o.send(false)
	}
	p.sentAt = time.Now()
}

// sendSoon sends what other subtasks would wait for while there is more input (rule 14.3).
func (a *attempt) sendSoon() {
	if len(a.assign.GetOutputs()) > 0 && time.Since(a.published.sentAt) >= slowBatch {
		a.published.send()
	}
}

// acknowledge takes a SinkAck (rule 12.3).
func (p *published) acknowledge(through uint64) error {
	if through > p.sent {
		return internalFailure(fmt.Errorf("the host acknowledged output %d, but %d was the last one sent", through, p.sent))
	}
	p.kept = max(p.kept, through)
	p.pace.answered(through, p.sent)
	return nil
}

// full reports whether no further record may be processed before the host keeps more of
// what was put out (rule 12.3). There is room for one batch of each sink beyond what is
// sent, so that what is put out can always be sent at a barrier; where the window has no
// room for that, a record begins when nothing of those before it is left to be answered.
func (p *published) full() bool {
	if len(p.outputs) == 0 {
		return false
	}
	inFlight := int(p.sent - p.kept)
	if inFlight+len(p.outputs) <= p.limits.outputsInFlight {
		return false
	}
	return inFlight > 0 || slices.ContainsFunc(p.outputs, func(o *SinkOutput) bool { return o.batch.records() > 0 })
}
