package relational_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// Rule Q91. Each user reaches the job one checkpoint after its click, and the windows must wait for both.
func TestLookup_WaitsForItsTableAndHoldsTime(t *testing.T) {
	run(t, timedTopics+`INSERT INTO appended SELECT count(t.s) FROM clicks c LEFT JOIN lookup(t) ON t.id = k
		GROUP BY date_trunc('hour', at)`, func(j *testJob) {
		j.TableLag = 1
		for i := range 40 {
			j.event("clicks", 1, i, fmt.Sprintf("%02d:%02d", i/2, i%2*30))
			j.follow(upsert(strconv.Itoa(i-1), "known"), boundary)
			_, err := j.Checkpoint()
			require.NoError(t, err)
		}
		hours := j.written()
		if len(hours) < 10 {
			t.Errorf("only %d of 20 hours were written while some rows always waited", len(hours))
		}
		for _, r := range hours {
			if string(r.Value) != `{"k":2}` {
				t.Fatalf("an hour has %s, want two known users", r.Value)
			}
		}
		j.expectLate(0)
	})
}

func TestLookup_TheFirstResultHasTheBacklog(t *testing.T) {
	run(t, "SELECT count(*) FROM events e JOIN lookup(a) ON id = e.k", func(j *testJob) {
		j.TableLag = 100
		for range 10_000 { // several chunks
			j.put("events", `{"k":1}`)
		}
		j.expectHeld("a lookup waits")
		j.put("a", `{"id":1}`)
		j.TableLag = 0
		j.expect("10000")
	})
}
