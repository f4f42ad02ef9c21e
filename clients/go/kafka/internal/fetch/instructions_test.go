package fetch

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/instructions"
)

// One record batch without compression, from the bytes of a broker to columns.
func TestInstructions_Decode(t *testing.T) {
	const records = 64
	raw := written{entries: numbered(records)}.bytes(t)
	r, p := memory(true, 0)
	var b source.Batch
	var a answer
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			a = answer{p: p, raw: raw}
			p.position.NextOffset = 0
			b.Reset()
			m.Begin()
			for more, err := true, error(nil); more; {
				if more, err = r.take(&a, &b, records, 1<<20); err != nil {
					t.Fatal(err)
				}
			}
			m.End()
			if b.Len() != records {
				t.Fatalf("%d records were decoded", b.Len())
			}
		}
	})
}
