package datagen

import (
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
)

func TestSource_PassesTheSuite(t *testing.T) {
	sourcetest.Run(t, NewSource(Options{Splits: 3, Records: 3}), []string{"0:0", "0:1", "0:2", "1:0", "1:1", "1:2", "2:0", "2:1", "2:2"})
}
