package version

import (
	"fmt"
	"slices"
)

// Before reports whether a version such as 0.4.0 or 0.4.0-next is older than a release. It returns false for any other text.
func Before(version, release string) bool {
	a, ok := numbers(version)
	b, _ := numbers(release)
	return ok && slices.Compare(a, b) < 0
}

func numbers(version string) ([]int, bool) {
	n := make([]int, 3)
	_, err := fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2])
	return n, err == nil
}
