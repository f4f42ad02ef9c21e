package relational

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// formerRows lets a result release the rows that were pending when an amendment changed its columns (rule Q112). Each amendment makes
// pending rows wider, with nulls if necessary, so the width of a row says which columns it has.
type formerRows struct {
	// `places` has, for each former width, the position of each present column, or -1.
	places map[int][]int
	width  int
}

func formerRowsOf(r *planv1.Result) formerRows {
	f := formerRows{places: map[int][]int{}}
	for _, former := range r.GetFormer() {
		f.width = max(f.width, len(former.Names))
		for _, c := range r.GetColumns() {
			f.places[f.width] = append(f.places[f.width], slices.Index(former.Names, c.Name))
		}
		f.width++
	}
	return f
}

// widen pads a row that is not wider than all former ones.
func (f formerRows) widen(row value.Row) value.Row {
	if len(row) >= f.width {
		return row
	}
	return slices.Concat(row, make(value.Row, f.width-len(row)))
}

// decode returns a pending row with the present columns.
func (r *result) decode(encoded []byte) (value.Row, error) {
	row, err := r.chain.decode(encoded)
	if len(row) >= r.formerRows.width || err != nil {
		return row, err
	}
	present := make(value.Row, len(r.GetColumns()))
	for i, place := range r.formerRows.places[len(row)] {
		if place >= 0 {
			present[i] = row[place]
		}
	}
	return present, nil
}

// isSuperseded reports whether the key that is being released has a change under later columns. It forgets a change under earlier ones.
func (r *result) isSuperseded(e sortedEntry) (bool, error) {
	if len(r.GetFormer()) == 0 || r.last.count == 0 {
		return false, nil
	}
	last, lastErr := r.chain.decode(r.last.row)
	next, nextErr := r.chain.decode(e.row)
	if len(next) > len(last) {
		r.last = sortedEntry{}
	}
	return len(next) < len(last), cmp.Or(lastErr, nextErr)
}

// reshape has the sink change the columns of a view's table, at the first release after an amendment.
func (r *result) reshape() error {
	if len(r.GetFormer()) == 0 || !r.GetOwned() {
		return nil
	}
	applied := r.gate.token.sibling(amendmentsNumber, r.number)
	count, err := applied.get()
	if err != nil || int(count) >= len(r.Former) {
		return err
	}
	if err := applied.set(int64(len(r.Former))); err != nil || r.empty {
		return err
	}
	record := tuple.Record{Op: tuple.Reshape, Table: r.index}
	for _, former := range r.Former[count:] {
		for _, name := range former.Dropped {
			record.Old = append(record.Old, textField(name))
		}
	}
	return r.gate.output.writeTuple(record)
}
