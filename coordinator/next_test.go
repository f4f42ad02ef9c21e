//go:build next_version

package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func leadership(n uint64) *internalv1.Command {
	c := &internalv1.Command{}
	c.ProtoReflect().SetUnknown(coordinator.NextBytes(n))
	return c
}

func second(seconds int64) time.Time { return time.Unix(seconds, 0) }

// Invariant 7: the version is raised when every member has registered that it
// supports the new one, and not by an old node or by one that never registered.
func TestNext_RaisedWhenAllMembersSupportIt(t *testing.T) {
	l := coordinator.NewLog(t)
	l.Must(coordinator.SetVersion(6))
	l.Must(coordinator.Register("a", 1, coordinator.LeadershipsVersion))
	l.Must(coordinator.Register("b", 1, 6))
	for name, members := range map[string][]string{"none": nil, "an old one": {"a", "b"}, "one that did not coordinator.Register": {"a", "c"}} {
		if c := l.M.ClusterVersionDue(members); c != nil {
			t.Errorf("%s: %v is due", name, c)
		}
	}
	// It may go back as long as nothing is committed.
	l.Must(coordinator.Register("b", 1, coordinator.LeadershipsVersion))
	if c := l.M.ClusterVersionDue([]string{"a", "b"}); c.GetSetClusterVersion().GetVersion() != coordinator.LeadershipsVersion {
		t.Fatalf("%v is due, want version %d", c, coordinator.LeadershipsVersion)
	}
	l.Must(coordinator.SetVersion(coordinator.LeadershipsVersion))
	if c := l.M.ClusterVersionDue([]string{"a", "b"}); c != nil {
		t.Errorf("%v is due at the newest version", c)
	}
}

// Invariant 7: the new command is neither proposed nor admitted nor applied
// before the version is committed.
func TestNext_CommandWaitsForTheVersion(t *testing.T) {
	l := coordinator.NewLog(t)
	l.Must(coordinator.SetVersion(6))
	d := driver.New(driver.DefaultConfig(), second(0))
	if cmds := d.Step(second(1), l.M.View); len(cmds) != 0 {
		t.Fatalf("before its version the driver proposes %v", cmds)
	}
	e := coordinator.Admit(leadership(1), 6)
	if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED || e.Outcome != holdfastv1.Outcome_OUTCOME_NOT_APPLIED {
		t.Errorf("before its version a leader answers %v", e)
	}
	l.Refused(leadership(1), holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED)
	if l.M.Leaderships() != 0 {
		t.Error("it was applied before its version")
	}
	l.Must(coordinator.SetVersion(coordinator.LeadershipsVersion))
	cmds := d.Step(second(2), l.M.View)
	if len(cmds) != 1 || coordinator.Admit(cmds[0], coordinator.LeadershipsVersion) != nil {
		t.Fatalf("at its version the driver proposes %v", cmds)
	}
	l.Must(cmds[0])
	l.Must(cmds[0]) // invariant 6
	if l.M.Leaderships() != 1 || len(d.Step(second(3), l.M.View)) != 0 {
		t.Errorf("%d leaderships after one", l.M.Leaderships())
	}
	back, err := coordinator.RestoreMachine(l.Keyed, l.M.Records())
	if err != nil || back.Leaderships() != 1 {
		t.Errorf("%d leaderships after a restore, %v", back.Leaderships(), err)
	}
}
