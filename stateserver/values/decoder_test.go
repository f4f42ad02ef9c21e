package values

import (
	"encoding/binary"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	_ "time/tzdata"

	"google.golang.org/protobuf/encoding/prototext"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// stored writes numbers in little endian and texts after their lengths, as docs/internals/protocol.md has it.
func stored(fields ...any) (b []byte) {
	for _, f := range fields {
		switch f := f.(type) {
		case int:
			b = binary.LittleEndian.AppendUint64(b, uint64(f))
		case string:
			b = append(binary.LittleEndian.AppendUint32(b, uint32(len(f))), f...)
		case byte:
			b = append(b, f)
		}
	}
	return b
}

// keptAt returns a map with one value at a time.
func keptAt(ms uint64, value string) []byte {
	return statevalue.AppendEntry(nil, append(binary.BigEndian.AppendUint64(nil, ms+1<<63), make([]byte, 8)...), []byte(value))
}

const (
	minutes = `kind: OPERATOR_KIND_WINDOW windows {size_ms: 60000 slide_ms: 60000} `
	sliding = `windows {size_ms: 60000 slide_ms: 20000} aggregates {kind: "reduce"}`
	between = `kind: OPERATOR_KIND_INTERVAL_JOIN lower_ms: -1000 upper_ms: 5000 wrapped_states: "left-values"`
	asOf    = `kind: OPERATOR_KIND_TABLE_JOIN_AS_OF `
)

// builtIn has the expected text without the date 1970-01-01. The first of the states is decoded.
var builtIn = []struct {
	definition, states string
	raw                []byte
	want               string
}{
	{minutes + `aggregates {kind: "sum"}`, "windows-int64", stored(0, 5, 2*60000+1, -7), "start: 00:00:00Z, end: 00:01:00Z, sum: 5; start: 00:01:00Z, end: 00:02:00Z, sum: -7"},
	{minutes + `aggregates {kind: "average"}`, "windows-json", stored(0, `{"sum":3,"count":2}`), "start: 00:00:00Z, end: 00:01:00Z, average: 1.5"},
	{minutes + `aggregates {name: "a:b" kind: "sum"} aggregates {name: "new" kind: "max"}`, "windows-named", stored(0, ` {"a:b:sum":{"$Decimal":"7.20"},"old:min":1}`),
		"start: 00:00:00Z, end: 00:01:00Z, a:b: 7.20, new: null"},
	{minutes, "windows-proto-a.B", stored(0, "\x08"), "start: 00:00:00Z, end: 00:01:00Z, aggregate: 08 only the program has the schema of the Protobuf message a.B"},
	{`windows {size_ms: 86400000 slide_ms: 86400000 time_zone: "Europe/Berlin"}`, "windows-int64", stored(2*1774738800000, 1), "start: 2026-03-28T23:00:00Z, end: 2026-03-29T22:00:00Z, aggregate: 1"},
	{`windows {gap_ms: 10}`, "windows-list-string", stored(2000, 3000, string(stored("a", "b")), 4000, 1000, ""), `start: 00:00:01Z, end: 00:00:03Z, aggregate: ["a", "b"]`},
	{`windows {count: 10 count_slide: 10} aggregates {kind: "count"}`, "windows-int64", stored(20, 13, 0, 0, 3), "first value: 11, last value: 13, count: 3"},
	{sliding, "windows-int64 window-values", stored(40000, 2), "slice start: 00:00:20Z, slice end: 00:00:40Z, values: 2"},
	{sliding, "window-accumulators-reduce-string window-values", stored(byte(0), 20000, "ab"), `start: 00:00:20Z, end: 00:01:20Z, reduce: "ab"`},
	{between, "left-values", keptAt(10000, `[[1]]`), "time: 00:00:10Z, value: [1], waits for: right values from 00:00:09Z to 00:00:15Z"},
	{between, "right-values", keptAt(10000, `[1]`), "time: 00:00:10Z, value: [1], waits for: left values from 00:00:05Z to 00:00:11Z"},
	{asOf, "left-values", keptAt(1000, `1`), "time: 00:00:01Z, value: 1, waits for: the watermark to reach 00:00:01Z"},
	{asOf, "right-values", keptAt(1000, `[]`), "valid from: 00:00:01Z, row: null"},
	{asOf + `wrapped_states: "rows of the simple mode"`, "right-values", keptAt(1000, `[{"Key":null,"Value":"Z29sZA=="}]`), `valid from: 00:00:01Z, row: "gold"`},
	{minutes, "windows-int64", []byte{1, 2}, "0102 the stored windows are damaged, or were made by another function"},
	{minutes, "windows", []byte{0x93}, "93 an earlier release of the Python client wrote these windows in a format that cannot be shown"},
}

func decoderOf(t *testing.T, definition, states string) *Decoder {
	o := &holdfastv1.Operator{Definition: &holdfastv1.OperatorDefinition{}}
	require.NoError(t, prototext.Unmarshal([]byte(definition), o.Definition))
	for name := range strings.FieldsSeq(states) {
		d := &holdfastv1.StateDescriptor{Name: name, Type: Bytes}
		if strings.HasSuffix(name, "-values") {
			d.Kind, d.Type = holdfastv1.StateKind_STATE_KIND_MAP, JSON
		} else if name[0] == '$' {
			d.Kind = holdfastv1.StateKind_STATE_KIND_TIMERS
		}
		o.States = append(o.States, d)
	}
	return &Decoders([]*holdfastv1.Operator{o}, []*holdfastv1.KeyType{{Type: Int64}})[0]
}

func TestDecoder_WindowsAndJoins(t *testing.T) {
	for _, c := range builtIn {
		e := decoderOf(t, c.definition, c.states).Entry(&holdfastv1.StateEntry{Key: stored(74), Value: c.raw, Found: true}, false)
		if got := strings.TrimSpace(strings.ReplaceAll(Text(e.Value), "1970-01-01T", "") + " " + e.ValueProblem); got != c.want || e.Key != int64(74) {
			t.Errorf("%s of %s, key %v:\n got %s\nwant %s", c.states, c.definition, e.Key, got, c.want)
		}
	}
}

func TestDecoder_TimerOfPython(t *testing.T) {
	key := keyedstate.TimerKey(nil, keyedstate.Timer{TimeMs: 59999, Key: stored(74), Name: []byte("\x00int")})
	got, err := json.Marshal(decoderOf(t, minutes, "$event-time").Entry(&holdfastv1.StateEntry{Key: key}, true))
	if want := `{"key":74,"key_hex":"4a00000000000000","time":"1970-01-01T00:00:59.999Z","time_ms":59999,"waits_for":"the watermark, to close a window"}`; string(got) != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}

func TestDecoder_Keys(t *testing.T) {
	for _, c := range [][4]string{
		{"", "", "a", `{"key":"a"}`}, {Bytes, "", "a", `{"key":"a"}`}, {Bytes, "", "\x00", `{"key_hex":"00"}`}, {String, Bytes, "a", `{"key":"61"}`},
		{String, "", "\n", `{"key":"\n","key_hex":"0a"}`}, {Int64, "", "ab", `{"key_hex":"6162","key_problem":"2 bytes are not a valid int64"}`},
		{Bool, "", "\x01", `{"key":true,"key_hex":"01"}`}, {Bool, Bool, "\x01", `{"key":true}`},
		{"", "", "\x00", `{"key_hex":"00","key_problem":"the program declares no key type, and no checkpoint has recorded one"}`},
	} {
		if got, err := json.Marshal((&Decoder{KeyType: c[0], KeysAs: c[1]}).Key([]byte(c[2]))); string(got) != c[3] {
			t.Errorf("%q: %s, %v", c, got, err)
		}
	}
}

// FuzzDecoder shows that any bytes give JSON, and rows that fit one table.
func FuzzDecoder(f *testing.F) {
	for i, c := range builtIn {
		for end := range len(c.raw) + 1 {
			f.Add(uint8(i), c.raw[:end])
		}
	}
	f.Fuzz(func(t *testing.T, i uint8, raw []byte) {
		c := builtIn[int(i)%len(builtIn)]
		e := decoderOf(t, c.definition, c.states).Entry(&holdfastv1.StateEntry{Value: raw, Found: true}, false)
		rows, decoded := e.Value.(Rows)
		uneven := slices.ContainsFunc(rows, func(row Map) bool { return len(Columns(row)) != len(Columns(rows[0])) })
		if _, err := json.Marshal(e); err != nil || uneven || !decoded && e.ValueProblem == "" {
			t.Errorf("%+v: %v", e, err)
		}
	})
}

func TestExactValue_KeepsTheDigitsOfDecimals(t *testing.T) {
	for stored, want := range map[string]string{
		` {"$Decimal":"32.50"}`: `"32.50"`, ` [2.5,{"$Decimal":"0.10"},{"$time":"12:30:00"}]`: `[2.5,"0.10","12:30:00"]`,
	} {
		if got, err := json.Marshal(exactValue([]byte(stored))); err != nil || string(got) != want {
			t.Errorf("%s became %s, %v; want %s", stored, got, err, want)
		}
	}
}
