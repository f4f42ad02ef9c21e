package holdfast

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// stateBytes of the states of its keys end a call: the rows from the next key on are for another one.
const stateBytes = 4 << 20

// called is a function of a program in the simple mode, in one attempt.
type called struct {
	fn       *hosted.Function
	instance hosted.Instance
	op       *operatorContext
	task     *hostedTask
	here     place
	states   []rawState
	// outputs are by their numbers; nil where nobody takes one.
	outputs []func(hosted.Row) error
	batch   hosted.Batch
	// causes are those of the rows of the batch, and firsts has the first row of each key.
	causes, firsts []int
	keys           keyList
	// stateSize is the bytes of the states of the batch.
	stateSize int
	// places finds keys: it has their indexes, one too high.
	places []uint16
	seed   maphash.Seed
}

// declare adds the states of a function to its operator. contents has what the operator states begin with.
func declare(op *operatorContext, fn *hosted.Function) (states []rawState, contents [][]byte, err error) {
	if op.timed, op.fires = fn.Time || fn.Timers, fn.Timers; fn.Timers && !op.keyed {
		return nil, nil, errNoTimerKey
	}
	for _, d := range fn.States {
		s, err := op.declareRaw(d)
		if err != nil {
			return nil, nil, err
		}
		states = append(states, s)
	}
	for _, d := range fn.OperatorStates {
		content, err := op.declareOperatorState(d, nil)
		if err != nil {
			return nil, nil, wrapOperatorState(d.GetName(), "declare", err)
		}
		contents = append(contents, content)
	}
	op.opened = true
	return states, contents, nil
}

// openCalled makes the operator of a function, and what is after its outputs.
func openCalled(b *builder, n *node, fn *hosted.Function, keyed bool, outputs []*output[hosted.Row]) (*called, error) {
	c := &called{fn: fn, op: b.context(n, keyed), task: b.hosted, here: b.place(n.uid), seed: maphash.MakeSeed()}
	where := c.op.hostedPlace()
	where.CustomParallelism = customParallelism(b.rt, outputs)
	var err error
	if c.states, where.OperatorStates, err = declare(c.op, fn); err == nil {
		c.instance, err = fn.Open(where)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", n.uid, err)
	}
	b.task.closers = append(b.task.closers, c.instance.Close)
	if fn.Snapshots || len(fn.OperatorStates) > 0 {
		b.task.snapshots, b.hosted.alone = append(b.task.snapshots, c.snapshot), true
	}
	if fn.AssignsTimestamps {
		b.rt.OwnTimestamps()
	}
	c.keys, c.batch.States, c.outputs = newKeyList(b, c.op), make([]hosted.Column, len(c.states)), make([]func(hosted.Row) error, len(outputs))
	for i, o := range outputs {
		if o == nil {
			continue
		}
		if c.outputs[i], err = o.connect(b, true); err != nil {
			return nil, err
		}
	}
	return c, c.keepTime(b, n)
}

// hostedPlace tells a function of the program where it runs.
func (op *operatorContext) hostedPlace() hosted.Place {
	return hosted.Place{JobID: op.rt.JobID(), JobName: op.jobName, Subtask: op.SubtaskIndex(), Parallelism: op.Parallelism(), Attempt: op.Attempt(), Restored: op.rt.Restored()}
}

// customParallelism is that of the operators to whose subtasks the program sends rows itself, by output.
func customParallelism(rt *slot.Runtime, outputs []*output[hosted.Row]) map[uint32]uint32 {
	found := map[uint32]uint32{}
	for i, o := range outputs {
		for j := 0; o != nil && j < len(o.consumers); j++ {
			for _, e := range rt.Outputs() {
				if c := &o.consumers[j]; c.partition != nil && e.GetOperatorUid() == c.to.uid && int(e.GetInput()) == c.input {
					found[uint32(i)] = e.GetParallelism()
				}
			}
		}
	}
	return found
}

func (c *called) keepTime(b *builder, n *node) error {
	if !c.op.timed {
		return nil
	}
	t := &timing{op: c.op, task: b.task}
	c.op.time, t.Order = t, n.order
	b.rt.AddTimed(&t.Timed)
	if !c.fn.Timers {
		return nil
	}
	t.FireSome = c.fire
	return t.UseTimers(n.uid)
}

func (c *called) snapshot(checkpoint uint64) (states []*holdfastv1.OperatorState, err error) {
	contents, err := c.instance.Snapshot(checkpoint)
	if err != nil {
		return nil, fmt.Errorf("the snapshot of %s: %w", c.op.uid, err)
	}
	for i, d := range c.fn.OperatorStates {
		states = append(states, &holdfastv1.OperatorState{OperatorUid: c.op.uid, StateName: d.GetName(), Content: contents[i]})
	}
	return states, nil
}

