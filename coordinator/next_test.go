//go:build next_version

package coordinator

import (
	"testing"
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func leadership(n uint64) *internalv1.Command {
	c := &internalv1.Command{}
	c.ProtoReflect().SetUnknown(nextBytes(n))
	return c
}

func second(seconds int64) time.Time { return time.Unix(seconds, 0) }

// Invariant 7: the version is raised when every member has registered that it
// supports the new one, and not by an old node or by one that never registered.
func TestNext_RaisedWhenAllMembersSupportIt(t *testing.T) {
	l := newLog(t)
	l.must(setVersion(6))
	l.must(register("a", 1, leadershipsVersion))
	l.must(register("b", 1, 6))
	for name, members := range map[string][]string{"none": nil, "an old one": {"a", "b"}, "one that did not register": {"a", "c"}} {
		if c := l.m.ClusterVersionDue(members); c != nil {
			t.Errorf("%s: %v is due", name, c)
		}
	}
	// It may go back as long as nothing is committed.
	l.must(register("b", 1, leadershipsVersion))
	if c := l.m.ClusterVersionDue([]string{"a", "b"}); c.GetSetClusterVersion().GetVersion() != leadershipsVersion {
		t.Fatalf("%v is due, want version %d", c, leadershipsVersion)
	}
	l.must(setVersion(leadershipsVersion))
	if c := l.m.ClusterVersionDue([]string{"a", "b"}); c != nil {
		t.Errorf("%v is due at the newest version", c)
	}
}

// Invariant 7: the new command is neither proposed nor admitted nor applied
// before the version is committed.
func TestNext_CommandWaitsForTheVersion(t *testing.T) {
	l := newLog(t)
	l.must(setVersion(6))
	d := NewDriver(DefaultDriverConfig(), second(0))
	if cmds := d.Step(second(1), l.m); len(cmds) != 0 {
		t.Fatalf("before its version the driver proposes %v", cmds)
	}
	e := Admit(leadership(1), 6)
	if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED || e.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED {
		t.Errorf("before its version a leader answers %v", e)
	}
	l.refused(leadership(1), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	if l.m.next.leaderships != 0 {
		t.Error("it was applied before its version")
	}
	l.must(setVersion(leadershipsVersion))
	cmds := d.Step(second(2), l.m)
	if len(cmds) != 1 || Admit(cmds[0], leadershipsVersion) != nil {
		t.Fatalf("at its version the driver proposes %v", cmds)
	}
	l.must(cmds[0])
	l.must(cmds[0]) // invariant 6
	if l.m.next.leaderships != 1 || len(d.Step(second(3), l.m)) != 0 {
		t.Errorf("%d leaderships after one", l.m.next.leaderships)
	}
	back, err := RestoreMachine(newFakeState(), l.m.Records())
	if err != nil || back.next.leaderships != 1 {
		t.Errorf("%d leaderships after a restore, %v", back.next.leaderships, err)
	}
}
