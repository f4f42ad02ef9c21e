package holdfast

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/builtin"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
)

// builtIn is a call of a built-in operator on values of type T, with results of type OUT.
type builtIn[T, OUT any] struct {
	spec builtin.Spec
	// `fields` holds the functions that extract the sort fields from a value.
	fields []func(T) any
	// `result` builds a result from a value and the fields that the operator emitted with that value.
	result func(value T, fields [][]byte) (OUT, error)

	codec statecodec.Codec[T]
}

// addBuiltIn adds a built-in operator between two functions that encode and decode the operator's records.
func addBuiltIn[K, T, OUT any](s *chain.KeyedStream[K, T], uid string, call *builtIn[T, OUT]) *DataStream[OUT] {
	g := s.Base.Graph
	if codec, err := statecodec.New[T](); err == nil { // Open reports the error
		call.spec.Properties[builtin.TypeProperty] = codec.Name
	}
	records := chain.Transform(s.Base, uid+"-input", "Map", call,
		func(c *builtIn[T, OUT], emit chain.Emitter[rounds.Row], here chain.Place) func(T) error {
			return func(v T) error {
				here.Enter()
				record, err := c.encode(v)
				if err != nil {
					return err
				}
				return emit(rounds.Row{Key: s.By.Encode([]byte{}, v), Value: record})
			}
		})
	records.Node.Ends = true
	keyed := rounds.KeyBy(records.Returns(rounds.Rows{}), s.By.KeyType, s.By.Partitioning)
	keyed.By.OnlyForJoins = s.By.OnlyForJoins
	results, err := builtin.Add(keyed, uid, call.spec)
	if err != nil {
		g.Problem(fmt.Errorf("operator %q: %w", uid, err))
		return &DataStream[OUT]{chain.StreamOf[OUT](g, records.Node)}
	}
	out := chain.Transform(results, uid+"-output", "Map", call,
		func(c *builtIn[T, OUT], emit chain.Emitter[OUT], here chain.Place) func(rounds.Row) error {
			return func(r rounds.Row) error {
				here.Enter()
				result, err := c.decode(r.Value)
				if err != nil {
					return err
				}
				return emit(result)
			}
		})
	out.Node.Ends = true
	if codec, err := statecodec.New[T](); err == nil { // Open reports the error
		results.Node.ValueSchema = codec.Schema
	}
	out.Node = results.Node // settings applied to the stream configure the built-in operator
	return &DataStream[OUT]{out}
}

// Open finds the codec of the values.
func (c *builtIn[T, OUT]) Open(op *chain.Operator) (err error) {
	c.codec, err = state.CodecOf[T](op, "of "+c.spec.Name, 0, nil)
	return err
}

func (c *builtIn[T, OUT]) encode(v T) (builtin.Record, error) {
	value, err := c.codec.Encode(nil, v)
	if err != nil {
		return nil, fmt.Errorf("encode a value for %s: %w", c.spec.Name, err)
	}
	record := builtin.NewRecord(value)
	for _, of := range c.fields {
		field, err := builtin.FieldOf(of(v))
		if err != nil {
			return nil, err
		}
		record = record.With(field)
	}
	return record, nil
}

func (c *builtIn[T, OUT]) decode(record builtin.Record) (result OUT, err error) {
	encoded, fields, err := record.Split()
	if err != nil {
		return result, err
	}
	value, err := c.codec.Decode(encoded)
	if err != nil {
		return result, fmt.Errorf("decode a result of %s: %w", c.spec.Name, err)
	}
	return c.result(value, fields)
}
