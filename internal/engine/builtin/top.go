package builtin

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// maxRanks is the largest n that the top operator accepts. Each record added to a window reads and rewrites the window's n best
// records.
const maxRanks = 10_000

// addTop adds a window that emits its n best records. Each input record has one sort field for each direction in the "order"
// property. Each result has these fields, all decimal numbers: rank, window start, window end and revision (0 or 1).
func addTop(in *Input, uid string, spec Spec) (*Output, error) {
	n, err := spec.number("n", "the number of ranks", maxRanks)
	if err != nil {
		return nil, err
	}
	order := spec.Properties["order"]
	var descending []bool
	for direction := range strings.SplitSeq(order, ",") {
		if direction != "asc" && direction != "desc" {
			return nil, fmt.Errorf("the order needs at least one field, with the direction asc or desc for each, got %.40q", order)
		}
		descending = append(descending, direction == "desc")
	}
	begin := func() (window.Contents[rounds.Row, [][]byte], window.Finisher[string, [][]byte, rounds.Row], any) {
		return &ranking{n: int(n), descending: descending}, emitRanks, nil
	}
	windows := &window.Stream[string, rounds.Row]{Keyed: in, Plan: *spec.Windows}
	return window.Add(windows, uid, spec.computes(strconv.FormatInt(n, 10), order), false, begin), nil
}

// emitRanks emits the ranking of a window. All rows of the ranking share one stamp, so a new ranking replaces the earlier ranking
// as a whole.
func emitRanks(_ string, w window.Pane, best [][]byte, out *chain.Collector[rounds.Row]) error {
	var revision int64
	if w.Revision != nil {
		revision = 1
	}
	for i, value := range best {
		result := NewRecord(value)
		for _, field := range []int64{int64(i + 1), w.Start, w.End, revision} {
			result = result.With(strconv.AppendInt(nil, field, 10))
		}
		out.Collect(rounds.Row{Value: result})
	}
	return nil
}

// ranking implements window.Contents. An accumulator is a list of at most n records, the best one first. A result holds the values
// of those records.
type ranking struct {
	n          int
	descending []bool
	// The following buffers are reused.
	best, added, left, right [][]byte
	encoded                  []byte
}

// Open implements window.Contents.
func (r *ranking) Open(*chain.Operator) (string, error) { return "bytes", nil }

// Accumulate implements window.Contents.
func (r *ranking) Accumulate(dst, old []byte, row rounds.Row, _ int64) ([]byte, error) {
	if err := r.check(row.Value); err != nil {
		return dst, err
	}
	var err error
	if r.best, err = elements(r.best[:0], old); err != nil {
		return dst, err
	}
	if err := r.insert(row.Value); err != nil {
		return dst, err
	}
	return r.appendBest(dst), nil
}

// Merge implements window.Contents.
func (r *ranking) Merge(dst []byte, parts []window.Part) ([]byte, error) {
	if err := r.rank(parts, nil); err != nil {
		return dst, err
	}
	return r.appendBest(dst), nil
}

// SetAside implements window.Contents.
func (r *ranking) SetAside(row rounds.Row) ([]byte, error) {
	return bytes.Clone(row.Value), r.check(row.Value)
}

// Include implements window.Contents.
func (r *ranking) Include(dst, old []byte, in provisional.Input) ([]byte, error) {
	return r.Accumulate(dst, old, rounds.Row{Value: in.Data}, in.Time)
}

// Result implements window.Contents.
func (r *ranking) Result(parts []window.Part, inputs []provisional.Input, _, _ int64) ([][]byte, error) {
	if err := r.rank(parts, inputs); err != nil {
		return nil, err
	}
	values := make([][]byte, len(r.best))
	for i, record := range r.best {
		value, _, err := Record(record).Split()
		if err != nil {
			return nil, err
		}
		values[i] = bytes.Clone(value)
	}
	return values, nil
}

// Drop implements window.Contents.
func (r *ranking) Drop(int64, int64) error { return nil }

// check refuses a record whose sort fields cannot be compared.
func (r *ranking) check(record []byte) (err error) {
	r.left, err = elements(r.left[:0], record)
	if err != nil || len(r.left) == 0 {
		return errRecord
	}
	fields := r.left[1:]
	if len(fields) != len(r.descending) {
		return fmt.Errorf("a record must have %d sort fields, got %d", len(r.descending), len(fields))
	}
	for i, field := range fields {
		if err := checkField(field); err != nil {
			return fieldError(i, err)
		}
	}
	return nil
}

func fieldError(index int, err error) error {
	return fmt.Errorf("top cannot sort by field %d of its order: %w", index+1, err)
}

// `rank` sets `best` to the best records among the given accumulators and provisional inputs.
func (r *ranking) rank(parts []window.Part, inputs []provisional.Input) (err error) {
	r.best, r.added = r.best[:0], r.added[:0]
	for _, p := range parts {
		if r.added, err = elements(r.added, p.Acc); err != nil {
			return err
		}
	}
	for _, in := range inputs {
		r.added = append(r.added, in.Data)
	}
	for _, record := range r.added {
		if err := r.insert(record); err != nil {
			return err
		}
	}
	return nil
}

// insert puts a record at its rank in `best`, unless n records are better.
func (r *ranking) insert(record []byte) (err error) {
	at, _ := slices.BinarySearchFunc(r.best, record, func(a, b []byte) int {
		order, failed := r.compare(a, b)
		err = cmp.Or(err, failed)
		return order
	})
	if err == nil && at < r.n {
		r.best = slices.Insert(r.best[:min(len(r.best), r.n-1)], at, record)
	}
	return err
}

// compare orders two records by their sort fields. The records' encoded values break ties, so that a ranking does not depend on
// arrival order.
func (r *ranking) compare(a, b []byte) (order int, err error) {
	if r.left, err = elements(r.left[:0], a); err != nil {
		return 0, err
	}
	if r.right, err = elements(r.right[:0], b); err != nil {
		return 0, err
	}
	if min(len(r.left), len(r.right)) <= len(r.descending) {
		return 0, errRecord
	}
	for i, descending := range r.descending {
		order, err := compareFields(r.left[i+1], r.right[i+1], descending)
		if err != nil {
			return 0, fieldError(i, err)
		}
		if order != 0 {
			return order, nil
		}
	}
	return bytes.Compare(r.left[0], r.right[0]), nil
}

// appendBest encodes `best` as an accumulator and appends it to dst. The records may point into the spare capacity of dst.
func (r *ranking) appendBest(dst []byte) []byte {
	r.encoded = r.encoded[:0]
	for _, record := range r.best {
		r.encoded = statevalue.AppendElement(r.encoded, record)
	}
	return append(dst, r.encoded...)
}
