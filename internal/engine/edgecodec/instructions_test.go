package edgecodec

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
)

// What it costs to encode and decode a typical event.
func TestInstructions_FlatStruct(t *testing.T) {
	type event struct {
		Kind          int
		ID, Time      int64
		Price         float64
		Channel, Text string
		Cause         *event
	}
	const records = 32
	codec, err := New[event]()
	require.NoError(t, err)
	v, room := event{Kind: 2, ID: 123456, Time: 1_800_000_000_000, Price: 1.5, Channel: "web", Text: "a few more words"}, make([]byte, 0, 256)
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			for range records {
				b, _ := codec.Encode(room, v)
				v, err = codec.Decode(b)
			}
			m.End()
			require.NoError(t, err)
		}
	})
}
