package slot

import (
	"fmt"
	"time"
)

// published is what an attempt puts out for sinks whose output the host publishes.
type published struct {
	outputs []*SinkOutput
	// sent and kept are the output_seq of the newest batch that was sent, and of the
	// newest that the host keeps.
	sent, kept uint64
	// sentAt is when all of it was sent.
	sentAt time.Time
	pace   pace
}

// sendOutput sends what the records so far have put out.
func (a *attempt) sendOutput() {
	for _, o := range a.published.outputs {
		o.send(false)
	}
	a.published.sentAt = time.Now()
}

// sendSoon sends what other subtasks would wait for while there is more input (rule 14.3).
func (a *attempt) sendSoon() {
	if len(a.assign.GetOutputs()) > 0 && time.Since(a.published.sentAt) >= slowBatch {
		a.sendOutput()
	}
}

// outputKept takes a SinkAck (rule 12.3).
func (a *attempt) outputKept(through uint64) error {
	if through > a.published.sent {
		return internalFailure(fmt.Errorf("the host keeps output %d, and %d was the last one sent", through, a.published.sent))
	}
	a.published.kept = max(a.published.kept, through)
	a.published.pace.answered(through, a.published.sent)
	return nil
}
