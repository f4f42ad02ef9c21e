package jsoncodec

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

type intactRow struct {
	Whole  int64
	Text   string
	Share  float64 `json:"share,omitempty"`
	When   time.Time
	Bytes  []byte `json:",omitempty"`
	Nested *intactRow
}

func TestIntact_TakesOnlyWhatComesBackFromEncodingJSON(t *testing.T) {
	r, in, taken := rand.New(rand.NewPCG(5, 5)), NewIntact[intactRow](), 0
	for range 20_000 {
		noon := time.Date(pick(r, -1, 0, 1969, 2026, 9999, 10000), 6, 1, 12, 0, 0, r.IntN(1e9), time.UTC)
		row := intactRow{
			Whole:  pick[int64](r, 0, math.MinInt64),
			Text:   pick(r, "", "a", "<\x00\x01>", "ü\u2028", "\xff"),
			Share:  pick(r, 0, math.Copysign(0, -1), -1.2345678901234567e-6, -math.MaxFloat64, r.Float64(), math.NaN(), math.Inf(1)),
			When:   pick(r, time.Time{}, noon, noon, noon.In(time.FixedZone("east", 3600)), time.Now()),
			Bytes:  pick(r, nil, nil, []byte{}),
			Nested: pick(r, nil, nil, &intactRow{}),
		}
		text, intact := in.Check(&row)
		if !intact {
			continue
		}
		taken++
		b, err := Append(nil, row)
		require.NoError(t, err)
		var back intactRow
		require.NoError(t, json.Unmarshal(b, &back))
		if !reflect.DeepEqual(back, row) || fmt.Sprint(back) != fmt.Sprint(row) || len(b) > in.MostBytes(text) {
			t.Fatalf("%#v came back as %#v from %d bytes, of at most %d", row, back, len(b), in.MostBytes(text))
		}
	}
	if taken < 1000 {
		t.Errorf("only %d rows were taken", taken)
	}
}

func TestIntact_RefusesStructsWithFieldsThatJSONLeavesOut(t *testing.T) {
	type skipped struct {
		A int64
		B int64 `json:"-"`
	}
	type hidden struct {
		A int64
		_ int64
	}
	if NewIntact[skipped]() != nil || NewIntact[hidden]() != nil || NewIntact[[]int64]() != nil {
		t.Error("a type is taken whose JSON lacks a part of it, or that is no struct")
	}
}
