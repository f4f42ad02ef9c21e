//go:build next_version

package jobspec

import (
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Invariant 7: a kind of state that old nodes do not know is taken when all nodes know it.
func TestNext_StateKindWaitsForTheVersion(t *testing.T) {
	s := counterSpec("count")
	s.Operators[1].States[0].Kind = holdfastv1.StateKind_STATE_KIND_COUNTER
	_, e := Normalize(s, coordinator.MaxVersion-1)
	if want := "STATE_KIND_COUNTER needs cluster version 16, but the cluster is at version 15 until all of its nodes are upgraded"; e.GetMessage() != want {
		t.Errorf("got  %v\nwant %s", e, want)
	}
	if _, e := Normalize(s, coordinator.MaxVersion); e != nil {
		t.Errorf("at version %d: %v", coordinator.MaxVersion, e)
	}
}
