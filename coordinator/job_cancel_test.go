package coordinator

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The node resolved the name to the first generation, and the second one took over before the entry was applied.
func TestCancel_ByNameFollowsATakeOver(t *testing.T) {
	l, _ := writing(t)
	l.M.clusterVersion = 8
	l.Must(l.Deploy(topicSpec(), "v2", "two"))
	l.Must(TakeOver("one", "two", l.M.byID["one"].LatestCompleted))
	l.Do(Cancel("one"))
	if Ended(l.M.byID["two"].Status) {
		t.Fatal("a cancellation by id has ended another generation")
	}
	for _, resolved := range []string{"one", "one", "two"} { // the request is repeated
		c := Cancel(resolved)
		c.GetCancelJob().ByName, c.GetCancelJob().RequestId = true, "request"
		if res := l.Must(c); res.JobId != "two" || l.M.byID["two"].Status != holdfastv1.JobStatus_JOB_STATUS_CANCELED {
			t.Fatalf("the answer is %v, and the new generation is %v", res, l.M.byID["two"].Status)
		}
	}
}
