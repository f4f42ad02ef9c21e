package holdfast

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// letter is the value of the dead letter of something that is no record: it has all that is needed to do the work again.
type letter map[string]any

// unit runs the code for one result of a window or one pair of a join, which fails without the record or timer that caused it.
// describe says what it was. It returns false if the unit was set aside.
func (op *operatorContext) unit(code func() error, describe func() (unit, where string, l letter)) (done bool, _ error) {
	t := op.task
	if t.guard == nil || t.hosted != nil && !t.hosted.isolated {
		return true, code()
	}
	record, here, at := t.record, t.at, t.outputAt
	if t.firing != nil {
		record = -1
	}
	once := func() (*slot.RecordError, error) { return t.guard.call(record, code) }
	if h := t.hosted; h != nil {
		// What waits after this operator belongs to the unit around this one.
		if err := h.drainAfter(op.node.order); err != nil {
			return false, err
		}
		once = func() (*slot.RecordError, error) { return h.tryUnit(op.node.order, record, code) }
	}
	key, timestamp := op.key, t.timestamp()
	failed, err := t.guard.unit(func() (*slot.RecordError, error) {
		t.at, t.outputAt = here, at
		failed, err := once()
		if failed != nil {
			unit, where, l := describe()
			_ = op.nameUnit(failed, unit, where, key, timestamp, l) // it returns its argument
		}
		return failed, err
	}, nil)
	if err == nil {
		t.at, t.outputAt = here, at
	}
	return failed == nil, err
}

// nameUnit says in a failure which unit of a key has failed, and gives it its dead letter.
func (op *operatorContext) nameUnit(e *slot.RecordError, unit, where string, key []byte, timestamp int64, l letter) *slot.RecordError {
	shown := op.shownKey(key)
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
	value, _ := json.Marshal(l) // each field has been tried
	e.Unit, e.Where = unit, fmt.Sprintf("%s for the key %s", where, slot.ShownValue(op.shownKey(key)))
	e.Record = Record{Key: text, Value: value, TimestampMillis: timestamp}
	return e
}

// shownKey decodes a key of the operator.
func (op *operatorContext) shownKey(key []byte) any {
	for _, in := range op.node.inputs {
		if in.keyType != "" {
			return keyValue(in.keyType, key)
		}
	}
	return key
}

// inLetter returns what a dead letter has of values that the operator keeps in a state. Those of the simple mode are bytes of a declared type.
func (op *operatorContext) inLetter(state string, v any) any {
	typ := op.rowTypes[state]
	switch v := v.(type) {
	case hosted.Row:
		return typedValue(typ, v.Value)
	case *hosted.Row:
		if v != nil {
			return typedValue(typ, v.Value)
		}
	case []hosted.Row:
		values := make([]any, len(v))
		for i, r := range v {
			values[i] = typedValue(typ, r.Value)
		}
		return values
	}
	return v
}

// typedValues decodes a list of encoded values for a dead letter.
func typedValues(typ string, list []byte) (values []any) {
	for len(list) > 0 {
		e, rest, err := statevalue.NextElement(list, false)
		if err != nil {
			break
		}
		values, list = append(values, typedValue(typ, e.Value)), rest
	}
	return values
}

// typedValue decodes a value for a dead letter, as far as its type is known here.
func typedValue(typ string, b []byte) any {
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

// textOrBytes returns bytes as text if they are UTF-8, else as an object with their base64.
func textOrBytes(b []byte) any {
	if utf8.Valid(b) {
		return string(b)
	}
	return map[string][]byte{"base64": b}
}
