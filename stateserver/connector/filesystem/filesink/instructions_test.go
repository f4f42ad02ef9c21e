package filesink

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

func TestInstructions_LocatePartition(t *testing.T) {
	p := newPartitioner(config{levels: []level{{column: "day"}, {column: "minute"}}})
	row := publish.Row{Value: []byte(`{"auction":1007,"bidder":2001,"price":73134,"at":"2026-03-29T14:30:00.123","day":"2026-03-29","minute":"14:30"}`)}
	instructions.Check(t, 1, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			err := p.locate(row)
			m.End()
			if want := "day=2026-03-29/minute=14%3A30/"; err != nil || string(p.dir) != want {
				t.Fatalf("got %s and %v, want %s", p.dir, err, want)
			}
		}
	})
}
