package givensource

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
)

func TestSource_PassesTheSuite(t *testing.T) {
	sourcetest.Run(t, Source{{Value: []byte("a")}, {Offset: 1, Value: []byte("b")}, {Offset: 2, Value: []byte("c")}}, []string{"a", "b", "c"})
}
