package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"testing"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

func TestValues_AKeyIsFoundAsItIsShown(t *testing.T) {
	for _, c := range [][3]string{
		{"string", " a ", " a "}, {"string", `"a"`, `"a"`}, {"string", "a\x00\u202e", `"a\x00\u202e"`}, {"int64", " -5 ", "-5"},
		{"float64", "1e3", "1000"}, {"float64", "nan", "NaN"}, {"bool", "1", "true"}, {"json", `{"a":1}`, `{"a":1}`}, {"bytes", "0xff00", "0xff00"}, {"bytes", "beef", "beef"},
	} {
		s := state{values.Decoder{KeyType: c[0]}}
		raw, err := s.encode(c[1])
		got := entryOf(s.Key(raw)).keyCell().Text
		if again, _ := s.encode(got); err != nil || got != c[2] || !bytes.Equal(again, raw) {
			t.Errorf("%q is shown as %q, which is %x and not %x", c, got, again, raw)
		}
	}
}

func decodeState(d *holdfastv1.StateDescriptor, raw []byte) entry {
	return entryOf((&values.Decoder{Value: d}).Entry(&holdfastv1.StateEntry{Value: raw, Found: true}, false))
}

func TestValues_KindsTimesAndVersions(t *testing.T) {
	type descriptor = holdfastv1.StateDescriptor
	ttl, old := &holdfastv1.StateTtl{TtlMs: 1}, []*holdfastv1.MigratedType{{TypeVersion: 1, Type: "string"}}
	for _, c := range []struct {
		d       *descriptor
		raw     []byte
		want    string
		updated int64
	}{
		{&descriptor{Type: "string", Ttl: ttl}, append(statevalue.AppendTime(nil, 9), 'a'), "a", 9},
		{&descriptor{Type: "int64", TypeVersion: 2, Migrates: old}, append(statevalue.AppendVersion(nil, 1), 'a'), "a", 0},
		{&descriptor{Type: "string", Kind: holdfastv1.StateKind_STATE_KIND_LIST, Ttl: ttl}, statevalue.AppendTimedElement(statevalue.AppendTimedElement(nil, 5, []byte("a, b")), 3, nil), `["a, b", ""]`, 5},
		{&descriptor{Type: "bool", MapKeyType: "string", Kind: holdfastv1.StateKind_STATE_KIND_MAP}, statevalue.AppendEntry(nil, []byte("k"), []byte{1}), `{"k": true}`, 0},
		{&descriptor{Type: "string", Kind: holdfastv1.StateKind_STATE_KIND_LIST}, []byte{9}, "0x09", 0},
		{&descriptor{Type: "proto:a.B"}, []byte("a"), "0x61", 0},
	} {
		if e := decodeState(c.d, c.raw); valueText(e.Value) != c.want || cmp.Or(e.Updated, eventTime(0)) != eventTime(c.updated) {
			t.Errorf("%v: %s at %s, want %s at %d", c.d, valueText(e.Value), e.Updated, c.want, c.updated)
		}
	}
}

func TestExport_NoTextIsAFormula(t *testing.T) {
	for v, want := range map[any]string{"=1+1": "'=1+1", " @a": "' @a", "\t-1": "'\t-1", "-1": "'-1", "a=b": "a=b", "": "", json.Number("-1"): "-1"} {
		if got := csvText(v); got != want {
			t.Errorf("%q: %q, want %q", v, got, want)
		}
	}
}

func TestFormat_Figures(t *testing.T) {
	for _, c := range [][2]string{
		{count(-123456), "-123,456"}, {short(999.7), "1 k"}, {short(0.004), "0"}, {short(123456), "123 k"},
		{span(1500), "1.5 s"}, {span(3_660_000), "1 h 1 min"}, {behind(math.MinInt64), "at its beginning"}, {eventTime(math.MaxInt64), "end of time"},
		{sentence("n1 is away"), "n1 is away."}, {sentence("no\x1b job"), `no\x1b job.`},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
}

// FuzzDecodeState shows that any bytes can be shown and exported.
func FuzzDecodeState(f *testing.F) {
	f.Add(uint8(3), uint8(2), true, statevalue.AppendTimedEntry(nil, 1, []byte{0xff}, bytes.Repeat([]byte{0xff}, 8)))
	f.Fuzz(func(t *testing.T, kind, typ uint8, timed bool, raw []byte) {
		d := &holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind(kind % 6), Type: keyTypes[int(typ)%len(keyTypes)]}
		if timed {
			d.Ttl = &holdfastv1.StateTtl{TtlMs: 1}
		}
		v := decodeState(d, raw).Value
		if _, err := json.Marshal(v); err != nil || shown(v).Text == "" {
			t.Errorf("%v: %v", v, err)
		}
	})
}
