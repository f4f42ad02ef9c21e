package values

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// simpleRows appears in the list of wrapped states if the rows of a versioned table are base64-encoded.
	simpleRows = "rows of the simple mode"
	// tableRead is the text that describes what a join with a table's newest row is waiting for.
	tableRead = "the table to be read to its end"
)

// holdsValues reports whether a state of a window or a join stores individual values.
func holdsValues(d *holdfastv1.StateDescriptor) bool {
	return d.GetKind() == holdfastv1.StateKind_STATE_KIND_MAP && !d.GetOnlyIfRestored() &&
		slices.Contains([]string{window.ElementsState, window.LeftState, window.RightState, window.UnmatchedLeftState, window.UnmatchedRightState}, d.GetName())
}

// keptValues decodes the values that a join or a window keeps for a key.
func (d *Decoder) keptValues(raw []byte) (rows Rows, _ error) {
	for rest := raw; len(rest) > 0; {
		e, next, err := statevalue.NextEntry(rest, false)
		if err != nil {
			return nil, misfit("map", raw)
		}
		row, err := d.keptValue(e)
		if err != nil {
			return nil, fmt.Errorf("value %d: %w", len(rows)+1, err)
		}
		rows, rest = append(rows, row), next
	}
	return rows, nil
}

func (d *Decoder) keptValue(e statevalue.Entry) (Map, error) {
	defined, name := d.Operator.Definition, d.Value.Name
	v, err := decodeVersioned(d.Value, e.Value)
	if err == nil && slices.Contains(defined.WrappedStates, name) {
		v, err = unwrap(e.Value)
	}
	if err != nil || defined.Kind == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN && name == window.RightState {
		return Map{{"row", v}}, err
	}
	if len(e.Key) != 2*window.NumberBytes {
		return nil, misfit("time and number", e.Key)
	}
	switch at := Time(binary.BigEndian.Uint64(e.Key) ^ 1<<63); {
	case defined.Kind == holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF && name == window.RightState:
		v, err = d.tableVersion(e.Value)
		return Map{{"valid_from", at}, {"row", v}}, err
	case defined.Windows.GetCount() > 0:
		return Map{{"number", int64(at) + 1}, {"value", v}}, nil
	case name == window.UnmatchedLeftState, name == window.UnmatchedRightState:
		return Map{{"time", at}, {"waits_for", d.awaited(at)}}, nil
	default:
		return Map{{"time", at}, {"value", v}, {"waits_for", d.awaited(at)}}, nil
	}
}

// `awaited` describes what a value with a timestamp is waiting for.
func (d *Decoder) awaited(at Time) Remark {
	switch defined := d.Operator.Definition; defined.Kind {
	case holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN:
		return tableRead
	case holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF:
		return Remark("the watermark to reach " + at.String())
	case holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN:
		lower, upper := Time(defined.LowerMs), Time(defined.UpperMs)
		if d.Value.Name == window.RightState || d.Value.Name == window.UnmatchedRightState {
			return Remark(fmt.Sprintf("left values from %s to %s", at-upper, at-lower))
		}
		return Remark(fmt.Sprintf("right values from %s to %s", at+lower, at+upper))
	}
	return "the end of its window"
}

// unwrap returns the only element of a JSON array, or null if the array is empty.
func unwrap(raw []byte) (json.RawMessage, error) {
	var list []json.RawMessage
	if json.Unmarshal(raw, &list) != nil || len(list) > 1 {
		return nil, misfit("list of one value", raw)
	}
	return append(list, json.RawMessage("null"))[0], nil
}

// tableVersion decodes one version of a table's row, which is null if the key was deleted.
func (d *Decoder) tableVersion(raw []byte) (any, error) {
	row, err := unwrap(raw)
	if err != nil || string(row) == "null" || !slices.Contains(d.Operator.Definition.WrappedStates, simpleRows) {
		return row, err
	}
	var simple struct{ Value []byte } // the job's specification does not include the value's type
	switch {
	case json.Unmarshal(row, &simple) != nil:
		return nil, misfit("row", row)
	case json.Valid(simple.Value):
		return json.RawMessage(simple.Value), nil
	case Printable(string(simple.Value)):
		return string(simple.Value), nil
	}
	return hexOf(simple.Value), nil
}
