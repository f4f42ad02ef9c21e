package rounds

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// remoteFold stores the contents of windows whose accumulators are computed by a function of the program (docs/internals/simple-mode.md,
// S15). New values wait until the operator's queue is empty. Then a single call adds each value to all slices and sessions that
// contain it.
//
// Each part (a slice or a session) stores a list of accumulators. The list has one element, or several if sessions have merged.
// Values are added to the last element.
type remoteFold struct {
	remoteContents
	fn *Function
	// typ is the type of the accumulators.
	typ     string
	waiting []waitingValue
	// The following buffers are reused.
	folds  []fold
	byPart map[partName]int
	more   []More
	made   [][]byte
}

// partName identifies a slice or a session of a key.
type partName struct {
	key   workingcopy.Entry
	start int64
}

// A `fold` holds a part and the indexes of the first and the last value that wait to be added to that part.
type fold struct {
	start       int64
	first, last int
}

func (f *remoteFold) Open(op *chain.Operator) (string, error) {
	f.byPart = map[partName]int{}
	return "list-" + f.typ, f.open(op, f.fn, f)
}

func (f *remoteFold) Accumulate(dst, old []byte, r Row, place int64) ([]byte, error) {
	f.waiting = append(f.waiting, waitingValue{entries: f.stored.Op.Current, value: r.Value, place: place, time: f.task.Timestamp(), cause: f.task.Record})
	return append(dst, old...), nil
}

// SetAside queues a provisional value for a trial addition, and returns the value's bytes. If the program cannot add the value, the
// failure is thus attributed to the value's own record.
func (f *remoteFold) SetAside(r Row) ([]byte, error) {
	f.waiting = append(f.waiting, waitingValue{entries: f.stored.Op.Current, value: r.Value, time: f.task.Timestamp(), cause: f.task.Record, trial: true})
	return r.Value, nil
}

func (f *remoteFold) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	return f.Accumulate(dst, old, Row{Value: in.Data}, in.Time)
}

func (f *remoteFold) Merge(dst []byte, parts []window.Part) ([]byte, error) {
	for _, p := range parts {
		dst = append(dst, p.Acc...)
	}
	return dst, nil
}

// Result returns the list of a window's accumulators. The accumulators are read from state again, because a late value triggers a
// result immediately and may not have been added yet.
func (f *remoteFold) Result(_ []window.Part, inputs []provisional.Input, from, to int64) (list []byte, _ error) {
	if err := f.Settle(); err != nil {
		return nil, err
	}
	parts, err := f.stored.Load()
	for _, p := range parts {
		if p.Start >= from && p.Start < to {
			list = append(list, p.Acc...)
		}
	}
	if err != nil || len(inputs) == 0 {
		return list, err
	}
	return f.withInputs(list, inputs)
}

// withInputs adds provisional values to the last accumulator of a list. Nothing is stored.
func (f *remoteFold) withInputs(list []byte, inputs []provisional.Input) ([]byte, error) {
	before, acc := lastOf(list)
	for len(inputs) > 0 {
		var values []byte
		for ; len(inputs) > 0 && len(values) < stateBytes; inputs = inputs[1:] {
			values = statevalue.AppendElement(values, inputs[0].Data)
		}
		f.begin()
		f.put(values, acc)
		if err := f.call(); errors.As(err, new(*chain.Failure)) {
			return nil, err
		} else if err != nil {
			return nil, f.task.breaks(err)
		}
		acc = f.made[0]
	}
	return statevalue.AppendElement(bytes.Clone(before), acc), nil
}

func (f *remoteFold) Drop(int64, int64) error { return nil }

// `forget` discards the waiting values.
func (f *remoteFold) forget() {
	clear(f.waiting)
	clear(f.byPart)
	f.waiting, f.folds = f.waiting[:0], f.folds[:0]
}

// Flush implements window.DeferredContents.
func (f *remoteFold) Flush() error { return f.Settle() }

// Settle adds the waiting values to their accumulators.
func (f *remoteFold) Settle() error {
	if len(f.waiting) == 0 {
		return nil
	}
	op := f.stored.Op
	defer func(current []workingcopy.Entry) { op.Current = current }(op.Current)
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
				return f.blame(&f.waiting[folds[i].last], err)
			}
		}
	}
	return nil
}

