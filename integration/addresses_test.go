//go:build full

package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestAddresses_AllNodesMove(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	scenario.AddressesChange(t, c, 2, c.MoveAll)
}

func TestAddresses_PodsOneAfterTheOther(t *testing.T) {
	c := harness.Pods(t, harness.Options{})
	scenario.AddressesChange(t, c, 1, c.Reschedule)
}
