package rowcodec

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"unsafe"
)

type flatRow struct {
	A int    `json:"a"`
	B string `json:"b"`
	C float64
	D bool
	E string
}

const flatSample = `{"a":-120,"b":"größe","C":-0.25,"D":true,"E":""}`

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
		row := fmt.Appendf(nil, `{"a":%d,"b":"ü","C":%.*f,"D":%t,"E":"x"}`, int64(r.Uint64())>>r.IntN(64), r.IntN(16), r.NormFloat64()*float64(r.IntN(1000)), r.IntN(2) == 0)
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
