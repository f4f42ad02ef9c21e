package jsoncodec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

type Inner struct {
	K int8    `json:"k"`
	S string  `json:"s,omitempty"`
	F float64 `json:"f,omitzero"`
}

type Shadowed struct {
	I     string `json:"i"`
	Extra uint16
}

// rare has the fields that make Decode or Append leave the work to encoding/json.
type rare struct {
	Bytes []byte  `json:"bytes"`
	F     float32 `json:"f"`
}

type quoted struct {
	Q int32 `json:"q,string"`
}

// everything has a field of each other kind that encoding/json treats in its own way.
type everything struct {
	*Shadowed
	I       int64               `json:"i"`
	U       uint64              `json:"u"`
	F       float64             `json:"f"`
	B       bool                `json:"b"`
	S       string              `json:"s"`
	Pointer *Inner              `json:"p"`
	List    []Inner             `json:"l"`
	Pair    [2]int              `json:"pair"`
	Map     map[string][]string `json:"m"`
	Numbers map[int]*int        `json:"n,omitempty"`
	Any     any                 `json:"a"`
	Time    time.Time           `json:"t"`
	Span    time.Duration       `json:"d"`
	Number  json.Number         `json:"num"`
	Big     *big.Int            `json:"big"`
	Address netip.Addr          `json:"ip"`
	Next    *everything         `json:"next"`
	Ignored int                 `json:"-"`
}

type failer interface {
	Fatalf(format string, args ...any)
}

// same checks that text is decoded, and its value encoded, as encoding/json does it.
func same[T any](t failer, text []byte) {
	var want T
	wantErr := json.Unmarshal(text, &want)
	input := bytes.Clone(text)
	got, err := Decode[T](input)
	clear(input)
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
		t.Fatalf("%.300q as %T:\n got %+v (%v)\nwant %+v (%v)", text, want, got, err, want, wantErr)
	}
	sameBytes(t, want)
}

func sameBytes[T any](t failer, v T) {
	want, wantErr := json.Marshal(&v)
	got, err := Append([]byte(">"), v)
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || string(got) != ">"+string(want) {
		t.Fatalf("%+v:\n got %q (%v)\nwant %q (%v)", v, got[1:], err, want, wantErr)
	}
}

func sameForObjects(t failer, text []byte) {
	same[everything](t, text)
	same[rare](t, text)
	same[quoted](t, text)
	same[sparseRow](t, text)
	sameIfFlat(t, text)
}

func sameForAllTypes(t failer, text []byte) {
	sameForObjects(t, text)
	same[Inner](t, text)
	same[map[string]json.RawMessage](t, text)
	same[map[string]time.Time](t, text)
	same[any](t, text)
	same[map[string]any](t, text)
	same[[]float64](t, text)
	same[*string](t, text)
}

var (
	keys = strings.Fields(`i u f b s q bytes p l pair m n a t d num big ip next k Extra extra I S K \u212a ſ \u0069 - Ignored other 1 -1 01 +1`)
	// atoms are the values at which JSON libraries tend to differ, and some that are no JSON.
	atoms = append(strings.Fields(`null true false 0 -0 1 -1 127 128 1.0 1e2 1E+2 0.1 1e-7 1e21 1e39 1e400 5e-324 16777217
		9223372036854775807 9223372036854775808 -9223372036854775808 -9223372036854775809 18446744073709551615 18446744073709551616
		21000000000000000000 01 1. .5 - +1 1e NaN nul truee "" "a" "7" "-7" "07" "+7" "1.5" "null" "1s" "<&>" "\u2028" "\b\f\/" "\u0000" "\ud83d"
		"\ud83d\ude00" "\ude00\ud83d" "\u12" "\x" "é" "YQ==" "YQ" "YQ\n==" "10.0.0.1" "2026-01-02T03:04:05Z" "2026-01-02T03:04:05.5+01:00"
		"2026-13-02T03:04:05Z" [] {} [,] [1,] {,} {"k"} {"k":1,}`), "\"\xff\"", "\"\t\"", "\x00", "1\x00", "\xef\xbb\xbf1", ` " 7" `)
)

func document(depth int) *rapid.Generator[string] {
	return rapid.Custom(func(t *rapid.T) string {
		switch kind := rapid.IntRange(0, 3).Draw(t, "kind"); {
		case depth == 0 || kind == 3:
			return rapid.SampledFrom(atoms).Draw(t, "atom")
		case kind == 2:
			return "[" + strings.Join(rapid.SliceOfN(document(depth-1), 0, 3).Draw(t, "elements"), ", ") + "]"
		}
		var members []string
		for _, key := range rapid.SliceOfN(rapid.SampledFrom(keys), 0, 3).Draw(t, "keys") {
			members = append(members, `"`+key+`":`+document(depth-1).Draw(t, "value"))
		}
		return "{" + strings.Join(members, ",") + "}"
	})
}

func TestDecode_EachValueInEachField(t *testing.T) {
	for _, atom := range atoms {
		sameForAllTypes(t, []byte(atom))
		for _, key := range keys {
			for _, form := range []string{`{"%s":%s}`, `{"%s":[%s]}`, `{"%s":{"k":%s}}`, `{"n":{"%s":%s}}`} {
				sameForObjects(t, fmt.Appendf(nil, form, key, atom))
			}
		}
	}
}

func TestDecode_RandomDocuments(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { sameForAllTypes(t, []byte(document(3).Draw(t, "text"))) })
}

// A key that appears twice is decoded into the value of its first appearance.
func TestDecode_RepeatedKeys(t *testing.T) {
	values := strings.Fields(`null 1 "YQ==" [] [1,2] [3] [{"k":1},{"k":2}] [{"s":"a"}] [null] {} {"k":1} {"s":"a"} {"k":["a"]} {"k":[null]} {"1":1}`)
	for _, key := range keys[:19] {
		for _, first := range values {
			for _, second := range values {
				sameForObjects(t, fmt.Appendf(nil, `{"%s":%s,"%[1]s":%[3]s}`, key, first, second))
			}
		}
	}
}

func TestDecode_RefusesDeepNesting(t *testing.T) {
	for _, depth := range []int{10_001, 1_000_000} {
		for _, pair := range [][2]string{{"[", "]"}, {`{"next":`, "}"}, {`{"other":`, "}"}} {
			text := []byte(strings.Repeat(pair[0], depth) + "null" + strings.Repeat(pair[1], depth))
			same[everything](t, text)
			same[any](t, text)
		}
	}
}

func TestAppend_RandomValues(t *testing.T) {
	type value struct {
		Inner
		Text    []byte
		Floats  []float64
		Map     map[string]uint64
		Pointer *Inner
	}
	rapid.Check(t, func(t *rapid.T) {
		v := rapid.Make[value]().Draw(t, "value")
		v.S += string(v.Text) // which need not be UTF-8
		sameBytes(t, v)
		sameBytes(t, map[string]time.Time{v.S: time.UnixMilli(int64(v.K)).UTC()})
	})
	sameBytes(t, rare{F: 0.00024414063})
	sameBytes(t, Inner{F: math.NaN()})
}

func FuzzDecode(f *testing.F) {
	for i, key := range keys {
		f.Add(fmt.Appendf(nil, `{"%s":%s,"l":[{"k":1}],"other":{"a":[%s]}}`, key, atoms[i], atoms[i+len(keys)]))
	}
	f.Fuzz(func(t *testing.T, text []byte) { sameForAllTypes(t, text) })
}
