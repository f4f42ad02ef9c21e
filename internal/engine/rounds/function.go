package rounds

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// stateBytes is the total size of the keys' states at which a call is full. The remaining rows, starting with the next key, go into
// another call.
const stateBytes = 4 << 20

// remoteFunction is a function of a program in the simple mode, in one attempt.
type remoteFunction struct {
	fn       *Function
	instance Instance
	op       *chain.Operator
	task     *task
	here     chain.Place
	states   []state.Raw
	// `outputs` is indexed by output number. The entry for an output that no operator reads is nil.
	outputs []func(Row) error
	batch   Batch
	// `causes` holds the cause of each row in the batch. `firsts` holds the first row of each key.
	causes, firsts []int
	labels         labels
	keys           keyList
	// coldKeys is set from a call until its first timer. Timers come in any order of keys, so all keys are warmed at once.
	coldKeys bool
	// stateSize is the total size of the batch's states, in bytes.
	stateSize int
	// `reads` counts how often the program has read each state that was omitted from the batch.
	reads map[StateOfKey]int
	// `places` is a hash table of the keys. Each slot holds a key's index plus one.
	places []uint16
	seed   maphash.Seed
	// `ceiling` caps the watermark that the function sees in a call, so that the watermark does not pass records that are still
	// waiting.
	ceiling int64
	// `released` holds the formerly waiting records that this round processes, or nil. `postponed` is set once the program has
	// postponed one of those records.
	released  []*chain.WaitingRecord
	postponed bool
	// releasedAtOnce is how many records of a key are released into the next call.
	releasedAtOnce int
	// sourceValue is Batch.SourceValue for rounds of records.
	sourceValue func(row int) []byte
	// `queue` is the queue of the last argument. `next` stands for Function.Next, and is nil unless this chain has that function.
	queue *queue
	next  *remoteFunction
}

// `input` holds rows for a function. Each row has a time, a label, and the record or timer of the round that caused the row.
type input struct {
	rows   []Row
	causes []int
	times  []int64
	labels labels
}

func (in *input) add(r Row, cause int, time int64, label *slot.Label) {
	if label != nil {
		in.labels = in.labels.with(len(in.rows), label)
	}
	in.rows = append(in.rows, r)
	in.causes = append(in.causes, cause)
	in.times = append(in.times, time)
}

// `from` returns the rows from index n onwards.
func (in *input) from(n int) input {
	return input{in.rows[n:], in.causes[n:], in.times[n:], in.labels[min(n, len(in.labels)):]}
}

func (in *input) copyOfFirst(n int) input {
	return input{slices.Clone(in.rows[:n]), slices.Clone(in.causes[:n]), slices.Clone(in.times[:n]), slices.Clone(in.labels[:min(n, len(in.labels))])}
}

// `declare` adds a function's states to the function's operator. The result `contents` holds the initial contents of the operator
// states.
func declare(op *chain.Operator, fn *Function) (states []state.Raw, contents [][]byte, err error) {
	op.Timed, op.Fires = fn.Time || fn.Timers, fn.Timers
	if fn.Timers && !op.Keyed {
		return nil, nil, chain.ErrNoTimerKey
	}
	for _, d := range fn.States {
		s, err := state.NewRaw(op, d)
		if err != nil {
			return nil, nil, err
		}
		states = append(states, s)
	}
	for _, d := range fn.OperatorStates {
		content, err := op.DeclareOperatorState(d, nil)
		if err != nil {
			return nil, nil, state.WrapOperatorState(d.GetName(), "declare", err)
		}
		contents = append(contents, content)
	}
	op.Opened = true
	return states, contents, nil
}

