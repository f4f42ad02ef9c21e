package chain

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// Letter is the value of the dead letter for a timer, a window's result or a join's pair. It contains everything needed to redo the
// work.
type Letter map[string]any

// HasUnits reports whether a unit can fail on its own. If not, a caller may run the unit's code directly, and save the allocations
// for RunUnit.
func (op *Operator) HasUnits() bool {
	t := op.Task
	return t.Guard != nil && (t.Scheduler == nil || t.Scheduler.IsolatesUnits())
}

// RunUnit runs `code` for one result of a window or one pair of a join, so that this unit can fail without failing the record or
// timer that caused the unit. The function `describe` is called after a failure. The result `done` is false if the unit was set
// aside.
func (op *Operator) RunUnit(code func() error, describe func() (unit, where string, l Letter)) (done bool, _ error) {
	t := op.Task
	if !op.HasUnits() {
		return true, code()
	}
	record, here, envelope := t.Record, t.At, t.envelope
	if t.Firing != nil {
		record = -1
	}
	once := func() (*slot.RecordError, error) { return t.Guard.call(record, code) }
	if t.Scheduler != nil {
		var err error
		if once, err = t.Scheduler.PrepareUnit(op, record, code); err != nil {
			return false, err
		}
	}
	key, timestamp := op.Key, t.Timestamp()
	failed, err := t.Guard.Unit(func() (*slot.RecordError, error) {
		t.At, t.envelope = here, envelope
		failed, err := once()
		if failed != nil {
			unit, where, l := describe()
			_ = op.nameUnit(failed, unit, where, key, timestamp, l) // it returns its argument
		}
		return failed, err
	}, nil)
	if err == nil {
		t.At, t.envelope = here, envelope
	}
	return failed == nil, err
}

// nameUnit annotates the failure e with the key, a description of the failed unit, and the unit's dead letter.
func (op *Operator) nameUnit(e *slot.RecordError, unit, where string, key []byte, timestamp int64, l Letter) *slot.RecordError {
	shown := op.ShownKey(key)
	text := fmt.Append(nil, shown)
	if raw, isBytes := shown.([]byte); isBytes {
		text, shown = append([]byte{}, raw...), textOrBytes(raw)
	}
	l["key"] = shown
	for name, v := range l {
		if _, err := json.Marshal(v); err != nil {
			l[name] = fmt.Sprintf("%+v", v)
		}
	}
	value, _ := json.Marshal(l) // each field is known to be encodable
	e.Unit, e.Where = unit, fmt.Sprintf("%s for the key %s", where, slot.ShownValue(op.ShownKey(key)))
	e.Record = source.Record{Key: text, Value: value, TimestampMillis: timestamp}
	return e
}

// ShownKey decodes a key of the operator.
func (op *Operator) ShownKey(key []byte) any {
	for _, in := range op.Node.Inputs {
		if in.KeyType != "" {
			return keyValue(in.KeyType, key)
		}
	}
	return key
}

// InLetter returns a value from one of the operator's states in the form that a dead letter shows.
func (op *Operator) InLetter(state string, v any) any {
	if op.Values != nil {
		return op.Values.InLetter(state, v)
	}
	return v
}

// TypedValue decodes a value of a declared type for a dead letter. Values of unknown types become text or base64.
func TypedValue(typ string, b []byte) any {
	if b == nil {
		return nil
	}
	if typ == "json" && json.Valid(b) {
		return json.RawMessage(b)
	}
	if v := keyValue(typ, b); typ == "int64" || typ == "float64" || typ == "bool" {
		return v
	}
	return textOrBytes(b)
}

// textOrBytes returns b as text if b is valid UTF-8. Otherwise it returns an object that holds b in base64.
func textOrBytes(b []byte) any {
	if utf8.Valid(b) {
		return string(b)
	}
	return map[string][]byte{"base64": b}
}
