//go:build !linux || !amd64

package instructions

import "fmt"

// countable is true if instructions can be counted on this platform.
const countable = false

func inChild() bool { return false }

func stop() {}

func count(string, bool) (steps, error) {
	return steps{}, fmt.Errorf("%w: counting works only on Linux with amd64", errRefused)
}