// `group` finds the part that each waiting value belongs to.
func (f *remoteFold) group() {
	for i, w := range f.waiting {
		if w.trial {
			f.folds = append(f.folds, fold{first: i, last: i})
			continue
		}
		name := partName{w.entries[f.stored.Index], f.partOf(w).Start}
		if at, ok := f.byPart[name]; ok {
			f.waiting[f.folds[at].last].next, f.folds[at].last = i, i
			continue
		}
		f.byPart[name], f.folds = len(f.folds), append(f.folds, fold{name.start, i, i})
	}
}

// partOf returns the last part of a value's key that begins no later than the value. The part's accumulators are in the working
// copy.
func (f *remoteFold) partOf(w waitingValue) (found window.Part) {
	held, _ := w.entries[f.stored.Index].Value()
	for len(held) > 0 && !w.trial {
		p, rest, err := f.stored.Format.Next(held)
		if err != nil || p.Start > w.place || f.stored.Format.IsBoundsOnly(p) { // the parts were just read and written for this value
			break
		}
		found, held = p, rest
	}
	return found
}

// lastOf splits a list of accumulators into its last element and the preceding elements. The last element is nil if the list is
// empty.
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

// `begin` resets the batch for a new call.
func (f *remoteFold) begin() {
	f.batch.Rows, f.batch.Times, f.more, f.made = f.batch.Rows[:0], f.batch.Times[:0], f.more[:0], f.made[:0]
}

// addRow adds a part to the call, and returns the part's size in bytes.
func (f *remoteFold) addRow(d fold) int {
	list := statevalue.AppendElement(nil, f.waiting[d.first].value)
	for i := d.first; i != d.last; {
		i = f.waiting[i].next
		list = statevalue.AppendElement(list, f.waiting[i].value)
	}
	_, acc := lastOf(f.partOf(f.waiting[d.first]).Acc)
	f.put(list, acc)
	return len(list) + len(acc)
}

func (f *remoteFold) put(list, acc []byte) {
	f.batch.Rows = append(f.batch.Rows, Row{Value: list})
	f.batch.Times = append(f.batch.Times, 0)
	f.more = append(f.more, More{Has: HasRight, Right: acc})
}

// `call` calls the program, and stores the accumulator returned for each row in `made`.
func (f *remoteFold) call() error {
	for i := range f.more {
		f.batch.Rows[i].More = &f.more[i]
	}
	return f.process(f)
}

// Emit implements Effects.
func (f *remoteFold) Emit(_ uint32, _ int, r Row, _ int64) error {
	f.made = append(f.made, r.Value)
	return nil
}

// `keep` stores an accumulator as the last element of the list of the part that d describes.
func (f *remoteFold) keep(d fold, acc []byte) error {
	if f.waiting[d.first].trial {
		return nil
	}
	f.stored.Op.Current = f.waiting[d.first].entries
	parts, err := f.stored.Load()
	if err != nil {
		return err
	}
	for i, p := range parts {
		if p.Start == d.start {
			before, _ := lastOf(p.Acc)
			parts[i].Acc = statevalue.AppendElement(bytes.Clone(before), acc)
		}
	}
	return f.stored.Save(parts)
}

// `failed` finds the value that made a call fail. It passes the values of the failed part to the function again, one at a time.
func (f *remoteFold) failed(folds []fold, err error) error {
	thrown, ok := errors.AsType[*chain.Failure](err)
	if !ok {
		return f.task.breaks(err)
	}
	d := folds[thrown.Row]
	if d.first == d.last {
		return f.blame(&f.waiting[d.first], err)
	}
	_, acc := lastOf(f.partOf(f.waiting[d.first]).Acc)
	for i, more := d.first, true; more; i, more = f.waiting[i].next, i != d.last {
		f.begin()
		f.put(statevalue.AppendElement(nil, f.waiting[i].value), acc)
		if again := f.call(); errors.As(again, &thrown) {
			return f.blame(&f.waiting[i], again)
		} else if again != nil {
			return f.task.breaks(again)
		}
		acc = f.made[0]
	}
	return f.task.breaks(fmt.Errorf("operator %s: %w", f.stored.Op.UID, err))
}

func (f *remoteFold) Accumulators(list []byte) []any { return typedValues(f.typ, list) }
