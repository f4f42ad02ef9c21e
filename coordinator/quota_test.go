package coordinator

import (
	"fmt"
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const OverQuota = holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED

func SetQuota(q *holdfastv1.Quota, clear bool) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_SetQuota{SetQuota: &internalv1.SetQuota{Quota: q, Clear: clear}}}
}

func submitAs(user, name string) *internalv1.Command {
	c := Submit(CounterSpec(name), name, name)
	c.GetSubmitJob().User, c.GetSubmitJob().Release = user, "1"
	return c
}

// Holds submits a job and gives it state: the fake counts a byte for each key.
func (l *Log) Holds(user, name string, bytes int) {
	l.T.Helper()
	if l.M.byID[name] == nil {
		l.Must(submitAs(user, name))
		l.Must(Splits(name, 0))
	}
	for i := range bytes {
		l.Keyed.live[l.M.SubtasksOf(name)[0]][fmt.Sprint(i)] = 1
	}
}

func TestQuota_LimitsAreInheritedAndSurviveASnapshot(t *testing.T) {
	l := NewLog(t)
	l.Refused(SetQuota(&holdfastv1.Quota{Subject: "cluster"}, false), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	l.M.clusterVersion = 8
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "job:*", Subtasks: new(uint64(4))}, false))
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "job:a", LogBytes: new(uint64(0))}, false))
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "job:a", StorageBytes: new(uint64(7))}, false))
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "job:b", Subtasks: new(uint64(9))}, false))
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "job:b"}, true))
	m, err := RestoreMachine(l.Keyed, l.M.Records())
	if err != nil {
		t.Fatal(err)
	}
	for subject, want := range map[string]string{"job:a": "0 7 4", "job:b": "268435456 0 4", "user:a": "0 0 0", "cluster": "1073741824 0 0"} {
		if got := fmt.Sprint(m.QuotaLimit(subject, logBytes), m.QuotaLimit(subject, storageBytes), m.QuotaLimit(subject, subtaskCount)); got != want {
			t.Errorf("%s has the limits %s, want %s", subject, got, want)
		}
	}
	if q := m.Quotas(); len(q) != 3 || q[1].Subject != "job:*" || q[1].GetLogBytes() != 256<<20 || q[1].GetSubtasks() != 4 {
		t.Errorf("the quotas are %v", q)
	}
	for _, subject := range []string{"", "job:", "alice", "node:n1", "job:shop-*"} {
		l.Refused(SetQuota(&holdfastv1.Quota{Subject: subject}, false), holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST)
	}
}

func TestQuota_SubtasksAreRefusedAtTheDoor(t *testing.T) {
	l := NewLog(t)
	l.M.clusterVersion = 8
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "user:alice", Subtasks: new(uint64(2))}, false))
	l.Must(submitAs("alice", "a"))
	l.Must(submitAs("alice", "b"))
	l.Refused(submitAs("alice", "c"), OverQuota)
	l.Must(submitAs("bob", "c"))
	l.Must(submitAs("alice", "a")) // another process of a job that runs

	// A new version replaces its job, also under a lower quota, and stays with the owner.
	l.Must(SetQuota(&holdfastv1.Quota{Subject: "user:alice", Subtasks: new(uint64(1))}, false))
	next := l.Deploy(CounterSpec("a"), "2", "a2")
	next.GetSubmitJob().User = "bob"
	l.Must(next)
	if l.M.byID["a2"].Owner != "alice" {
		t.Errorf("the new version belongs to %q", l.M.byID["a2"].Owner)
	}
	l.Refused(RescaleJob("b", "b2", &holdfastv1.ParallelismOverride{OperatorUid: "source", Parallelism: 2, Declared: 1}), OverQuota)
}

type largeState struct{ *fakeState }

func (largeState) Bytes(uint64) uint64 { return 600 << 20 }

func (l *Log) EnlargeState() { l.M.keyed = largeState{l.Keyed} }
