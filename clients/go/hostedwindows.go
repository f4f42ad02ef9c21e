package holdfast

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// lateRows is the side output of the windows of a plan.
var lateRows = OutputTag[hosted.Row]{ID: "1"}

// Window adds windows. Where they have a late output it also returns that.
func (h *hostedEnvironment) Window(step hosted.Step, in *KeyedStream[string, hosted.Row], windows WindowAssigner, how hosted.Window) (results, tooLate *DataStream[hosted.Row]) {
	w := Window(in, windows).AllowedLateness(how.Lateness).EarlyResults(how.Early)
	if how.Late {
		w = w.SideOutputLateData(lateRows)
	}
	switch aggregate, typ := how.Aggregate, how.Type; {
	case how.Fold != nil:
		results = windowed(w, step.UID, how.Kind, false, func() (contents[hosted.Row, []byte], finisher[string, []byte, hosted.Row], any) {
			f := &foldedByProgram{fn: how.Fold, typ: how.AccumulatorType}
			return f, windowRow(func(dst, list []byte) []byte { return append(dst, list...) }), f
		})
	case aggregate == hosted.List:
		results = rowWindows(w, step.UID, how.Kind, typ, func() contents[hosted.Row, []hosted.Row] { return &listed[hosted.Row]{} }, appendRows)
	case aggregate == hosted.Count:
		results = aggregateRows(w, step.UID, "", Count[hosted.Row]())
	case typ == "int64":
		results = aggregateNumbers(w, step.UID, aggregate, typ, func(r hosted.Row) int64 { return int64(binary.LittleEndian.Uint64(r.Value)) })
	default:
		results = aggregateNumbers(w, step.UID, aggregate, typ, func(r hosted.Row) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(r.Value)) })
	}
	if how.Late {
		tooLate = GetSideOutput(results, lateRows).Returns(hosted.Rows{})
	}
	return h.settle(step, results), tooLate
}

func aggregateNumbers[N int64 | float64](w *WindowedStream[string, hosted.Row], uid string, aggregate hosted.Aggregate, typ string, number func(hosted.Row) N) *DataStream[hosted.Row] {
	switch aggregate {
	case hosted.Sum:
		return aggregateRows(w, uid, typ, SumOf(number))
	case hosted.Min:
		return aggregateRows(w, uid, typ, MinOf(number))
	case hosted.Max:
		return aggregateRows(w, uid, typ, MaxOf(number))
	}
	return aggregateRows(w, uid, typ, AverageOf(number))
}

func aggregateRows[ACC any, N int64 | float64](w *WindowedStream[string, hosted.Row], uid, typ string, fn AggregateFunction[hosted.Row, ACC, N]) *DataStream[hosted.Row] {
	return rowWindows(w, uid, aggregateKind(fn, ""), typ, func() contents[hosted.Row, N] { return &aggregated[hosted.Row, ACC, N]{fn: fn} }, statecodec.KeyEncoder[N]())
}

func appendRows(dst []byte, rows []hosted.Row) []byte {
	for _, r := range rows {
		dst = statevalue.AppendElement(dst, r.Value)
	}
	return dst
}

// rowWindows adds windows whose results are rows, with a value that encode makes.
func rowWindows[V any](w *WindowedStream[string, hosted.Row], uid, aggregate, typ string, kept func() contents[hosted.Row, V], encode func([]byte, V) []byte) *DataStream[hosted.Row] {
	return windowed(w, uid, aggregate, false, func() (contents[hosted.Row, V], finisher[string, V, hosted.Row], any) {
		return typedRows[V]{kept(), typ}, windowRow(encode), nil
	})
}

// windowRow emits the result of a window as a row.
func windowRow[V any](encode func([]byte, V) []byte) finisher[string, V, hosted.Row] {
	return func(key string, window TimeWindow, value V, out Collector[hosted.Row]) error {
		both := encode(append(make([]byte, 0, len(key)+numberBytes), key...), value)
		more := &hosted.More{Has: hosted.HasWindow, Start: window.Start, End: window.End}
		if r := RevisionOf(out); r != nil {
			more.Has, more.Right = more.Has|hosted.HasRevision, []byte{}
			for _, w := range r.Replaces {
				more.Right = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(more.Right, uint64(w.Start)), uint64(w.End))
			}
		}
		out.Collect(hosted.Row{Key: both[:len(key)], Value: both[len(key):], More: more})
		return nil
	}
}

// typedRows are the contents of windows whose values have a type.
type typedRows[V any] struct {
	contents[hosted.Row, V]
	typ string
}

