package holdfast

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/builtin"
)

// Distinct drops a value if another value with the same key occurred less than ttl earlier in event time:
//
//	unique := holdfast.Distinct(holdfast.KeyBy(events, Event.ID), "unique", 24*time.Hour)
//
// Even a dropped value restarts the ttl of its key. Values that are not dropped are emitted when the watermark reaches their
// timestamps, so the earliest value wins, whatever the order of arrival. Values are stored as state: [ValueStateDescriptor] lists
// the types that T may be.
func Distinct[K Key, T any](s *KeyedStream[K, T], uid string, ttl time.Duration) *DataStream[T] {
	return addBuiltIn(s.keyed, uid, &builtIn[T, T]{
		spec:   builtin.Spec{Name: "distinct", Properties: map[string]string{"ttl-ms": strconv.FormatInt(ttl.Milliseconds(), 10)}},
		result: func(value T, _ [][]byte) (T, error) { return value, nil },
	})
}

// SortOrder specifies a field by which [Top] sorts values, and the sort direction. A field may be a number, a string, a time.Time
// or a bool, a pointer to one of these, or a null type of database/sql. Nulls come last in either direction.
type SortOrder[T any] struct {
	direction string
	field     func(T) any
}

// Descending sorts values by the given field, largest first.
func Descending[T, F any](field func(T) F) SortOrder[T] {
	return SortOrder[T]{"desc", func(v T) any { return field(v) }}
}

// Ascending sorts values by the given field, smallest first.
func Ascending[T, F any](field func(T) F) SortOrder[T] {
	return SortOrder[T]{"asc", func(v T) any { return field(v) }}
}

// Ranked is a value with its rank in a window.
type Ranked[T any] struct {
	// Rank counts from 1.
	Rank   int        `json:"rank"`
	Window TimeWindow `json:"window"`
	Value  T          `json:"value"`
	// Revision is set if the ranking replaces an earlier ranking of the same window.
	Revision bool `json:"revision,omitempty"`
}

// Top emits the first n values of each window, sorted by one or more fields, like ROW_NUMBER() <= n in SQL:
//
//	best := holdfast.Top(holdfast.WindowAll(totals, hours), "best", 3, holdfast.Descending(Total.Sold), holdfast.Ascending(Total.Product))
//
// Values that are equal in all fields are sorted by their encoding. A window stores only n values: [ValueStateDescriptor] lists the types
// that T may be. If a ranking changes, all its earlier rows are withdrawn.
func Top[K Key, T any](w *WindowedStream[K, T], uid string, n int, order ...SortOrder[T]) *DataStream[Ranked[T]] {
	call := &builtIn[T, Ranked[T]]{result: ranked[T]}
	var directions []string
	for _, o := range order {
		directions = append(directions, o.direction)
		call.fields = append(call.fields, o.field)
	}
	properties := map[string]string{"n": strconv.Itoa(n), "order": strings.Join(directions, ",")}
	call.spec = builtin.Spec{Name: "top", Properties: properties, Windows: &w.windows.Plan}
	out := addBuiltIn(w.windows.Keyed, uid, call)
	if w.windows.All {
		out.stream.SetParallelism(1)
	}
	return out
}

func ranked[T any](value T, fields [][]byte) (Ranked[T], error) {
	var numbers [4]int64
	for i := range numbers {
		var err error
		if numbers[i], err = strconv.ParseInt(string(fields[i]), 10, 64); err != nil {
			return Ranked[T]{}, fmt.Errorf("decode a result of the top operator: %w", err)
		}
	}
	return Ranked[T]{Rank: int(numbers[0]), Window: TimeWindow{Start: numbers[1], End: numbers[2]}, Value: value, Revision: numbers[3] == 1}, nil
}