// argument makes what takes the rows of one.
func (c *called) argument(b *builder, argument int, keyed bool) func(hosted.Row) error {
	if c.fn.Sink {
		return c.sink(b)
	}
	q := newQueue(b, c.op.uid, func(q *queue[hosted.Row]) error {
		c.batch.Kind, c.batch.Argument, c.batch.Keyed = hosted.Records, argument, keyed
		return c.callAll(q.values, q.causes, q.times)
	})
	return func(r hosted.Row) error { return q.add(r, rowBytes(&r)) }
}

// fire is slot.Timed.FireSome.
func (c *called) fire(timers []workingcopy.Timer, domain slot.Domain) error {
	return c.task.fire(c.op, timers, domain, func(from, to int) (int, error) {
		rows, causes, times := make([]hosted.Row, 0, to-from), make([]int, 0, to-from), make([]int64, 0, to-from)
		for i := from; i < to; i++ {
			f := firingOf(timers[i], domain)
			rows, causes, times = append(rows, hosted.Row{Key: []byte(f.key), Value: []byte(f.timer.Name)}), append(causes, i), append(times, f.timer.Timestamp)
		}
		if c.batch.Kind, c.batch.Argument, c.batch.Keyed = hosted.EventTimers, 0, true; domain == slot.ProcessingTime {
			c.batch.Kind = hosted.ProcessingTimers
		}
		return to, c.callAll(rows, causes, times)
	})
}

// callAll gives rows to the function, mostly in one call.
func (c *called) callAll(rows []hosted.Row, causes []int, times []int64) error {
	b := &c.batch
	defer func() { c.op.current, b.Rows = nil, nil }()
	for len(rows) > 0 {
		c.here.enter()
		b.Rows, c.causes, b.Times, c.stateSize = rows, causes, times, 0
		if b.Keyed {
			if err := c.readStates(); err != nil {
				return err
			}
		}
		if err := c.call(); err != nil {
			return err
		}
		n := len(b.Rows)
		rows, causes, times = rows[n:], causes[n:], times[n:]
	}
	return nil
}

func (c *called) call() error {
	b := &c.batch
	if size := rowBytes(&b.Rows[0]); size > hosted.MaxCallBytes-c.stateSize { // one that is so large is alone
		c.enter(0)
		return c.task.blame(errCallTooLarge)
	}
	if c.op.time != nil {
		b.Watermark, b.ProcessingTime = c.watermark(), c.op.rt.ProcessingTime()
	}
	err := c.instance.Process(b, c)
	if thrown, ok := errors.AsType[*hosted.Failure](err); ok && c.task.failed == nil && c.op.rt.Err() == nil { // else it is of another function
		c.enter(thrown.Row)
		return c.task.blame(err)
	}
	if err != nil {
		return c.task.breaks(err)
	}
	return nil
}

// watermark returns the current one for the function. A function without timers that takes the results of a window is that window's function
// to the program, so it has the watermark that fires the window.
func (c *called) watermark() int64 {
	if in := c.op.node.inputs; len(in) == 1 && !c.fn.Timers {
		if window := c.task.windows[in[0].from]; window != nil {
			return window.Watermark
		}
	}
	return c.op.time.Watermark
}

// enter makes a row of the batch the one in hand.
func (c *called) enter(row int) {
	c.here.enter()
	c.task.enter(c.causes[row], c.batch.Times[row])
}

