package holdfast

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

type readPlace struct {
	ZipCode *int64 `json:"zip_code"`
}

// readSale has the columns of the table. Warnings are given once for each type, so each value of the parameter gets its own.
type readSale[_ any] struct {
	ID          int64        `json:"id"`
	AmountCents *int64       `json:"amount_cents"`
	Ratio       *float64     `json:"ratio"`
	Price       *json.Number `json:"price"`
	Paid        *bool        `json:"paid"`
	Note        *string      `json:"note"`
	ShipTo      *readPlace   `json:"ship_to"`
	Stops       []readPlace  `json:"stops"`
}

func resultOf[T any](t *testing.T, read Deserializer[T], value []byte) string {
	v, err := read(Record{Value: value})
	if errors.Is(err, ErrTombstone) {
		return rowstest.LeftOut
	} else if err != nil {
		return rowstest.Fails
	}
	var r sink.Record
	require.NoError(t, ToRow(v, &r))
	return string(r.Value)
}

func captureWarnings(t *testing.T) *strings.Builder {
	log, before := new(strings.Builder), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	t.Cleanup(func() { slog.SetDefault(before) })
	return log
}

func TestReading_FollowsTheTable(t *testing.T) {
	for _, c := range rowstest.ReadingTable(t).Cases {
		c.Check(t, "go", resultOf(t, JSON[readSale[int]], c.Message()))
		c.Check(t, "go", resultOf(t, FromRow[readSale[int]], c.Message()))
	}
}

func TestReading_TellsFieldsApart(t *testing.T) {
	for _, s := range rowstest.ReadingTable(t).Series {
		s.Check(t, func(record []byte) string { return resultOf(t, JSON[readSale[bool]], record) })
	}
}

func TestReading_MatchesNamesAfterTheFirstRecords(t *testing.T) {
	type flat struct {
		AmountCents int64 `json:"amount_cents"`
	}
	for i, text := range []string{`{"amount_cents":1}`, `{"amountCents":2}`, `{"x":0,"Amount-Cents":3}`} {
		if got, err := JSON[flat](Record{Value: []byte(text)}); got.AmountCents != int64(i+1) {
			t.Errorf("%s gives %v (%v)", text, got, err)
		}
	}
}

func TestReading_ReportsAFieldThatIsNeverFound(t *testing.T) {
	log := captureWarnings(t)
	for _, c := range rowstest.ReadingTable(t).Cases {
		if c.Near == nil {
			continue
		}
		log.Reset()
		resultOf(t, JSON[readSale[string]], c.Message())
		resultOf(t, JSON[readSale[string]], c.Message())
		if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, c.Near[0]) || !strings.Contains(text, c.Near[1]) {
			t.Errorf("%s: the log has %q, want one warning with %q", c.Name, text, c.Near)
		}
	}
	type renamed struct{ Customer string }
	log.Reset()
	for range 1000 {
		resultOf(t, JSON[renamed], []byte(`{"buyer":"Zoe"}`))
	}
	if text := log.String(); strings.Count(text, "buyer") != 1 {
		t.Errorf("the log has %q, want one warning about a field without a similar name", text)
	}
}

func TestReading_KeepsLongIntegersWithoutAType(t *testing.T) {
	type loose struct{ ID, Ratio any }
	for _, c := range rowstest.ReadingTable(t).Untyped {
		r := Record{Value: []byte(c.JSON)}
		asMap, _ := JSON[map[string]any](r)
		asAny, _ := JSON[any](r)
		asRow, _ := FromRow[loose](r)
		for _, id := range []any{asMap["id"], asAny.(map[string]any)["id"], asRow.ID} {
			if fmt.Sprint(id) != c.ID {
				t.Errorf("%s has the id %v", c.JSON, id)
			}
		}
		if asMap["ratio"] != nil && (asMap["ratio"] != 0.5 || asRow.Ratio != 0.5) {
			t.Errorf("%s has the ratios %#v and %#v, want floats", c.JSON, asMap["ratio"], asRow.Ratio)
		}
	}
}
