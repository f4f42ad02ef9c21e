package holdfast

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// A queue with so much is worked off at once, in the middle of a round. That bounds calls, and the memory of a round.
const (
	queueRows  = 4096
	queueBytes = 1 << 20
)

// queue has the values that wait for an operator of a hostedTask, each with the record or timer of the round that caused it, and its time.
type queue[T any] struct {
	task   *hostedTask
	order  int
	work   func() error
	values []T
	causes []int
	times  []int64
	bytes  int
}

// newQueue adds one to the task. work takes all that it has.
func newQueue[T any](b *builder, uid string, work func(q *queue[T]) error) *queue[T] {
	q := &queue[T]{task: b.hosted, order: b.nodes[uid].order}
	q.work = func() error { return work(q) }
	b.hosted.queues = append(b.hosted.queues, q)
	return q
}

// add adds the value in hand, which has so many bytes.
func (q *queue[T]) add(v T, bytes int) error {
	t := q.task
	if len(q.values) == queueRows || q.bytes+bytes > queueBytes {
		if err := t.drainAside(q); err != nil {
			return err
		}
	}
	q.values, q.causes, q.times = append(q.values, v), append(q.causes, t.record), append(q.times, t.timestamp())
	q.bytes += bytes
	return nil
}

func (q *queue[T]) place() int { return q.order }

func (q *queue[T]) drain() error {
	if len(q.values) == 0 {
		return nil
	}
	defer q.drop()
	return q.work()
}

func (q *queue[T]) drop() {
	clear(q.values)
	q.values, q.causes, q.times, q.bytes = q.values[:0], q.causes[:0], q.times[:0], 0
}

// enter makes the i-th value the one in hand.
func (q *queue[T]) enter(i int) { q.task.enter(q.causes[i], q.times[i]) }

// rowBytes is about what a row takes in a call.
func rowBytes(r *hosted.Row) int {
	n := len(r.Key) + len(r.Value)
	if m := r.More; m != nil {
		n += len(m.Headers) + len(m.Topic) + len(m.Right)
	}
	return n
}

// roundBytes bounds what a round puts out, since that may be held in memory until it ends. Each row counts for rowOverhead beside its bytes.
const roundBytes, rowOverhead = 512 << 20, 32

var errRoundTooLarge = fmt.Errorf("a batch of records or timers puts out more than %d bytes, which is the limit of the simple mode", roundBytes)

// bounded counts the rows that a sink or an edge takes.
func bounded[T any](t *hostedTask, call func(T) error) func(T) error {
	take := any(call).(func(hosted.Row) error)
	return any(func(r hosted.Row) error {
		if t.bytes += rowBytes(&r) + rowOverhead; t.bytes > roundBytes {
			return errRoundTooLarge
		}
		return take(r)
	}).(func(T) error)
}

// keyList is keys of an operator, and their entries in its states.
type keyList struct {
	op        *operatorContext
	task      *hostedTask
	placement *placement
	keys      []byte
	ends      []int
	// groups are the key groups of a co-partitioned task, and causes the record or timer of the round with which each key came.
	groups  []uint32
	causes  []int
	entries []workingcopy.Entry
	// warmed keeps what warm reads from being left out.
	warmed uint32
}

func newKeyList(b *builder, op *operatorContext) keyList {
	return keyList{op: op, task: b.hosted, placement: newPlacement(b.rt, op.tables), entries: []workingcopy.Entry{}}
}

func (l *keyList) reset() {
	l.keys, l.ends, l.groups, l.causes = l.keys[:0], l.ends[:0], l.groups[:0], l.causes[:0]
}

// add adds the key of the value in hand, which was appended to keys.
func (l *keyList) add() error {
	l.ends, l.causes = append(l.ends, len(l.keys)), append(l.causes, l.task.record)
	if l.op.rt.CoPartitioned() {
		l.groups = append(l.groups, l.task.partition())
	}
	return l.op.rt.CheckKey(l.key(len(l.ends) - 1))
}

func (l *keyList) key(i int) []byte {
	from := 0
	if i > 0 {
		from = l.ends[i-1]
	}
	return l.keys[from:l.ends[i]:l.ends[i]]
}

// lookUp finds the entries of all keys, and fetches what is missing. See hostedTask.fetch for all.
func (l *keyList) lookUp(all bool) error {
	width := len(l.op.tables)
	l.entries = slices.Grow(l.entries[:0], width*len(l.ends))[:width*len(l.ends)]
	for j, t := range l.op.tables {
		t.Entries(l.groups, l.keys, l.ends, l.entries[j:], width)
	}
	for i := 0; l.placement != nil && l.task.timers == nil && i < len(l.ends); i++ {
		if i > 0 && !l.entries[i*width].Loading() {
			continue
		}
		if err := l.placement.look(l.task.run.Record(l.causes[i]), l.key(i)); err != nil {
			return l.task.breaks(err)
		}
	}
	return l.task.fetch(l.entries, all)
}

// warm is called for one key after the other. Their entries were found too long ago to be in the processor's cache, and after a call the
// goroutine is often on another core.
func (l *keyList) warm(i int) { l.warmed += warmAhead(l.entries, i, len(l.op.tables)) }

// use makes the i-th key the current one.
func (l *keyList) use(i int) {
	width := len(l.op.tables)
	l.op.current, l.op.key = l.entries[i*width:(i+1)*width], l.key(i)
}

// queuedKeyed makes what takes the values of a keyed operator whose code is here: a window or a join.
func queuedKeyed[IN any](b *builder, op *operatorContext, by *keying[IN], call func(IN) error) func(IN) error {
	keys, here := newKeyList(b, op), b.place(op.uid)
	folds := op.folding
	if folds != nil {
		folds.task, folds.here = b.hosted, here
	}
	q := newQueue(b, op.uid, func(q *queue[IN]) error {
		defer func() { op.current = nil }()
		if folds != nil {
			defer folds.forget()
		}
		here.enter()
		keys.reset()
		for i, v := range q.values {
			q.enter(i)
			keys.keys = by.encode(keys.keys, v)
			if err := keys.add(); err != nil {
				return q.task.blame(err)
			}
		}
		if err := keys.lookUp(false); err != nil {
			return err
		}
		for i, v := range q.values {
			q.enter(i)
			keys.warm(i)
			keys.use(i)
			if err := call(v); err != nil {
				return q.task.blame(err)
			}
		}
		if folds != nil {
			return folds.settle()
		}
		return nil
	})
	return func(v IN) error {
		bytes := 0
		if r, ok := any(v).(hosted.Row); ok {
			bytes = rowBytes(&r)
		}
		return q.add(v, bytes)
	}
}