// openRemoteFunction builds the operator of a function, and the operators after the function's outputs.
func openRemoteFunction(b *chain.Builder, n *chain.Node, fn *Function, keyed bool, outputs []*chain.Output[Row]) (*remoteFunction, error) {
	c := &remoteFunction{fn: fn, op: b.Context(n, keyed), here: b.Place(n.UID), seed: maphash.MakeSeed(), reads: map[StateOfKey]int{}}
	c.task = taskOf(c.op)
	c.ceiling, c.releasedAtOnce = chain.EndOfTime, 1
	where := placeOf(c.op)
	where.CustomParallelism = chain.CustomParallelism(b.Runtime, outputs)
	where.FromSource = len(b.Runtime.Inputs()) == 0
	if where.FromSource {
		c.sourceValue = func(row int) []byte { return c.task.Run.Value(c.causes[row]) }
	}
	for _, e := range b.Runtime.Outputs() {
		where.Receivers = append(where.Receivers, e.GetOperatorUid())
	}
	var err error
	if c.states, where.OperatorStates, err = declare(c.op, fn); err == nil {
		err = c.op.OpenWaiting()
	}
	if err == nil {
		c.instance, err = fn.Open(where)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", n.UID, err)
	}
	b.Task.Closers = append(b.Task.Closers, c.instance.Close)
	if fn.Snapshots || len(fn.OperatorStates) > 0 {
		b.Task.Snapshots, c.task.alone = append(b.Task.Snapshots, c.snapshot), true
	}
	b.Runtime.OverlapsRecords(fn.Capacity)
	if fn.AssignsTimestamps {
		b.Runtime.OwnTimestamps()
	}
	c.keys, c.batch.States, c.outputs = newKeyList(c.op), make([]Column, len(c.states)), make([]func(Row) error, len(outputs))
	for i, o := range outputs {
		if o == nil {
			continue
		}
		if c.outputs[i], err = o.Connect(b, true); err != nil {
			return nil, err
		}
	}
	if next, chained := b.Shared[fn.Next].(*remoteFunction); chained {
		c.next, c.batch.Next = next, next.instance
	}
	return c, c.keepTime(b, n)
}

// placeOf returns the place at which a function of the program runs.
func placeOf(op *chain.Operator) Place {
	return Place{
		JobID: op.Runtime.JobID(), JobName: op.JobName(), Subtask: op.SubtaskIndex(), Parallelism: op.Parallelism(),
		Attempt: op.Attempt(), Restored: op.Runtime.Restored(), Chain: taskOf(op).number, Probe: op.Runtime.Probe(), OperatorUID: op.UID,
	}
}

func (c *remoteFunction) keepTime(b *chain.Builder, n *chain.Node) error {
	if !c.op.Timed {
		return nil
	}
	t := b.AddTiming(c.op)
	if !c.fn.Timers {
		return nil
	}
	t.FireSome = c.fire
	return t.UseTimers(n.UID)
}

func (c *remoteFunction) snapshot(checkpoint uint64) (states []*holdfastv1.OperatorState, err error) {
	contents, err := c.instance.Snapshot(checkpoint)
	if err != nil {
		return nil, fmt.Errorf("the snapshot of %s: %w", c.op.UID, err)
	}
	for i, d := range c.fn.OperatorStates {
		states = append(states, &holdfastv1.OperatorState{OperatorUid: c.op.UID, StateName: d.GetName(), Content: contents[i]})
	}
	return states, nil
}

// `argument` returns the function that receives the rows of one input.
func (c *remoteFunction) argument(b *chain.Builder, argument int, keyed bool) func(Row) error {
	if c.fn.Sink {
		return c.sink(b)
	}
	c.queue = newQueue(c.op, func(q *queue) error {
		c.batch.Kind, c.batch.Argument, c.batch.Keyed = Records, argument, keyed
		return c.callAll(input{q.values, q.causes, q.times, q.labels})
	})
	return c.queue.add
}

