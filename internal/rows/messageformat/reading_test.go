package messageformat

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// The program converts the rows of a topic, so the nodes must pass on every record that any reader takes.
func TestReading_ATopicPassesOnWhatTheTableReads(t *testing.T) {
	d := decoder(t, nil, "format=json")
	for _, c := range rowstest.ReadingTable(t).Cases {
		got := decodeMessage(t, d, Message{Value: c.Message()})
		if want := string(rows.QuoteNonFinite(c.Message())); got != want && c.Gives != rowstest.Fails {
			t.Errorf("%s: got %s, want %s", c.Name, got, want)
		}
	}
}

func TestReading_ATopicWithColumnsTellsFieldsApart(t *testing.T) {
	table := rowstest.ReadingTable(t)
	for _, s := range table.Series {
		d := decoder(t, nil, "format=json", "columns="+table.Columns)
		s.Check(t, func(record []byte) string {
			m := Message{Value: record}
			if _, err := d.Decode(t.Context(), &m); err != nil {
				return rowstest.Fails
			}
			return string(m.Value)
		})
	}
}

func TestEventTime_MatchesItsColumnLikeAnyField(t *testing.T) {
	d := decoder(t, nil, "format=json", "event-time=sold_at")
	for value, want := range map[string]int64{`{"soldAt":5}`: 5, `{"soldAt":5,"sold_at":6}`: 6, `null`: 1} {
		m := Message{Value: []byte(value), TimestampMillis: 1}
		_, err := d.Decode(t.Context(), &m)
		require.NoError(t, err)
		if m.TimestampMillis != want {
			t.Errorf("%s has the time %d, want %d", value, m.TimestampMillis, want)
		}
	}
	expect(t, decodeMessage(t, d, Message{Value: []byte(`{"soldAt":5,"SoldAt":6}`)}), "rejected", "spelled")
}

func TestConventions_MessagesThatContradictEachOtherStopTheSource(t *testing.T) {
	for _, c := range [][]string{
		{"format=csv", "columns=v DOUBLE", "1.250", `"12,5"`, "decimal-separator"},
		{"format=csv", "columns=v DATE", "03.25.2026", "03.04.2026", "date-order"},
		{"format=json", "columns=v DATE", `{"v":"03.04.2026"}`, `{"v":"03/25/2026"}`, "date-order"},
	} {
		d := decoder(t, nil, c[0], c[1])
		decodeMessage(t, d, Message{Value: []byte(c[2])})
		if _, err := d.Decode(t.Context(), &Message{Value: []byte(c[3])}); !errors.As(err, new(*rows.Mismatch)) || !strings.Contains(err.Error(), c[4]) {
			t.Errorf("%q gave %v", c, err)
		}
	}
}
