package rounds

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// keyAccumulatorBytes is the total size of a key's accumulators above which the key's values are stored instead. Accumulators are
// rewritten with each batch, so beyond this size storing the values is cheaper.
const keyAccumulatorBytes = 1 << 20

// windowAccumulators stores the contents of sliding and count windows as one accumulator per window (docs/internals/simple-mode.md, S21).
// Unlike a remoteFold, this type never merges accumulators. New values wait until the operator's queue is empty. A single call to
// the program then adds each value to all windows that contain the value.
//
// windowAccumulators can take over windows that store their values, because it uses the same states, plus one more. In two cases, a
// key's values continue to be stored until all of the key's windows have closed: if those windows were opened without accumulators,
// or if the program cannot add the values.
type windowAccumulators struct {
	remoteContents
	how    *Accumulators
	typ    string
	listed window.Listed[Row]
	// `aligned` is nil for count windows.
	aligned *window.Aligned
	// `index` says which of the operator's states holds the accumulators.
	index   int
	waiting []newValue
	keys    []openKey
	byEntry map[workingcopy.Entry]int
	// `called` lists the waiting values that the current call sends. `made` holds the program's answer.
	called  []int
	made    [][]byte
	scratch []byte
	// `current` holds the accumulators of a key without waiting values. `copied` holds the accumulators of keys with waiting
	// values, as they were read from state.
	current storedAccumulators
	copied  []byte
}

// newValue is a value that is neither stored nor in an accumulator yet.
type newValue struct {
	waitingValue
	key int
	// `number` is the value's position among the values of its slice.
	number uint64
	// `from` and `to` are the starts of the first and the last window that contain the value.
	from, to int64
	// `dropped` is set once all windows of the value have emitted their results.
	dropped bool
}

// openKey holds the state of a key whose new values have not been added to the key's accumulators yet.
type openKey struct {
	entries []workingcopy.Entry
	storedAccumulators
	// `first` and `last` are the indexes of the key's first and last waiting value, not counting dropped values. `first` is -1 if
	// no value is waiting.
	first, last int
	// `dropped` is the position before which the key's windows have been dropped.
	dropped int64
	// `offset` is the index of the key's first accumulator in the current call.
	offset int
}

// windowContent holds what is needed to compute a window's result: an accumulator, which may be nil, and the values that have not
// been added to that accumulator yet.
type windowContent struct {
	accumulator []byte
	values      []Row
}

func (w *windowAccumulators) Open(op *chain.Operator) (typ string, err error) {
	op.Values = rowValues{op, map[string]string{window.ElementsState: w.typ, accumulatorsState: w.how.Type}}
	if typ, err = w.listed.Open(op); err != nil {
		return "", err
	}
	if w.how.Count == 0 {
		if w.aligned, err = window.NewAligned(w.how.Size, w.how.Slide, w.how.Offset, w.how.Zone); err != nil {
			return "", err
		}
	}
	w.byEntry = map[workingcopy.Entry]int{}
	if w.index, err = op.Declare(&holdfastv1.StateDescriptor{Name: w.how.stateName(), Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "bytes"}, nil); err != nil {
		return "", err
	}
	return typ, w.open(op, w.how.Add, w)
}

// Accumulate increments the count of the window slice that the value falls in, and queues the value to be aggregated later.
func (w *windowAccumulators) Accumulate(dst, old []byte, r Row, place int64) ([]byte, error) {
	if err := checkNumber(w.typ, r); err != nil {
		return dst, err
	}
	key, err := w.currentKey()
	if err != nil {
		return dst, err
	}
	v := newValue{waitingValue: waitingValue{value: r.Value, place: place, time: w.task.Timestamp(), cause: w.task.Record}, key: key}
	if old != nil {
		v.number = binary.LittleEndian.Uint64(old)
	}
	if k := &w.keys[key]; k.first < 0 {
		k.first, k.last = len(w.waiting), len(w.waiting)
	} else {
		w.waiting[k.last].next, k.last = len(w.waiting), len(w.waiting)
	}
	if previous := len(w.waiting) - 1; w.aligned != nil && previous >= 0 && w.inOneSlice(w.waiting[previous].place, place) {
		v.from, v.to = w.waiting[previous].from, w.waiting[previous].to
	} else {
		v.from, v.to = w.windowsOf(place)
	}
	w.waiting = append(w.waiting, v)
	return binary.LittleEndian.AppendUint64(dst, v.number+1), nil
}

