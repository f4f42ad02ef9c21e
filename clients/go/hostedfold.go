package holdfast

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// foldedByProgram is the contents of windows whose accumulators a function of the program makes (docs/simple-mode.md, S15). Values wait while
// the queue of the operator is worked off, and then one call adds them to all slices and sessions that they belong to.
//
// A part keeps a list of accumulators: one, or several where sessions have merged. Values are added to the last.
type foldedByProgram struct {
	hosted.Effects // a fold has no states and no timers
	fn             *hosted.Function
	// typ is that of the accumulators.
	typ      string
	instance hosted.Instance
	task     *hostedTask
	here     place
	stored   storedParts
	waiting  []waitingValue
	// What follows is used again.
	folds  []fold
	byPart map[partName]int
	batch  hosted.Batch
	more   []hosted.More
	made   [][]byte
}

// waitingValue is in no accumulator yet.
type waitingValue struct {
	// entries are those of its key.
	entries     []workingcopy.Entry
	value       []byte
	place, time int64
	cause       int
	// next is the next one of its part, or 0.
	next int
}

// partName is a slice or a session of a key.
type partName struct {
	key   workingcopy.Entry
	start int64
}

// fold is a part with the first and the last of the values that wait for it.
type fold struct {
	start       int64
	first, last int
}

// Open implements RichFunction.
func (f *foldedByProgram) Open(ctx RuntimeContext) (err error) {
	op := ctx.operator()
	if op.folding, f.byPart = f, map[partName]int{}; op.rt != nil {
		f.instance, err = f.fn.Open(op.hostedPlace())
	}
	return err
}

// Close implements Closer.
func (f *foldedByProgram) Close() error {
	if f.instance == nil {
		return nil
	}
	return f.instance.Close()
}

func (f *foldedByProgram) open(RuntimeContext) (string, error) { return "list-" + f.typ, nil }

func (f *foldedByProgram) add(dst, old []byte, r hosted.Row, place int64) ([]byte, error) {
	f.waiting = append(f.waiting, waitingValue{entries: f.stored.op.current, value: r.Value, place: place, time: f.task.timestamp(), cause: f.task.record})
	return append(dst, old...), nil
}

func (f *foldedByProgram) merge(dst []byte, parts []windowPart) ([]byte, error) {
	for _, p := range parts {
		dst = append(dst, p.acc...)
	}
	return dst, nil
}

// result is the list of the accumulators of a window. It reads them again: a late value has a result at once, and may still wait.
func (f *foldedByProgram) result(_ []windowPart, from, to int64) (list []byte, _ error) {
	if err := f.settle(); err != nil {
		return nil, err
	}
	parts, err := f.stored.load()
	for _, p := range parts {
		if p.start >= from && p.start < to {
			list = append(list, p.acc...)
		}
	}
	return list, err
}

func (f *foldedByProgram) drop(int64, int64) error { return nil }

// forget drops the values that wait.
func (f *foldedByProgram) forget() {
	clear(f.waiting)
	clear(f.byPart)
	f.waiting, f.folds = f.waiting[:0], f.folds[:0]
}

// settle adds the values that wait to their accumulators.
func (f *foldedByProgram) settle() error {
	if len(f.waiting) == 0 {
		return nil
	}
	op := f.stored.op
	defer func(current []workingcopy.Entry) { op.current = current }(op.current)
	defer f.forget()
	f.group()
	for folds := f.folds; len(folds) > 0; folds = folds[len(f.made):] {
		f.begin()
		for size := 0; size < stateBytes && len(f.more) < len(folds); {
			size += f.addRow(folds[len(f.more)])
		}
		if err := f.call(); err != nil {
			return f.failed(folds, err)
		}
		for i, acc := range f.made {
			if err := f.keep(folds[i], acc); err != nil {
				return f.blame(folds[i].last, err)
			}
		}
	}
	return nil
}

// group finds the part of each value.
func (f *foldedByProgram) group() {
	for i, w := range f.waiting {
		name := partName{w.entries[f.stored.index], f.partOf(w).start}
		if at, ok := f.byPart[name]; ok {
			f.waiting[f.folds[at].last].next, f.folds[at].last = i, i
			continue
		}
		f.byPart[name], f.folds = len(f.folds), append(f.folds, fold{name.start, i, i})
	}
}

