package expr

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// keptRowBytes estimates the memory of a kept row, besides its values and its keys.
const keptRowBytes = 96

// groups returns the rows of a source by their keys, without the arguments. Groups and rows are in the order of their arrival.
func (r *subqueryRun) groups(in rowSource, keys []*planv1.SortKey) (all [][]value.Row, err error) {
	places := map[string]int{}
	var key []byte
	err = in(r, func(row value.Row) error {
		own := make(value.Row, len(row)-len(r.args))
		for i := range own {
			own[i] = row[len(r.args)+i].Clone()
		}
		key = key[:0]
		for _, k := range keys {
			key = value.AppendKey(key, k.Type, own[k.Column])
		}
		place, ok := places[string(key)]
		if !ok {
			place = len(all)
			places[string(key)] = place
			all = append(all, nil)
		}
		all[place] = append(all[place], own)
		return r.keep(keptRowBytes + workingCopies*own.Size())
	})
	return all, err
}

func withAggregate(in rowSource, spec *planv1.Aggregate) rowSource {
	var keys []*planv1.SortKey
	for i, t := range spec.Keys {
		keys = append(keys, &planv1.SortKey{Column: uint32(i), Type: t})
	}
	return func(r *subqueryRun, emit func(value.Row) error) error {
		groups, err := r.groups(in, keys)
		if len(keys) == 0 && len(groups) == 0 {
			groups = append(groups, nil)
		}
		for ; len(groups) > 0 && err == nil; groups = groups[1:] {
			row := slices.Clone(r.args)
			for i := range keys {
				row = append(row, groups[0][0][i])
			}
			for _, c := range spec.Calls {
				v, err := r.aggregate(c, groups[0])
				if err != nil {
					return err
				}
				row = append(row, v)
			}
			err = r.pass(emit, row)
		}
		return err
	}
}

func (r *subqueryRun) aggregate(c *planv1.AggregateCall, rows []value.Row) (value.Value, error) {
	if c.Column == nil {
		return value.Int(int64(len(rows))), nil
	}
	rows = slices.DeleteFunc(slices.Clone(rows), func(row value.Row) bool { return row[*c.Column].IsNull() })
	switch isMax, isExtreme := Extreme(c); {
	case len(rows) == 0 && !Counts(c):
		return null, nil
	case isExtreme:
		err := sortRows(rows, []*planv1.SortKey{{Column: *c.Column, Type: c.ArgumentType, Descending: isMax}})
		return rows[0][*c.Column], err
	case !Collects(c):
		return accumulateRows(c, rows)
	}
	elements := make([]Copies, len(rows))
	for i, row := range rows {
		elements[i] = Copies{Element: row[*c.Column].Text(), Count: 1}
	}
	if err := r.keep(CollectBytes(c, elements)); err != nil {
		return null, err
	}
	return Collect(c, elements)
}

func accumulateRows(c *planv1.AggregateCall, rows []value.Row) (value.Value, error) {
	create, err := Accumulators(c)
	if err != nil {
		return null, err
	}
	accumulator := create()
	seen := map[string]bool{}
	for _, row := range rows {
		if c.Distinct {
			key := string(value.AppendKey(nil, c.ArgumentType, row[*c.Column]))
			if seen[key] {
				continue
			}
			seen[key] = true
		}
		accumulator.Add(row[*c.Column], 1)
	}
	return accumulator.Result()
}

// withTop computes a top that counts rows, and emits no rank.
func withTop(in rowSource, top *planv1.Top) rowSource {
	return func(r *subqueryRun, emit func(value.Row) error) error {
		partitions, err := r.groups(in, top.Partition)
		for ; len(partitions) > 0 && err == nil; partitions = partitions[1:] {
			rows := partitions[0]
			err = sortRows(rows, top.Order)
			for n := top.Offset; err == nil && n < uint64(len(rows)) && (top.Limit == nil || n < *top.Limit); n++ {
				err = r.pass(emit, slices.Concat(r.args, rows[n]))
			}
		}
		return err
	}
}

// sortRows sorts in place. Tied rows keep their order.
func sortRows(rows []value.Row, order []*planv1.SortKey) (err error) {
	all := make([]unpacked, len(rows))
	for i, row := range rows {
		all[i].parts = row
		for _, k := range order {
			if all[i].sortKey, err = value.AppendSortKey(all[i].sortKey, k, row[k.Column]); err != nil {
				return err
			}
		}
	}
	slices.SortStableFunc(all, func(a, b unpacked) int { return bytes.Compare(a.sortKey, b.sortKey) })
	for i, e := range all {
		rows[i] = e.parts
	}
	return nil
}
