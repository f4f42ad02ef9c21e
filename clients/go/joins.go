package holdfast

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// JoinFunction makes a value of two that belong together: [InnerJoin] or [LeftJoin].
type JoinFunction[L, R, OUT any] struct{ pair window.Pairing[L, R, OUT] }

// InnerJoin is called for each pair.
func InnerJoin[L, R, OUT any](join func(left L, right R) (OUT, error)) JoinFunction[L, R, OUT] {
	var f JoinFunction[L, R, OUT]
	if join != nil {
		f.pair.Join = func(left L, right *R) (OUT, error) { return join(left, *right) }
	}
	return f
}

// LeftJoin is called for each pair, and with nil for a left value for which no right one can come any more.
func LeftJoin[L, R, OUT any](join func(left L, right *R) (OUT, error)) JoinFunction[L, R, OUT] {
	return JoinFunction[L, R, OUT]{window.Pairing[L, R, OUT]{Join: join, LeftOuter: true}}
}

// WindowJoin joins the values of a key that are in the same window: every left one with every right one. The cluster keeps them
// until the window closes.
func WindowJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, windows WindowAssigner, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	fn := window.NewWindowJoin(left.keyed, right.keyed, uid, windows.assigner, join.pair)
	return &DataStream[OUT]{window.AddJoin(left.keyed, right.keyed, uid, join.pair.Join == nil, fn)}
}

// Interval is by how much the time of a right value may differ from that of the left one, both bounds included: with an Upper of 15
// minutes a payment belongs to its order if it comes up to 15 minutes later.
type Interval struct{ Lower, Upper time.Duration }

// IntervalJoin joins the values of a key whose times are near to each other, as soon as both are there. Each is kept for as long as
// another one may come that belongs to it.
func IntervalJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], right *KeyedStream[K, R], uid string, interval Interval, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	fn := window.NewIntervalJoin[K](left.keyed.Base.Graph, uid, interval.Lower, interval.Upper, join.pair)
	return &DataStream[OUT]{window.AddJoin(left.keyed, right.keyed, uid, join.pair.Join == nil, fn)}
}

// TableRow is a row of a table, which is a stream: the newest one of a key counts. Without a Value it deletes the key.
type TableRow[K Key, R any] struct {
	Key   K
	Value *R
}

// TableJoin joins each value with the newest row of its key, which is kept. Whenever the job starts or restarts, values wait until the table
// has been read to the end that it has then. A Kafka source of the table starts at the earliest offsets unless it says otherwise.
func TableJoin[K Key, L, R, OUT any](left *KeyedStream[K, L], table *DataStream[TableRow[K, R]], uid string, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	return joinTable(left, table, uid, false, join)
}

// TableJoinAsOf joins each value with the row that its key had at the time of the value, once the watermark says that no older row can
// come. Rows are kept as long as a value may need them, and the newest one of each key.
func TableJoinAsOf[K Key, L, R, OUT any](left *KeyedStream[K, L], table *DataStream[TableRow[K, R]], uid string, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	return joinTable(left, table, uid, true, join)
}

func joinTable[K Key, L, R, OUT any](left *KeyedStream[K, L], table *DataStream[TableRow[K, R]], uid string, asOf bool, join JoinFunction[L, R, OUT]) *DataStream[OUT] {
	rows := KeyBy(table, func(r TableRow[K, R]) K { return r.Key })
	fn := window.NewTableJoin[K](asOf, func(r TableRow[K, R]) *R { return r.Value }, join.pair)
	return &DataStream[OUT]{window.AddJoin(left.keyed, rows.keyed, uid, join.pair.Join == nil, fn)}
}
