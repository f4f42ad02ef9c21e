//go:build full

package kafkaread_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness/testop"
)

func TestMain(m *testing.M) { testop.Main(m) }
