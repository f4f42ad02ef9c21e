package reference

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/generated/job"
	"github.com/holdfast-io/holdfast/internal/require"
)

// caseOf has the sources s and t, and the node x. Rounds are separated by "|" and records by ",".
func caseOf(t *testing.T, node string, strict bool, input string) job.Case {
	t.Helper()
	c := job.Case{Job: job.Job{Strict: strict, Policy: job.Skip, Nodes: []job.Node{
		{ID: "s", Kind: job.Source, Partitions: 1}, {ID: "t", Kind: job.Source, Partitions: 1}, {ID: "x", In: []string{"s"}, Observed: true},
	}}}
	require.NoError(t, json.Unmarshal([]byte("{"+node+"}"), &c.Job.Nodes[2]))
	for records := range strings.SplitSeq(input, "|") {
		var round job.Round
		for text := range strings.SplitSeq(records, ",") {
			var r job.Record
			require.NoError(t, r.UnmarshalText([]byte(strings.TrimSpace(text))))
			round.Records = append(round.Records, r)
		}
		c.Rounds = append(c.Rounds, round)
	}
	return c
}

// The expected values follow from docs/guides/time.md and docs/guides/failed-records.md, and not from any program.
func TestRun_SmallCases(t *testing.T) {
	for _, c := range []struct {
		name, node  string
		strict      bool
		input, want string
	}{
		{"tumbling windows drop a straggler", `"kind":"window","size":100,"aggregate":"sum"`, false,
			"s/0 @0 a 1, s/0 @99 a 2, s/0 @100 a 4 | s/0 @50 a 8", "[x a 0..100 3 x a 100..200 4] late 1 skipped 0"},
		{"lateness gives the result again", `"kind":"window","size":100,"lateness":100,"aggregate":"sum"`, false,
			"s/0 @0 a 1, s/0 @150 tick | s/0 @50 a 8", "[x a 0..100 1 x a 0..100 9] late 0 skipped 0"},
		{"sliding windows overlap", `"kind":"window","size":200,"slide":100,"aggregate":"count"`, false,
			"s/0 @50 a 1, s/0 @150 a 1", "[x a -100..100 1 x a 0..200 2 x a 100..300 1] late 0 skipped 0"},
		{"only strict time has late items between windows", `"kind":"window","size":100,"slide":200,"aggregate":"count"`, true,
			"s/0 @390 tick | s/0 @150 a 1", "[] late 1 skipped 0"},
		{"an item joins two sessions, in the order of times", `"kind":"window","gap":50,"aggregate":"ordered"`, false,
			"s/0 @80 a 3, s/0 @0 a 1, s/0 @40 a 2", "[x a 0..130 1026] late 0 skipped 0"},
		{"an item at the very end of a session joins it", `"kind":"window","gap":50,"aggregate":"count"`, false,
			"s/0 @0 a 1, s/0 @50 b 1, s/0 @50 a 1", "[x a 0..100 2 x b 50..100 1] late 0 skipped 0"},
		{"strict time has the order of arrival", `"kind":"window","gap":50,"aggregate":"ordered"`, true,
			"s/0 @80 a 3, s/0 @0 a 1, s/0 @40 a 2", "[x a 0..130 2916] late 0 skipped 0"},
		{"an item of an expired session is late", `"kind":"window","gap":100,"aggregate":"count"`, false,
			"s/0 @0 a 1, s/0 @160 tick | s/0 @80 a 1, s/0 @101 a 1", "[x a 0..100 1 x a 101..201 1] late 1 skipped 0"},
		{"in strict time it begins another session", `"kind":"window","gap":100,"aggregate":"count"`, true,
			"s/0 @0 a 1, s/0 @160 tick | s/0 @80 a 1", "[x a 0..100 1 x a 80..180 1] late 0 skipped 0"},
		{"an old item joins a session, but does not move its start", `"kind":"window","gap":100,"aggregate":"count"`, false,
			"s/0 @50 a 1, s/0 @140 a 1, s/0 @200 tick | s/0 @49 a 1, s/0 @50 a 1", "[x a 50..240 3] late 1 skipped 0"},
		{"a duplicate restarts the time to live", `"kind":"distinct","size":100`, false,
			"s/0 @90 a 2, s/0 @0 a 1, s/0 @180 a 3, s/0 @280 a 4", "[x a 1 1 x a 4 4] late 0 skipped 0"},
		{"windows by count", `"kind":"window","count":3,"slide":2,"aggregate":"sum"`, false,
			"s/0 @0 a 1, s/0 @0 a 2, s/0 @0 a 4, s/0 @0 a 8, s/0 @0 a 16", "[x a # 14 x a # 3] late 0 skipped 0"},
		{"a failed timer is undone", `"kind":"timers","size":50,"fails":5`, false,
			"s/0 @0 a 1, s/0 @1 a 5, s/0 @50 a 2", "[x a @100 2 x a decoy 1] late 0 skipped 1"},
		{"an interval has both bounds", `"kind":"intervalJoin","in":["s","t"],"upper":100,"left":true`, false,
			"s/0 @0 a 1, s/0 @101 a 2, t/0 @100 a 7", "[x a 1+7 38 x a 2+none 62] late 0 skipped 0"},
		{"a row counts from its time on", `"kind":"asOfJoin","in":["s","t"]`, false,
			"s/0 @9 a 1, s/0 @10 a 2, s/0 @20 a 3, t/0 @10 a 7, t/0 @20 a -1", "[x a 2+7 69] late 0 skipped 0"},
		{"a table is read first", `"kind":"tableJoin","in":["s","t"]`, false,
			"s/0 @0 a 1, t/0 @10 a 7, t/0 @20 a 8", "[x a 1+8 39] late 0 skipped 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o, err := Run(caseOf(t, c.node, c.strict, c.input))
			if got := fmt.Sprint(o.Lines, " late ", o.Late["x"], " skipped ", o.Skipped); err != nil || got != c.want {
				t.Errorf("got %s (%v), want %s", got, err, c.want)
			}
		})
	}
}

func TestRun_RefusesASessionThatDependsOnPace(t *testing.T) {
	c := caseOf(t, `"kind":"window","gap":50,"aggregate":"count"`, true, "s/0 @0 a 1, s/0 @50 b 1, s/0 @50 a 1")
	if _, err := Run(c); !errors.Is(err, ErrUnsuitable) {
		t.Errorf("got %v, want ErrUnsuitable: the watermark 49 may or may not come before the last record", err)
	}
}
