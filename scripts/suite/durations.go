package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

const (
	durationsFile = "scripts/suite/durations.txt"
	// usualSeconds is assumed for an entry that the file does not list.
	usualSeconds = 1.5
	// slowSeconds is the time from which the file lists an entry.
	slowSeconds = 4
)

// cost is what an entry took when it was last recorded, in seconds. The CPU time is 0 unless the entry had a process of its own.
type cost struct{ seconds, cpu float64 }

// readDurations returns the recorded costs by the key of an entry.
func readDurations() (map[string]cost, error) {
	text, err := os.ReadFile(durationsFile)
	if err != nil {
		return nil, err
	}
	costs := map[string]cost{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var c cost
		if _, err := fmt.Sscan(line, &c.seconds, &c.cpu); err != nil {
			return nil, fmt.Errorf("%s: expected seconds, CPU seconds and a name, got %q", durationsFile, line)
		}
		costs[strings.Join(strings.Fields(line)[2:], " ")] = c
	}
	return costs, nil
}

func assignDurations(entries []entry, costs map[string]cost) {
	for i := range entries {
		entries[i].cost = costs[entries[i].key()]
		entries[i].seconds = max(entries[i].seconds, usualSeconds)
	}
}

// writeDurations writes the file again, with the costs of the slow entries.
func writeDurations(entries []entry, costs map[string]cost) error {
	slow := map[string]cost{}
	for _, e := range entries {
		if c := costs[e.key()]; c.seconds >= slowSeconds {
			slow[e.key()] = c
		}
	}
	var text strings.Builder
	text.WriteString("# Seconds and CPU seconds (0: not measured) on two busy cores. They only order the work; SUITE_FLAGS=-record writes them.\n")
	for _, key := range slices.Sorted(maps.Keys(slow)) {
		fmt.Fprintf(&text, "%4.0f %4.0f %s\n", slow[key].seconds, slow[key].cpu, key)
	}
	return os.WriteFile(durationsFile, []byte(text.String()), 0o644)
}
