package drill

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestTimeline_JSONIsOneObjectALine(t *testing.T) {
	var b bytes.Buffer
	tl := &Timeline{Out: &b, JSON: true}
	tl.Say("step %d", 1)
	tl.Kill("the leader %s", "n1")
	tl.Text("for people only\n")
	for i, want := range []Event{{Event: "step", Text: "step 1"}, {Event: "kill", Text: "SIGKILL the leader n1"}} {
		var got Event
		line, err := b.ReadBytes('\n')
		require.NoError(t, err)
		if err := json.Unmarshal(line, &got); err != nil || got.Event != want.Event || got.Text != want.Text {
			t.Errorf("line %d: %s, %v", i, line, err)
		}
	}
	if b.Len() != 0 {
		t.Errorf("more: %s", b.String())
	}
}
