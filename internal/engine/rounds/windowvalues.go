package rounds

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// rowValues knows the types of the rows that a window or a join keeps. It implements chain.OpaqueValues.
type rowValues struct {
	op *chain.Operator
	// `types` maps the name of each state to the type of its values.
	types map[string]string
}

// Codec returns a codec that stores only a row's value. A decoded row gets the current key.
func (v rowValues) Codec(name string) any {
	if name == provisional.InputsState {
		return nil
	}
	var copies rowCopies
	return statecodec.Codec[Row]{
		Name:   v.types[name],
		Encode: func(dst []byte, r Row) ([]byte, error) { return append(dst, r.Value...), nil },
		Decode: func(b []byte) (Row, error) { return copies.of(v.op.Key, b), nil },
	}
}

// blockBytes is the size of the blocks that hold the bytes of copied rows.
const blockBytes = 32 << 10

// rowCopies copies rows into shared blocks.
type rowCopies struct{ block []byte }

// of returns a row with copies of a key and a value, which are never null.
func (c *rowCopies) of(key, value []byte) Row {
	size := len(key) + len(value)
	if c.block == nil || size > cap(c.block) {
		c.block = make([]byte, 0, max(size, blockBytes))
	}
	both := append(append(c.block, key...), value...)
	c.block = both[size:]
	return Row{Key: both[:len(key):len(key)], Value: both[len(key):size:size]}
}

// Copier returns a function that keeps what a state would keep of a row: its key and its value.
func (rowValues) Copier() any {
	var copies rowCopies
	return func(r *Row) { *r = copies.of(r.Key, r.Value) }
}

func (v rowValues) InLetter(name string, kept any) any {
	typ := v.types[name]
	switch kept := kept.(type) {
	case Row:
		return chain.TypedValue(typ, kept.Value)
	case *Row:
		if kept != nil {
			return chain.TypedValue(typ, kept.Value)
		}
	case windowContent:
		values := v.InLetter(name, kept.values)
		if kept.accumulator == nil {
			return values
		}
		return map[string]any{"accumulator": chain.TypedValue(v.types[accumulatorsState], kept.accumulator), "rest": values}
	case []Row:
		values := make([]any, len(kept))
		for i, r := range kept {
			values[i] = chain.TypedValue(typ, r.Value)
		}
		return values
	}
	return kept
}

// typedValues decodes a list of encoded values for a dead letter.
func typedValues(typ string, list []byte) (values []any) {
	for len(list) > 0 {
		e, rest, err := statevalue.NextElement(list, false)
		if err != nil {
			break
		}
		values, list = append(values, chain.TypedValue(typ, e.Value)), rest
	}
	return values
}