func (w *windowAccumulators) SetAside(r Row) ([]byte, error) { return r.Value, checkNumber(w.typ, r) }

func (w *windowAccumulators) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	return w.Accumulate(dst, old, Row{Value: in.Data}, in.Time)
}

func (w *windowAccumulators) inOneSlice(a, b int64) bool {
	slice := w.aligned.Slice(a)
	return slice.Start <= b && b < slice.End
}

// currentKey returns the index of the current key in `keys`. It adds the key if necessary.
func (w *windowAccumulators) currentKey() (int, error) {
	entries := w.stored.Op.Current
	if i, found := w.byEntry[entries[w.index]]; found {
		return i, nil
	}
	w.keys = slices.Grow(w.keys, 1)[:len(w.keys)+1]
	k := &w.keys[len(w.keys)-1]
	*k = openKey{entries: entries, storedAccumulators: storedAccumulators{windows: k.windows[:0]}, first: -1, dropped: math.MinInt64}
	if err := w.read(&k.storedAccumulators, true); err != nil {
		return 0, err
	}
	w.byEntry[entries[w.index]] = len(w.keys) - 1
	return len(w.keys) - 1, nil
}

// `read` reads the accumulators of the current key. A key that has open windows but no accumulators is marked as storing its
// values. Unless `copied` is set, the accumulators are valid only until the working copy changes.
func (w *windowAccumulators) read(into *storedAccumulators, copied bool) error {
	op := w.stored.Op
	e, err := op.Entry(w.index)
	if err != nil {
		return err
	}
	held, _ := e.Value()
	if len(held) == 0 {
		parts, _ := op.Current[w.stored.Index].Value()
		into.storesValues, into.windows = len(parts) > 0, into.windows[:0]
		return nil
	}
	if copied {
		w.copied = append(w.copied, held...)
		held = w.copied[len(w.copied)-len(held):]
	}
	if err := into.decode(held); err != nil {
		return op.StateError(w.index, "read", err)
	}
	return nil
}

// `write` stores the accumulators of the current key.
func (w *windowAccumulators) write(s *storedAccumulators) {
	e := w.stored.Op.Current[w.index]
	if len(s.windows) == 0 && !s.storesValues {
		e.Delete()
		return
	}
	w.scratch = s.encode(w.scratch[:0])
	e.Put(w.scratch)
}

// `state` returns the accumulators of the current key. If the key has waiting values, `state` also returns its openKey.
func (w *windowAccumulators) state() (*storedAccumulators, *openKey, error) {
	if i, found := w.byEntry[w.stored.Op.Current[w.index]]; found {
		return &w.keys[i].storedAccumulators, &w.keys[i], nil
	}
	return &w.current, nil, w.read(&w.current, false)
}

// windowsOf returns the starts of the first and the last window that contain the given position.
func (w *windowAccumulators) windowsOf(place int64) (from, to int64) {
	if w.aligned != nil {
		last, _ := w.aligned.LastOf(place)
		return w.aligned.FirstAfter(place).Start, last.Start
	}
	size, slide := w.how.Count, w.how.CountSlide
	return (place/slide+1)*slide - size, (place+size)/slide*slide - size
}

// `following` returns the start of the window after the one that begins at `start`.
func (w *windowAccumulators) following(start int64) int64 {
	switch {
	case w.aligned == nil:
		return start + w.how.CountSlide
	case w.how.Zone == nil:
		return start + w.how.Slide.Milliseconds()
	}
	return w.aligned.Slice(start).End
}

func (w *windowAccumulators) Merge(dst []byte, parts []window.Part) ([]byte, error) {
	return w.listed.Merge(dst, parts)
}

