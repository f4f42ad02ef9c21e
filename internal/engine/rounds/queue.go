package rounds

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// A queue that reaches one of these limits is drained immediately, in the middle of a round. This limits the size of calls and the
// memory of a round.
const (
	queueRows  = 4096
	queueBytes = 1 << 20
)

// queue holds the values that wait for an operator of a task. Each value has a time, and the record or timer of the round that
// caused the value.
type queue struct {
	task   *task
	order  int
	work   func() error
	values []Row
	causes []int
	times  []int64
	labels labels
	bytes  int
}

// newQueue adds a queue to the task. The function `work` must process all values in the queue.
func newQueue(op *chain.Operator, work func(q *queue) error) *queue {
	q := &queue{task: taskOf(op), order: op.Node.Order}
	q.work = func() error { return work(q) }
	q.task.queues = append(q.task.queues, q)
	return q
}

// `add` appends the current value to the queue.
func (q *queue) add(v Row) error {
	t, bytes := q.task, rowBytes(&v)
	if len(q.values) == queueRows || q.bytes+bytes > queueBytes {
		if err := t.drainAside(q); err != nil {
			return err
		}
	}
	if label := t.Envelope().OwnLabel(); label != nil {
		q.labels = q.labels.with(len(q.values), label)
	}
	q.values = append(q.values, v)
	q.causes = append(q.causes, t.Record)
	q.times = append(q.times, t.Timestamp())
	q.bytes += bytes
	return nil
}

func (q *queue) drain() error {
	if len(q.values) == 0 {
		return nil
	}
	defer q.drop()
	return q.work()
}

func (q *queue) drop() {
	clear(q.values)
	q.values, q.causes, q.times, q.labels, q.bytes = q.values[:0], q.causes[:0], q.times[:0], q.labels[:0], 0
}

// `enter` makes the i-th value the current value.
func (q *queue) enter(i int) {
	q.task.enter(q.causes[i], q.times[i], q.labels.at(i))
}

// `labels` holds, for each row, a label that overrides the label of the row's record, or nil. Trailing nils are omitted.
type labels []*slot.Label

func (l labels) at(i int) *slot.Label {
	if i < len(l) {
		return l[i]
	}
	return nil
}

func (l labels) with(i int, label *slot.Label) labels {
	for len(l) < i {
		l = append(l, nil)
	}
	return append(l, label)
}

// rowBytes returns the approximate size of a row in a call.
func rowBytes(r *Row) int {
	n := len(r.Key) + len(r.Value)
	if m := r.More; m != nil {
		n += len(m.Headers) + len(m.Topic) + len(m.Right) + len(m.Accumulator)
	}
	return n
}

// roundBytes is the most bytes that a round may emit before it fails. The limit exists because the output may be held in memory
// until the round ends. Each row counts as its size plus rowOverhead.
const roundBytes, rowOverhead = 512 << 20, 32

var errRoundTooLarge = fmt.Errorf("a batch of records or timers emits more than %d bytes, which is the limit of the simple mode", roundBytes)
