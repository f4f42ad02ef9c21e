package chain

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
)

type lastRecord struct{ sink.Record }

func (l *lastRecord) Put(r *sink.Record) error { l.Record = *r; return nil }

func TestSinkTo_RecordsHaveTheTimeOfTheirValues(t *testing.T) {
	text := func(v string, r *sink.Record) error { r.Value = append(r.Value, v...); return nil }
	own := time.UnixMilli(7)
	for name, c := range map[string]struct {
		serialize func(string, *sink.Record) error
		at        int64
		want      time.Time
	}{
		"that of the value":   {text, 5, time.UnixMilli(5)},
		"that of the program": {func(_ string, r *sink.Record) error { r.Timestamp = own; return nil }, 5, own},
		"none before 1970":    {text, -1, time.Time{}},
	} {
		out := &lastRecord{}
		k := &serializing[string]{tap: new(probe.Tap), serialize: c.serialize, room: []byte{}, out: out, here: Place{Task: &Task{}}, time: func() int64 { return c.at }}
		if err := k.add("v"); err != nil || !out.Timestamp.Equal(c.want) {
			t.Errorf("%s: %v, want %v; %v", name, out.Timestamp, c.want, err)
		}
	}
}
