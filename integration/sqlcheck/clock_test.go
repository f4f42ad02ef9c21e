//go:build full

package sqlcheck_test

import (
	"fmt"
	"testing"
	"time"
)

// Rules Q51 and Q52. The clock passes midnight, the start of summer time and the end of a month.
func TestClock_EqualsPostgreSQL(t *testing.T) {
	d := startDatabase(t)
	d.reset(timedSchema+`; INSERT INTO a (id, k, at) SELECT i, i % 3, timestamptz '2024-03-27' + nullif(i, 5) * interval '13 h' FROM generate_series(1, 12) i;
		INSERT INTO b (id, k, at) SELECT id, id % 4, at + '5 h' FROM a`, "a", "b")
	all := []*comparison{d.compare(0, asView("SELECT age(at) FROM a"), "SELECT age((TABLE clock)::date, at) FROM a")}
	for i, query := range statements(t, "clock.sql") {
		all = append(all, d.compare(uint64(i), asView(query), storedClock.Replace(query)))
	}
	for step := range 10 {
		d.followAt(time.Date(2024, time.March, 29, 11*step, 0, 0, 0, time.UTC), all,
			fmt.Sprintf("UPDATE a SET at = at + '2 days' WHERE id = %d; DELETE FROM b WHERE id = %[1]d", 2*step))
	}
}

// followAt runs a transaction, sets the clocks of both systems, and compares all jobs.
func (d *database) followAt(now time.Time, all []*comparison, transaction string) {
	d.run(transaction + "; UPDATE clock SET now = '" + now.Format(time.RFC3339) + "'")
	for _, c := range all {
		if c.job != nil {
			c.job.Now = now
		}
	}
	d.follow(now.String(), all, nil)
}