// callTimers passes due timers to the function. Each timer belongs to a different key.
func (c *remoteFunction) callTimers(timers []workingcopy.Timer, domain slot.Domain) error {
	return c.task.fire(c.op, timers, domain, func(from, to int) (int, error) {
		in := input{rows: make([]Row, 0, to-from), causes: make([]int, 0, to-from), times: make([]int64, 0, to-from)}
		for i := from; i < to; i++ {
			f := chain.FiringOf(timers[i], domain)
			in.add(Row{Key: []byte(f.Key), Value: []byte(f.Timer.Name)}, i, f.Timer.Timestamp, nil)
		}
		c.batch.Kind, c.batch.Argument, c.batch.Keyed = EventTimers, 0, true
		if domain == slot.ProcessingTime {
			c.batch.Kind = ProcessingTimers
		}
		return to, c.callAll(in)
	})
}

// callAll passes rows to the function, usually in a single call.
func (c *remoteFunction) callAll(in input) error {
	b := &c.batch
	defer func() { c.op.Current, b.Rows = nil, nil }()
	for len(in.rows) > 0 {
		c.here.Enter()
		b.Rows, c.causes, b.Times, c.labels, c.stateSize = in.rows, in.causes, in.times, in.labels, 0
		b.LeftOut = b.LeftOut[:0]
		if b.Keyed {
			if err := c.lookUpKeys(); err != nil {
				return err
			}
		}
		if b.Keyed && b.Kind == Records && c.op.Waiting != nil {
			others, held, err := c.holdBlocked(in)
			if err != nil {
				return err
			}
			if held {
				in = others
				continue
			}
		}
		if b.Keyed {
			if err := c.readStates(); err != nil {
				return err
			}
		}
		if err := c.call(); err != nil {
			return err
		}
		in = in.from(len(b.Rows))
	}
	return nil
}

func (c *remoteFunction) call() error {
	b := &c.batch
	if size := rowBytes(&b.Rows[0]); size > MaxCallBytes-c.stateSize { // a row this large is always alone in its call
		c.enter(0)
		return c.task.blame(errCallTooLarge)
	}
	if c.op.Time != nil {
		b.Watermark, b.ProcessingTime = c.watermark(), c.op.Runtime.ProcessingTime()
	}
	b.Round, b.MayPostpone = c.task.rounds, c.mayPostpone()
	b.SourceValue, c.coldKeys = nil, true
	if c.task.timers == nil {
		b.SourceValue = c.sourceValue
	}
	if len(c.fn.OperatorStates) > 0 {
		c.op.Undo(c.instance.Undo)
	}
	err := c.instance.Process(b, c)
	if thrown, ok := errors.AsType[*chain.Failure](err); ok && c.task.failed == nil && c.op.Runtime.Err() == nil { // otherwise the failure belongs to another function
		c.enter(thrown.Row)
		err = c.task.blame(err)
		if f := c.task.failed; f != nil {
			f.key, f.time = b.Rows[thrown.Row].Key, b.Times[thrown.Row]
		}
		return err
	}
	if err != nil {
		return c.task.breaks(err)
	}
	if c.next != nil {
		return c.task.drainAside(c.next.queue)
	}
	return nil
}

// `watermark` returns the watermark that the function sees. A function without timers whose only input is a window's results acts
// as that window's function, so such a function sees the watermark that fires the window.
func (c *remoteFunction) watermark() int64 {
	if in := c.op.Node.Inputs; len(in) == 1 && !c.fn.Timers {
		if window := c.task.windows[in[0].From]; window != nil {
			return window.Watermark
		}
	}
	return min(c.op.Time.Watermark, c.ceiling)
}

// `enter` makes the given row of the batch the current row.
func (c *remoteFunction) enter(row int) {
	c.here.Enter()
	c.task.enter(c.causes[row], c.batch.Times[row], c.labels.at(row))
}

// lookUpKeys finds the keys of the batch, and brings their states into the working copy.
func (c *remoteFunction) lookUpKeys() error {
	if err := c.findKeys(); err != nil {
		return err
	}
	return c.keys.lookUp(true)
}

