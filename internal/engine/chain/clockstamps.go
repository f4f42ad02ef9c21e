package chain

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// NoticeClockStamp warns the user if the output of a processing-time timer can reach an operator that uses event time. The timer's
// time becomes the event time of that output.
func (t *Timing) NoticeClockStamp(at int64) {
	const kind = "clock-as-event-time"
	op := t.Op
	if !t.feedsEventTime || op.Runtime.Noticed(op.UID, kind) {
		return
	}
	op.Runtime.Notice(op.UID, kind, fmt.Sprintf("a processing-time timer has emitted a value with the clock's time, %s. Windows and joins after it "+
		"treat that as the value's event time, not the time of any record. Use an event-time timer instead", slot.ShownTime(at)))
}

// feedsEventTime reports whether the output of an operator can reach a window or a join that uses event time.
func (g *Graph) feedsEventTime(from *Node) bool {
	after := map[*Node]bool{from: true}
	for _, n := range g.Nodes {
		if !slices.ContainsFunc(n.Inputs, func(in Edge) bool { return after[in.From] }) {
			continue
		}
		if resultflow.UsesEventTime(n.Definition()) {
			return true
		}
		after[n] = true
	}
	return false
}
