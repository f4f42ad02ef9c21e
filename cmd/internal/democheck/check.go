// Package democheck verifies a run of the demo from the outside. It rereads the topic, the state and the printed lines, and shares
// no code with the job that counted.
package democheck

import (
	"fmt"
	"slices"
)

// Input holds the counts of each word in the topic, in the state and in the printed output.
type Input struct {
	// Topic holds the number of times that each word occurs in the topic.
	Topic map[string]int64
	// State holds the count that the job keeps for each word.
	State map[string]int64
	// Printed records, for each word, which counts were printed and how many times.
	Printed map[string]map[int64]int64
	// Malformed lists the printed lines that are not of the form "time: (word,n)".
	Malformed []string
}

// Report is the verdict. All counts except Records, Words, Printed and Reprinted must be 0 in a good run.
type Report struct {
	OK bool `json:"ok"`
	// Records and Words count the records and words in the topic. Printed counts the printed lines.
	Records int64 `json:"records"`
	Words   int   `json:"words"`
	Printed int64 `json:"printed"`
	// Lost is the number of records that were not counted or not printed.
	Lost int64 `json:"lost"`
	// DoubleCounted is the amount by which the counts in the state are too high.
	DoubleCounted int64 `json:"double_counted"`
	// Reprinted counts lines whose count had been printed before, which is correct after a rollback.
	Reprinted int64 `json:"reprinted"`
	// MissingPrinted and MissingInState count the two kinds of loss.
	MissingPrinted int64 `json:"missing_printed"`
	MissingInState int64 `json:"missing_in_state"`
	// TooHigh is the number of printed counts that are higher than the number of times that the word occurs in the topic.
	TooHigh int64 `json:"too_high"`
	// ExtraKeys counts the words that appear in the state or the output but were never produced.
	ExtraKeys int64 `json:"extra_keys"`
	Malformed int64 `json:"malformed"`
	// Replicas and ReplicasEqual are the result of the cluster's comparison of its own replicas.
	Replicas      int  `json:"replicas"`
	ReplicasEqual bool `json:"replicas_equal"`
	// Problems describes what is wrong, in at most maxProblems entries.
	Problems []string `json:"problems,omitempty"`
}

// maxProblems is the maximum number of problems that a Report lists. The limit keeps the report readable when everything is wrong.
const maxProblems = 20

// Check compares the topic, the state and the printed output. It fills in all of Report except the replicas.
func Check(in Input) *Report {
	r := &Report{Words: len(in.Topic)}
	for _, word := range words(in) {
		r.checkWord(word, in.Topic[word], in.State, in.Printed[word])
	}
	for _, line := range in.Malformed {
		r.Malformed++
		r.problem("not a line of output: %q", line)
	}
	r.OK = r.Lost == 0 && r.DoubleCounted == 0 && r.TooHigh == 0 && r.ExtraKeys == 0 && r.Malformed == 0
	return r
}

func words(in Input) []string {
	var all []string
	for w := range in.Topic {
		all = append(all, w)
	}
	for w := range in.State {
		all = append(all, w)
	}
	for w := range in.Printed {
		all = append(all, w)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (r *Report) checkWord(word string, produced int64, state map[string]int64, printed map[int64]int64) {
	r.Records += produced
	if produced == 0 {
		r.ExtraKeys++
		r.problem("%q was never produced", word)
	}
	counted, there := state[word]
	if !there && produced > 0 {
		r.problem("the state has no %q", word)
	}
	var notCounted int64
	switch {
	case counted > produced:
		r.DoubleCounted += counted - produced
		r.problem("the state counts %d of %q; %d were produced", counted, word, produced)
	case counted < produced:
		notCounted = produced - counted
		r.MissingInState += notCounted
		r.problem("the state counts %d of %q; %d were produced", counted, word, produced)
	}
	notPrinted := r.checkPrinted(word, produced, printed)
	// A record that is missing in both places counts as only one loss.
	r.Lost += max(notCounted, notPrinted)
}

// checkPrinted compares the printed numbers with 1..produced and returns how
// many are missing.
func (r *Report) checkPrinted(word string, produced int64, printed map[int64]int64) int64 {
	var covered int64
	for n, times := range printed {
		r.Printed += times
		r.Reprinted += times - 1
		if n < 1 || n > produced {
			r.TooHigh++
			r.problem("(%s,%d) was printed; %d were produced", word, n, produced)
			continue
		}
		covered++
	}
	missing := produced - covered
	r.MissingPrinted += missing
	if missing > 0 {
		r.problem("%d of the numbers 1 to %d of %q were never printed, the first of them %d", missing, produced, word, firstMissing(produced, printed))
	}
	return missing
}

func firstMissing(produced int64, printed map[int64]int64) int64 {
	for n := int64(1); n <= produced; n++ {
		if printed[n] == 0 {
			return n
		}
	}
	return 0
}

func (r *Report) problem(format string, args ...any) {
	switch {
	case len(r.Problems) < maxProblems:
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	case len(r.Problems) == maxProblems:
		r.Problems = append(r.Problems, "and more")
	}
}