// readStates adds the states of the batch's keys to the batch. If the states are large, it drops rows from the end of the batch.
func (c *remoteFunction) readStates() error {
	b := &c.batch
	b.Keys.Lengths = b.Keys.Lengths[:0]
	clear(c.reads)
	for j := range b.States {
		b.States[j].Reset()
	}
	for i, first := range c.firsts {
		if c.stateSize > stateBytes {
			b.Rows, b.Times, b.KeyIndexes = b.Rows[:first], b.Times[:first], b.KeyIndexes[:first]
			break
		}
		b.Keys.Data = c.keys.keys[:c.keys.ends[i]]
		b.Keys.Lengths = append(b.Keys.Lengths, int32(len(c.keys.key(i))))
		c.keys.warm(i)
		c.keys.use(i)
		for j := range c.states {
			before := len(b.States[j].Data)
			err := c.addState(StateOfKey{j, i})
			c.stateSize += len(b.States[j].Data) - before
			if c.stateSize > MaxCallBytes {
				err = cmp.Or(err, errCallTooLarge)
			}
			if err != nil {
				c.enter(first)
				return c.task.blame(err)
			}
		}
	}
	return nil
}

// findKeys lists each key of the batch once.
func (c *remoteFunction) findKeys() error {
	b, l := &c.batch, &c.keys
	l.reset()
	size := 2 << bits.Len(uint(len(b.Rows)))
	c.places = slices.Grow(c.places[:0], size)[:size]
	clear(c.places)
	b.KeyIndexes, c.firsts = b.KeyIndexes[:0], c.firsts[:0]
	grouped := c.op.Runtime.CoPartitioned()
	for row := range b.Rows {
		key := b.Rows[row].Key
		c.task.enter(c.causes[row], b.Times[row], nil)
		at := int(maphash.Bytes(c.seed, key)) & (size - 1)
		for ; c.places[at] != 0; at = (at + 1) & (size - 1) {
			if i := int(c.places[at]) - 1; bytes.Equal(l.key(i), key) && (!grouped || l.groups[i] == c.task.Partition()) {
				break
			}
		}
		if c.places[at] == 0 {
			l.keys = append(l.keys, key...)
			c.firsts = append(c.firsts, row)
			if err := l.add(); err != nil {
				return c.task.blame(err)
			}
			c.places[at] = uint16(len(c.firsts))
		}
		b.KeyIndexes = append(b.KeyIndexes, uint32(c.places[at]-1))
	}
	return nil
}

// `changed` attributes a failed state change to the last row of the affected key, because the row that made the change is unknown.
func (c *remoteFunction) changed(key int, err error) error {
	if err == nil {
		return nil
	}
	row := len(c.batch.KeyIndexes) - 1
	for c.batch.KeyIndexes[row] != uint32(key) {
		row--
	}
	c.enter(row)
	return c.task.blame(err)
}

// Set implements Effects.
func (c *remoteFunction) Set(state, key int, value []byte) error {
	c.keys.warm(key)
	c.keys.use(key)
	return c.changed(key, c.states[state].Set(value))
}

// Add implements Effects.
func (c *remoteFunction) Add(state, key int, element []byte) error {
	c.keys.use(key)
	return c.changed(key, c.states[state].List.AddAll(element))
}

// Put implements Effects.
func (c *remoteFunction) Put(state, key int, mapKey, value []byte) error {
	c.keys.use(key)
	if value == nil {
		return c.changed(key, c.states[state].Map.Remove(mapKey))
	}
	return c.changed(key, c.states[state].Map.Put(mapKey, value))
}

// SetTimer implements Effects.
func (c *remoteFunction) SetTimer(key int, processing bool, time int64, name []byte, set bool) error {
	if c.coldKeys {
		c.keys.warmAll()
		c.coldKeys = false
	}
	c.enter(c.firsts[key])
	c.keys.use(key)
	domain := slot.EventTime
	if processing {
		domain = slot.ProcessingTime
	}
	return c.changed(key, c.op.Time.Set(domain, time, string(name), set))
}

