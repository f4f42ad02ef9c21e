// Package rapidseed makes property tests start at [testseed.First] instead of a random seed. Each package whose tests use
// pgregory.net/rapid imports it for that effect. The flag -rapid.seed still takes precedence.
package rapidseed

import (
	"flag"
	"strconv"

	_ "pgregory.net/rapid" // defines the flag

	"github.com/holdfast-io/holdfast/internal/testseed"
)

func init() {
	if err := flag.Set("rapid.seed", strconv.FormatUint(testseed.First(), 10)); err != nil {
		panic(err)
	}
}
