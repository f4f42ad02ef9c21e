package chaos

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// Patient are variables that let a job go on however often something dies.
func Patient() []string {
	return []string{
		"HOLDFAST_RESTART_STRATEGY_TYPE=fixed-delay", "HOLDFAST_RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS=1000000",
		"HOLDFAST_RESTART_STRATEGY_FIXED_DELAY_DELAY=50 ms", "HOLDFAST_EXECUTION_CHECKPOINTING_TOLERABLE_FAILED_CHECKPOINTS=1000000",
		"HOLDFAST_EXECUTION_CHECKPOINTING_TIMEOUT=10 s", "HOLDFAST_EXECUTION_CHECKPOINTING_NUM_RETAINED=3",
	}
}

// Conformant returns the test operator of a language (clients/conformance/DESIGN.md), by its command.
func Conformant(path string, words []string, feed *Feed) Program {
	return Program{
		Path: path, State: "count",
		Args: func(j job.Job) []string {
			args := append(words[:len(words):len(words)],
				"--job", j.Name, "--bootstrap-servers", j.Bootstrap, "--topic", j.Input, "--group", j.Group,
				"--checkpoint-interval", strconv.FormatInt(j.Interval.Milliseconds(), 10), "--backend", j.Backend)
			if j.Directory != "" {
				args = append(args, "--checkpoint-dir", j.Directory)
			}
			if j.Output != "" {
				args = append(args, "--sink", j.Guarantee, "--output-topic", j.Output)
			}
			return args
		},
		Parse: (&places{feed: feed, of: map[string][]int64{}}).parse,
	}
}

// places are the offsets of the records of each key, as far as they were asked for.
type places struct {
	feed *Feed
	next []int64 // by partition
	of   map[string][]int64
}

// parse reads RECORD=N, and finds the record that has this number: the job itself does not
// say where it was.
func (p *places) parse(value string) (r job.Result, err error) {
	key, n, ok := strings.Cut(value, "=")
	if r.Count, err = strconv.ParseInt(n, 10, 64); err != nil || !ok {
		return r, fmt.Errorf("%q is no record with its number", value)
	}
	r.Key, r.Offset = key, -1 // of a number that no record has
	if _, err := fmt.Sscanf(key, "p%d-", &r.Partition); err != nil || int(r.Partition) >= p.feed.Partitions {
		return r, fmt.Errorf("%q is of no key that was written", value)
	}
	if p.next == nil {
		p.next = make([]int64, p.feed.Partitions)
	}
	for end := p.feed.Written(); int64(len(p.of[key])) < r.Count && p.next[r.Partition] < end; p.next[r.Partition]++ {
		of := harness.RecordKey(p.feed.Seed, uint32(r.Partition), p.next[r.Partition], p.feed.Keys)
		p.of[of] = append(p.of[of], p.next[r.Partition])
	}
	if r.Count >= 1 && r.Count <= int64(len(p.of[key])) {
		r.Offset = p.of[key][r.Count-1]
	}
	return r, nil
}
