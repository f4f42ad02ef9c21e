package values

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// placeBytes is the size of a key that encodes an index into an operator list state.
const placeBytes = 8

// Decoder decodes the entries of one state for display. It is not safe for concurrent use.
type Decoder struct {
	// Operator is the operator that owns the state, or nil. Its definition tells how to interpret the states of a window or a join.
	Operator *holdfastv1.Operator
	// Value describes the state's values. For an operator state, it describes one element.
	Value *holdfastv1.StateDescriptor
	// OperatorState is nil for keyed state.
	OperatorState *holdfastv1.OperatorStateDescriptor
	// KeyType is the type of the keys in the job, or "" if that is unknown. KeysAs is a type that the user has chosen instead.
	KeyType, KeysAs string

	layout *window.Layout
}

// Decoders returns a decoder for each state of the operators. `seen` holds the observed key types of operators for which the
// program declared none.
func Decoders(operators []*holdfastv1.Operator, seen []*holdfastv1.KeyType) (all []Decoder) {
	for _, o := range operators {
		for _, d := range o.GetStates() {
			all = append(all, Decoder{Operator: o, Value: d, KeyType: KeyTypeOf(o, seen)})
		}
		for _, d := range o.GetOperatorStates() {
			all = append(all, Decoder{Operator: o, Value: coordinator.ElementDescriptor(d), OperatorState: d, KeyType: d.GetMapKeyType()})
		}
	}
	return all
}

// Find returns the decoder of the named state. If there is none, it returns a Decoder in which only the names are set.
func Find(all []Decoder, uid, name string) Decoder {
	for _, d := range all {
		if d.Operator.GetUid() == uid && d.Value.GetName() == name {
			return d
		}
	}
	return Decoder{Operator: &holdfastv1.Operator{Uid: uid}, Value: &holdfastv1.StateDescriptor{Name: name}}
}

// KeyTypeOf returns the declared type of an operator's keys. It falls back to the observed type in `seen`, and then to "".
func KeyTypeOf(o *holdfastv1.Operator, seen []*holdfastv1.KeyType) string {
	typ := coordinator.DeclaredKeyType(o)
	for _, k := range seen {
		if k.GetOperatorUid() == o.GetUid() {
			typ = cmp.Or(typ, k.GetType())
		}
	}
	return typ
}

// HasTimers reports whether the entries are timers.
func (d *Decoder) HasTimers() bool {
	return d.Value.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS
}

// Auxiliary reports whether the state holds timers, records that wait for timers, or the packs of a join. Such a state is shown only
// when requested by name.
func (d *Decoder) Auxiliary() bool {
	name := d.Value.GetName()
	return d.HasTimers() || name == coordinator.WaitingForTimers || name == coordinator.HeldValues && d.Operator.GetDefinition() != nil
}

// HasPlaces reports whether the keys are indexes into the subtasks' lists.
func (d *Decoder) HasPlaces() bool {
	return d.OperatorState != nil && d.OperatorState.GetMode() != holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST
}

// Entry is a decoded entry. The command line and the REST API output the entry's JSON encoding.
type Entry struct {
	// Subtask is set for an operator state. Place is also set if that state is a list.
	Subtask *uint32 `json:"subtask,omitempty"`
	Place   *uint64 `json:"place,omitempty"`
	Key     any     `json:"key,omitempty"`
	// KeyHex holds the raw key if the key cannot be decoded or is not printable text. Scripts written for earlier releases also
	// read numeric keys from this field.
	KeyHex Hex `json:"key_hex,omitempty"`
	// Value holds a result of [DecodeState], or a [Rows]. It holds a [Hex] if the value cannot be decoded.
	Value any `json:"value,omitempty"`
	// Updated is set if the state has a TTL.
	Updated Updated `json:"updated,omitempty"`
	Found   *bool   `json:"found,omitempty"`
	// KeyProblem and ValueProblem say why the key or the value is shown as bytes.
	KeyProblem   string `json:"key_problem,omitempty"`
	ValueProblem string `json:"value_problem,omitempty"`
	// Timer replaces the value in a state of timers.
	*Timer
}

