package holdfast

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/rows"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// AsEvents declares that each value is an event of its own, and does not update or delete a row. After it, a [Filter] only drops
// values, and windows, joins and [Reduce] accept changes.
func AsEvents[T any](s *DataStream[T], uid string) *DataStream[T] {
	events := Map(s, uid, MapOf(func(v T) (T, error) { return v, nil })).stream
	events.Node.Events = true
	events.Out().Serializer = s.stream.Out().Serializer
	return ofKind(holdfastv1.FunctionKind_FUNCTION_KIND_EVENTS, events)
}

// rowChange is a pointer to a [Change] of any row type.
type rowChange interface {
	// rowFilter takes the FilterFunction of the change's type, and returns a func(Change) (Change, bool, error) that says what to emit.
	rowFilter(fn any, isApplied bool) any
}

func (*Change[T]) rowFilter(fn any, isApplied bool) any {
	matches, _ := fn.(FilterFunction[Change[T]])
	return rowFilter[T]{matches, isApplied}.filter
}

// rowFilter applies the rules of docs/reference/postgres.md. Unlike the other clients, it cannot see whether a function looks into a row.
// So it compares the answers for several rows, and fails if they leave open what to emit.
type rowFilter[T any] struct {
	fn FilterFunction[Change[T]]
	// isApplied is set if a consumer takes the changes as such.
	isApplied bool
}

var errRowsOrEvents = errors.New("the filter cannot tell whether its function selects rows or events; for rows, remove the function's test for " +
	"deletes and for a nil After, because deletes then pass by themselves; for events, first call AsEvents")

// An answer is what a filter's function says about a change that was made up.
type answer int

const (
	rejects answer = iota
	accepts
	fails
)

func (f rowFilter[T]) filter(c Change[T]) (_ Change[T], keep bool, err error) {
	switch {
	case c.Op != ChangeUpdate && c.Op != ChangeDelete || bytes.Contains(c.Key, []byte(`"_table":`)):
		keep, err = f.fn.Filter(c)
	case c.Op == ChangeDelete:
		keep, err = f.passesDelete(c)
	default:
		if keep, err = f.fn.Filter(c); !keep && err == nil {
			keep, err = f.deletesRow(c)
			c = c.deleted()
		}
	}
	return c, keep, err
}

func (c Change[T]) deleted() Change[T] {
	c.Op, c.Before, c.After = ChangeDelete, cmp.Or(c.Before, c.After), nil
	return c
}

func (f rowFilter[T]) passesDelete(c Change[T]) (bool, error) {
	if f.ask(c) != rejects {
		return true, nil
	}
	if !f.isApplied || f.readsRows(c) {
		return f.isApplied, nil
	}
	ofInsert := f.askWith(c, ChangeCreate, new(T))
	differs := func(op ChangeOp) bool { return f.askWith(c, op, new(T)) != ofInsert }
	switch {
	case slices.ContainsFunc([]ChangeOp{ChangeUpdate, ChangeDelete, ChangeRead}, differs):
		return false, nil
	case ofInsert == accepts: // `After != nil`, perhaps with a condition that the samples meet
		return false, errRowsOrEvents
	}
	return true, nil
}

// deletesRow reports whether an update that the function has rejected becomes a delete.
func (f rowFilter[T]) deletesRow(c Change[T]) (bool, error) {
	if f.askWith(c, ChangeCreate, c.After) == accepts || f.askWith(c, ChangeRead, c.After) == accepts {
		return false, nil // the function has rejected the event, and not its row
	}
	switch ofDelete := f.ask(c.deleted()); {
	case ofDelete == rejects:
		return f.isApplied && f.askWith(c, ChangeUpdate, nil) == f.askWith(c, ChangeCreate, nil), nil
	case ofDelete == accepts && !f.readsRows(c): // `After == nil`, perhaps with an alternative that the samples do not meet
		return false, errRowsOrEvents
	}
	return true, nil
}

// readsRows reports whether the function is known to look into the new row of both an insert and an update.
func (f rowFilter[T]) readsRows(c Change[T]) bool {
	reads := func(op ChangeOp) bool {
		ofZero := f.askWith(c, op, new(T))
		return ofZero == fails || f.askWith(c, op, nil) == fails || f.askWith(c, op, fullRow[T]()) != ofZero ||
			c.After != nil && f.askWith(c, op, c.After) != ofZero
	}
	return reads(ChangeCreate) && reads(ChangeUpdate)
}

func (f rowFilter[T]) askWith(like Change[T], op ChangeOp, row *T) answer {
	return f.ask(Change[T]{Op: op, Key: like.Key, After: row, Time: like.Time})
}

func (f rowFilter[T]) ask(c Change[T]) (a answer) {
	defer func() {
		if recover() != nil {
			a = fails
		}
	}()
	switch keep, err := f.fn.Filter(c); {
	case err != nil:
		return fails
	case keep:
		return accepts
	}
	return rejects
}

// fullRow returns a row whose booleans, numbers and strings are far from their zero values.
func fullRow[T any]() *T {
	row := new(T)
	fill(reflect.ValueOf(row).Elem())
	return row
}

func fill(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case !v.CanSet():
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("~")
	case v.CanInt():
		v.SetInt(1 << (v.Type().Bits() - 2))
	case v.CanUint():
		v.SetUint(1 << (v.Type().Bits() - 2))
	case v.CanFloat():
		v.SetFloat(1e30)
	}
}

// filteringRows is like `filtering` for the result of rowChange.rowFilter.
func filteringRows[T any](filter func(T) (T, bool, error), out chain.Emitter[T], here chain.Place) func(T) error {
	return func(v T) error {
		here.Enter()
		v, keep, err := filter(v)
		if err != nil || !keep {
			return err
		}
		return out(v)
	}
}

// checkingKeys returns a serializer that fails an update which may have moved its row to another key of the sink, without saying from which.
func checkingKeys[T any](sinkKey []string, serialize Serializer[T]) Serializer[T] {
	if sinkKey == nil {
		return serialize
	}
	return func(v T, r *sink.Record) error {
		if err := serialize(v, r); err != nil || !bytes.HasPrefix(r.Value, []byte(`{"op":"u","key":{`)) {
			return err
		}
		if column := unloggedColumn(r.Value, sinkKey); column != "" {
			return fmt.Errorf("the update has no former value for the column %s of the sink's key, so it could leave the old row behind; "+
				"use the source table's key, or give that table REPLICA IDENTITY FULL and start from scratch", column)
		}
		return nil
	}
}

// unloggedColumn returns a column of the sink's key whose former value an update lacks, or "". If the row does not have the update's own
// key, the program has converted that key.
func unloggedColumn(update []byte, sinkKey []string) string {
	field := func(name string) rows.Value { v, _ := rows.Field(update, name); return v } // the sink rejects a malformed change
	key := field("key")
	i := slices.IndexFunc(sinkKey, func(column string) bool { return !hasColumn(key, column) })
	if i < 0 || !field("before").IsNull() {
		return ""
	}
	for s, after := rows.Fields(key), field("after"); s.Next(); {
		if !hasColumn(after, string(s.Name)) {
			return ""
		}
	}
	return sinkKey[i]
}

func hasColumn(row rows.Value, column string) bool {
	for s := rows.Fields(row); s.Next(); {
		if string(s.Name) == column || rows.Fold(string(s.Name)) == rows.Fold(column) {
			return true
		}
	}
	return false
}
