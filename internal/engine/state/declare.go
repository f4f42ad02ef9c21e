package state

import (
	"cmp"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/stateschema"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Spec describes a state of any kind whose values are of type T, as the program declares it.
type Spec[T any] struct {
	Name       string
	Version    uint32
	Migrations []statecodec.Migration[T]
	// TTL is for keyed state only.
	TTL TTL
}

// `declaration` holds the settings that are common to all kinds of state.
type declaration struct {
	name         string
	kind         holdfastv1.StateKind
	typ, keyType string
	schema       string
	version      uint32
	migrates     []*holdfastv1.MigratedType
	ttl          TTL
	// op is the operation that changes the state without reading its value, or 0 if there is none.
	op statevalue.Op
}

func (d *declaration) descriptor() *holdfastv1.StateDescriptor {
	return &holdfastv1.StateDescriptor{
		Name: d.name, Kind: d.kind, Type: d.typ, MapKeyType: d.keyType, TypeVersion: d.version, Migrates: d.migrates, Ttl: d.ttl.proto(),
		Schema: d.schema,
	}
}

// `rules` returns the state's rules for the working copy, or nil for plain values.
func (d *declaration) rules() *workingcopy.Rules {
	r := &workingcopy.Rules{
		State:         statevalue.State{Kind: valueKind(d.kind), Type: d.valueType(), TTLMs: d.ttl.Duration.Milliseconds()},
		ReturnExpired: d.ttl.ReturnExpired,
		RefreshOnRead: d.ttl.RefreshOnRead,
		Op:            d.op,
		Blind:         d.op != 0,
	}
	if r.State.Kind == statevalue.Value && r.State.TTLMs == 0 && !r.Blind {
		return nil
	}
	return r
}

func valueKind(k holdfastv1.StateKind) statevalue.Kind {
	switch k {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		return statevalue.List
	case holdfastv1.StateKind_STATE_KIND_MAP:
		return statevalue.Map
	}
	return statevalue.Value
}

// valueType returns the value type that nodes see. The type is opaque to the nodes if each value is prefixed with a version.
func (d *declaration) valueType() statevalue.Type {
	switch {
	case len(d.migrates) > 0:
	case d.typ == "int64":
		return statevalue.Int64
	case d.typ == "float64":
		return statevalue.Float64
	}
	return statevalue.Other
}

// CodecOf returns the codec for a state with one value for each key. The codec fails to encode a value that would not come back equal.
func CodecOf[T any](op *chain.Operator, name string, version uint32, migrations []statecodec.Migration[T]) (statecodec.Codec[T], error) {
	return codecOf(op, Spec[T]{Name: name, Version: version, Migrations: migrations}, true)
}

// elementCodec is like CodecOf for the elements of a list or map, which are seldom read right after they are written.
func elementCodec[T any](op *chain.Operator, d Spec[T]) (statecodec.Codec[T], error) {
	return codecOf(op, d, false)
}

func codecOf[T any](op *chain.Operator, d Spec[T], rereads bool) (statecodec.Codec[T], error) {
	if op.Values != nil {
		if rows, ok := op.Values.Codec(d.Name).(statecodec.Codec[T]); ok {
			return rows, nil
		}
	}
	c, err := statecodec.Versioned(d.Version, d.Migrations)
	if op.BuiltIn && len(d.Migrations) == 0 {
		c, err = statecodec.Whole[T]()
	}
	if err == nil {
		err = statecodec.CheckFields(c)
	}
	return statecodec.Cached(c, rereads), err
}

// `declare` adds a keyed state to an operator, and returns the state's index within the operator.
func declare(op *chain.Operator, d declaration) (int, error) {
	if err := d.ttl.check(); err != nil {
		return 0, err
	}
	return op.Declare(d.descriptor(), d.rules())
}

// Describe returns the descriptor and the codec of a keyed state without declaring the state. For a map, keyType is the type of the
// map's keys.
func Describe[T any](s Spec[T], kind holdfastv1.StateKind, keyType string) (*holdfastv1.StateDescriptor, statecodec.Codec[T], error) {
	c, err := statecodec.Versioned(s.Version, s.Migrations)
	d := declaration{name: s.Name, kind: kind, typ: c.Name, schema: c.Schema, keyType: keyType, version: s.Version, migrates: c.Migrates, ttl: s.TTL}
	if kind == holdfastv1.StateKind_STATE_KIND_MAP {
		d.schema = stateschema.OfMap("", c.Schema)
	}
	return d.descriptor(), c, cmp.Or(err, s.TTL.check())
}
