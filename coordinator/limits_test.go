package coordinator

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// What a limit refuses names the state, the key, and a way on that keeps everything.
func TestNameState_SaysHowToContinue(t *testing.T) {
	l := NewLog(t)
	s, _ := l.running(CounterSpec("count"))
	full := Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, "full", "state_id", "1", "bytes", "70", "limit", "64")
	large := Failure(holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE, "large", "state_id", "1", "key", `"busy"`)
	l.M.nameState(l.M.bySubtask[s], full)
	l.M.nameState(l.M.bySubtask[s], large)
	for e, want := range map[*holdfastv1.Error][]string{
		full:  {`state "count" of operator "counter"`, "70 bytes", "state.backend.type", "continues with this state"},
		large: {`state "count" of operator "counter"`, `the key "busy"`},
	} {
		for _, part := range want {
			if !strings.Contains(e.Message, part) {
				t.Errorf("%q lacks %q", e.Message, part)
			}
		}
	}
	l.M.clusterVersion = 3 // where older builds have the same state
	old := Failure(holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE, "large", "state_id", "1", "key", `"busy"`)
	l.M.nameState(l.M.bySubtask[s], old)
	if old.Message != `state "count" of operator "counter": large` || old.Metadata["key"] != "" {
		t.Errorf("at version 3: %v", old)
	}
}
