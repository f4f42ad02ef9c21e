package relational_test

import (
	"testing"
)

// event feeds a row of `timedTopics` with a time of one day.
func (j *testJob) event(topic string, id, k int, clock string) {
	j.t.Helper()
	j.put(topic, `{"id":%d,"k":%d,"at":"2024-01-01 %s"}`, id, k, clock)
}

// pass moves the event time of both topics with rows that the queries ignore.
func (j *testJob) pass(clock string) {
	j.t.Helper()
	j.event("clicks", 0, -1, clock)
	j.event("views", 0, -2, clock)
}

func (j *testJob) expectLate(want uint64) {
	j.t.Helper()
	if got := j.LateRows(); got != want {
		j.t.Fatalf("%d rows are late, want %d", got, want)
	}
}

// Rule Q92.
func TestIntervalJoin_ALateRowMeetsTheRowsThatRemain(t *testing.T) {
	run(t, timedTopics+`INSERT INTO appended SELECT c.id + coalesce(v.id, 0) FROM clicks c
		LEFT JOIN views v ON v.k = c.k AND v.at BETWEEN c.at AND c.at + interval '15 min' WHERE c.id > 0`, func(j *testJob) {
		j.event("clicks", 1, 1, "10:00")
		j.event("clicks", 2, 2, "10:10")
		j.event("clicks", 3, 3, "10:10")
		j.event("views", 40, 4, "10:12")
		j.pass("10:16")
		j.expectRecords("", `={"k":1}`)
		j.event("views", 20, 2, "10:11")
		j.event("clicks", 3, 3, "10:10") // must not hide the copy that came in time
		j.event("clicks", 4, 4, "10:11") // its partner is gone
		j.event("clicks", 5, 5, "10:11")
		j.expectRecords("", `={"k":22}`)
		j.event("views", 50, 5, "10:20")
		j.pass("11:00")
		j.expectRecords("", `={"k":3}`, `={"k":55}`)
		if j.LateRows() == 0 { // the number depends on which keys share a subtask
			t.Fatal("a row whose partner is gone was not counted")
		}
	})
}

func TestWindow_ARowIsLateOnlyForItsOwnPartition(t *testing.T) {
	for _, frame := range []string{"", "RANGE '1 hour' PRECEDING"} {
		run(t, timedTopics+"SELECT sum(id) OVER (PARTITION BY k ORDER BY at "+frame+") FROM clicks", func(j *testJob) {
			j.event("clicks", 1, 1, "10:00")
			j.event("clicks", 2, 2, "10:10")
			j.event("clicks", 4, 1, "10:20")
			j.expect("1", "2", "5")
			j.event("clicks", 10, 1, "10:05")
			j.event("clicks", 20, 2, "10:05")
			j.expect("1", "11", "15", "2")
			j.expectLate(1)
		})
	}
}
