//go:build full

package integration

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
)

func TestRandomFaults_CountOnce(t *testing.T) {
	scenario.RandomFaults(t, harness.InProcess(t, harness.Options{Tune: mixed, Proxied: true}), harness.Faults(), harness.Seed())
}

func TestDeafHost_OperatorsGoElsewhere(t *testing.T) {
	scenario.DeafHost(t, harness.InProcess(t, harness.Options{Proxied: true}))
}
