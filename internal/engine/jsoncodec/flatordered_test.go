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

type orderedRow struct {
	A int64
	B string
	C float64
	D json.Number
	E int32  `json:"a name of more than two words"`
	F string `json:"sixteen char"`
	G time.Time
	H int64
}

func TestOrdered_AgreesWithEncodingJSON(t *testing.T) {
	const alphabet = "0019-+.e\"\\,:{} \x00\xc3\xb9/TZ"
	r, flat, taken := rand.New(rand.NewPCG(4, 4)), traitsOf[orderedRow]().flat, 0
	whole := func() int { return r.IntN(1<<r.IntN(30)) * pick(r, 1, 1, 1, -1) }
	long := func() int64 { return r.Int64N(1<<r.IntN(63)) * pick[int64](r, 1, 1, 1, -1) }
	number := func() string { return fmt.Sprintf("%.*f", r.IntN(7), float64(whole())/pick(r, 1, 1e2, 1e5)) }
	text := func() string { return strings.Repeat("x", r.IntN(pick(r, 10, 20, 300))) + pick(r, "", "", "ü") }
	for range 100_000 {
		when := time.Unix(r.Int64N(4e9), r.Int64N(1e9)).UTC().Truncate(pick(r, 1, time.Millisecond, time.Second))
		row := fmt.Appendf(nil, `{"A":%d,"B":"%s","C":%s,"D":"%s","a name of more than two words":%d,"sixteen char":"%s","G":"%s","H":%d%s}`,
			long(), text(), number(), number(), whole(), text(), when.Format(time.RFC3339Nano), long(), pick(r, "", "", `,"B":"again"`, `,"I":1`))
		for range r.IntN(3) {
			at := r.IntN(len(row))
			row = slices.Replace(row, at, at+r.IntN(2), []byte{alphabet[r.IntN(len(alphabet))]}[:r.IntN(2)]...)
		}
		if r.IntN(4) == 0 {
			row = append(row[:r.IntN(len(row))], '}')
		}
		var got, want orderedRow
		if !flat.decode(row, unsafe.Pointer(&got)) {
			continue
		}
		taken++
		if err := json.Unmarshal(row, &want); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q gave %#v, but encoding/json gives %#v, %v", row, got, want, err)
		}
	}
	if taken < 20_000 {
		t.Errorf("only %d rows were taken", taken)
	}
}

func TestPlainInstant_TakesExactlyTheValidDates(t *testing.T) {
	for _, year := range []int{0, 1, 4, 100, 400, 1900, 1969, 1970, 2000, 2024, 2026, 2100, 9999} {
		for i := range 14 * 33 {
			text := fmt.Appendf(nil, `"%04d-%02d-%02dT23:59:58.5Z"`, year, i/33, i%33)
			var want time.Time
			err := want.UnmarshalJSON(text)
			if got, n := plainInstant(text); (n > 0) != (err == nil) || err == nil && !reflect.DeepEqual(got, want) {
				t.Fatalf("%s gave %v, but package time gives %v, %v", text, got, want, err)
			}
		}
	}
}
