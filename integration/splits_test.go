//go:build full

package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestAddedSplits_Memory(t *testing.T) {
	scenario.AddedSplits(t, harness.InProcess(t, harness.Options{}), "", 100)
}

func TestAddedSplits_Filesystem(t *testing.T) {
	scenario.AddedSplits(t, harness.InProcess(t, harness.Options{}), "filesystem", 100)
}

func TestAddedSplits_WithoutCheckpoints(t *testing.T) {
	scenario.AddedSplits(t, harness.InProcess(t, harness.Options{}), "", 0)
}

func TestAddedPartitions_Memory(t *testing.T) {
	scenario.AddedPartitions(t, harness.InProcess(t, harness.Options{}), "")
}

func TestAddedPartitions_Rocksdb(t *testing.T) {
	scenario.AddedPartitions(t, harness.InProcess(t, harness.Options{}), "rocksdb")
}

func TestBoundedKills_Memory(t *testing.T) {
	scenario.BoundedKills(t, harness.InProcess(t, harness.Options{}), "")
}

func TestBoundedKills_Filesystem(t *testing.T) {
	scenario.BoundedKills(t, harness.InProcess(t, harness.Options{}), "filesystem")
}
