package flink

import (
	"net/http"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// `records` counts the records that a vertex or one of its subtasks has read and written.
type records struct {
	read, written uint64
	known         bool
}

// recordsOf adds up the totals of a vertex. The count of written records covers both the records that the vertex's sinks wrote and
// the records emitted to other vertices.
func (j *job) recordsOf(v *vertex, totals []*holdfastv1.OperatorTotals) (n records) {
	writes := map[string]bool{}
	for _, o := range j.Spec.GetOperators() {
		writes[o.Uid] = o.Sink != nil && !jobview.IsDeadLetterSink(o)
		for _, in := range o.Inputs {
			writes[in.OperatorUid] = writes[in.OperatorUid] || j.vertexOf[o.Uid] != v
		}
	}
	for _, t := range totals {
		if t.OperatorUid == v.UID() {
			n.read, n.known = t.RecordsIn, true
		}
		if j.vertexOf[t.OperatorUid] == v && writes[t.OperatorUid] {
			n.written += t.RecordsOut
		}
	}
	return n
}

// ofSubtasks is like ofVertex, for a handler that needs the records of each subtask. The counters come from the newest completed
// checkpoint.
func (a *API) ofSubtasks(h func(*http.Request, *job, *vertex) (any, error)) handler {
	return a.ofVertex(func(r *http.Request, j *job, v *vertex) (any, error) {
		list, err := a.list(r, j)
		if err != nil {
			return nil, err
		}
		v.records = map[uint32]records{}
		for _, c := range list.Checkpoints {
			for _, x := range c.Acks {
				if c.Status == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED && x.OperatorUid == v.UID() && !v.records[x.SubtaskIndex].known {
					v.records[x.SubtaskIndex] = j.recordsOf(v, x.Totals)
				}
			}
		}
		return h(r, j, v)
	})
}

// ioMetrics returns the counters in Flink's form. Nodes keep no totals of bytes or times.
func (n records) ioMetrics() object {
	return object{
		"read-bytes": 0, "read-bytes-complete": false, "write-bytes": 0, "write-bytes-complete": false,
		"read-records": n.read, "read-records-complete": n.known, "write-records": n.written, "write-records-complete": n.known,
		"accumulated-backpressured-time": 0, "accumulated-idle-time": 0, "accumulated-busy-time": 0,
	}
}
