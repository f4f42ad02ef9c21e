package rounds

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// lateRows is the ID of the side output to which the windows of a plan emit late rows.
const lateRows = "1"

// Window adds a window operator. tooLate is nil unless how.Late is set.
func (g *Graph) Window(step Step, in *chain.KeyedStream[string, Row], assigner window.Assigner, how Window) (results, tooLate *chain.Stream[Row]) {
	w := &window.Stream[string, Row]{Keyed: in, Plan: window.Plan{Assigner: assigner, Lateness: how.Lateness, Early: how.Early}}
	if how.Late {
		w.Plan.Late = new(lateRows)
	}
	switch kind, typ := how.Aggregate, how.Type; {
	case how.Fold != nil:
		results = window.Add(w, step.UID, how.Kind, false, func() (window.Contents[Row, []byte], window.Finisher[string, []byte, Row], any) {
			f := &remoteFold{fn: how.Fold, typ: how.AccumulatorType}
			return f, windowRow(func(dst, list []byte) []byte { return append(dst, list...) }), f
		})
	case how.Accumulators != nil:
		results = window.Add(w, step.UID, how.Kind, false, func() (window.Contents[Row, windowContent], window.Finisher[string, windowContent, Row], any) {
			contents := &windowAccumulators{how: how.Accumulators, typ: typ}
			return contents, emitContent, contents
		})
	case kind == List:
		results = rowWindows(w, step.UID, how.Kind, typ, func() window.Contents[Row, []Row] { return &window.Listed[Row]{} }, appendRows)
	case kind == Count:
		results = aggregateRows(w, step.UID, "count", "", aggregate.Count[Row]())
	case typ == "int64":
		results = aggregateNumbers(w, step.UID, kind, typ, func(bits uint64) int64 { return int64(bits) })
	default:
		results = aggregateNumbers(w, step.UID, kind, typ, math.Float64frombits)
	}
	if how.Late {
		tooLate = chain.GetSideOutput[Row](results, lateRows).Returns(Rows{})
	}
	return g.Settle(step, results), tooLate
}

func appendRows(dst []byte, rows []Row) []byte {
	for _, r := range rows {
		dst = statevalue.AppendElement(dst, r.Value)
	}
	return dst
}

// rowWindows adds windows whose results are rows. The function `encode` produces the values of those rows.
func rowWindows[V any](w *window.Stream[string, Row], uid, kind, typ string, kept func() window.Contents[Row, V], encode func([]byte, V) []byte) *chain.Stream[Row] {
	return window.Add(w, uid, kind, false, func() (window.Contents[Row, V], window.Finisher[string, V, Row], any) {
		return typedRows[V]{Contents: kept(), typ: typ}, windowRow(encode), nil
	})
}

// windowRow emits the result of a window as a row.
func windowRow[V any](encode func([]byte, V) []byte) window.Finisher[string, V, Row] {
	return func(key string, of window.Pane, value V, out *chain.Collector[Row]) error {
		out.Collect(resultRow(key, of, encode(keyRoom(key), value)))
		return nil
	}
}

// emitContent emits the result of a window with Accumulators.
func emitContent(key string, of window.Pane, c windowContent, out *chain.Collector[Row]) error {
	r := resultRow(key, of, appendRows(keyRoom(key), c.values))
	r.More.Accumulator = c.accumulator
	out.Collect(r)
	return nil
}

// keyRoom returns the bytes of a key, with spare capacity for a number at the end.
func keyRoom(key string) []byte { return append(make([]byte, 0, len(key)+window.NumberBytes), key...) }

// resultRow builds the row of a result. `both` holds the key, followed by the value.
func resultRow(key string, of window.Pane, both []byte) Row {
	more := &More{Has: HasWindow, Start: of.Start, End: of.End}
	if r := of.Revision; r != nil {
		more.Has, more.Right = more.Has|HasRevision, []byte{}
		for _, w := range r.Replaces {
			more.Right = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(more.Right, uint64(w.Start)), uint64(w.End))
		}
	}
	return Row{Key: both[:len(key)], Value: both[len(key):], More: more}
}

// typedRows stores the contents of windows whose values have a declared type.
type typedRows[V any] struct {
	window.Contents[Row, V]
	typ string
	// `nullable` is set if null values are skipped.
	nullable bool
}

func (t typedRows[V]) Open(op *chain.Operator) (string, error) {
	op.Values = rowValues{op, map[string]string{window.ElementsState: t.typ}}
	return t.Contents.Open(op)
}

func (t typedRows[V]) Accumulate(dst, old []byte, r Row, place int64) ([]byte, error) {
	if err := t.check(r); err != nil {
		return dst, err
	}
	return t.Contents.Accumulate(dst, old, r, place)
}

func (t typedRows[V]) SetAside(r Row) ([]byte, error) {
	if err := t.check(r); err != nil {
		return nil, err
	}
	return t.Contents.SetAside(r)
}

func (t typedRows[V]) check(r Row) error {
	if r.Value == nil && t.nullable {
		return nil
	}
	return checkNumber(t.typ, r)
}

// checkNumber returns an error if the type is numeric and the row's value is not a valid number.
func checkNumber(typ string, r Row) error {
	if len(r.Value) != window.NumberBytes && (typ == "int64" || typ == "float64") {
		return fmt.Errorf("a value of type %s must have %d bytes, got %d", typ, window.NumberBytes, len(r.Value))
	}
	return nil
}
