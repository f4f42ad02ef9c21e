//go:build full

// Package simple holds clients to docs/internals/simple-mode.md: it starts the test operator of a language as a process, and plays the
// node for it.
package simple

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/clients/conformance"
)

// scenario is one rule of the page, seen from outside of a client.
type scenario struct {
	rule, name string
	run        func(*rig)
}

func (s scenario) title() string { return s.rule + " " + s.name }

// scenarios are all, by the chapters of the page.
var scenarios = slices.Concat(connecting, streams, calls, kinds(), steps, reports)

func TestSimple(t *testing.T) {
	for _, l := range chosen(t) {
		t.Run(l.Name, func(t *testing.T) {
			for _, s := range scenarios {
				t.Run(s.title(), func(t *testing.T) {
					t.Parallel()
					l.Hold(t, "simple", s.title(), func(t testing.TB) { s.run(newRig(t, l, s.rule)) })
				})
			}
		})
	}
}

// planted are the bugs of the contract, and the scenario that must fail for each.
var planted = []struct{ bug, scenario string }{
	{"state_kept", "S9 nothing is kept for the next call"},
	{"own_changes_unseen", "S9 a function sees its own changes within a call"},
	{"no_causes", "S8 output names the record that caused it"},
	{"wrong_record", "S10 a Failure names the record, and the instance continues"},
	{"ticket_forgotten", "S5 the next stream has the same plan, with the newest ticket"},
	{"heartbeat_in_user_thread", "S3 heartbeats are answered while user code runs"},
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

func chosen(t *testing.T) []conformance.Language {
	t.Helper()
	languages, err := conformance.Chosen(conformance.Simple)
	if err != nil {
		t.Fatal(err)
	}
	return languages
}
