package jsoncodec

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"
)

type flatRow struct {
	A int    `json:"a"`
	B string `json:"b"`
	C float64
	D bool
	E string
	F int32
	G json.Number
	H time.Time
}

const flatSample = `{"a":-120,"b":"größe","C":-0.25,"D":true,"E":"","F":7,"G":"12.50","H":"2026-03-29T01:30:00Z"}`

// agrees fails if the flat decoder takes a row of which encoding/json makes something else. It reports whether the row was taken.
func agrees(t *testing.T, row []byte) bool {
	var got, want flatRow
	if !traitsOf[flatRow]().flat.decode(row, unsafe.Pointer(&got)) {
		return false
	}
	if err := json.Unmarshal(row, &want); err != nil || fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want) {
		t.Fatalf("%q gave %#v, but encoding/json gives %#v, %v", row, got, want, err)
	}
	return true
}

func TestFlat_AgreesWithEncodingJSON(t *testing.T) {
	const alphabet = "0019-+.e\"\\,:{} \x00\xc3t"
	r, taken := rand.New(rand.NewPCG(1, 1)), 0
	for range 50_000 {
		row := fmt.Appendf(nil, `{"a":%d,"b":"ü","C":%.*f,"D":%t,"E":"some longer text","F":%d,"G":%s,"H":"2026-03-29T01:30:00.25%s"}`,
			int64(r.Uint64())>>r.IntN(64), r.IntN(16), r.NormFloat64()*float64(r.IntN(1000)), r.IntN(2) == 0,
			int64(r.Uint64())>>(30+r.IntN(34)), pick(r, `"-12.50"`, "0.5", `"3"`), pick(r, "Z", "+02:00"))
		for range r.IntN(3) {
			at := r.IntN(len(row))
			row = slices.Replace(row, at, at+r.IntN(2), []byte{alphabet[r.IntN(len(alphabet))]}[:r.IntN(2)]...)
		}
		if agrees(t, row) {
			taken++
		}
		agrees(t, row[:r.IntN(len(row))])
	}
	if taken < 10_000 {
		t.Errorf("only %d rows were taken", taken)
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func TestAppend_AgreesWithEncodingJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for range 20_000 {
		v := flatRow{
			A: int(r.Uint64()) >> r.IntN(64), B: string(rune(r.IntN(300))), C: pick(r, 0, -1.5, 1e-7, 1e-6, 1e20, 1e21, r.NormFloat64()), D: r.IntN(2) == 0,
			E: pick(r, "", "größe", "a\u2028", "\xff"), F: int32(r.Uint32()), G: pick[json.Number](r, "", "12.50", "-0", "1e3", "01", "1."),
			H: time.Date(pick(r, 1, 2026, 10_000), 3, 29, 1, 30, 0, r.IntN(3)*1e6, pick(r, time.UTC, time.FixedZone("", 3600))),
		}
		got, ok := traitsOf[flatRow]().flat.encode(nil, unsafe.Pointer(&v), nil)
		if want, err := json.Marshal(v); ok && string(got) != string(want) {
			t.Fatalf("got %s, but encoding/json gives %s, %v", got, want, err)
		}
	}
	type sparse struct {
		A int `json:",omitempty"`
	}
	if got, err := Append(nil, sparse{}); string(got) != "{}" {
		t.Errorf("an empty optional field gave %s, %v", got, err)
	}
}

func TestAppend_DoesNotAllocate(t *testing.T) {
	room := make([]byte, 0, 256)
	if n := testing.AllocsPerRun(10, func() { _, _ = Append(room, flatRow{G: "1.5"}) }); n != 0 {
		t.Errorf("a row takes %v allocations, want none", n)
	}
}

func TestDecode_AllocatesOnce(t *testing.T) {
	row := []byte(flatSample)
	if n := testing.AllocsPerRun(10, func() { _, _ = Decode[flatRow](row) }); n != 1 {
		t.Errorf("a row takes %v allocations, want 1", n)
	}
}

// sparseRow has optional fields, named types, long names, and fields that are flat only while they are nil.
type sparseRow struct {
	I       time.Duration  `json:"i,omitempty"`
	F       float64        `json:"f,omitempty"`
	B       bool           `json:"b,omitempty"`
	S       string         `json:"s,omitempty"`
	K       int32          `json:"k"`
	Number  json.Number    `json:"num,omitempty"`
	Time    time.Time      `json:"t,omitempty"`
	Bytes   []byte         `json:"bytes,omitempty"`
	Pointer *Inner         `json:"p,omitempty"`
	List    []int          `json:"l"`
	Map     map[string]int `json:"m,omitempty"`
	Long    string         `json:"a long name"`
	Longer  string         `json:"a long name too"`
	Ignored int            `json:"-"`
}

// sameIfFlat checks the flat decoder and encoder alone, which Decode and Append skip after many misses.
func sameIfFlat(t failer, text []byte) (decoded bool) {
	var got, want sparseRow
	flat := traitsOf[sparseRow]().flat
	err := json.Unmarshal(text, &want)
	decoded = flat.decode(text, unsafe.Pointer(&got))
	if decoded && (err != nil || !reflect.DeepEqual(got, want)) {
		t.Fatalf("%q:\n got %+v\nwant %+v (%v)", text, got, want, err)
	}
	out, encoded := flat.encode(nil, unsafe.Pointer(&want), nil)
	if expected, err := json.Marshal(want); encoded && string(out) != string(expected) {
		t.Fatalf("got %s, but encoding/json gives %s, %v", out, expected, err)
	}
	return decoded
}

func TestFlat_MembersInAnyOrderAndForm(t *testing.T) {
	long := strings.Repeat("long ", 40)
	members := []string{`"i":7`, `"f":-0.0`, `"f":2.5`, `"b":true`, `"s":"größe"`, `"s":""`, `"s":"` + long + `"`, `"k":-3`, `"num":1.50`, `"p":null`,
		`"t":"2026-01-02T03:04:05Z"`, `"a long name":"` + long + `"`, `"a long name too": "x"`, `"other":"y"`, `"unknown key": 1.5`, `"Ignored":1`}
	r, taken := rand.New(rand.NewPCG(3, 3)), 0
	for range 50_000 {
		var chosen []string
		for range r.IntN(5) {
			member := pick(r, members...)
			if r.IntN(8) == 0 {
				member = `"` + pick(r, keys...) + `":` + pick(r, atoms...)
			}
			chosen = append(chosen, member)
		}
		text := []byte("{" + strings.Join(chosen, pick(r, ",", ", ")) + pick(r, "}", "}", "}", "}", ",}", "}}", " }", ", }"))
		if sameIfFlat(t, text) {
			taken++
		}
		sameIfFlat(t, append(text[:r.IntN(len(text))], '}'))
	}
	if taken < 10_000 {
		t.Errorf("only %d objects were taken", taken)
	}
}

func TestFlat_FindsEachCharacterThatNeedsAnEscape(t *testing.T) {
	for c := range 256 {
		for at := range 17 {
			text := []byte(strings.Repeat("a", 17))
			text[at] = byte(c)
			want, _ := json.Marshal(string(text))
			if got := needsNoEscape(text); got != (string(want) == `"`+string(text)+`"`) {
				t.Fatalf("needsNoEscape(%q) = %t, but encoding/json writes %s", text, got, want)
			}
		}
	}
}
