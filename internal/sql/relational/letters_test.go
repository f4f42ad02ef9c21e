package relational_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/relational"
	"github.com/holdfast-io/holdfast/internal/sql/relational/relationaltest"
)

// Rule Q114.
func TestSkip_LeavesOutAllOfARecord(t *testing.T) {
	const parts = "unnest(string_to_array(user_name, ',')) part"
	for name, query := range map[string]string{
		"an expanded record": "SELECT sum(part::int) FROM events, " + parts,
		"two readers":        "SELECT sum(n) FROM (SELECT k AS n FROM events UNION ALL SELECT user_name::int - k FROM events) x",
		"an expanded pair":   "SELECT sum(part::int) FROM events l JOIN (SELECT k, 0 AS n FROM events) r USING (k), unnest(string_to_array(user_name || ',' || r.n, ',')) part",
	} {
		t.Run(name, func(t *testing.T) {
			runWith(t, relationaltest.Options{Options: relational.Options{Skip: true}}, query, func(j *testJob) {
				j.put("events", `{"k":1,"user":{"name":"5,x,7"}}`)
				j.put("events", `{"k":2,"user":{"name":"9"}}`)
				j.expect("9")
			})
		})
	}
}
