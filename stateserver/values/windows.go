package values

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/aggregate"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A `form` is the way in which a state stores accumulators. The state's name identifies the form (docs/internals/protocol.md, 16.2).
type form int

const (
	plainValues  form = iota // the state has no accumulators
	parts                    // windows-TYPE
	listsInParts             // windows-list-TYPE: a simple-mode session has one accumulator for each session that it absorbed
	wholeWindows             // window-accumulators-KIND-TYPE
)

const (
	// `named` is the type of a JSON object with an accumulator for each NAME:KIND.
	named         = "named"
	formerWindows = "windows"
)

// contentType returns the type of the state's accumulators, or else of the state's values.
func (d *Decoder) contentType() (string, form) {
	if d.Operator.GetDefinition().GetWindows() == nil || d.Value.GetType() != Bytes {
		return d.Value.GetType(), plainValues
	}
	name := strings.Replace(d.Value.GetName(), "-proto-", "-"+protoPrefix, 1)
	if rest, ok := strings.CutPrefix(name, "window-accumulators-"); ok {
		_, typ, _ := strings.Cut(rest, "-")
		return typ, wholeWindows
	}
	if typ, ok := strings.CutPrefix(name, "windows-list-"); ok {
		return typ, listsInParts
	}
	if typ, ok := strings.CutPrefix(name, "windows-"); ok {
		return typ, parts
	}
	return Bytes, plainValues
}

// `windows` decodes the open windows of a key.
func (d *Decoder) windows(raw []byte) (Rows, error) {
	typ, f := d.contentType()
	stored, err := d.split(typ, f, raw)
	if err != nil {
		return nil, err
	}
	rows := make(Rows, len(stored))
	for i, s := range stored {
		aggregates, err := d.aggregates(typ, f, s.Accumulator)
		if err != nil {
			return nil, fmt.Errorf("the accumulator of window %d: %w", i+1, err)
		}
		rows[i] = append(d.bounds(f, s.Window), MapEntry{"aggregates", aggregates})
	}
	return rows, nil
}

// `split` splits a value into its accumulators.
func (d *Decoder) split(typ string, f form, raw []byte) (stored []window.Stored, err error) {
	if d.layout == nil {
		if d.layout, err = window.LayoutOf(d.Operator.Definition.Windows); err != nil {
			return nil, err
		}
	}
	switch f {
	case parts:
		return d.layout.Parts(typ, raw)
	case listsInParts:
		return d.layout.Parts(Bytes, raw)
	}
	for rest := raw[min(1, len(raw)):]; len(rest) > 0; { // after a flag byte, each accumulator has its start and its length
		e, next, err := statevalue.NextElement(rest[min(window.NumberBytes, len(rest)):], false)
		if err != nil {
			return nil, misfit("list of accumulators", raw)
		}
		stored, rest = append(stored, window.Stored{Window: d.layout.From(int64(binary.LittleEndian.Uint64(rest))), Accumulator: e.Value}), next
	}
	return stored, nil
}

// `bounds` returns the fields that show the range of an accumulator. For sliding windows that share accumulators, the fields show
// the range of the shared slice, because only the program can merge slices into windows.
func (d *Decoder) bounds(f form, w window.Window) Map {
	switch defined := d.Operator.Definition.Windows; {
	case defined.Count > 0:
		return Map{{"first_value", max(w.Start, 0) + 1}, {"last_value", w.End}}
	case defined.SizeMs != defined.SlideMs && f != wholeWindows:
		return Map{{"slice_start", Time(w.Start)}, {"slice_end", Time(w.End)}}
	}
	return Map{{"start", Time(w.Start)}, {"end", Time(w.End)}}
}

// `aggregates` decodes an accumulator, and names the accumulator's parts.
func (d *Decoder) aggregates(typ string, f form, raw []byte) (Map, error) {
	defined := d.Operator.Definition.Aggregates
	if typ == named {
		return namedAggregates(defined, raw)
	}
	kind := "aggregate"
	if len(defined) == 1 {
		kind = cmp.Or(defined[0].Kind, kind)
	}
	if f == parts && slices.ContainsFunc(d.Operator.States, holdsValues) {
		kind = "values" // the accumulator only counts the values
	}
	if slices.Contains([]string{"sum", "min", "max"}, kind) && len(raw) == window.NumberBytes && binary.LittleEndian.Uint64(raw) == aggregate.NullBits {
		return Map{{kind, nil}}, nil
	}
	if f != listsInParts {
		v, err := Decode(typ, raw)
		return Map{{kind, result(kind, v)}}, err
	}
	v, _, err := decodeList(&holdfastv1.StateDescriptor{Type: typ}, raw, false)
	if list, _ := v.(List); len(list) == 1 {
		v = list[0]
	}
	return Map{{kind, v}}, err
}

// namedAggregates returns the aggregates in the order in which the program defines them. An aggregate that a new version has added
// may have no accumulator yet.
func namedAggregates(defined []*holdfastv1.AggregateDefinition, raw []byte) (all Map, _ error) {
	var stored map[string]json.RawMessage
	if json.Unmarshal(raw, &stored) != nil {
		return nil, misfit("JSON object", raw)
	}
	for _, a := range defined {
		v, found := stored[a.Name+":"+a.Kind]
		if !found {
			v = json.RawMessage("null")
		}
		all = append(all, MapEntry{a.Name, result(a.Kind, v)})
	}
	return all, nil
}

// `result` turns the accumulator of a built-in aggregate into the aggregate's result.
func result(kind string, accumulator any) any {
	text, isJSON := accumulator.(json.RawMessage)
	if !isJSON {
		return accumulator
	}
	var mean struct{ Sum, Count float64 }
	if kind == "average" && json.Unmarshal(text, &mean) == nil && mean.Count >= 1 {
		return mean.Sum / mean.Count
	}
	return exactValue(text)
}

// HasEventTimeWindows reports whether the state holds windows that a watermark closes.
func (d *Decoder) HasEventTimeWindows() bool {
	_, f := d.contentType()
	defined := d.Operator.GetDefinition().GetWindows()
	return f != plainValues && defined.GetCount() == 0 && !defined.GetProcessingTime()
}

// ClosesAt returns the watermark that closes a window which this decoder has decoded. For a slice, that is the watermark which closes
// the slice's last window. ok is false if the row is no window in event time.
func (d *Decoder) ClosesAt(row Map) (watermarkMs int64, ok bool) {
	if d.layout == nil || !d.HasEventTimeWindows() {
		return 0, false
	}
	for _, field := range row {
		at, _ := field.Value.(Time)
		switch field.Key {
		case "end":
			return int64(at) - 1, true
		case "slice_start":
			return d.layout.From(int64(at)).End - 1, true
		}
	}
	return 0, false
}
