package messageformat

import (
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
