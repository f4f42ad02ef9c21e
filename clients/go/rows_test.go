package holdfast

import (
	"database/sql"
	"encoding/json"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/sink"
)

type rowKey struct {
	ID int64 `json:"id"`
}

type rowOfAllKinds struct {
	rowKey
	Price  float64              `json:"price"`
	Exact  json.Number          `json:"exact,omitempty"`
	At     time.Time            `json:"at,omitzero"`
	Day    string               `json:"day,omitempty" column:"DATE"`
	Notes  Optional[*string]    `json:"notes,omitzero"`
	Blob   []byte               `json:"blob,omitempty"`
	Series map[string][]float32 `json:"series,omitempty"`
	Next   *rowOfAllKinds       `json:"next,omitempty"`
	Left   int                  `json:"-"`
}

func throughRow[T any](row string) string {
	v, err := FromRow[T](Record{Value: []byte(row)})
	var r sink.Record
	if err == nil {
		err = ToRow(v, &r)
	}
	if err != nil {
		return err.Error()
	}
	return string(r.Value)
}

func TestRows_KeepTheirValues(t *testing.T) {
	for _, row := range []string{
		`{"id":9223372036854775807,"price":1.5}`,
		`{"id":1,"price":"NaN","at":"2026-03-29T01:30:00.000001Z","day":"2026-03-29","blob":"\u0041P8="}`,
		`{"id":1,"price":0,"notes":null}`,
		`{"id":1,"price":0,"notes":"x","series":{"a":[1,"Infinity"]},"next":{"id":2,"price":"-Infinity"}}`,
	} {
		if got := throughRow[rowOfAllKinds](row); got != row {
			t.Errorf("%s came back as %s", row, got)
		}
	}
	type toasted struct {
		Notes Optional[*string] `json:"notes,omitzero"`
	}
	for _, c := range [][2]string{
		{throughRow[toasted](`{}`), `{}`},
		{throughRow[toasted](`{"notes":null}`), `{"notes":null}`},
		{throughRow[rowOfAllKinds](`{"ID":"7","price":"12.50","exact":"12345678901234567890.10"}`), `{"id":7,"price":12.5,"exact":12345678901234567890.10}`},
		{throughRow[map[string]any](`{"id":9007199254740993}`), `{"id":9007199254740993}`},
		{throughRow[rowOfAllKinds](`{"id":"1.5"}`), `field "id": `},
		{throughRow[rowOfAllKinds](`{"price":"cheap"}`), `field "price": `},
		{throughRow[rowOfAllKinds](`{"at":"2026-03-29T01:30:00"}`), `field "at": `},
		{throughRow[rowOfAllKinds](`{"id":1} x`), `invalid character`},
	} {
		if !strings.HasPrefix(c[0], c[1]) {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestRows_TakeTheTypesOfTheStandardLibrary(t *testing.T) {
	type held struct {
		Name   sql.NullString
		Ratio  sql.NullFloat64
		At     sql.NullTime
		Key    sql.Null[rowKey]
		Counts []sql.NullInt64
		Took   time.Duration
		Whole  *big.Int
		Part   *big.Rat
		Doc    json.RawMessage
	}
	for _, row := range []string{
		`{"Name":"","Ratio":"NaN","At":"2026-03-29T01:30:00Z","Key":{"id":1},"Counts":[0,null],"Took":-1,"Whole":18446744073709551616,"Part":"1/3","Doc":{"a":[1.10]}}`,
		`{"Name":null,"Ratio":null,"At":null,"Key":null,"Counts":null,"Took":0,"Whole":null,"Part":null,"Doc":null}`,
	} {
		if got := throughRow[held](row); got != row {
			t.Errorf("%s came back as %s", row, got)
		}
	}
	for _, c := range [][2]string{
		{throughRow[struct{ N big.Int }](`{"N":"18446744073709551616"}`), `{"N":18446744073709551616}`},
		{throughRow[struct{ N sql.NullInt16 }](`{"N":{"Int16":7,"Valid":true}}`), `{"N":7}`},
		{throughRow[struct{ N sql.NullInt16 }](`{"N":32768}`), `field "N": `},
		{format.ColumnsOf[held](), "`Name` STRING, `Ratio` DOUBLE, `At` TIMESTAMP_LTZ, `Key` ROW<`id` BIGINT NOT NULL>, `Counts` ARRAY<BIGINT>, `Took` BIGINT NOT NULL"},
	} {
		if !strings.HasPrefix(c[0], c[1]) {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestToRow_MarksBytesWhereverTheyAre(t *testing.T) {
	hi := []byte("hi")
	var r sink.Record
	err := ToRow(map[string]any{
		"empty": []byte{}, "flat": struct{ B []byte }{hi}, "map": map[int][]byte{1: hi, 2: nil}, "n": *big.NewInt(7),
		"optional": Optional[struct{ B []byte }]{struct{ B []byte }{hi}, true}, "text": "aGk=",
	}, &r)
	const want = `{"empty":"","flat":{"B":"\u0061Gk="},"map":{"1":"\u0061Gk=","2":null},"n":7,"optional":{"B":"\u0061Gk="},"text":"aGk="}`
	if string(r.Value) != want {
		t.Errorf("got %s, %v\nwant %s", r.Value, err, want)
	}
}

func TestColumnsOf_FollowsTheFields(t *testing.T) {
	const want = "`id` BIGINT NOT NULL, `price` DOUBLE NOT NULL, `exact` DECIMAL, `at` TIMESTAMP_LTZ, `day` DATE, `notes` STRING, `blob` BYTES, " +
		"`series` MAP<STRING, ARRAY<FLOAT>>, `next` JSON"
	if got := format.ColumnsOf[*rowOfAllKinds](); got != want {
		t.Errorf("the columns are\n%s, want\n%s", got, want)
	}
}
