package rounds

import (
	"encoding/binary"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
)

type number interface{ int64 | float64 }

func bitsOf[N number](n N) uint64 {
	if f, isFloat := any(n).(float64); isFloat {
		return math.Float64bits(f)
	}
	return uint64(n)
}

// aggregateNumbers adds windows with a built-in aggregate of numbers. As in SQL, the aggregate skips nulls, and is null if all
// values are null.
func aggregateNumbers[N number](w *window.Stream[string, Row], uid string, kind Aggregate, typ string, fromBits func(uint64) N) *chain.Stream[Row] {
	value := func(r Row) N { return fromBits(binary.LittleEndian.Uint64(r.Value)) }
	var fn aggregate.Function[Row, N, N]
	switch kind {
	case Sum:
		fn = aggregate.SumOf(value)
	case Min:
		fn = aggregate.MinOf(value)
	case Max:
		fn = aggregate.MaxOf(value)
	default:
		return aggregateRows[aggregate.Mean, float64](w, uid, "average", typ, nullableMean{aggregate.AverageOf[aggregate.Mean](value)})
	}
	return aggregateRows[N, N](w, uid, aggregate.Kind(fn, ""), typ, nullableNumber[N]{fn, fromBits(aggregate.NullBits)})
}

func aggregateRows[ACC any, N number](w *window.Stream[string, Row], uid, kind, typ string, fn aggregate.Function[Row, ACC, N]) *chain.Stream[Row] {
	return window.Add(w, uid, kind, false, func() (window.Contents[Row, N], window.Finisher[string, N, Row], any) {
		return typedRows[N]{Contents: &window.Aggregated[Row, ACC, N]{Fn: fn}, typ: typ, nullable: true}, emitNumber[N], nil
	})
}

func emitNumber[N number](key string, of window.Pane, n N, out *chain.Collector[Row]) error {
	r := resultRow(key, of, binary.LittleEndian.AppendUint64(keyRoom(key), bitsOf(n)))
	if bitsOf(n) == aggregate.NullBits {
		r.Value = nil
	}
	out.Collect(r)
	return nil
}

// nullableNumber is a sum, a minimum or a maximum whose accumulator is null until the first number is added.
type nullableNumber[N number] struct {
	aggregate.Function[Row, N, N]
	null N
}

func (f nullableNumber[N]) CreateAccumulator() N { return f.null }

func (f nullableNumber[N]) Add(r Row, acc N) N {
	if r.Value == nil {
		return acc
	}
	if bitsOf(acc) == aggregate.NullBits {
		acc = f.Function.CreateAccumulator()
	}
	return f.Function.Add(r, acc)
}

func (f nullableNumber[N]) Merge(a, b N) N {
	switch {
	case bitsOf(a) == aggregate.NullBits:
		return b
	case bitsOf(b) == aggregate.NullBits:
		return a
	}
	return f.Function.Merge(a, b)
}

// nullableMean is an average that is null until the first number is added.
type nullableMean struct {
	aggregate.Function[Row, aggregate.Mean, float64]
}

func (f nullableMean) Add(r Row, acc aggregate.Mean) aggregate.Mean {
	if r.Value == nil {
		return acc
	}
	return f.Function.Add(r, acc)
}

func (f nullableMean) GetResult(acc aggregate.Mean) float64 {
	if acc.Count == 0 {
		return math.Float64frombits(aggregate.NullBits)
	}
	return f.Function.GetResult(acc)
}
