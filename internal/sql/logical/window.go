package logical

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Rankings has the window functions that a top can compute.
var Rankings = map[planv1.WindowFunction]planv1.Ranking{
	planv1.WindowFunction_WINDOW_FUNCTION_ROW_NUMBER: planv1.Ranking_RANKING_ROW_NUMBER,
	planv1.WindowFunction_WINDOW_FUNCTION_RANK:       planv1.Ranking_RANKING_RANK,
	planv1.WindowFunction_WINDOW_FUNCTION_DENSE_RANK: planv1.Ranking_RANKING_DENSE_RANK,
}

// WindowName returns the name of a window function in SQL.
func WindowName(c *planv1.WindowCall) string {
	return cmp.Or(expr.AggregateName(c.Aggregate), strings.ToLower(strings.TrimPrefix(c.Function.String(), "WINDOW_FUNCTION_")))
}

// Partitioned is a Top or a Window: it sorts each partition of its input, and emits the input's columns before its own.
type Partitioned interface {
	Op
	// Keys returns the columns of the partition.
	Keys() []int
	// Reads returns all columns that the operation reads.
	Reads() []int
	// Renumbered returns a copy that reads column f(i) instead of column i, and is also partitioned by some further keys.
	Renumbered(f func(int) int, further ...*planv1.SortKey) Partitioned
}

// Keys implements [Partitioned].
func (t Top) Keys() []int { return SortColumns(t.Partition) }

// Reads implements [Partitioned].
func (t Top) Reads() []int { return SortColumns(t.Partition, t.Order) }

// Renumbered implements [Partitioned].
func (t Top) Renumbered(f func(int) int, further ...*planv1.SortKey) Partitioned {
	t.Top = proto.CloneOf(t.Top)
	t.Partition = append(renumberKeys(t.Partition, f), further...)
	t.Order = renumberKeys(t.Order, f)
	return t
}

// Keys implements [Partitioned].
func (w Window) Keys() []int { return SortColumns(w.Partition) }

// Reads implements [Partitioned].
func (w Window) Reads() []int { return Used(w.operands()...) }

func (w Window) operands() []*planv1.Expr {
	return append(keyColumns(w.Partition, w.Order), slices.Concat(Map(w.Calls, (*planv1.WindowCall).GetArguments)...)...)
}

// Renumbered implements [Partitioned].
func (w Window) Renumbered(f func(int) int, further ...*planv1.SortKey) Partitioned {
	w.Partition = append(renumberKeys(w.Partition, f), further...)
	w.Order = renumberKeys(w.Order, f)
	w.Calls = Map(w.Calls, proto.CloneOf)
	for _, c := range w.Calls {
		c.Arguments = Renumber(c.Arguments, f)
	}
	return w
}

func renumberKeys(keys []*planv1.SortKey, f func(int) int) []*planv1.SortKey {
	keys = Map(keys, proto.CloneOf)
	for _, key := range keys {
		key.Column = uint32(f(int(key.Column)))
	}
	return keys
}

// SortColumns returns the column of each key.
func SortColumns(keys ...[]*planv1.SortKey) []int {
	return Map(slices.Concat(keys...), func(k *planv1.SortKey) int { return int(k.Column) })
}

func keyColumns(keys ...[]*planv1.SortKey) []*planv1.Expr {
	return Map(slices.Concat(keys...), func(k *planv1.SortKey) *planv1.Expr { return expr.Column(int(k.Column), k.Type) })
}
