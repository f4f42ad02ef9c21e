//go:build full

package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestTimers_DueOnEveryBackend(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	backends := []string{"memory", "filesystem", "rocksdb"}
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) { scenario.DueTimers(t, c, backend, backends[(i+1)%3]) })
	}
}
