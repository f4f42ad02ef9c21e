//go:build full

// Package chaos has the tests of jobs that go from Kafka to Kafka while what they run on
// dies.
package chaos

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness/testop"
)

func TestMain(m *testing.M) { testop.Main(m) }
