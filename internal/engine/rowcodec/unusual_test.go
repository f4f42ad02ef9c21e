package rowcodec

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

type (
	typedValues struct {
		N  json.Number
		F  float64
		T  time.Time
		P  *time.Time
		D  time.Duration
		Ns []json.Number
	}
	textValues struct{ N, T, P, D, Ns string }
)

func TestDecode_UnusualValuesOfADatabase(t *testing.T) {
	long := strings.Repeat("9", 2000)
	if v, err := Decode[typedValues]([]byte(`{"N":"` + long + `","F":"-Infinity","D":0}`)); err != nil || string(v.N) != long || v.F > -1e308 {
		t.Errorf("a long number and an infinite float give %.20v, %v", v, err)
	}
	for _, row := range []string{
		`{"N":"NaN"}`, `{"Ns":["Infinity"]}`, `{"T":"infinity"}`, `{"P":"-0043-03-15T12:00:00Z"}`, `{"T":"+10000-01-01T00:00:00Z"}`, `{"D":"P1M"}`,
	} {
		if _, err := Decode[typedValues]([]byte(row)); err == nil || !strings.Contains(err.Error(), anyValue) {
			t.Errorf("%s has the error %v, want the advice of a string", row, err)
		}
		if v, err := Decode[textValues]([]byte(strings.NewReplacer("[", "", "]", "").Replace(row))); err != nil || v == (textValues{}) {
			t.Errorf("%s gives the strings %q, %v", row, v, err)
		}
	}
}

func TestRowType_RefusesNullElementsThatWouldBecomeZero(t *testing.T) {
	type arrays struct {
		A [][]int32
		B []*int32
	}
	if got, want := RowType(reflect.TypeFor[arrays]()), "`A` ARRAY<ARRAY<INT NOT NULL>>, `B` ARRAY<INT>"; got != want {
		t.Errorf("the row type is %s, want %s", got, want)
	}
}