// Entry decodes an entry, or only its key if keysOnly is set. Whatever cannot be decoded is returned as bytes, with the reason.
func (d *Decoder) Entry(e *holdfastv1.StateEntry, keysOnly bool) (out Entry) {
	switch timer, isTimer := keyedstate.SplitTimer(e.GetKey()); {
	case isTimer && d.HasTimers():
		out = d.Key(timer.Key)
		out.Timer = d.timer(timer)
	case d.HasPlaces() && len(e.GetKey()) == placeBytes:
		out.Place = new(binary.BigEndian.Uint64(e.GetKey()))
	default:
		out = d.Key(e.GetKey())
	}
	if d.OperatorState != nil && e.GetFound() {
		out.Subtask = new(e.GetKeyGroup())
	}
	if keysOnly {
		return out
	}
	out.Found = new(e.GetFound())
	if !e.GetFound() || out.Timer != nil {
		return out
	}
	var err error
	if out.Value, out.Updated, err = d.Decode(e.GetValue()); err != nil {
		out.Value, out.Updated, out.ValueProblem = hexOf(e.GetValue()), nil, err.Error()
	} else if typ, _ := d.contentType(); strings.HasPrefix(typ, protoPrefix) {
		out.ValueProblem = "only the program has the schema of the Protobuf message " + Text(strings.TrimPrefix(typ, protoPrefix))
	}
	return out
}

// Decode decodes a stored value. For the states of windows and joins, the result is a [Rows].
func (d *Decoder) Decode(raw []byte) (any, Updated, error) {
	if d.Operator.GetDefinition() == nil {
		return DecodeState(d.Value, raw)
	}
	var rows Rows
	var err error
	switch _, form := d.contentType(); {
	case form != plainValues:
		rows, err = d.windows(raw)
	case holdsValues(d.Value):
		rows, err = d.keptValues(raw)
	case d.Value.GetName() == formerWindows && d.Value.GetType() == Bytes:
		err = errors.New("an earlier release of the Python client wrote these windows in a format that cannot be shown")
	default:
		return DecodeState(d.Value, raw)
	}
	return rows, nil, err
}

// Key returns an entry with only a key. Bytes are shown as text if they are printable, because some clients declare text as bytes.
func (d *Decoder) Key(raw []byte) Entry {
	typ := cmp.Or(d.KeysAs, d.KeyType)
	if d.KeysAs == "" && (typ == "" || typ == Bytes) && Printable(string(raw)) {
		typ = String
	}
	if typ == "" {
		return Entry{KeyHex: hexOf(raw), KeyProblem: "the program declares no key type, and no checkpoint has recorded one"}
	}
	key, err := Decode(typ, raw)
	if err != nil {
		return Entry{KeyHex: hexOf(raw), KeyProblem: err.Error()}
	}
	if digits, isBytes := key.(Hex); isBytes && d.KeysAs == "" {
		return Entry{KeyHex: digits}
	}
	if text, isText := key.(string); isText && !Printable(text) || d.KeysAs == "" && !Printable(string(raw)) {
		return Entry{Key: key, KeyHex: hexOf(raw)}
	}
	return Entry{Key: key}
}

// TypedAs returns the key type that EncodeKey assumes when it parses a key.
func (d *Decoder) TypedAs() string {
	if d.KeyType == Int64 || d.KeyType == Float64 || d.KeyType == Bool {
		return cmp.Or(d.KeysAs, d.KeyType)
	}
	return cmp.Or(d.KeysAs, String)
}

// EncodeKey encodes a key that a user has typed.
func (d *Decoder) EncodeKey(text string) ([]byte, error) {
	if !d.HasPlaces() {
		return Encode(d.TypedAs(), text)
	}
	place, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%q is not a position in a list, which must be a whole number from 0 up", text)
	}
	return binary.BigEndian.AppendUint64(nil, place), nil
}
