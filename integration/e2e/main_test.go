package e2e

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness/testop"
)

// programs are the workers that tests start from this binary. Each returns at once unless the environment selects it.
var programs []func()

func TestMain(m *testing.M) {
	for _, run := range programs {
		run()
	}
	testop.Main(m)
}
