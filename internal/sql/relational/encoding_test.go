package relational

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A gate relies on this to find the old and the new row of a key next to each other.
func TestShortKey_OfALongValueNeverStartsWithAnotherKey(t *testing.T) {
	keyOf := func(v value.Value) []byte {
		return shortKey(value.AppendKey(nil, value.TypeOf(planv1.Kind_KIND_TEXT), v))
	}
	null := keyOf(value.Value{})
	for i := range 3000 {
		if key := keyOf(value.Text(fmt.Sprintf("%0300d", i))); bytes.HasPrefix(key, null) {
			t.Fatalf("the key %x starts with that of null", key)
		}
	}
}