// Result returns a window's accumulator together with the window's stored, waiting and provisional values, so that a result needs
// no separate call to the program.
func (w *windowAccumulators) Result(parts []window.Part, inputs []provisional.Input, from, to int64) (c windowContent, err error) {
	s, k, err := w.state()
	if err != nil {
		return c, err
	}
	if i, found := s.find(from); found {
		c.accumulator = slices.Clone(s.windows[i].value)
	}
	if s.storesValues {
		c.values, err = w.listed.Result(parts, nil, from, to)
	}
	if k != nil {
		w.eachWaiting(k, func(v *newValue) {
			if from <= v.place && v.place < to {
				c.values = append(c.values, Row{Value: v.value})
			}
		})
	}
	for _, in := range inputs {
		c.values = append(c.values, Row{Value: in.Data})
	}
	return c, err
}

func (w *windowAccumulators) eachWaiting(k *openKey, visit func(*newValue)) {
	for i := k.first; i >= 0; i = w.waiting[i].next {
		visit(&w.waiting[i])
		if i == k.last {
			break
		}
	}
}

// Drop also deletes the accumulators of the windows that begin before the given position, because none of those windows can give
// another result.
func (w *windowAccumulators) Drop(from, to int64) error {
	s, k, err := w.state()
	if err != nil {
		return err
	}
	n, _ := s.find(to)
	stores := s.storesValues
	s.windows = slices.Delete(s.windows, 0, n)
	if k == nil {
		s.storesValues = stores && len(s.windows) > 0 // if nothing is stored, the open windows imply the flag
		w.write(s)
	} else {
		w.dropWaiting(k, to)
	}
	if stores {
		return w.listed.Drop(from, to)
	}
	return nil
}

// dropWaiting drops the waiting values of k that precede position `to`. Only count windows close while values wait.
func (w *windowAccumulators) dropWaiting(k *openKey, to int64) {
	for k.dropped = to; k.first >= 0 && w.waiting[k.first].place < to; {
		v := &w.waiting[k.first]
		v.dropped, k.first = true, v.next
		if v.next == 0 { // the key has no open window left, and numbers its values from 0 again
			k.first, k.dropped, k.storesValues = -1, math.MinInt64, false
		}
	}
}

// Settle is called before each result. It flushes the waiting values only in an isolated round. In such a round a result may fail
// separately, and the dead letter for that result needs the values in their real encoding.
func (w *windowAccumulators) Settle() error {
	if !w.task.isolated {
		return nil
	}
	return w.Flush()
}

// Accumulators is never called, because rowValues builds the dead letter of a result.
func (w *windowAccumulators) Accumulators([]byte) []any { return nil }

func (w *windowAccumulators) forget() {
	clear(w.waiting)
	for i := range w.keys {
		clear(w.keys[i].windows)
	}
	clear(w.byEntry)
	if cap(w.copied) > keptBytes {
		w.copied = nil
	}
	w.waiting, w.keys, w.copied = w.waiting[:0], w.keys[:0], w.copied[:0]
}

// Flush adds the waiting values to the accumulators. For keys that do not use accumulators, Flush stores the values instead.
func (w *windowAccumulators) Flush() error {
	op := w.stored.Op
	defer func(current []workingcopy.Entry) { op.Current = current }(op.Current)
	defer w.forget()
	for first := 0; first < len(w.keys); {
		end := w.beginCall(first)
		w.made = w.made[:0]
		for _, k := range w.keys[first:end] {
			for i := 0; i < len(k.windows) && !k.storesValues; i++ {
				w.made = append(w.made, k.windows[i].value)
			}
		}
		if err := w.call(); err != nil {
			return err
		}
		for ; first < end; first++ {
			k := &w.keys[first]
			if !k.storesValues {
				k.accept(w.made[k.offset:][:len(k.windows)])
			}
			op.Current = k.entries
			w.write(&k.storedAccumulators)
		}
	}
	return w.storeValues()
}

