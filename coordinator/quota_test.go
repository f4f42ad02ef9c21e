package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const overQuota = holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED

func setQuota(q *holdfastv1.Quota, clear bool) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_SetQuota{SetQuota: &internalv1.SetQuota{Quota: q, Clear: clear}}}
}

func submitAs(user, name string) *internalv1.Command {
	c := submit(counterSpec(name), name, name)
	c.GetSubmitJob().User, c.GetSubmitJob().Release = user, "1"
	return c
}

// holds submits a job and gives it state: the fake counts a byte for each key.
func (l *log) holds(user, name string, bytes int) {
	l.t.Helper()
	if l.m.byID[name] == nil {
		l.must(submitAs(user, name))
		l.must(splits(name, 0))
	}
	for i := range bytes {
		l.keyed.live[l.m.SubtasksOf(name)[0]][fmt.Sprint(i)] = 1
	}
}

func (l *leader) suspended(want string) {
	l.t.Helper()
	l.pass(3 * time.Second)
	var got []string
	for _, j := range l.m.jobs {
		if j.Status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED && j.Reason.Reason == overQuota {
			got = append(got, j.JobId+" by "+j.Reason.Metadata["subject"])
		}
	}
	if strings.Join(got, ", ") != want {
		l.t.Fatalf("suspended: %q, want %q", got, want)
	}
}

func TestQuota_TheLargestJobOfAUserIsSuspended(t *testing.T) {
	l := newLeader(t)
	l.m.clusterVersion = 8
	l.must(setQuota(&holdfastv1.Quota{Subject: "user:*", LogBytes: new(uint64(800))}, false))
	l.holds("alice", "small", 100)
	l.holds("alice", "large", 700)
	l.holds("bob", "other", 800)
	l.holds("", "anonymous", 5000)
	l.suspended("")
	l.holds("alice", "small", 150)
	l.suspended("large by user:alice")
	l.holds("alice", "small", 201) // more than an eighth beyond the quota
	l.suspended("small by user:alice, large by user:alice")
	if got := fmt.Sprint(l.m.Describe("large").Owner, l.m.UsageOf("large")[1].Used); got != "alice901" {
		t.Errorf("owner and use: %s", got)
	}
}

func TestQuota_OneJobOverTwoQuotasSuspendsNoOther(t *testing.T) {
	l := newLeader(t)
	l.m.clusterVersion = 8
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:large", LogBytes: new(uint64(500))}, false))
	l.must(setQuota(&holdfastv1.Quota{Subject: "cluster", LogBytes: new(uint64(1000))}, false))
	l.holds("", "small", 100)
	l.holds("", "large", 2000) // far beyond both before anybody looks
	l.suspended("large by job:large")
}

func TestQuota_LimitsAreInheritedAndSurviveASnapshot(t *testing.T) {
	l := newLog(t)
	l.refused(setQuota(&holdfastv1.Quota{Subject: "cluster"}, false), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	l.m.clusterVersion = 8
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:*", Subtasks: new(uint64(4))}, false))
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:a", LogBytes: new(uint64(0))}, false))
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:a", StorageBytes: new(uint64(7))}, false))
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:b", Subtasks: new(uint64(9))}, false))
	l.must(setQuota(&holdfastv1.Quota{Subject: "job:b"}, true))
	m, err := RestoreMachine(l.keyed, l.m.Records())
	if err != nil {
		t.Fatal(err)
	}
	for subject, want := range map[string]string{"job:a": "0 7 4", "job:b": "268435456 0 4", "user:a": "0 0 0", "cluster": "1073741824 0 0"} {
		if got := fmt.Sprint(m.limit(subject, logBytes), m.limit(subject, storageBytes), m.limit(subject, subtaskCount)); got != want {
			t.Errorf("%s has the limits %s, want %s", subject, got, want)
		}
	}
	if q := m.Quotas(); len(q) != 3 || q[1].Subject != "job:*" || q[1].GetLogBytes() != 256<<20 || q[1].GetSubtasks() != 4 {
		t.Errorf("the quotas are %v", q)
	}
	for _, subject := range []string{"", "job:", "alice", "node:n1", "job:shop-*"} {
		l.refused(setQuota(&holdfastv1.Quota{Subject: subject}, false), holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST)
	}
}

func TestQuota_SubtasksAreRefusedAtTheDoor(t *testing.T) {
	l := newLog(t)
	l.m.clusterVersion = 8
	l.must(setQuota(&holdfastv1.Quota{Subject: "user:alice", Subtasks: new(uint64(2))}, false))
	l.must(submitAs("alice", "a"))
	l.must(submitAs("alice", "b"))
	l.refused(submitAs("alice", "c"), overQuota)
	l.must(submitAs("bob", "c"))
	l.must(submitAs("alice", "a")) // another process of a job that runs

	// A new version replaces its job, also under a lower quota, and stays with the owner.
	l.must(setQuota(&holdfastv1.Quota{Subject: "user:alice", Subtasks: new(uint64(1))}, false))
	next := l.deploy(counterSpec("a"), "2", "a2")
	next.GetSubmitJob().User = "bob"
	if l.must(next); l.m.byID["a2"].Owner != "alice" {
		t.Errorf("the new version belongs to %q", l.m.byID["a2"].Owner)
	}
	l.refused(rescale("b", "b2", &holdfastv1.ParallelismOverride{OperatorUid: "source", Parallelism: 2, Declared: 1}), overQuota)
}

type largeState struct{ *fakeState }

func (largeState) Bytes(uint64) uint64 { return 600 << 20 }

func TestQuota_AnUpgradeGrantsWhatIsInUse(t *testing.T) {
	l := newLeader(t)
	l.m.keyed = largeState{l.keyed}
	l.holds("", "old", 0)
	l.suspended("")
	l.must(&internalv1.Command{Command: &internalv1.Command_SetClusterVersion{SetClusterVersion: &internalv1.SetClusterVersion{Version: 8}}})
	l.suspended("")
	l.holds("", "new", 0)
	l.suspended("new by job:new")
}
