package holdfast

import (
	"bytes"
	"cmp"
	"fmt"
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
	// formerRowOp returns ChangeUpdate or ChangeDelete if the change replaces a row of its stream's only table, and otherwise "".
	formerRowOp() ChangeOp
	// become turns an update into an insert or a delete.
	become(op ChangeOp)
}

func (c *Change[T]) formerRowOp() ChangeOp {
	if c.Op != ChangeUpdate && c.Op != ChangeDelete || bytes.Contains(c.Key, []byte(`"_table":`)) {
		return ""
	}
	return c.Op
}

func (c *Change[T]) become(op ChangeOp) {
	c.Op = op
	if op == ChangeDelete {
		c.Before, c.After = cmp.Or(c.Before, c.After), nil
	} else {
		c.Before = nil
	}
}

// filteringRows is like `filtering` for a type of changes.
func filteringRows[T any](fn FilterFunction[T], out chain.Emitter[T], here chain.Place) func(T) error {
	var held T
	change, _ := any(&held).(rowChange) // Filter has checked the type
	return func(v T) error {
		here.Enter()
		held = v
		op := change.formerRowOp()
		if op == ChangeDelete {
			return out(v)
		}
		keep, err := fn.Filter(v)
		if err == nil && keep {
			return out(v)
		}
		if err != nil || op != ChangeUpdate {
			return err
		}
		change.become(ChangeCreate)
		if belongs, err := fn.Filter(held); err != nil || belongs {
			return err
		}
		held = v
		change.become(ChangeDelete)
		return out(held)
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
