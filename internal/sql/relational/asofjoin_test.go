package relational_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

const latestView = `SELECT c.id + v.id FROM clicks c,
	LATERAL (SELECT id FROM views v WHERE v.k = c.k AND v.at <= c.at ORDER BY v.at DESC LIMIT 1) v`

func TestAsOfJoin_RevisesOpenRowsAndUsesStragglers(t *testing.T) {
	run(t, timedTopics+latestView, func(j *testJob) {
		j.event("views", 10, 1, "10:00")
		j.event("clicks", 1, 1, "10:30")
		j.expect("11")
		j.event("views", 90, 1, "10:20")
		j.event("views", 20, 1, "10:20") // the later arrival wins
		j.pass("11:00")
		j.expect("21")
		j.event("clicks", 2, 1, "10:25")
		j.expect("21", "22")
		j.expectLate(0)
		j.event("views", 80, 1, "09:00")
		j.event("clicks", 3, 1, "10:10") // its version is gone
		j.event("views", 30, 1, "10:28")
		j.event("clicks", 4, 1, "11:00")
		j.expect("21", "22", "34")
		j.expectLate(3)
	})
}

func TestAsOfJoin_KeepsOneVersionAlsoThroughADrain(t *testing.T) {
	run(t, timedTopics+"INSERT INTO appended "+latestView, func(j *testJob) {
		for i := range 300 { // more than a pack takes
			j.event("views", i, 1, fmt.Sprintf("10:%02d:%02d", i/60, i%60))
		}
		j.event("clicks", 1000, 1, "10:00:07")
		j.expectRecords("")
		j.event("clicks", 2000, 1, "11:00")
		j.pass("11:00")
		j.expectRecords("", `={"k":1007}`)
		for name, size := range j.StateSizes() {
			if size > 2 {
				t.Fatalf("%s has %d entries for two keys", name, size)
			}
		}
		require.NoError(t, j.Drain())
		j.event("clicks", 3000, 1, "12:00")
		j.pass("13:00")
		j.expectRecords("", `={"k":2299}`, `={"k":3299}`)
	})
}

func TestAsOfJoin_TakesDatesAndIntegers(t *testing.T) {
	for _, bound := range []string{"v.at::date <= c.at ORDER BY v.at::date", "v.id < c.id::bigint ORDER BY v.id"} {
		run(t, timedTopics+"SELECT (SELECT v.id FROM views v WHERE "+bound+" DESC LIMIT 1) FROM clicks c", func(j *testJob) {
			if j.plan.Operators[2].GetAsOf() == nil {
				t.Fatalf("%s gives no as-of join", bound)
			}
			j.put("views", `{"id":1,"at":"2023-12-31"}`)
			j.event("views", 2, 1, "23:00")
			j.put("views", `{"id":3,"at":"2024-01-02"}`)
			j.event("clicks", 3, 1, "10:00")
			j.expect("2")
		})
	}
}
