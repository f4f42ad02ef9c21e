//go:build full

package integration

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestJobChain(t *testing.T) {
	scenario.JobChain(t, harness.InProcess(t, harness.Options{KeepState: time.Hour}),
		scenario.SavepointHop{Backend: "memory", Parallelism: 1},
		scenario.SavepointHop{Backend: "rocksdb", Parallelism: 4},
		scenario.SavepointHop{Backend: "rocksdb", Parallelism: 2},
		scenario.SavepointHop{Backend: "filesystem", Parallelism: 4},
		scenario.SavepointHop{Backend: "filesystem", Parallelism: 1},
		scenario.SavepointHop{Backend: "memory", Parallelism: 2},
		scenario.SavepointHop{Backend: "memory", Parallelism: 4},
		scenario.SavepointHop{Backend: "filesystem", Parallelism: 2},
		scenario.SavepointHop{Backend: "rocksdb", Parallelism: 1},
		scenario.SavepointHop{Backend: "memory", Parallelism: 1})
}

func TestEndedNames(t *testing.T) {
	scenario.EndedNames(t, harness.InProcess(t, harness.Options{KeepState: time.Hour}), "filesystem")
}

func TestUnfitRun(t *testing.T) {
	scenario.UnfitRun(t, harness.InProcess(t, harness.Options{KeepState: time.Hour}))
}