// readStates finds the keys of the batch and their states. Where these are large it leaves rows out at the end.
func (c *called) readStates() error {
	b := &c.batch
	if err := c.findKeys(); err != nil {
		return err
	}
	if err := c.keys.lookUp(true); err != nil {
		return err
	}
	b.Keys.Lengths = b.Keys.Lengths[:0]
	for j := range b.States {
		b.States[j].Reset()
	}
	for i, first := range c.firsts {
		if c.stateSize > stateBytes {
			b.Rows, b.Times, b.KeyIndexes = b.Rows[:first], b.Times[:first], b.KeyIndexes[:first]
			break
		}
		b.Keys.Data, b.Keys.Lengths = c.keys.keys[:c.keys.ends[i]], append(b.Keys.Lengths, int32(len(c.keys.key(i))))
		c.keys.warm(i)
		c.keys.use(i)
		for j := range c.states {
			before := len(b.States[j].Data)
			err := c.states[j].read(&b.States[j])
			if c.stateSize += len(b.States[j].Data) - before; c.stateSize > hosted.MaxCallBytes {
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
func (c *called) findKeys() error {
	b, l := &c.batch, &c.keys
	l.reset()
	size := 2 << bits.Len(uint(len(b.Rows)))
	c.places = slices.Grow(c.places[:0], size)[:size]
	clear(c.places)
	b.KeyIndexes, c.firsts = b.KeyIndexes[:0], c.firsts[:0]
	grouped := c.op.rt.CoPartitioned()
	for row := range b.Rows {
		key := b.Rows[row].Key
		c.task.enter(c.causes[row], b.Times[row])
		at := int(maphash.Bytes(c.seed, key)) & (size - 1)
		for ; c.places[at] != 0; at = (at + 1) & (size - 1) {
			if i := int(c.places[at]) - 1; bytes.Equal(l.key(i), key) && (!grouped || l.groups[i] == c.task.partition()) {
				break
			}
		}
		if c.places[at] == 0 {
			l.keys, c.firsts = append(l.keys, key...), append(c.firsts, row)
			if err := l.add(); err != nil {
				return c.task.blame(err)
			}
			c.places[at] = uint16(len(c.firsts))
		}
		b.KeyIndexes = append(b.KeyIndexes, uint32(c.places[at]-1))
	}
	return nil
}

// changed blames a change that has failed on the last row of its key: nobody knows which one has made it.
func (c *called) changed(key int, err error) error {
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

// Set implements hosted.Effects.
func (c *called) Set(state, key int, value []byte) error {
	c.keys.warm(key)
	c.keys.use(key)
	return c.changed(key, c.states[state].set(value))
}

// Add implements hosted.Effects.
func (c *called) Add(state, key int, element []byte) error {
	c.keys.use(key)
	return c.changed(key, c.states[state].list.Add(element))
}

// Put implements hosted.Effects.
func (c *called) Put(state, key int, mapKey, value []byte) error {
	if c.keys.use(key); value == nil {
		return c.changed(key, c.states[state].entries.Remove(mapKey))
	}
	return c.changed(key, c.states[state].entries.Put(mapKey, value))
}

// SetTimer implements hosted.Effects.
func (c *called) SetTimer(key int, processing bool, time int64, name []byte, set bool) error {
	c.enter(c.firsts[key])
	c.keys.use(key)
	domain := EventTime
	if processing {
		domain = ProcessingTime
	}
	return c.changed(key, c.op.time.setTimer(domain, time, string(name), set))
}

// Emit implements hosted.Effects.
func (c *called) Emit(output uint32, cause int, r hosted.Row, time int64) error {
	if c.fn.AssignsTimestamps {
		c.task.run.SetTimestamp(c.causes[cause], time)
	}
	if int(output) >= len(c.outputs) || c.outputs[output] == nil {
		return nil
	}
	c.here.enter()
	c.task.enter(c.causes[cause], time)
	return c.task.blame(c.outputs[output](r))
}

// sink makes what takes the rows of a function with effects outside. They are held back as the lines of Print are.
func (c *called) sink(b *builder) func(hosted.Row) error {
	out := &slot.Output{W: c}
	if b.task.outputs = append(b.task.outputs, out); b.rt.Checkpoints() {
		b.hosted.sinks = append(b.hosted.sinks, out)
	}
	var row []byte
	return bounded(b.hosted, func(r hosted.Row) (err error) {
		if c.here.enter(); rowBytes(&r) > hosted.MaxCallBytes {
			return errCallTooLarge
		}
		row, err = hosted.Rows{}.Serialize(binary.LittleEndian.AppendUint64(row[:0], uint64(b.task.timestamp())), r)
		out.Buf = statevalue.AppendElement(out.Buf, row)
		return err
	})
}

// Write gives a sink the rows that were held back. It implements io.Writer.
func (c *called) Write(held []byte) (int, error) {
	b := &c.batch
	for rest := held; len(rest) > 0; {
		b.Rows, b.Times = b.Rows[:0], b.Times[:0]
		for size := 0; len(rest) > 0 && len(b.Rows) < queueRows; {
			e, after, err := statevalue.NextElement(rest, false)
			if err != nil {
				return 0, err
			}
			if size += len(e.Value); size > queueBytes && len(b.Rows) > 0 {
				break
			}
			r, err := hosted.Rows{}.Deserialize(e.Value[numberBytes:])
			if err != nil {
				return 0, err
			}
			b.Rows, b.Times, rest = append(b.Rows, r), append(b.Times, int64(binary.LittleEndian.Uint64(e.Value))), after
		}
		if t := c.op.time; t != nil {
			b.Watermark, b.ProcessingTime = t.Watermark, c.op.rt.ProcessingTime()
		}
		if err := c.writeBatch(); err != nil {
			return 0, fmt.Errorf("sink %q: %w", c.op.uid, err)
		}
	}
	return len(held), nil
}

// writeBatch calls a sink. Its rows are no longer part of a unit, so a failure is either retried, from the row that failed, or ends the attempt.
func (c *called) writeBatch() error {
	b, g := &c.batch, c.task.guard
	if g == nil {
		return c.instance.Process(b, nil)
	}
	failed, err := g.retrying(func() (*slot.RecordError, error) {
		err := c.instance.Process(b, nil)
		thrown, ok := errors.AsType[*hosted.Failure](err)
		if !ok {
			return nil, err
		}
		b.Rows, b.Times = b.Rows[thrown.Row:], b.Times[thrown.Row:]
		failed := c.op.rt.RecordError(-1, c.op.uid, err, thrown.Stack)
		failed.Record.Value = b.Rows[0].Value
		return failed, nil
	}, func() {})
	if failed != nil {
		return failed.Err
	}
	return err
}
