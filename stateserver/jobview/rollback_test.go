package jobview

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A plain rollback passes over a version that has failed, and so does what it is compared with.
func TestRollback_IsComparedWithAVersionThatHasWorked(t *testing.T) {
	replaced := holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED
	for reason, worked := range map[holdfastv1.ErrorReason]bool{
		holdfastv1.ErrorReason_ERROR_REASON_UNSPECIFIED: true, holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED: true, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE: false,
	} {
		if got := hasWorked(&holdfastv1.Generation{Status: replaced, Reason: &holdfastv1.Error{Reason: reason}}); got != worked {
			t.Errorf("replaced for %s: %v", reason, got)
		}
	}
	if hasWorked(&holdfastv1.Generation{Status: holdfastv1.GenerationStatus_GENERATION_STATUS_GIVEN_UP}) {
		t.Error("it never had the job")
	}
}

func TestRollback_ChecksTheVersionThatWouldStart(t *testing.T) {
	stateOf := map[string]string{"old": "dropped", "bad": "kept", "rescaled": "kept", "current": "kept"}
	describe := func(id string) (*holdfastv1.JobDescription, error) {
		counter := &holdfastv1.Operator{Uid: "counter", States: []*holdfastv1.StateDescriptor{{Name: stateOf[id]}}}
		return &holdfastv1.JobDescription{Spec: &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{counter}}}, nil
	}
	now, _ := describe("current")
	now.Generations = []*holdfastv1.Generation{
		{Number: 1, JobId: "old", Release: "a", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED},
		{Number: 2, JobId: "bad", Release: "b", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_GIVEN_UP},
		{Number: 3, JobId: "rescaled", Release: "c", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED},
		{Number: 4, JobId: "current", Release: "c", Status: holdfastv1.GenerationStatus_GENERATION_STATUS_CURRENT},
	}
	for to, want := range map[uint32]uint32{0: 1, 1: 1, 2: 2, 3: 3} {
		was, err := RollbackTarget(now, to, describe)
		if was == nil || was.Generation != want {
			t.Fatalf("a rollback to %d starts %v (%v), want generation %d", to, was, err, want)
		}
		err = was.CheckDroppedStates(now)
		if refused := err != nil && strings.Contains(err.Error(), "counter/dropped"); refused != (want == 1) {
			t.Errorf("the check of generation %d says %v", want, err)
		}
	}
}
