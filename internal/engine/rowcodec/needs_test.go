package rowcodec

import (
	"database/sql"
	"strings"
	"testing"
)

func TestDecode_FailsANumberThatIsNullOrAbsent(t *testing.T) {
	type flat struct {
		ID    int64   `json:"id"`
		Price float64 `json:"price"`
		Tip   int     `json:"tip,omitempty"`
		Note  string  `json:"note"`
	}
	type line struct{ Cents uint8 }
	type nested struct {
		First  line
		Last   *line
		Before *line `row:"partial"`
		Lines  []line
		Counts map[string]int
		Stock  *int
		Rank   sql.NullInt64
	}
	const first = `{"First":{"Cents":0}`
	for range watchedRows + 1 { // later rows take the fast path
		for row, want := range map[string]string{
			`{"id":0,"price":0}`: "", `{"price":"0","ID":0.0,"tip":null}`: "", `{"id":1}`: "price", `{"id":null,"price":2}`: "id", `{"price":2,"note":"id"}`: "id",
		} {
			expectLack[flat](t, row, want)
		}
	}
	for row, want := range map[string]string{
		first + `}`: "", first + `,"Last":null,"Before":{},"Lines":[{"cents":0}],"Counts":{"a":0},"Stock":null,"Rank":null}`: "",
		`{}`: "Cents", first + `,"Last":{}}`: "Last", first + `,"Lines":[{"Cents":1},{}]}`: "Lines", first + `,"Counts":{"a":null}}`: "Counts",
	} {
		expectLack[nested](t, row, want)
	}
	for range watchedRows + 1 {
		for row, want := range map[string]string{`{"Paid":false}`: "", `{"Paid":null}`: "Paid", `{}`: "Paid"} {
			expectLack[struct{ Paid bool }](t, row, want)
		}
	}
	if _, err := DecodePartial[flat]([]byte(`{"id":null}`)); err != nil {
		t.Errorf("a partial row: %v", err)
	}
}

// expectLack checks that a row lacks a number in the named field, or none if the name is empty.
func expectLack[T any](t *testing.T, row, name string) {
	t.Helper()
	_, err := Decode[T]([]byte(row))
	if name == "" && err != nil || name != "" && (err == nil || !strings.Contains(err.Error(), noNumber) || !strings.Contains(err.Error(), name)) {
		t.Fatalf("%s: got %v, want a lack of %q", row, err, name)
	}
}
