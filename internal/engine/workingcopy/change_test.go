package workingcopy

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Each entry of a map may be as large as a value, and so may an operand.
func TestChange_LargeEntriesOfAMapGoApart(t *testing.T) {
	const limit = 128 << 10
	var c change
	for i, size := range []int{limit - 9, 60 << 10, limit - 9, 10, 100 << 10} {
		c.put(newCell(string(rune('a'+i)), make([]byte, size), 0))
	}
	entries := 0
	for done := false; !done; {
		op, operand := c.next(statevalue.Map)
		n, err := statevalue.CheckMap(operand, false, 0)
		if err != nil || op != statevalue.OpMapPut || len(operand) > limit {
			t.Fatalf("operation %d has %d entries in %d bytes: %v", op, n, len(operand), err)
		}
		entries, done = entries+n, c.taken(statevalue.Map, op, operand)
	}
	if entries != 5 {
		t.Errorf("%d entries have left, want 5", entries)
	}
}
