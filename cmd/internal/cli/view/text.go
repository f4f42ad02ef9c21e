package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// OrDash returns s, or "-" if s is empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// DurationText formats a duration without its zero parts: 1h, not 1h0m0s.
func DurationText(ms uint64) string {
	s := (time.Duration(ms) * time.Millisecond).String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// Plural formats a count with its noun, as in "1 job" or "2 jobs".
func Plural[N int | uint32 | uint64](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// SortedKeys returns the keys of m in order.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// DashZero formats n, or returns "-" for 0.
func DashZero(n uint64) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// NodeText returns the name of a node, or the node's id if the node has not registered a name yet.
func NodeText(name, id string) string {
	if name != "" {
		return name
	}
	return OrDash(id)
}
