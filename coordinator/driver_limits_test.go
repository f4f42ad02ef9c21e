package coordinator_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func (l *leader) suspended(want string) {
	l.T.Helper()
	l.pass(3 * time.Second)
	var got []string
	for _, j := range l.M.JobRecords() {
		if j.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED && j.Reason.Reason == coordinator.OverQuota {
			got = append(got, j.JobId+" by "+j.Reason.Metadata["subject"])
		}
	}
	if strings.Join(got, ", ") != want {
		l.T.Fatalf("suspended: %q, want %q", got, want)
	}
}

func TestQuota_TheLargestJobOfAUserIsSuspended(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(8)
	l.Must(coordinator.SetQuota(&holdfastv1.Quota{Subject: "user:*", LogBytes: new(uint64(800))}, false))
	l.Holds("alice", "small", 100)
	l.Holds("alice", "large", 700)
	l.Holds("bob", "other", 800)
	l.Holds("", "anonymous", 5000)
	l.suspended("")
	l.Holds("alice", "small", 150)
	l.suspended("large by user:alice")
	l.Holds("alice", "small", 201) // more than an eighth beyond the quota
	l.suspended("small by user:alice, large by user:alice")
	if got := fmt.Sprint(l.M.Describe("large").Owner, l.M.UsageOf("large")[1].Used); got != "alice901" {
		t.Errorf("owner and use: %s", got)
	}
}

func TestQuota_OneJobOverTwoQuotasSuspendsNoOther(t *testing.T) {
	l := newLeader(t)
	l.SetVersion(8)
	l.Must(coordinator.SetQuota(&holdfastv1.Quota{Subject: "job:large", LogBytes: new(uint64(500))}, false))
	l.Must(coordinator.SetQuota(&holdfastv1.Quota{Subject: "cluster", LogBytes: new(uint64(1000))}, false))
	l.Holds("", "small", 100)
	l.Holds("", "large", 2000) // far beyond both before anybody looks
	l.suspended("large by job:large")
}

func TestQuota_AnUpgradeGrantsWhatIsInUse(t *testing.T) {
	l := newLeader(t)
	l.EnlargeState()
	l.Holds("", "old", 0)
	l.suspended("")
	l.Must(&internalv1.Command{Command: &internalv1.Command_SetClusterVersion{SetClusterVersion: &internalv1.SetClusterVersion{Version: 8}}})
	l.suspended("")
	l.Holds("", "new", 0)
	l.suspended("new by job:new")
}