func (t typedRows[V]) open(ctx RuntimeContext) (string, error) {
	ctx.operator().rowTypes = map[string]string{elementsState: t.typ}
	return t.contents.open(ctx)
}

func (t typedRows[V]) add(dst, old []byte, r hosted.Row, place int64) ([]byte, error) {
	if err := checkNumber(t.typ, r); err != nil {
		return dst, err
	}
	return t.contents.add(dst, old, r, place)
}

// checkNumber refuses a value that is to be a number and is none.
func checkNumber(typ string, r hosted.Row) error {
	if len(r.Value) != numberBytes && (typ == "int64" || typ == "float64") {
		return fmt.Errorf("a value of the type %s has %d bytes, and this one has %d", typ, numberBytes, len(r.Value))
	}
	return nil
}

// Join adds a join. windows and interval count for the kinds that have one.
func (h *hostedEnvironment) Join(step hosted.Step, left, right *KeyedStream[string, hosted.Row], j hosted.Join, windows WindowAssigner, interval Interval) *DataStream[hosted.Row] {
	type row = hosted.Row
	pair := JoinFunction[row, row, row]{left: j.LeftOuter, join: func(l row, r *row) (row, error) {
		more := &hosted.More{Has: hosted.HasRight}
		if r != nil {
			more.Right = append([]byte{}, r.Value...)
		}
		return row{Key: l.Key, Value: l.Value, More: more}, nil
	}}
	fn := &rowJoin{join: j}
	switch j.Kind {
	case hosted.WindowJoin:
		fn.pairs = newWindowJoin(left, right, step.UID, windows, pair)
	case hosted.IntervalJoin:
		if err := interval.check(); err != nil {
			h.env.problem(fmt.Errorf("the join %q: %w", step.UID, err))
		}
		fn.pairs = &intervalJoin[string, row, row, row]{join: pair, lower: interval.Lower.Milliseconds(), upper: interval.Upper.Milliseconds()}
	case hosted.TableJoin:
		fn.table = &tableJoin[string, row, row, row]{join: pair}
	default:
		fn.table = &tableJoinAsOf[string, row, row, row]{join: pair}
	}
	return h.settle(step, joining[string, row, row, row](left, right, step.UID, false, fn))
}

// leftOfRows is what all joins of rows do alike.
type leftOfRows interface {
	RichFunction
	TimerFunction[string, hosted.Row]
	takeLeft(r hosted.Row, out *collector[hosted.Row]) error
}

// rowJoin is a join of rows whose values have types. One of pairs and table is set.
type rowJoin struct {
	leftOfRows
	join  hosted.Join
	pairs joiner[hosted.Row, hosted.Row, hosted.Row]
	table joiner[hosted.Row, TableRow[string, hosted.Row], hosted.Row]
}

func (j *rowJoin) definition() *holdfastv1.OperatorDefinition {
	if j.pairs != nil {
		return j.pairs.definition()
	}
	d := j.table.definition()
	if j.join.Kind == hosted.TableJoinAsOf {
		d.WrappedStates = []string{"rows of the simple mode"} // they are stored in base64, which programs in Go and Python do not read
	}
	return d
}

// Open implements RichFunction.
func (j *rowJoin) Open(ctx RuntimeContext) error {
	ctx.operator().rowTypes = map[string]string{leftState: j.join.LeftType, rightState: j.join.RightType}
	if j.pairs != nil {
		j.pairs = instance(j.pairs)
		j.leftOfRows = j.pairs.(leftOfRows)
	} else {
		j.table = instance(j.table)
		j.leftOfRows = j.table.(leftOfRows)
	}
	return j.leftOfRows.Open(ctx)
}

func (j *rowJoin) takeLeft(r hosted.Row, out *collector[hosted.Row]) error {
	if err := checkNumber(j.join.LeftType, r); err != nil {
		return err
	}
	return j.leftOfRows.takeLeft(r, out)
}

func (j *rowJoin) takeRight(r hosted.Row, out *collector[hosted.Row]) error {
	if j.table != nil && r.Value == nil {
		return j.table.takeRight(TableRow[string, hosted.Row]{}, out)
	}
	if err := checkNumber(j.join.RightType, r); err != nil {
		return err
	}
	if j.table != nil {
		return j.table.takeRight(TableRow[string, hosted.Row]{Value: &hosted.Row{Value: r.Value}}, out)
	}
	return j.pairs.takeRight(r, out)
}
