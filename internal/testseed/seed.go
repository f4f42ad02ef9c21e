// Package testseed gives generated tests their seeds.
package testseed

import (
	"fmt"
	"os"
	"strconv"
)

// Variable names the environment variable that replaces the fixed seed. `make explore` sets it.
const Variable = "HOLDFAST_TEST_SEED"

// First returns the seed of a test's first case: the value of [Variable], or else 1. It panics unless that value is a positive number.
func First() uint64 {
	text := os.Getenv(Variable)
	if text == "" {
		return 1
	}
	seed, err := strconv.ParseUint(text, 10, 63)
	if err != nil || seed == 0 {
		panic(fmt.Sprintf("%s must be a positive number, got %q", Variable, text))
	}
	return seed
}
