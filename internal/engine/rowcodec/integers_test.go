package rowcodec

import (
	"reflect"
	"testing"
	"time"
)

type counts struct {
	A int8 `json:",omitempty"`
	B []uint64
	D time.Duration `json:",omitempty"`
}

func TestDecode_OtherFormsOfIntegers(t *testing.T) {
	for row, want := range map[string]counts{
		`{"A":4.0,"B":[1e+16,"7",1.25E2],"D":5}`: {4, []uint64{1e16, 7, 125}, 5},
		`{"D":"-PT1M30.5S"}`:                     {D: -90500 * time.Millisecond},
		`{"D":"90.500s"}`:                        {D: 90500 * time.Millisecond},
		`{"D":"P2DT0S"}`:                         {D: 48 * time.Hour},
	} {
		if got, err := Decode[counts]([]byte(row)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s gave %v, %v; want %v", row, got, err, want)
		}
	}
	for _, row := range []string{`{"A":4.5}`, `{"A":128.0}`, `{"B":[-1.0]}`, `{"A":1e999999999}`, `{"A":"PT1S"}`, `{"D":"P1M"}`, `{"D":"P999999D"}`} {
		if got, err := Decode[counts]([]byte(row)); err == nil {
			t.Errorf("%s gave %v, want an error", row, got)
		}
	}
}

func TestRowType_DurationIsNoNumber(t *testing.T) {
	of := reflect.TypeFor[struct{ D time.Duration }]()
	if columns, fields := Columns(of), RowType(of); columns != "`D` BIGINT NOT NULL" || fields != "`D` JSON NOT NULL" {
		t.Errorf("got the columns %q and the row type %q", columns, fields)
	}
}
