//go:build full

package protocol

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/clients/conformance"
)

// planted are the bugs of the contract, and the scenario that must fail for each.
var planted = []struct{ bug, scenario string }{
	{"newer_before_ready", "6.2 what changed behind the cut is in no frame before CheckpointReady"},
	{"positions_at_ready", "6.2 what changed behind the cut is in no frame before CheckpointReady"},
	{"fenced_ignored", "7.3 Fenced of another attempt ends the attempt"},
	{"copy_kept", "4.2 Assign drops everything of the attempt before it"},
	{"no_resend", "7.2 frames that were not applied go again, as they were"},
	{"new_seq", "7.2 frames that were not applied go again, as they were"},
	{"evict_dirty", "5.5 a changed key stays in the working copy until it is flushed"},
	{"values_over_newer", "5.3 Values that come again fill nothing that has changed"},
	{"early_commit", "6.7 offsets are committed once their checkpoint is complete"},
	{"position_low", "6.1 the cut is behind the record in hand, and not behind its batch"},
	{"old_ack", "3.8 messages under another token are ignored"},
	{"heartbeat_in_user_thread", "3.3 heartbeats go out while user code runs"},
}

func TestPlanted(t *testing.T) {
	for _, l := range chosen(t) {
		for _, p := range planted {
			t.Run(l.Name+"/"+p.bug, func(t *testing.T) {
				i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.title() == p.scenario })
				if i < 0 {
					t.Fatalf("there is no scenario %q", p.scenario)
				}
				l.Caught(t, p.bug, p.scenario, func(t testing.TB, wrong conformance.Language) { scenarios[i].run(newRig(t, wrong, scenarios[i].rule)) })
			})
		}
	}
}
