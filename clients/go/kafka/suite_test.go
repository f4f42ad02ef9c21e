package kafka

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
)

func TestSource_PassesTheSuite(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 3)
	b.produce(0, "a", "b", "c")
	b.produce(2, "d", "e")
	sourcetest.Run(t, b.source(nil).WithStartingOffsets(Earliest()).WithBounded(Latest()), strings.Fields("a b c d e"))
}