// Emit implements Effects.
func (c *remoteFunction) Emit(output uint32, cause int, r Row, time int64) error {
	if c.fn.AssignsTimestamps {
		c.task.Run.SetTimestamp(c.causes[cause], time)
	}
	if int(output) >= len(c.outputs) || c.outputs[output] == nil {
		return nil
	}
	if c.batch.Kind == ProcessingTimers {
		c.op.Time.NoticeClockStamp(time)
	}
	c.here.Enter()
	c.task.enter(c.causes[cause], time, c.labels.at(cause))
	return c.task.blame(c.outputs[output](r))
}

// `sink` returns the function that receives the rows for a function with external effects. The rows are held back, like the lines
// of Print.
func (c *remoteFunction) sink(b *chain.Builder) func(Row) error {
	out := &slot.Output{W: c}
	b.Task.Sinks = append(b.Task.Sinks, out)
	if b.Runtime.Checkpoints() {
		c.task.sinks = append(c.task.sinks, out)
	}
	var row []byte
	marks := c.op.Node.Prints() && c.op.Node.Flow.HasProvisionalInput()
	return c.task.bounded(func(r Row) (err error) {
		c.here.Enter()
		if marks && b.Task.Label().IsRevision() {
			r.Value = append(slices.Clip(r.Value), chain.RevisionSuffix...)
		}
		if rowBytes(&r) > MaxCallBytes {
			return errCallTooLarge
		}
		row, err = Rows{}.Serialize(binary.LittleEndian.AppendUint64(row[:0], uint64(b.Task.Timestamp())), r)
		out.Buf = statevalue.AppendElement(out.Buf, row)
		if len(row) > queueBytes {
			row, out.Large = nil, true
		}
		return err
	})
}

// Write gives a sink the rows that were held back. It implements io.Writer.
func (c *remoteFunction) Write(held []byte) (int, error) {
	b := &c.batch
	for rest := held; len(rest) > 0; {
		b.Rows, b.Times = b.Rows[:0], b.Times[:0]
		for size := 0; len(rest) > 0 && len(b.Rows) < queueRows; {
			e, after, err := statevalue.NextElement(rest, false)
			if err != nil {
				return 0, err
			}
			size += len(e.Value)
			if size > queueBytes && len(b.Rows) > 0 {
				break
			}
			r, err := Rows{}.Deserialize(e.Value[window.NumberBytes:])
			if err != nil {
				return 0, err
			}
			b.Rows, b.Times, rest = append(b.Rows, r), append(b.Times, int64(binary.LittleEndian.Uint64(e.Value))), after
		}
		if t := c.op.Time; t != nil {
			b.Watermark, b.ProcessingTime = t.Watermark, c.op.Runtime.ProcessingTime()
		}
		err := c.writeBatch()
		clear(b.Rows)
		if err != nil {
			return 0, fmt.Errorf("sink %q: %w", c.op.UID, err)
		}
	}
	return len(held), nil
}

// writeBatch passes the batch to a sink function. The rows' units have already ended and cannot be undone. After a failure,
// writeBatch therefore either retries from the failed row or ends the attempt.
func (c *remoteFunction) writeBatch() error {
	c.here.Enter()
	b, g := &c.batch, c.task.Guard
	if g == nil {
		return c.instance.Process(b, nil)
	}
	failed, err := g.Retrying(func() (*slot.RecordError, error) {
		err := c.instance.Process(b, nil)
		thrown, ok := errors.AsType[*chain.Failure](err)
		if !ok {
			return nil, err
		}
		b.Rows, b.Times = b.Rows[thrown.Row:], b.Times[thrown.Row:]
		failed := c.op.Runtime.RecordError(-1, c.op.UID, err, thrown.Stack)
		failed.Record.Value = b.Rows[0].Value
		return failed, nil
	}, func() {})
	if failed != nil {
		return failed.Err
	}
	return err
}

var errCallTooLarge = fmt.Errorf("a call in the simple mode may have at most %d bytes, including whole lists, maps and the values of a window; keep less in each key or window", MaxCallBytes)
