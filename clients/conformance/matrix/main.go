// Matrix writes which scenarios each client passes, from the results of a run of the kit.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/clients/conformance"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: matrix RESULTS MATRIX.md")
		os.Exit(2)
	}
	if err := write(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

func write(from, to string) error {
	raw, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	var results []conformance.Result
	for line := range bytes.Lines(raw) {
		var r conformance.Result
		if err := json.Unmarshal(line, &r); err != nil {
			return fmt.Errorf("%s: %w", from, err)
		}
		results = append(results, r)
	}
	return os.WriteFile(to, []byte(page(results)), 0o644)
}

// levels are the tables of the page, in their order.
var levels = []struct{ name, title, text string }{
	{"protocol", "Protocol", "Clients of the full protocol, against a scripted node. The number is the rule of [the protocol](../../docs/internals/protocol.md)."},
	{"simple", "Simple mode", "Clients of the simple mode, against a scripted node. The number is the rule of [the simple mode](../../docs/internals/simple-mode.md)."},
	{"semantics", "Semantics", "All clients, on a cluster of three nodes with a real Kafka."},
}

var modes = map[conformance.Mode]string{
	conformance.Full:    "the full protocol, and reads Kafka itself",
	conformance.OnNodes: "the full protocol, with its sources on the nodes",
	conformance.Simple:  "the simple mode",
}

// cell is a scenario of a language.
type cell struct{ level, scenario, language string }

// page is matrix.md. A level has a column for each language that has run any of it.
func page(results []conformance.Result) string {
	cells := map[cell]conformance.Result{}
	for _, r := range results {
		cells[cell{r.Level, r.Scenario, r.Language}] = r // what ran again counts
	}
	var out strings.Builder
	out.WriteString("# What each client passes\n\nWritten by `make conformance`.\n\n| client | speaks | scenarios passed |\n| --- | --- | --- |\n")
	for _, language := range distinct(results, func(r conformance.Result) string { return r.Language }, strings.Compare) {
		passed, all, mode := 0, 0, conformance.Mode("")
		for c, r := range cells {
			if c.language != language {
				continue
			}
			all, mode = all+1, r.Mode
			if r.Passed && r.Excluded == "" {
				passed++
			}
		}
		fmt.Fprintf(&out, "| %s | %s | %d of %d |\n", language, modes[mode], passed, all)
	}
	for _, level := range levels {
		of := slices.DeleteFunc(slices.Clone(results), func(r conformance.Result) bool { return r.Level != level.name })
		if len(of) == 0 {
			continue
		}
		languages := distinct(of, func(r conformance.Result) string { return r.Language }, strings.Compare)
		fmt.Fprintf(&out, "\n## %s\n\n%s\n\n| scenario | %s |\n| --- |%s\n", level.title, level.text, strings.Join(languages, " | "), strings.Repeat(" --- |", len(languages)))
		for _, scenario := range distinct(of, func(r conformance.Result) string { return r.Scenario }, byRule) {
			fmt.Fprintf(&out, "| %s |", scenario)
			for _, language := range languages {
				fmt.Fprintf(&out, " %s |", verdict(cells, cell{level.name, scenario, language}))
			}
			out.WriteString("\n")
		}
	}
	return out.String()
}

// distinct returns the values of a field, each once and in order.
func distinct(results []conformance.Result, field func(conformance.Result) string, order func(a, b string) int) (out []string) {
	for _, r := range results {
		out = append(out, field(r))
	}
	slices.SortFunc(out, order)
	return slices.Compact(out)
}

func verdict(cells map[cell]conformance.Result, key cell) string {
	r, ran := cells[key]
	switch {
	case !ran:
		return "not run"
	case r.Excluded != "":
		return "excluded: " + r.Excluded
	case r.Passed:
		return "yes"
	}
	return "**no**"
}

// byRule orders scenarios as their page does.
func byRule(a, b string) int { return cmp.Or(slices.Compare(ruleOf(a), ruleOf(b)), cmp.Compare(a, b)) }

func ruleOf(scenario string) (rule []int) {
	first, _, _ := strings.Cut(scenario, " ")
	for part := range strings.SplitSeq(strings.TrimPrefix(first, "S"), ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		rule = append(rule, n)
	}
	return rule
}