// beginCall builds a call for a range of keys that starts at the given index, and returns the end of that range.
func (w *windowAccumulators) beginCall(first int) (end int) {
	b := w.begin(true)
	for end = first; end < len(w.keys) && len(b.States[0].Data)+len(b.Keys.Lengths)*window.NumberBytes < stateBytes; end++ {
		k := &w.keys[end]
		if k.storesValues {
			continue
		}
		w.openWindows(k)
		k.offset = len(b.Keys.Lengths)
		for _, a := range k.windows {
			b.Keys.AddBytes(nil)
			b.States[0].Add(a.value)
		}
	}
	for i := range w.waiting {
		v := &w.waiting[i]
		if k := &w.keys[v.key]; v.key >= first && v.key < end && !k.storesValues && !v.dropped {
			from, _ := k.find(v.from)
			to, _ := k.find(v.to + 1)
			b.KeyIndexes = append(b.KeyIndexes, uint32(k.offset+from))
			b.KeySpans = append(b.KeySpans, uint32(to-from))
			w.addRow(i)
		}
	}
	return end
}

// openWindows adds an empty (nil) accumulator for each window that contains a waiting value of the key.
func (w *windowAccumulators) openWindows(k *openKey) {
	var previous *newValue
	w.eachWaiting(k, func(v *newValue) {
		if previous != nil && previous.from == v.from && previous.to == v.to {
			return
		}
		previous = v
		for start := v.from; start <= v.to; start = w.following(start) {
			if i, found := k.find(start); !found && start >= k.dropped {
				k.windows = slices.Insert(k.windows, i, windowAccumulator{start: start})
			}
		}
	})
}

// storeValues stores the waiting values of the keys that do not use accumulators. It first asks the program to convert the values
// to their stored encoding.
func (w *windowAccumulators) storeValues() error {
	w.begin(false)
	for i := range w.waiting {
		if v := &w.waiting[i]; w.keys[v.key].storesValues && !v.dropped {
			w.addRow(i)
		}
	}
	w.made = slices.Grow(w.made[:0], len(w.called))[:len(w.called)]
	if err := w.call(); err != nil {
		return err
	}
	var number [window.NumberBytes]byte
	for row, i := range w.called {
		v := &w.waiting[i]
		w.stored.Op.Current = w.keys[v.key].entries
		binary.LittleEndian.PutUint64(number[:], v.number)
		if _, err := w.listed.Accumulate(w.scratch[:0], number[:], Row{Value: w.made[row]}, v.place); err != nil {
			return w.blame(&v.waitingValue, err)
		}
	}
	return nil
}

func (w *windowAccumulators) begin(keyed bool) *Batch {
	b := &w.batch
	if b.States == nil {
		b.States = make([]Column, 1)
	}
	b.Keys.Reset()
	b.States[0].Reset()
	b.Keyed, b.Rows, b.Times, b.KeyIndexes, b.KeySpans, w.called = keyed, b.Rows[:0], b.Times[:0], b.KeyIndexes[:0], b.KeySpans[:0], w.called[:0]
	return b
}

func (w *windowAccumulators) addRow(i int) {
	w.batch.Rows = append(w.batch.Rows, Row{Value: w.waiting[i].value})
	w.batch.Times = append(w.batch.Times, 0)
	w.called = append(w.called, i)
}

// `call` sends the prepared batch to the program, unless the batch has no rows.
func (w *windowAccumulators) call() error {
	if len(w.called) == 0 {
		return nil
	}
	err := w.process(w)
	if thrown, ok := errors.AsType[*chain.Failure](err); ok {
		return w.blame(&w.waiting[w.called[thrown.Row]].waitingValue, err)
	} else if err != nil {
		return w.task.breaks(err)
	}
	return nil
}

// Set implements Effects.
func (w *windowAccumulators) Set(_, key int, value []byte) error {
	w.made[key] = value
	return nil
}

// Emit implements Effects.
func (w *windowAccumulators) Emit(_ uint32, cause int, r Row, _ int64) error {
	w.made[cause] = r.Value
	return nil
}
