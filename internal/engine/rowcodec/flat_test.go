package rowcodec

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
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
	if !flatOf(reflect.TypeFor[flatRow]()).decode(row, unsafe.Pointer(&got)) {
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
		got, ok := flatOf(reflect.TypeFor[flatRow]()).encode(nil, unsafe.Pointer(&v))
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

func TestAppend_KeepsTheOptionsOfFieldsBesideBytes(t *testing.T) {
	type inner struct {
		Hidden int `json:"outer"`
	}
	type options struct {
		inner
		Data   []byte
		Outer  int         `json:"outer"`
		Empty  []int       `json:",omitempty"`
		Struct struct{}    `json:",omitempty"`
		Kept   []int       `json:",omitzero"`
		At     time.Time   `json:",omitzero"`
		Int    *int64      `json:",string"`
		Nil    *int64      `json:",string"`
		Text   string      `json:",string"`
		Number json.Number `json:",string"`
	}
	v := options{Data: []byte{}, Empty: []int{}, Kept: []int{}, At: time.Time{}.In(time.FixedZone("", 60)), Int: new(int64(7)), Text: "a", Number: "1.5"}
	got, err := Append(nil, v)
	if want, _ := json.Marshal(v); string(got) != string(want) {
		t.Errorf("got %s, %v, but encoding/json gives %s", got, err, want)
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

func FuzzDecode(f *testing.F) {
	f.Add([]byte(flatSample))
	f.Add([]byte(`{"a":"1","C":"NaN"}`))
	f.Fuzz(func(t *testing.T, row []byte) {
		if _, err := Decode[flatRow](row); agrees(t, row) && err != nil {
			t.Fatal(err)
		}
	})
}
