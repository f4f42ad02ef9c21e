package holdfast

import (
	"bytes"
	"cmp"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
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
