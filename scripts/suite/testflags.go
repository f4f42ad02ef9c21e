package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// testFlags are the flags for `go test` that the caller has given.
type testFlags struct {
	// tests and subtests are the argument of -run, before and after its first slash.
	tests    *regexp.Regexp
	subtests string
	verbose  bool
	others   []string
}

func parseTestFlags(args []string) (testFlags, error) {
	var flags testFlags
	for i := 0; i < len(args); i++ {
		name, value, hasValue := strings.Cut(args[i], "=")
		switch name {
		case "-v":
			flags.verbose = true
		case "-run":
			if !hasValue && i+1 < len(args) {
				i++
				value = args[i]
			}
			var err error
			value, flags.subtests, _ = strings.Cut(value, "/")
			flags.tests, err = regexp.Compile(value)
			if err != nil {
				return flags, fmt.Errorf("-run: %w", err)
			}
		default:
			flags.others = append(flags.others, args[i])
		}
	}
	return flags, nil
}

// apply leaves the tests that -run names.
func (f testFlags) apply(entries []entry) []entry {
	if f.tests == nil {
		return entries
	}
	pattern, _, _ := strings.Cut(f.subtests, "/")
	var chosen []entry
	for _, e := range entries {
		if matches, _ := regexp.MatchString(pattern, e.subtest); e.subtest != "" && !matches {
			continue
		}
		if pattern != "" && slices.ContainsFunc(chosen, func(other entry) bool { return other.group == e.group && other.subtest != "" && other.test == e.test }) {
			continue // the caller's pattern takes the place of the entry's subtest, so one job runs them all
		}
		chosen = append(chosen, narrow([]entry{e}, func(t goTest) bool { return f.tests.MatchString(t.name) })...)
	}
	return chosen
}
