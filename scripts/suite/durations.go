package main

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
)

const (
	durationsFile = "scripts/suite/durations.txt"
	// usualSeconds is assumed for an entry that the file does not list. It lists only those that take twice as long.
	usualSeconds = 1.5
)

// readDurations returns the recorded seconds by the key of an entry.
func readDurations() (map[string]float64, error) {
	text, err := os.ReadFile(durationsFile)
	if err != nil {
		return nil, err
	}
	durations := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		number, key, _ := strings.Cut(strings.TrimSpace(line), " ")
		durations[key], err = strconv.ParseFloat(number, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: expected seconds and a name, got %q", durationsFile, line)
		}
	}
	return durations, nil
}

func assignDurations(entries []entry, durations map[string]float64) {
	for i := range entries {
		entries[i].seconds = max(durations[entries[i].key()], usualSeconds)
	}
}

// writeDurations writes the file again for all entries, with the measured seconds where there are some.
func writeDurations(all []entry, measured map[string]float64) error {
	lines := map[string]string{}
	var keys []string
	for _, e := range all {
		seconds, ok := measured[e.key()]
		if !ok {
			seconds = e.seconds
		}
		if seconds >= 2*usualSeconds {
			lines[e.key()] = fmt.Sprintf("%4.0f %s\n", math.Round(seconds), e.key())
			keys = append(keys, e.key())
		}
	}
	slices.Sort(keys)
	var text strings.Builder
	text.WriteString("# Seconds on two cores. They only order and divide the work; SUITE_FLAGS=-record writes them.\n")
	for _, key := range slices.Compact(keys) {
		text.WriteString(lines[key])
	}
	return os.WriteFile(durationsFile, []byte(text.String()), 0o644)
}