// partOf is the last part of a value's key that begins no later than the value. Its accumulators are in the working copy.
func (f *foldedByProgram) partOf(w waitingValue) (found windowPart) {
	held, _ := w.entries[f.stored.index].Value()
	for len(held) > 0 {
		p, rest, err := f.stored.format.next(held)
		if err != nil || p.start > w.place || f.stored.format.isReplaced(p) { // they were read and written for this value
			break
		}
		found, held = p, rest
	}
	return found
}

// lastOf splits a list of accumulators before its last one, which is nil where there is none.
func lastOf(list []byte) (before, last []byte) {
	for rest := list; len(rest) > 0; {
		e, after, err := statevalue.NextElement(rest, false)
		if err != nil {
			break
		}
		before, last, rest = list[:len(list)-len(rest)], e.Value, after
	}
	return before, last
}

// begin begins a call.
func (f *foldedByProgram) begin() {
	f.batch.Rows, f.batch.Times, f.more, f.made = f.batch.Rows[:0], f.batch.Times[:0], f.more[:0], f.made[:0]
}

// addRow adds a part to the call, and returns its bytes.
func (f *foldedByProgram) addRow(d fold) int {
	list := statevalue.AppendElement(nil, f.waiting[d.first].value)
	for i := d.first; i != d.last; {
		i = f.waiting[i].next
		list = statevalue.AppendElement(list, f.waiting[i].value)
	}
	_, acc := lastOf(f.partOf(f.waiting[d.first]).acc)
	f.put(list, acc)
	return len(list) + len(acc)
}

func (f *foldedByProgram) put(list, acc []byte) {
	f.batch.Rows, f.batch.Times = append(f.batch.Rows, hosted.Row{Value: list}), append(f.batch.Times, 0)
	f.more = append(f.more, hosted.More{Has: hosted.HasRight, Right: acc})
}

// call gives made an accumulator for each row.
func (f *foldedByProgram) call() error {
	for i := range f.more {
		f.batch.Rows[i].More = &f.more[i]
	}
	defer clear(f.batch.Rows)
	return f.instance.Process(&f.batch, f)
}

// Emit implements hosted.Effects.
func (f *foldedByProgram) Emit(_ uint32, _ int, r hosted.Row, _ int64) error {
	f.made = append(f.made, r.Value)
	return nil
}

// keep makes an accumulator the last one of its part.
func (f *foldedByProgram) keep(d fold, acc []byte) error {
	f.stored.op.current = f.waiting[d.first].entries
	parts, err := f.stored.load()
	if err != nil {
		return err
	}
	for i, p := range parts {
		if p.start == d.start {
			before, _ := lastOf(p.acc)
			parts[i].acc = statevalue.AppendElement(bytes.Clone(before), acc)
		}
	}
	return f.stored.save(parts)
}

// failed finds the value with which a call has failed: the function gets those of that part again, one at a time.
func (f *foldedByProgram) failed(folds []fold, err error) error {
	thrown, ok := errors.AsType[*hosted.Failure](err)
	if !ok {
		return f.task.breaks(err)
	}
	d := folds[thrown.Row]
	if d.first == d.last {
		return f.blame(d.first, err)
	}
	_, acc := lastOf(f.partOf(f.waiting[d.first]).acc)
	for i, more := d.first, true; more; i, more = f.waiting[i].next, i != d.last {
		f.begin()
		f.put(statevalue.AppendElement(nil, f.waiting[i].value), acc)
		if again := f.call(); errors.As(again, &thrown) {
			return f.blame(i, again)
		} else if again != nil {
			return f.task.breaks(again)
		}
		acc = f.made[0]
	}
	return f.task.breaks(fmt.Errorf("operator %s: %w", f.stored.op.uid, err))
}

// blame notes that the operator has failed with the i-th value that waits.
func (f *foldedByProgram) blame(i int, err error) error {
	f.here.enter()
	f.task.enter(f.waiting[i].cause, f.waiting[i].time)
	return f.task.blame(err)
}
